# Three KRaft nodes.
x-environment: &environment
  CLUSTER_ID: q1Sh-9_ISia_zwGINzRvyQ
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENERS: INTERNAL://:19092,CONTROLLER://:9093,EXTERNAL://:9092
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,EXTERNAL:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2

x-broker: &broker
  image: confluentinc/cp-kafka:7.9.1
  healthcheck:
    test: nc -z localhost 19092

services:
  kafka-1:
    <<: *broker
    ports: ["9091:9092"]
    environment:
      <<: *environment
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-1:19092,EXTERNAL://localhost:9091

  kafka-2:
    <<: *broker
    ports: ["9092:9092"]
    environment:
      <<: *environment
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-2:19092,EXTERNAL://localhost:9092

  kafka-3:
    <<: *broker
    ports: ["9093:9092"]
    environment:
      <<: *environment
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-3:19092,EXTERNAL://localhost:9093

  init:
    image: confluentinc/cp-kafka:7.9.1
    depends_on: [kafka-1, kafka-2, kafka-3]
    command: >
      bash -c "cub kafka-ready -b kafka-1:19092 3 60 &&
      kafka-topics --bootstrap-server kafka-2:19092 --create --topic events --partitions 6 --replication-factor 3"
