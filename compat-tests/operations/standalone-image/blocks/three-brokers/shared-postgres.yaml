# The database that the three nodes need once their image is replaced.
x-broker: &broker
  environment:
    PGQUEUE_GATEWAY_DATABASE_URL: postgres://postgres:postgres@postgres/postgres

services:
  kafka-1: *broker
  kafka-2: *broker
  kafka-3: *broker

  postgres:
    image: postgres:15
    environment:
      POSTGRES_PASSWORD: postgres
