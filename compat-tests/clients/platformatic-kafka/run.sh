#!/usr/bin/env bash
# @platformatic/kafka; ../../README.md says what the verbs do.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
work=${COMPAT_WORK:-$(cd "$here/../../.." && pwd)/.dev/compat}/platformatic-kafka

build() {
  mkdir -p "$work"
  # Node looks for packages beside the script that imports them.
  cp "$here"/*.js "$here/../../harness/common/answer.js" "$here"/package*.json "$work/"
  cmp -s "$here/package-lock.json" "$work/installed-lock.json" && return 0
  rm -f "$work/installed-lock.json"
  (cd "$work" && npm ci --ignore-scripts --no-audit --no-fund --loglevel=error >&2)
  cp "$here/package-lock.json" "$work/installed-lock.json"
}

# Its zstd is that of Node 22 and newer. It reads the time between two records of a batch in 32 bits.
capabilities() {
  cat <<'JSON'
{"codecs": ["none", "gzip", "snappy", "lz4"], "binary": true, "headers": true, "null_header_values": true, "duplicate_headers": true, "null_key": true, "empty_key": true, "null_value": true, "empty_value": true, "timestamps": true, "max_value_bytes": 921600, "consume": {"timestamps": false}, "group": {"consumer_protocol": true, "rebalance_events": true}, "admin": ["describe_cluster", "create_topic", "delete_topic", "list_topics", "describe_topic", "create_partitions", "describe_configs", "alter_configs", "incremental_alter_configs", "list_offsets", "delete_records", "list_groups", "describe_group", "delete_group", "list_group_offsets", "alter_group_offsets", "delete_group_offsets", "describe_log_dirs", "describe_client_quotas", "alter_client_quotas", "describe_acls"]}
JSON
}

case "${1:-}" in
  build) build ;;
  capabilities) capabilities ;;
  *) exec node "$work/record-client.js" "$@" ;;
esac
