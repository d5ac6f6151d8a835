#!/usr/bin/env bash
# Three gateways on a three-node Patroni cluster, under switchovers, kill -9, network partitions and freezes of the primary.
#
#   run.sh build
#   run.sh test BINARY   tests the history checker, then runs the faults and prints how soon clients resumed
#
# CHAOS_ROUNDS sets the number of faults (default: one of each kind), and CHAOS_SEED their order and timing (default:
# random). CHAOS_FAULTS limits them to the comma-separated kinds of faults.py. Needs root or sudo. Every process, mount
# and network namespace ends with the run.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
source "$here/../../harness/common/python-client.sh"

patroni=$compat_work/patroni/venv

build() {
  # Patroni runs as the postgres user, which may have no access to this directory or to a Python in a home directory.
  # The tests therefore mount the environment elsewhere, and its scripts find their interpreter on PATH.
  PATH=/usr/bin:$PATH make_venv "$patroni" "$here/../../../examples/patroni/requirements.txt"
  sed -i '1s|.*|#!/usr/bin/env python3|' "$patroni"/bin/{patroni,patronictl}
  "$here/../../clients/confluent-kafka/run.sh" build
}

run_isolated() {
  local logs=$compat_work/patroni/logs as_root=()
  [[ $EUID -eq 0 ]] || as_root=(sudo)
  rm -rf "$logs"
  mkdir -p "$logs"
  # The shell stays as PID 1 to reap PostgreSQL's processes, which Patroni detaches from itself.
  "${as_root[@]}" env GATEWAY="$(realpath "$1")" LOGS="$logs" CHAOS_ROUNDS="${CHAOS_ROUNDS:-}" CHAOS_SEED="${CHAOS_SEED:-}" \
    CHAOS_FAULTS="${CHAOS_FAULTS:-}" PATRONI_VENV="$patroni" \
    PYTHONPATH="$here:$here/../..:$here/../consumer-protocol" PYTHONDONTWRITEBYTECODE=1 \
    unshare --net --mount --ipc --pid --fork --mount-proc --kill-child \
    bash -c 'mount -t tmpfs -o mode=755 tmpfs /run && mount -t tmpfs tmpfs /dev/shm && "$@"; exit $?' - \
    "$compat_work/confluent-kafka/venv/bin/python" -u -m main test_checker test_promotions
}

case "${1:-}:$#" in
  build:1) build ;;
  test:2)
    build
    run_isolated "$2"
    ;;
  *) sed -n '2,/^set/s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" >&2; exit 2 ;;
esac
