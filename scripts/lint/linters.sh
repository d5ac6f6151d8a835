#!/usr/bin/env bash
# Installs the pinned versions of ruff and mypy, then runs linters.py.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
source "$here/../../compat-tests/harness/common/python-client.sh"
venv=$compat_work/lint/venv
make_venv "$venv" "$here/requirements.txt"
PATH=$venv/bin:$PATH exec python "$here/linters.py"
