#!/usr/bin/env bash
# Upgrade tests; see README.md.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
source "$here/../../harness/common/python-client.sh"
work=$compat_work/upgrade

build() {
  "$here/../../applications/datahub/run.sh" build
  mkdir -p "$work"
}

run() {
  build
  PYTHONPATH=$here/../..:$common:$here/../../applications/datahub:$here/../../upstream/differential PYTHONDONTWRITEBYTECODE=1 \
    exec "$compat_work/datahub/venv/bin/python" "$here/$1" "$work" "${@:2}"
}

case "${1:-}:$#" in
  build:1) build ;;
  test:[23]) run verify.py "${@:2}" ;;
  generate:[23]) run generate.py "${@:2}" ;;
  *) echo "usage: run.sh build | test BINARY [SERVING_BINARY] | generate REVISION [BINARY]" >&2; exit 2 ;;
esac
