# Bitnami with PEM files at the paths where that image expects them.
services:
  kafka:
    image: bitnami/kafka:3.7
    ports: ["9092:9092"]
    volumes:
      - ./secrets/broker.pem:/opt/bitnami/kafka/config/certs/kafka.keystore.pem:ro
      - ./secrets/broker.key:/opt/bitnami/kafka/config/certs/kafka.keystore.key:ro
      - ./secrets/ca.pem:/opt/bitnami/kafka/config/certs/kafka.truststore.pem:ro
    environment:
      KAFKA_CFG_NODE_ID: 0
      KAFKA_CFG_PROCESS_ROLES: controller,broker
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 0@kafka:9093
      KAFKA_CFG_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CFG_LISTENERS: SSL://:9092,CONTROLLER://:9093
      KAFKA_CFG_ADVERTISED_LISTENERS: SSL://localhost:9092
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: SSL:SSL,CONTROLLER:PLAINTEXT
      KAFKA_CFG_INTER_BROKER_LISTENER_NAME: SSL
      KAFKA_TLS_TYPE: PEM
      KAFKA_TLS_CLIENT_AUTH: none
    healthcheck:
      test: [CMD, bash, -c, "echo >/dev/tcp/localhost/9092"]
