include:
  - ../compose.yaml

services:
  # Usage: docker compose run --rm workers
  workers:
    image: python:3.13-slim
    profiles: [tools]
    depends_on:
      kafka:
        condition: service_healthy
    environment:
      DATABASE_URL: postgres://postgres:postgres@postgres/postgres
    volumes:
      - ./workers.py:/workers.py:ro
    command:
      - sh
      - -c
      - pip install -q --root-user-action=ignore 'psycopg[binary]==3.3.9' confluent-kafka==2.16.1 && python /workers.py
