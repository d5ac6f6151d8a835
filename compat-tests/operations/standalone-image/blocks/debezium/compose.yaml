# The broker has no listener settings, and advertises its container's address.
services:
  kafka:
    image: debezium/kafka:3.2
    environment:
      NODE_ID: 4
      NODE_ROLE: combined
      CLUSTER_ID: oh-sxaDRTcyAr6pFRbXyzA
      KAFKA_CONTROLLER_QUORUM_VOTERS: 4@kafka:9093
    volumes: ["data:/kafka/data"]
    healthcheck:
      test: /kafka/bin/kafka-topics.sh --bootstrap-server kafka:9092 --list

  init:
    image: debezium/kafka:3.2
    depends_on:
      kafka: {condition: service_healthy}
    environment:
      KAFKA_BROKER: kafka:9092
    command: create-topic -p 2 customers

volumes:
  data:
