# As much of DataHub's Postgres quick start as the example meets: its network, its tables, and messages of its client.

services:
  postgres:
    image: postgres:15
    environment:
      POSTGRES_USER: datahub
      POSTGRES_PASSWORD: datahub
    healthcheck:
      test: [CMD, pg_isready, -q, -h, postgres]

  system-update:
    image: acryldata/datahub-upgrade
    depends_on:
      postgres:
        condition: service_healthy
    volumes:
      - ../../../applications/datahub/datahub_schema.sql:/datahub_schema.sql:ro
      - ./system_update.py:/system_update.py:ro
    command: [python3, /system_update.py]

  datahub-gms:
    image: edenhill/kcat:1.7.1
    depends_on:
      system-update:
        condition: service_completed_successfully
    entrypoint: [sleep, infinity]

networks:
  default:
    name: datahub_network
