# Services shared by the SQL examples: PostgreSQL, the gateway (as `kafka`) and the kcat client.

services:
  postgres:
    image: postgres:15
    environment:
      POSTGRES_PASSWORD: postgres
    healthcheck:
      # Check over TCP: during initialization, a temporary server accepts connections on the Unix socket.
      test: [CMD, pg_isready, -q, -h, postgres]
      interval: 1s
      retries: 60

  kafka:
    image: pgqueue-gateway
    build:
      context: ..
      dockerfile: docker/Dockerfile
    depends_on:
      postgres:
        condition: service_healthy
    environment:
      PGQUEUE_GATEWAY_DATABASE_URL: postgres://postgres:postgres@postgres/postgres
      PGQUEUE_GATEWAY_ADVERTISE: kafka:9092

  # Usage: docker compose run --rm -T kcat ARGUMENTS
  kcat:
    image: edenhill/kcat:1.7.1
    profiles: [tools]
