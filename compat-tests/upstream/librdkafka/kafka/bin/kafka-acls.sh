#!/usr/bin/env bash
exec "$KAFKA_PATH/bin/kafka-run-class.sh" kafka.admin.AclCommand "$@"
