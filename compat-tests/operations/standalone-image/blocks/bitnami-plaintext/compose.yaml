# Bitnami in KRaft mode, with a volume and an initialization script that creates a topic in the background.
services:
  kafka:
    image: bitnami/kafka:3.7
    ports: ["9094:9094"]
    volumes:
      - data:/bitnami
      - ./create-topics.sh:/docker-entrypoint-initdb.d/create-topics.sh:ro
    environment:
      - KAFKA_ENABLE_KRAFT=yes
      - KAFKA_KRAFT_CLUSTER_ID=Yml0bmFtaS1jbHVzdGVyMQ
      - KAFKA_CFG_NODE_ID=0
      - KAFKA_CFG_PROCESS_ROLES=controller,broker
      - KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@kafka:9093
      - KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER
      - KAFKA_CFG_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093,EXTERNAL://:9094
      - KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092,EXTERNAL://localhost:9094
      - KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,EXTERNAL:PLAINTEXT,PLAINTEXT:PLAINTEXT
      - KAFKA_CFG_AUTO_CREATE_TOPICS_ENABLE=true
      - ALLOW_PLAINTEXT_LISTENER=yes
      - BITNAMI_DEBUG=true
    healthcheck:
      test: kafka-topics.sh --bootstrap-server localhost:9092 --describe --topic invoices

  init:
    image: bitnami/kafka:3.7
    depends_on:
      kafka:
        condition: service_healthy
    command: [/bin/bash, -c, "/opt/bitnami/kafka/bin/kafka-topics.sh --bootstrap-server kafka:9092 --create --topic events"]

volumes:
  data:
