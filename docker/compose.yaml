# PostgreSQL, two gateways, Prometheus (localhost:9090) and Grafana (localhost:3000):
#   docker compose -f docker/compose.yaml up -d --wait
#   kcat -b localhost:9092 -L
#
# Clients on this host connect to localhost:9092 and localhost:9093. For clients on other hosts or in containers, set
# ADVERTISE to a name or address of this host that they can reach.
#
# Both Kafka ports are published on all interfaces, without TLS or authentication. See docs/security.md.

x-gateway: &gateway
  image: pgqueue-gateway
  build:
    context: ..
    dockerfile: docker/Dockerfile
  restart: unless-stopped
  depends_on:
    postgres:
      condition: service_healthy
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Allow time for a graceful shutdown: up to --drain-ms (5 s) to move clients to other gateways, the same again
  # for requests in progress, and a few seconds for queued writes.
  stop_grace_period: 20s

services:
  postgres:
    image: postgres:15
    restart: unless-stopped
    environment:
      POSTGRES_USER: gateway
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:-gateway}
    volumes:
      - postgres:/var/lib/postgresql/data
    healthcheck:
      # Check over TCP: during initialization, a temporary server accepts connections on the Unix socket.
      test: [CMD, pg_isready, -q, -h, postgres, -U, gateway]
      interval: 1s
      retries: 60

  gateway-1:
    <<: *gateway
    environment:
      PGQUEUE_GATEWAY_DATABASE_URL: postgres://gateway:${POSTGRES_PASSWORD:-gateway}@postgres/gateway
      PGQUEUE_GATEWAY_NODE_ID: 1
      PGQUEUE_GATEWAY_ADVERTISE: ${ADVERTISE:-localhost}:9092
    ports: ["9092:9092"]

  gateway-2:
    <<: *gateway
    environment:
      PGQUEUE_GATEWAY_DATABASE_URL: postgres://gateway:${POSTGRES_PASSWORD:-gateway}@postgres/gateway
      PGQUEUE_GATEWAY_NODE_ID: 2
      PGQUEUE_GATEWAY_ADVERTISE: ${ADVERTISE:-localhost}:9093
    ports: ["9093:9092"]

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    volumes:
      - ./prometheus:/etc/prometheus:ro
      - prometheus:/prometheus
    command: [--config.file=/etc/prometheus/prometheus.yaml, --storage.tsdb.path=/prometheus]
    ports: ["127.0.0.1:9090:9090"]

  grafana:
    image: grafana/grafana:12.1.0
    restart: unless-stopped
    environment:
      # Dashboards can be viewed without signing in. The `admin` user has Grafana's default password; change it.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana/dashboard.json:/var/lib/grafana/dashboards/pgqueue-gateway.json:ro
      - grafana:/var/lib/grafana
    ports: ["127.0.0.1:3000:3000"]

volumes:
  postgres:
  prometheus:
  grafana:
