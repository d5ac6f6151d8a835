#!/usr/bin/env bash
# Spark's Structured Streaming against a server.
#
#   run.sh build              fetches it
#   run.sh smoke BOOTSTRAP    runs it, checks what it has read, ends with "N passed, N failed"
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
source "$here/../../harness/common/python-client.sh"
source "$here/../../harness/java/jars.sh"
work=$compat_work/spark

build() {
  fetch_jars "$here" "$work"
  make_venv "$work/venv" "$here/requirements.txt"
}

case "${1:-}" in
  build) build ;;
  smoke)
    [[ $# -eq 2 ]]
    build
    rm -rf "$work/state"
    PYTHONPATH=$here/../.. PYTHONDONTWRITEBYTECODE=1 exec "$work/venv/bin/python" "$here/streaming.py" "$2" "$work"
    ;;
  *) echo "usage: run.sh build | smoke BOOTSTRAP" >&2; exit 2 ;;
esac
