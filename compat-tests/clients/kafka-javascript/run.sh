#!/usr/bin/env bash
# @confluentinc/kafka-javascript, which is librdkafka for Node.js; ../../README.md says what the verbs do.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
work=${COMPAT_WORK:-$(cd "$here/../../.." && pwd)/.dev/compat}/kafka-javascript

# The package in the registry has no binary: its installation would fetch one from elsewhere. It is built from the source in
# the package instead, with the headers of this Node.js. The linking that is not `dynamic` fetches the sources of zlib,
# OpenSSL and zstd, where this one takes the system's.
build() {
  mkdir -p "$work"
  # Node looks for packages beside the script that imports them.
  cp "$here"/*.js "$here/../../harness/common/answer.js" "$here"/package*.json "$work/"
  cmp -s "$here/package-lock.json" "$work/installed-lock.json" && return 0
  rm -f "$work/installed-lock.json"
  (
    cd "$work"
    export CKJS_LINKING=dynamic npm_config_build_from_source=true
    npm_config_nodedir=$(node -p 'path.resolve(process.execPath, "../..")') npm ci --no-audit --no-fund --loglevel=error >&2
  )
  cp "$here/package-lock.json" "$work/installed-lock.json"
}

# It throws on a null header value that it should send, and reads one as empty.
capabilities() {
  cat <<'JSON'
{"codecs": ["none", "gzip", "snappy", "lz4", "zstd"], "binary": true, "headers": true, "null_header_values": false, "duplicate_headers": true, "null_key": true, "empty_key": true, "null_value": true, "empty_value": true, "timestamps": true, "max_value_bytes": 921600, "group": {"assignors": ["range", "roundrobin", "cooperative-sticky"], "static": true, "rebalance_events": true}, "admin": ["create_topic", "delete_topic", "create_partitions", "list_topics", "describe_topic", "list_offsets", "delete_records", "list_groups", "describe_group", "delete_group", "list_group_offsets"]}
JSON
}

case "${1:-}" in
  build) build ;;
  capabilities) capabilities ;;
  *) exec node "$work/client.js" "$@" ;;
esac
