#!/usr/bin/env bash
# What Prometheus makes of the metrics: their text, the alerts, and every expression of the dashboard.
#
#   run.sh test BINARY   starts `BINARY dev` with fresh data, and a Prometheus that scrapes it
#
# Ends with "N passed, N failed".
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
export COMPAT_WORK=${COMPAT_WORK:-$(cd "$here/../../.." && pwd)/.dev/compat}

case "${1:-}" in
  test) PYTHONDONTWRITEBYTECODE=1 exec python3 "$here/check.py" "${2:?usage: run.sh test BINARY}" ;;
  *) echo "usage: run.sh test BINARY" >&2; exit 2 ;;
esac
