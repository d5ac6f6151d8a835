# confluent-local, whose defaults provide the roles and the security protocols of these listener names.
services:
  kafka:
    image: confluentinc/confluent-local:7.6.1
    hostname: kafka
    ports: ["9092:9092"]
    environment:
      KAFKA_LISTENERS: PLAINTEXT://kafka:29092,CONTROLLER://localhost:29093,PLAINTEXT_HOST://0.0.0.0:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:29092,PLAINTEXT_HOST://localhost:9092
      KAFKA_REST_BOOTSTRAP_SERVERS: kafka:29092
    healthcheck:
      test: [CMD, kafka-broker-api-versions, --bootstrap-server, "kafka:29092"]
