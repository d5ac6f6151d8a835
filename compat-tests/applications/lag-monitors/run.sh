#!/usr/bin/env bash
# Burrow, kminion and Kafka's formatter read __consumer_offsets from three gateways.
#
#   run.sh build
#   run.sh test BINARY   pgqueue-kafka-tools must be beside BINARY; ends with "N passed, N failed"
#
# KMINION names a kminion binary to use instead of the Go module, which not every module proxy serves.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
work=$(realpath -m "${COMPAT_WORK:-$here/../../../.dev/compat}")/lag-monitors
source "$here/../../harness/java/jars.sh"

build() {
  mkdir -p "$work"
  fetch_jars "$here" "$work"
  "$here/../kafka-tools/run.sh" build
  # Installing the package would also start Burrow as a service.
  [[ -x $work/usr/bin/Burrow ]] || (cd "$work" && apt-get download -q burrow && dpkg --extract burrow_*.deb .)
  [[ -n ${KMINION-} || -x $work/kminion ]] || GOBIN=$work go install github.com/cloudhut/kminion/v2@v2.3.5 ||
    echo "cannot install kminion; its checks will not run unless KMINION is set" >&2
}

case "${1:-}" in
  build) build ;;
  test) PYTHONPATH=$here/../.. exec python3 "$here/checks.py" "${2:?usage: run.sh test BINARY}" "$work" "${KMINION:-$work/kminion}" ;;
  *) echo "usage: run.sh build | test BINARY" >&2; exit 2 ;;
esac
