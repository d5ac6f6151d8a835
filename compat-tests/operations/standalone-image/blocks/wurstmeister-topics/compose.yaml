# wurstmeister with an advertised host name instead of listeners, and topics to create.
services:
  zookeeper:
    image: wurstmeister/zookeeper

  kafka:
    image: wurstmeister/kafka:2.13-2.8.1
    depends_on: [zookeeper]
    ports: ["9092:9092"]
    volumes:
      - data:/kafka
    environment:
      KAFKA_ADVERTISED_HOST_NAME: 127.0.0.1
      KAFKA_ADVERTISED_PORT: 9092
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_CREATE_TOPICS: "events:3:1,customers:1:1:compact"
    healthcheck:
      test: $$KAFKA_HOME/bin/kafka-topics.sh --bootstrap-server 127.0.0.1:9092 --describe --topic customers

volumes:
  data:
