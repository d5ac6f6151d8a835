# apache/kafka in KRaft mode, with one listener for containers and one for the host.
services:
  kafka:
    image: apache/kafka:4.1.0
    container_name: broker
    ports: ["9092:9092"]
    environment:
      KAFKA_NODE_ID: 7
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 7@broker:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: DOCKER://:19092,HOST://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: DOCKER://broker:19092,HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: DOCKER:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: DOCKER
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      KAFKA_NUM_PARTITIONS: 3
      KAFKA_LOG_DIRS: /tmp/kraft-combined-logs
    healthcheck:
      test: [CMD-SHELL, "/opt/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server localhost:9092 || exit 1"]

  init:
    image: apache/kafka:4.1.0
    depends_on:
      kafka:
        condition: service_healthy
    working_dir: /opt/kafka/bin
    command:
      - sh
      - -ec
      - |
        ./kafka-topics.sh --bootstrap-server broker:19092 --create --if-not-exists --topic orders
        printf 'first\nsecond\n' | ./kafka-console-producer.sh --bootstrap-server broker:19092 --topic orders
        ./kafka-console-consumer.sh --bootstrap-server broker:19092 --topic orders --group audit --from-beginning --max-messages 2
        ./kafka-consumer-groups.sh --bootstrap-server broker:19092 --list
