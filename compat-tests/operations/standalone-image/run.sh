#!/usr/bin/env bash
# Tests the standalone image without a container engine: broker blocks of Compose files, the start-up sequences of
# Testcontainers, the start scripts and the container's life cycle. The image is assembled from docker/Dockerfile and
# run by the code in ../containers.
#
#   run.sh build
#   run.sh test BINARY [NAME...]   all checks, or those whose names start with a NAME
#
# pgqueue-kafka-tools must be in the same directory as BINARY. Ends with "N passed, N failed". Needs root or sudo.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
# shellcheck source=../containers/runtime.sh
source "$here/../containers/runtime.sh"

build() {
  require openssl openssl
  require keytool default-jre-headless
  compgen -G '/usr/lib/postgresql/*/bin/postgres' >/dev/null || install_debian_package postgresql
  build_container_runtime
}

case "${1:-}" in
  build) build ;;
  test)
    build
    shift
    PYTHONPATH=$containers exec "$containers_work/venv/bin/python" "$here/checks.py" "${@:?usage: run.sh test BINARY [NAME...]}"
    ;;
  *) echo "usage: run.sh build | test BINARY [NAME...]" >&2; exit 2 ;;
esac
