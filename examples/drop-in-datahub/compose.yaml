# Runs the gateway in DataHub's Docker network, on DataHub's pgQueue tables.

services:
  kafka:
    image: pgqueue-gateway
    build:
      context: ../..
      dockerfile: docker/Dockerfile
    environment:
      # The gateway accepts DataHub's own connection variables.
      DATAHUB_PGQUEUE_DATASOURCE_URL: jdbc:postgresql://postgres:5432/datahub
      DATAHUB_PGQUEUE_DATASOURCE_USERNAME: datahub
      DATAHUB_PGQUEUE_DATASOURCE_PASSWORD: datahub
      PGQUEUE_GATEWAY_ADVERTISE: kafka:9092

  # Usage: docker compose run --rm -T kcat ARGUMENTS
  kcat:
    image: edenhill/kcat:1.7.1
    profiles: [tools]

networks:
  default:
    name: datahub_network
    external: true
