# The gateway alone. From the top of the repository:
#   docker build -f docker/Dockerfile -t pgqueue-gateway .

FROM rust:1.95-slim-trixie AS build
RUN apt-get update && apt-get install --yes --no-install-recommends libssl-dev pkg-config
WORKDIR /src
COPY . .
# Crates and objects are kept from one build to the next; a cache is not part of the image, so the binary is copied out,
# without the line numbers that are most of it.
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/src/target \
    cargo build --release --locked -p cli && \
    strip --strip-debug -o /usr/local/bin/pgqueue-gateway target/release/pgqueue-gateway

# The smallest image with the C library and OpenSSL that the binary was linked with. One without a shell would do as well: nothing
# here calls any, the health check included.
FROM debian:trixie-slim
# For sslmode=verify-full.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /usr/local/bin/pgqueue-gateway /usr/local/bin/

# What clients are told to connect to, PGQUEUE_GATEWAY_ADVERTISE, only the one who starts it can know.
ENV PGQUEUE_GATEWAY_LISTEN=0.0.0.0:9092 \
    PGQUEUE_GATEWAY_HTTP_LISTEN=0.0.0.0:9644
EXPOSE 9092 9644

# A number, because Kubernetes cannot tell that a name is not root's. No file is written: --read-only is fine.
USER 65532:65532
HEALTHCHECK --interval=5s --timeout=5s --start-period=30s --retries=3 CMD ["pgqueue-gateway", "health"]
ENTRYPOINT ["pgqueue-gateway"]
CMD ["serve"]
