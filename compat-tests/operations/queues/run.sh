#!/usr/bin/env bash
# Share consumers and SQL workers in one group, while workers, gateways and PostgreSQL are killed with SIGKILL.
#
#   run.sh build
#   run.sh test BINARY   tests the history checker, and then records and checks a history
#
# CHAOS_SEED selects the faults and the workers' choices (default: random), and CHAOS_ROUNDS the number of faults.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
source "$here/../../harness/common/python-client.sh"

build() {
  # The environment of the DataHub tests has the packages that the imported helpers need.
  "$here/../../applications/datahub/run.sh" build
  "$here/../../harness/apache-kafka/server.sh" jars >/dev/null
}

case "${1:-}:$#" in
  build:1) build ;;
  test:2)
    build
    GATEWAY=$(realpath "$2") LOGS=$compat_work/queues/logs PYTHONDONTWRITEBYTECODE=1 \
      PYTHONPATH=$here:$here/../..:$common:$here/../recovery:$here/../../applications/datahub:$here/../../upstream/differential \
      exec "$compat_work/datahub/venv/bin/python" "$here/../consumer-protocol/main.py" test_checker test_history_under_faults
    ;;
  *) sed -n '2,/^set/s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" >&2; exit 2 ;;
esac
