#!/usr/bin/env bash
# Apache Kafka's own command line tools against a server.
#
#   run.sh build              fetches them
#   run.sh compare BINARY     starts Apache Kafka and the gateway with fresh data; what the tools of two
#                             versions print for both is compared, ends with "N passed, N failed"
#   run.sh cluster BINARY     the same with three brokers and three gateways
#   run.sh copied BINARY       copies records in transactions while the copier is killed; CHAOS_ROUNDS says how often
#   run.sh native BINARY      compares pgqueue-kafka-tools, which must be beside BINARY, with Kafka's tools on one
#                             gateway, ends with "N passed, N failed"
set -uo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
work=${COMPAT_WORK:-$(cd "$here/../../.." && pwd)/.dev/compat}/kafka-tools
kafka=$here/../../harness/apache-kafka/server.sh
reference=$work/reference
source "$here/../../harness/java/jars.sh"
source "$here/../../harness/common/ports.sh"

build() {
  fetch_jars "$here" "$work" && fetch_jars "$here/3.9" "$work/3.9" || return
  [[ -z $(find "$here/src" "$work/pom.fetched" -newer "$work/compiled" 2>&1) ]] && return
  javac --release 17 -Xlint:all -Werror -d "$work/classes" -cp "$work/jars/*" "$here"/src/*.java && touch "$work/compiled"
}

# BINARY NODES
compare() {
  local brokers
  build || return
  "$kafka" stop "$reference" && rm -rf "$reference" || return
  reserve_addresses brokers "$2"
  trap '"$kafka" stop "$reference"' EXIT
  "$kafka" start "$reference" "${brokers//127.0.0.1:/}" || return
  PYTHONPATH=$here/../.. PYTHONDONTWRITEBYTECODE=1 python3 "$here/compare.py" "$brokers" "$1" "$work"
}

copied() {
  build || return
  PYTHONPATH=$here/../.. PYTHONDONTWRITEBYTECODE=1 python3 "$here/copier.py" "$1" "$work"
}

native() {
  build || return
  PYTHONPATH=$here/../.. PYTHONDONTWRITEBYTECODE=1 python3 "$here/native.py" "$1" "$work"
}

case "${1:-}" in
  build) build ;;
  compare) [[ $# -eq 2 ]] && compare "$2" 1 ;;
  cluster) [[ $# -eq 2 ]] && compare "$2" 3 ;;
  copied) [[ $# -eq 2 ]] && copied "$2" ;;
  native) [[ $# -eq 2 ]] && native "$2" ;;
  *) echo "usage: run.sh build | compare BINARY | cluster BINARY | copied BINARY | native BINARY" >&2; exit 2 ;;
esac
