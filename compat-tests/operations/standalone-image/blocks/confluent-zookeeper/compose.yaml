# cp-kafka with ZooKeeper. The listeners are derived from the advertised listeners.
services:
  zookeeper:
    image: confluentinc/cp-zookeeper:7.6.1
    environment:
      ZOOKEEPER_CLIENT_PORT: 2181

  kafka:
    image: confluentinc/cp-kafka:7.6.1
    depends_on: [zookeeper]
    ports: ["29092:29092"]
    environment:
      KAFKA_BROKER_ID: 1
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092,PLAINTEXT_HOST://localhost:29092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
      KAFKA_JMX_PORT: 9101
      KAFKA_JMX_HOSTNAME: localhost
      KAFKA_HEAP_OPTS: -Xms256m -Xmx512m
      KAFKA_LOG4J_LOGGERS: kafka.controller=INFO,state.change.logger=INFO
    healthcheck:
      test: nc -z localhost 9092 || exit 1

  # It starts at the same time as the broker and waits for it.
  init:
    image: confluentinc/cp-kafka:7.6.1
    depends_on: [kafka]
    entrypoint: [/bin/sh, -c]
    command:
      - |
        cub kafka-ready -b kafka:9092 1 60 || exit 1
        echo -e 'Creating\ttopics'
        for topic in {events,payments}; do
          kafka-topics --bootstrap-server kafka:9092 --create --if-not-exists --topic $$topic --partitions 2 --replication-factor 1
        done
        kafka-topics --bootstrap-server kafka:9092 --list
    environment:
      KAFKA_BROKER_ID: ignored
      KAFKA_ZOOKEEPER_CONNECT: ignored
