#!/usr/bin/env bash
# As the script of this name in a release of Kafka, which the tests call; run.sh says where KAFKA_PATH is.
exec java -Xms32m -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 \
  -Dorg.slf4j.simpleLogger.defaultLogLevel=error -cp "${CLASSPATH:-}:$KAFKA_PATH/libs/*" "$@"
