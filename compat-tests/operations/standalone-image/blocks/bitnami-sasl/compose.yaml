# Bitnami with SASL users from its own variables, and an advertised listener without a host.
services:
  kafka:
    image: bitnami/kafka:3.7
    hostname: kafka
    ports: ["9094:9094"]
    environment:
      KAFKA_CFG_NODE_ID: 0
      KAFKA_CFG_PROCESS_ROLES: controller,broker
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 0@kafka:9093
      KAFKA_CFG_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CFG_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093,CLIENT://:9094
      KAFKA_CFG_ADVERTISED_LISTENERS: INTERNAL://:9092,CLIENT://localhost:9094
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,CLIENT:SASL_PLAINTEXT
      KAFKA_CFG_INTER_BROKER_LISTENER_NAME: INTERNAL
      KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL: PLAIN
      KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL: PLAIN
      KAFKA_CLIENT_LISTENER_NAME: CLIENT
      KAFKA_CLIENT_USERS: shop,billing
      KAFKA_CLIENT_PASSWORDS: shop-secret,billing-secret
      KAFKA_INTER_BROKER_USER: broker
      KAFKA_INTER_BROKER_PASSWORD: broker-secret
      KAFKA_CONTROLLER_USER: controller
      KAFKA_CONTROLLER_PASSWORD: controller-secret
    healthcheck:
      test: [CMD, bash, -c, "echo >/dev/tcp/localhost/9094"]
