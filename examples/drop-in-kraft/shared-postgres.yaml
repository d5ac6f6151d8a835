# Use this file after after.yaml to store the topics in the application's database.

services:
  kafka:
    environment:
      PGQUEUE_GATEWAY_DATABASE_URL: postgres://postgres:postgres@postgres/postgres
