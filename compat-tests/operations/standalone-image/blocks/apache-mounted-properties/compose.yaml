# apache/kafka with a mounted server.properties, one of whose settings a variable overrides.
services:
  kafka:
    image: apache/kafka:3.9.1
    ports: ["9094:9094"]
    volumes:
      - ./config:/mnt/shared/config:ro
    environment:
      KAFKA_NUM_PARTITIONS: 4
    healthcheck:
      test: [CMD, /opt/kafka/bin/kafka-topics.sh, --bootstrap-server, "kafka:9092", --list]
