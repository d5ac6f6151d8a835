# The gateway image, without PostgreSQL. Build it from the repository root:
#   docker build -f docker/Dockerfile -t pgqueue-gateway .

FROM rust:1.95-slim-trixie AS build
RUN apt-get update && apt-get install --yes --no-install-recommends libssl-dev pkg-config
WORKDIR /src
COPY . .
# The cache mounts keep dependencies and build output between builds. They are not part of the image, so `strip` copies
# the binary out of the cache and removes its debug information.
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/src/target \
    cargo build --release --locked -p pgqueue-gateway && \
    strip --strip-debug -o /usr/local/bin/pgqueue-gateway target/release/pgqueue-gateway

# The runtime image must provide the C library and OpenSSL that the binary was linked against. The entry point and the
# health check need no shell.
FROM debian:trixie-slim
# System CA certificates, for example for sslrootcert=system in the database URL.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /usr/local/bin/pgqueue-gateway /usr/local/bin/

# When you start a container, set PGQUEUE_GATEWAY_DATABASE_URL, and set PGQUEUE_GATEWAY_ADVERTISE to the HOST:PORT at
# which clients can reach it.
ENV PGQUEUE_GATEWAY_LISTEN=0.0.0.0:9092 \
    PGQUEUE_GATEWAY_HTTP_LISTEN=0.0.0.0:9644
EXPOSE 9092 9644

# Kubernetes can verify runAsNonRoot only for a numeric user. The gateway writes no files, so --read-only works.
USER 65532:65532
HEALTHCHECK --interval=5s --timeout=5s --start-period=30s --retries=3 CMD ["pgqueue-gateway", "health"]
ENTRYPOINT ["pgqueue-gateway"]
CMD ["serve"]
