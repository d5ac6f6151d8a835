include:
  - ../compose.yaml

services:
  # Usage: docker compose run --rm shop
  shop:
    image: python:3.13-slim
    profiles: [tools]
    depends_on:
      kafka:
        condition: service_healthy
    environment:
      DATABASE_URL: postgres://postgres:postgres@postgres/postgres
    volumes:
      - ./shop.py:/shop.py:ro
    command: [sh, -c, "pip install -q --root-user-action=ignore 'psycopg[binary]==3.3.9' && python /shop.py"]
