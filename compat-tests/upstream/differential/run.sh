#!/usr/bin/env bash
# The same requests to Apache Kafka and to the gateway, at every version that the gateway serves; the
# answers are compared field by field. deliberate.py lists what may differ, and why.
#
#   run.sh build
#   run.sh test BINARY [CASE...]   starts both servers, with fresh data; only cases that begin with CASE
#   run.sh cluster BINARY [CASE...] the same with three brokers and three gateways
#   run.sh authorizer BINARY       the same with users and ACLs: who may do what (authorizer.py)
#
# Ends with 'N passed, N failed': one for each case, and one for each deliberate difference that is gone.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
source "$here/../../harness/common/python-client.sh"
source "$here/../../harness/common/ports.sh"
work=$compat_work/differential
kafka=$here/../../harness/apache-kafka/server.sh

brokers=

# PROPERTIES [NODES]: of Apache Kafka. Sets `brokers`.
start_kafka() {
  local reference=$work/reference
  "$kafka" stop "$reference"
  rm -rf "$reference"
  reserve_addresses brokers "${2:-1}"
  trap '"$kafka" stop "$work/reference"' EXIT
  "$kafka" start "$reference" "${brokers//127.0.0.1:/}" "$1"
}

# SCRIPT ARGUMENTS...
compare() {
  PYTHONPATH=$here/../.. PYTHONDONTWRITEBYTECODE=1 "$work/venv/bin/python" "$here/$1" "$brokers" "${@:2}" \
    --log "$work/gateway.log"
}

case "${1:-}" in
  build) make_venv "$work/venv" "$here/requirements.txt"; "$kafka" jars >/dev/null ;;
  test | cluster)
    [[ $# -ge 2 ]] || { echo "usage: run.sh $1 BINARY [CASE...]" >&2; exit 2; }
    make_venv "$work/venv" "$here/requirements.txt"
    start_kafka "$here/broker.properties" "$([[ $1 == test ]] && echo 1 || echo 3)"
    compare compare.py "${@:3}" --gateway "$2"
    ;;
  authorizer)
    [[ $# -ge 2 ]] || { echo "usage: run.sh authorizer BINARY" >&2; exit 2; }
    make_venv "$work/venv" "$here/requirements.txt"
    start_kafka "$here/authorizer.properties"
    compare authorizer.py "${@:2}"
    ;;
  *) echo "usage: run.sh build | test BINARY [CASE...] | cluster BINARY [CASE...] | authorizer BINARY" >&2; exit 2 ;;
esac
