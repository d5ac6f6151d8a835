# cp-kafka before 7.4 required ZooKeeper, so KRaft setups mount a script that edits the image's start scripts.
services:
  kafka:
    image: confluentinc/cp-kafka:7.2.1
    volumes:
      - ./enable-kraft.sh:/tmp/enable-kraft.sh:ro
    command: bash -c 'sh /tmp/enable-kraft.sh && exec /etc/confluent/docker/run'
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: PLAINTEXT://kafka:9092,CONTROLLER://kafka:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
    healthcheck:
      test: [CMD, cub, kafka-ready, -b, "kafka:9092", "1", "5"]
