#!/usr/bin/env bash
# Tests docker/ and examples/ on a machine without a container engine. Their files are validated by the parsers of Docker,
# Kubernetes and systemd, and their commands run as written. The gateway's images are assembled from docker/Dockerfile;
# programs of this machine replace the other images. If Docker is running, engine.py also builds the images and runs the
# examples there.
#
#   run.sh build
#   run.sh test BINARY [NAME...]   all checks, or those whose names start with a NAME
#
# Ends with "N passed, N failed". Needs root, or sudo, for namespaces and mounts; none of them outlives the run.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
source "$here/runtime.sh"
source "$here/../../harness/java/jars.sh"

build() {
  build_container_runtime
  fetch_jars "$here/connect" "$containers_work/connect"
  "$here/../../harness/apache-kafka/server.sh" jars >/dev/null
  "$here/../../applications/datahub/run.sh" build
  "$here/../patroni/run.sh" build
}

case "${1:-}" in
  build) build ;;
  test)
    build
    shift
    exec "$containers_work/venv/bin/python" "$here/checks.py" "${@:?usage: run.sh test BINARY [NAME...]}"
    ;;
  *) echo "usage: run.sh build | test BINARY [NAME...]" >&2; exit 2 ;;
esac
