# The commands of Kafka's own quick start, as the container's command.
services:
  kafka:
    image: apache/kafka:3.9.1
    working_dir: /opt/kafka
    command:
      - sh
      - -c
      - >-
        bin/kafka-storage.sh format --ignore-formatted -t $$(bin/kafka-storage.sh random-uuid) -c config/kraft/server.properties &&
        exec bin/kafka-server-start.sh config/kraft/server.properties --override advertised.listeners=PLAINTEXT://kafka:9092
    healthcheck:
      test: [CMD, bash, -c, "</dev/tcp/localhost/9092"]
