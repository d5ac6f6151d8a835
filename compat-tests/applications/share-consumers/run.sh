#!/usr/bin/env bash
# Java's KafkaShareConsumer, confluent-kafka's ShareConsumer and kafka-console-share-consumer.
#
#   run.sh build
#   run.sh test BINARY    starts `BINARY dev` and runs every test
#   run.sh at BOOTSTRAP   runs the tests that Apache Kafka supports; needs group.share.min.record.lock.duration.ms=1000
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
source "$here/../../harness/common/python-client.sh"
source "$here/../../harness/java/jars.sh"
work=$compat_work/share-consumers
tools=$compat_work/kafka-tools

build() {
  "$here/../../clients/confluent-kafka/run.sh" build
  fetch_jars "$here/../kafka-tools" "$tools"
  [[ -n $(find "$here/src" "$tools/pom.fetched" -newer "$work/compiled" 2>&1) ]] || return 0
  javac --release 17 -Xlint:all,-path -Werror -d "$work/classes" -cp "$tools/jars/*" "$here"/src/*.java
  touch "$work/compiled"
}

case "${1:-}:$#" in
  build:1) build ;;
  test:2 | at:2)
    build
    PYTHONPATH=$here/../.. PYTHONDONTWRITEBYTECODE=1 exec "$compat_work/confluent-kafka/venv/bin/python" "$here/main.py" "$work" "$@"
    ;;
  *) sed -n '2,/^set/s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" >&2; exit 2 ;;
esac
