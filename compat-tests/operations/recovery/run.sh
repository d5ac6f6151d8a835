#!/usr/bin/env bash
# Restores, failovers and other operator actions under Kafka, SQL and pgQueue traffic.
#
#   run.sh build
#   run.sh test BINARY [TEST...]   every test, or the named ones: test_history, test_consumers.Consumers.test_promotion
#
# HISTORY_SEED repeats the actions of a history run; HISTORY_ROUNDS sets their number. Even seeds use a multi-host URL.
# UPGRADE_BIN is the bin directory of the PostgreSQL version that pg_upgrade moves to; the default is the same version.
# KEEP_FILES=1 keeps each test's data directory and logs.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
[[ ${1:-} != build ]] || exec "$here/../../applications/datahub/run.sh" build
if [[ ${1:-} != test || $# -lt 2 ]]; then
  sed -n '2,/^set/s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" >&2
  exit 2
fi
"$0" build
python=${COMPAT_WORK:-$here/../../../.dev/compat}/datahub/venv/bin/python
GATEWAY=$(realpath "$2")
export GATEWAY PYTHONPATH=$here:$here/../..:$here/../../harness/common:$here/../../applications/datahub PYTHONDONTWRITEBYTECODE=1
shift 2
[[ $# -gt 0 ]] || set -- test_history test_consumers test_producers test_restarts.{Restarts,Lookalikes} test_schemas test_sequences

# The tests mostly wait, so the modules run concurrently.
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
declare -A running
for name in "$@"; do
  "$python" -m unittest --verbose "$name" >"$logs/$name" 2>&1 &
  running[$name]=$!
done
status=0
for name in "$@"; do
  wait "${running[$name]}" || status=1
  cat "$logs/$name"
done
exit "$status"
