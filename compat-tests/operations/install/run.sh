#!/usr/bin/env bash
# Installs the gateway in each documented way, into temporary directories, and produces and consumes with kcat.
#
#   run.sh build                   installs kcat if it is missing
#   run.sh test BINARY [TEST...]   every test, or the named ones: Deb, Tarball, Cargo
#
# The packages contain BINARY. `cargo install` builds the HEAD commit, so it does not see uncommitted changes.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)

if [[ ${1:-} == build && $# -eq 1 ]]; then
  exec "$here/../../clients/kcat/run.sh" build
elif [[ ${1:-} != test || $# -lt 2 ]]; then
  sed -n '2,/^set/s/^# \{0,1\}//p' "${BASH_SOURCE[0]}" >&2
  exit 2
fi
GATEWAY=$(realpath "$2")
COMPAT_WORK=$(realpath -m "${COMPAT_WORK:-$here/../../../.dev/compat}")
export GATEWAY COMPAT_WORK PYTHONPATH=$here/../.. PYTHONDONTWRITEBYTECODE=1
exec python3 "$here/test_install.py" --verbose "${@:3}"
