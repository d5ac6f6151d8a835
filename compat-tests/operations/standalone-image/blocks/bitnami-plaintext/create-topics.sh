#!/bin/bash
(
  until nc -z localhost 9092; do sleep 0.2; done
  kafka-topics.sh --bootstrap-server localhost:9092 --create --topic invoices --partitions 5
) &
