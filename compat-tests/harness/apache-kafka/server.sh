#!/usr/bin/env bash
# A real Apache Kafka, one node in KRaft mode on loopback: the server whose answers count as right.
#
#   server.sh start DIR PORT [PROPERTIES]   starts it with all its files in DIR and prints one line when it serves;
#                              the file PROPERTIES has further settings. With comma-separated ports, it starts a
#                              cluster, whose node N has its files in DIR/N
#   server.sh stop DIR         stops it; its data stays in DIR
#   server.sh jars             fetches its jars and prints their folder
#
# DIR also gets pid, server.properties, format.log and server.log.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
work=${COMPAT_WORK:-$(cd "$here/../../.." && pwd)/.dev/compat}/apache-kafka
source "$here/../java/jars.sh"
source "$here/../common/ports.sh"

java=(java -Xms64m -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp "$work/jars/*"
  -Dorg.slf4j.simpleLogger.showDateTime=true
  "-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd'T'HH:mm:ss.SSS")

# Seconds that the broker gets to come up or to go down.
patience=120

usage() {
  echo "usage: server.sh start DIR PORT [PROPERTIES] | stop DIR | jars" >&2
  exit 2
}

running() {
  [[ -f $1/pid ]] && kill -0 "$(<"$1/pid")" 2>/dev/null
}

write_properties() {
  local dir=$1 port=$2 controller=$3
  cat >"$dir/server.properties" <<PROPERTIES
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:$controller
listeners=PLAINTEXT://127.0.0.1:$port,CONTROLLER://127.0.0.1:$controller
advertised.listeners=PLAINTEXT://127.0.0.1:$port
controller.listener.names=CONTROLLER
inter.broker.listener.name=PLAINTEXT
log.dirs=$dir/data

auto.create.topics.enable=true
num.partitions=2
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
share.coordinator.state.topic.num.partitions=1
group.initial.rebalance.delay.ms=0

# The tests write records whose timestamps are years old and far apart: neither deletes them, nor
# gives every batch a segment of its own.
log.retention.ms=-1
log.roll.hours=876000

# The default, 128 MiB, is taken from the heap at the start.
log.cleaner.dedupe.buffer.size=4194304
num.network.threads=2
num.io.threads=2
PROPERTIES
}

start() {
  local dir port=$2 controller=${4-}
  mkdir -p "$1"
  dir=$(cd "$1" && pwd)
  if running "$dir"; then
    echo "server.sh: already running in $dir" >&2
    exit 1
  fi
  fetch_jars "$here" "$work"
  [[ -n $controller ]] || reserve_port controller
  write_properties "$dir" "$port" "$controller"
  [[ -z ${3:-} ]] || cat "$3" >>"$dir/server.properties"
  [[ -f $dir/data/meta.properties ]] || format "$dir"
  # The reference broker is not under test, so a failed start is printed and retried once.
  launch "$dir" || { stop "$dir"; launch "$dir"; } || exit 1
  echo "Apache Kafka serves 127.0.0.1:$port, pid $(<"$dir/pid")"
}

start_cluster() {
  local ports controllers=() controller voters=() node starts=()
  IFS=, read -ra ports <<<"$2"
  fetch_jars "$here" "$work"
  for node in "${!ports[@]}"; do
    reserve_port controller
    controllers+=("$controller")
    voters+=("$((node + 1))@127.0.0.1:$controller")
  done
  for node in $(seq "${#ports[@]}"); do
    mkdir -p "$1/$node"
    (IFS=,; cat "${3:-/dev/null}"; echo "node.id=$node"; echo "controller.quorum.voters=${voters[*]}") >"$1/$node/node.properties"
    # No node serves before it has a quorum.
    start "$1/$node" "${ports[node - 1]}" "$1/$node/node.properties" "${controllers[node - 1]}" &
    starts+=($!)
  done
  for node in "${starts[@]}"; do
    wait "$node"
  done
}

# Without a quorum, the last node would wait for its controlled shutdown to time out.
stop_cluster() {
  local node
  for node in "$1"/[1-9]; do
    if running "$node" && [[ $(ps -ww -o args= -p "$(<"$node/pid")") == *kafka.Kafka* ]]; then
      kill -9 "$(<"$node/pid")"
    fi
    rm -f "$node/pid"
  done
}

launch() {
  local dir=$1
  : >"$dir/server.log"
  # A session of its own: an interrupt of the calling terminal must not stop the broker.
  setsid "${java[@]}" kafka.Kafka "$dir/server.properties" >"$dir/server.log" 2>&1 </dev/null &
  echo $! >"$dir/pid"
  wait_ready "$dir"
}

format() {
  local dir=$1
  if ! "${java[@]}" kafka.tools.StorageTool format -t pgqueue-compat-tests-A -c "$dir/server.properties" \
      >"$dir/format.log" 2>&1; then
    cat "$dir/format.log" >&2
    exit 1
  fi
}

wait_ready() {
  local dir=$1 tries=$((patience * 5))
  until grep -q 'Kafka Server started' "$dir/server.log"; do
    if ((tries-- == 0)) || ! running "$dir"; then
      tail -n 30 "$dir/server.log" >&2
      echo "server.sh: Apache Kafka did not start, see $dir/server.log" >&2
      return 1
    fi
    sleep 0.2
  done
}

stop() {
  local dir=$1 tries=$((patience * 5))
  running "$dir" || return 0
  # A pid file that an interrupted run left behind may name an unrelated process by now.
  [[ $(ps -ww -o args= -p "$(<"$dir/pid")") == *kafka.Kafka* ]] || { rm "$dir/pid"; return; }
  kill "$(<"$dir/pid")"
  while running "$dir"; do
    if ((tries-- == 0)); then
      kill -9 "$(<"$dir/pid")"
      echo "server.sh: Apache Kafka had to be killed" >&2
      break
    fi
    sleep 0.2
  done
  rm -f "$dir/pid"
}

case "${1:-}" in
  start) [[ $# -eq 3 || $# -eq 4 ]] || usage; if [[ $3 == *,* ]]; then start_cluster "${@:2}"; else start "${@:2}"; fi ;;
  stop) [[ $# -eq 2 ]] || usage; stop "$2"; stop_cluster "$2" ;;
  jars) [[ $# -eq 1 ]] || usage; fetch_jars "$here" "$work"; echo "$work/jars" ;;
  *) usage ;;
esac
