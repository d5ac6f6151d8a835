# One image runs ZooKeeper and the broker, from paths that are relative to its working directory.
services:
  zookeeper:
    image: strimzi/kafka:0.45.0-kafka-3.9.0
    command: ["sh", "-c", "bin/zookeeper-server-start.sh config/zookeeper.properties"]
    environment:
      LOG_DIR: /tmp/logs
    healthcheck:
      test: echo ruok | nc localhost 2181 | grep imok && bin/zookeeper-shell.sh localhost:2181 ls /

  kafka:
    image: strimzi/kafka:0.45.0-kafka-3.9.0
    depends_on:
      zookeeper: {condition: service_healthy}
    command:
      - sh
      - -c
      - >-
        bin/kafka-server-start.sh config/server.properties --override listeners=$${KAFKA_LISTENERS}
        --override zookeeper.connect=$${KAFKA_ZOOKEEPER_CONNECT}
    environment:
      LOG_DIR: /tmp/logs
      KAFKA_LISTENERS: PLAINTEXT://0.0.0.0:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
    healthcheck:
      test: bash bin/kafka-topics.sh --bootstrap-server localhost:9092 --list
