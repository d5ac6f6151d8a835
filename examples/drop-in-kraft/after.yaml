# The stack from before.yaml, with the gateway as the `kafka` service. To use an existing PostgreSQL server, change
# the database URL and remove the `postgres` service and its `depends_on` entry.

services:
  postgres:
    image: postgres:15
    environment:
      POSTGRES_PASSWORD: postgres
    healthcheck:
      test: [CMD, pg_isready, -q, -h, postgres]
      interval: 1s
      retries: 60

  kafka:
    image: pgqueue-gateway
    build:
      context: ../..
      dockerfile: docker/Dockerfile
    depends_on:
      postgres:
        condition: service_healthy
    environment:
      PGQUEUE_GATEWAY_DATABASE_URL: postgres://postgres:postgres@postgres/postgres
      # One listener for containers and one for the host. For containers only, PGQUEUE_GATEWAY_ADVERTISE=kafka:9092
      # replaces these three variables.
      PGQUEUE_GATEWAY_LISTEN: PLAINTEXT://0.0.0.0:9092,HOST://0.0.0.0:29092
      PGQUEUE_GATEWAY_ADVERTISE: PLAINTEXT://kafka:9092,HOST://localhost:29092
      PGQUEUE_GATEWAY_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT
    ports: ["127.0.0.1:29092:29092"]

  app:
    image: python:3.13-slim
    profiles: [tools]
    depends_on:
      kafka:
        condition: service_healthy
    environment:
      KAFKA_BOOTSTRAP_SERVERS: kafka:9092
    volumes:
      - ./app.py:/app.py:ro
    command: [sh, -c, "pip install -q --root-user-action=ignore confluent-kafka==2.16.1 && python /app.py"]
