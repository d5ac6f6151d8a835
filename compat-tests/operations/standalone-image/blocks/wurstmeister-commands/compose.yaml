# wurstmeister with shell commands that compute the advertised address and the broker ID.
services:
  zookeeper:
    image: zookeeper:3.8

  kafka:
    image: wurstmeister/kafka:2.13-2.8.1
    hostname: kafka-4
    depends_on: [zookeeper]
    command: [start-kafka.sh]
    ports: ["19094:9094"]
    environment:
      HOSTNAME_COMMAND: route -n | awk '$$4 == "UG" { print $$2 }'
      PORT_COMMAND: echo $$((10000 + 9094))
      BROKER_ID_COMMAND: hostname | cut -d- -f2
      KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
      KAFKA_LISTENERS: INSIDE://:9092,OUTSIDE://:9094
      KAFKA_ADVERTISED_LISTENERS: INSIDE://:9092,OUTSIDE://_{HOSTNAME_COMMAND}:_{PORT_COMMAND}
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
    healthcheck:
      test: netstat -ltn | grep -q :9092
