# Two listeners, a schema registry on two ports, and rpk in the health check and in an init container.
services:
  redpanda:
    image: redpandadata/redpanda:v25.2.1
    command:
      - redpanda
      - start
      - --kafka-addr internal://0.0.0.0:9092,external://0.0.0.0:19092
      - --advertise-kafka-addr internal://redpanda:9092,external://localhost:19092
      - --schema-registry-addr internal://0.0.0.0:8081,external://0.0.0.0:18081
      - --pandaproxy-addr internal://0.0.0.0:8082
      - --rpc-addr redpanda:33145
      - --mode dev-container
      - --smp 1
      - --set redpanda.default_topic_partitions=3
    ports: ["19092:19092"]
    volumes: ["data:/var/lib/redpanda/data"]
    healthcheck:
      test: ["CMD-SHELL", "rpk cluster health | grep -E 'Healthy:.+true' && curl -f localhost:9644/v1/status/ready"]

  init:
    image: redpandadata/redpanda:v25.2.1
    depends_on:
      redpanda: {condition: service_healthy}
    command: topic create chat -p 5 --brokers redpanda:9092

volumes:
  data:
