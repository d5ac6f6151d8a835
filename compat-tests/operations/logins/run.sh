#!/usr/bin/env bash
# Clients that log in: each by every mechanism and protocol that it has.
#
#   run.sh build
#   run.sh test BINARY   starts `BINARY dev` with listeners for them
#
# Ends with "N passed, N failed".
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
export COMPAT_WORK=${COMPAT_WORK:-$(cd "$here/../../.." && pwd)/.dev/compat}

build() {
  local client
  for client in confluent-kafka kafka-python kafka-python-2.0.2 aiokafka kcat kafkajs platformatic-kafka java-newest; do
    "$here/../../clients/$client/run.sh" build
  done
  # Node looks for packages beside the script that imports them.
  cp "$here/login.js" "$COMPAT_WORK/kafkajs/"
  cp "$here/login.js" "$COMPAT_WORK/platformatic-kafka/"
  mkdir -p "$COMPAT_WORK/logins"
  (cd "$here/go" && go build -buildvcs=false -o "$COMPAT_WORK/logins/go" .)
}

case "${1:-}" in
  build) build ;;
  test)
    build
    PYTHONPATH=$here/../.. PYTHONDONTWRITEBYTECODE=1 exec python3 "$here/logins.py" "${2:?usage: run.sh test BINARY}" "$COMPAT_WORK"
    ;;
  *) echo "usage: run.sh build | test BINARY" >&2; exit 2 ;;
esac
