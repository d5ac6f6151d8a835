# apache/kafka without any variable.
services:
  kafka:
    image: apache/kafka:4.1.0
    ports: ["9092:9092"]
    healthcheck:
      test: /opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:9092 >/dev/null 2>&1
