# cp-kafka in KRaft mode, with a cluster ID, a volume and listeners that are bound to its host name.
services:
  kafka:
    image: confluentinc/cp-kafka:8.0.0
    hostname: broker
    ports: ["9092:9092"]
    volumes:
      - data:/var/lib/kafka/data
    environment:
      CLUSTER_ID: q1Sh-9_ISia_zwGINzRvyQ
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@broker:29093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: PLAINTEXT://broker:29092,CONTROLLER://broker:29093,PLAINTEXT_HOST://0.0.0.0:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://broker:29092,PLAINTEXT_HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_LOG_RETENTION_HOURS: 24
      KAFKA_MESSAGE_MAX_BYTES: 5242880
      KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE: "false"
    healthcheck:
      test: kafka-topics --bootstrap-server broker:29092 --list

  init:
    image: confluentinc/cp-kafka:8.0.0
    depends_on:
      kafka:
        condition: service_healthy
    command: >
      bash -c "kafka-topics --bootstrap-server broker:29092 --create --topic customers --config cleanup.policy=compact &&
      kafka-configs --bootstrap-server broker:29092 --alter --entity-type topics --entity-name customers --add-config retention.ms=60000 &&
      kafka-topics --bootstrap-server broker:29092 --describe --topic customers &&
      kafka-cluster cluster-id --bootstrap-server broker:29092"

volumes:
  data:
