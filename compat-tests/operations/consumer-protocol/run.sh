#!/usr/bin/env bash
# Groups that use the consumer protocol (KIP-848), on several gateways and a private PostgreSQL server.
#
#   run.sh build
#   run.sh test BINARY [TEST...]        every test, or the named ones: test_chaos, test_failover, test_migration
#   run.sh upgrade BINARY [OLD_BINARY]  a gateway without the protocol coordinates such a group; OLD_BINARY is built
#                                       from Git history unless it is given
#
# CHAOS_ROUNDS sets the number of faults or rolled members in each test, and CHAOS_SEED their order.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
source "$here/../../harness/common/python-client.sh"
work=$compat_work/consumer-protocol
old_revision=64ce5e5

build() {
  local folder
  # The environment of the DataHub tests has the packages that the imported helpers need.
  for folder in applications/datahub upstream/differential clients/{java-newest,confluent-kafka,franz-go,platformatic-kafka}; do
    "$here/../../$folder/run.sh" build
  done
}

run() {
  build
  GATEWAY=$(realpath "$1") PYTHONPATH=$here/../..:$common:$here/../recovery:$here/../../applications/datahub:$here/../../upstream/differential \
    LOGS=$work/logs PYTHONDONTWRITEBYTECODE=1 exec "$compat_work/datahub/venv/bin/python" "$here/main.py" "${@:2}"
}

case "${1:-}:$#" in
  build:1) build ;;
  test:2) run "$2" test_chaos test_failover test_migration ;;
  test:[3-9]) run "${@:2}" ;;
  upgrade:[23])
    OLD_GATEWAY=${3:-$(python3 "$here/../upgrade/release.py" "$old_revision" "$work/gateway-$old_revision")}
    export OLD_GATEWAY
    run "$2" test_old_gateway
    ;;
  *) sed -n '2,/^set/s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" >&2; exit 2 ;;
esac
