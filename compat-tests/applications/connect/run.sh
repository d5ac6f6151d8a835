#!/usr/bin/env bash
# Kafka Connect and MirrorMaker 2 against a server.
#
#   run.sh build              fetches them
#   run.sh smoke BOOTSTRAP    runs them, checks what arrives, ends with "N passed, N failed"
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
work=${COMPAT_WORK:-$(cd "$here/../../.." && pwd)/.dev/compat}/connect
source "$here/../../harness/java/jars.sh"

build() {
  fetch_jars "$here" "$work"
  # Those that docs/migration.md names.
  "$here/../kafka-tools/run.sh" build
}

case "${1:-}" in
  build) build ;;
  smoke)
    [[ $# -eq 2 ]]
    build
    PYTHONPATH=$here/../.. PYTHONDONTWRITEBYTECODE=1 exec python3 "$here/smoke.py" "$2" "$work"
    ;;
  *) echo "usage: run.sh build | smoke BOOTSTRAP" >&2; exit 2 ;;
esac
