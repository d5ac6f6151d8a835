#!/usr/bin/env bash
# The schema registry with confluent-kafka, @confluentinc/schemaregistry, franz-go and DataHub Actions.
#
#   run.sh build
#   run.sh test BINARY [NAME...]   starts `BINARY dev` and runs all tests, or those whose names contain a NAME
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
source "$here/../../harness/common/python-client.sh"
mkdir -p "$compat_work/schema-registry"
work=$(cd "$compat_work/schema-registry" && pwd)

build_node() {
  mkdir -p "$work/node"
  # Node looks for packages beside the script that imports them.
  cp "$here"/node/*.js "$here"/node/package*.json "$work/node/"
  cmp -s "$here/node/package-lock.json" "$work/node/installed-lock.json" && return 0
  rm -f "$work/node/installed-lock.json"
  (cd "$work/node" && npm ci --ignore-scripts --no-audit --no-fund --loglevel=error >&2)
  cp "$here/node/package-lock.json" "$work/node/installed-lock.json"
}

# The Python and Node.js clients load descriptors, because generated code cannot hold several versions of a message.
build_descriptors() {
  local version
  mkdir -p "$work/descriptors"
  for version in v1 v2 incompatible; do
    "$work/venv/bin/python" -m grpc_tools.protoc --proto_path="$here/schemas/protobuf" --include_imports \
      --descriptor_set_out="$work/descriptors/$version.binpb" "$version.proto"
  done
}

build() {
  make_venv "$work/venv" "$here/requirements.txt"
  build_descriptors
  build_node
  # The version stamp would need a Git checkout that Git trusts.
  (cd "$here/go" && go build -buildvcs=false -o "$work/go-client" .)
}

case "${1:-}:$#" in
  build:1) build ;;
  test:[2-9] | test:??)
    build
    shift
    SCHEMAS=$here/schemas WORK=$work PYTHONPATH=$here/../.. PYTHONDONTWRITEBYTECODE=1 DATAHUB_TELEMETRY_ENABLED=false \
      exec "$work/venv/bin/python" "$here/main.py" "$@"
    ;;
  *) sed -n '2,/^set/s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" >&2; exit 2 ;;
esac
