#!/usr/bin/env bash
# Installs the pinned versions of ruff, mypy and actionlint, then runs linters.py.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
source "$here/../../compat-tests/harness/common/python-client.sh"
venv=$compat_work/lint/venv
make_venv "$venv" "$here/requirements.txt"
# This version builds with Debian 12's Go.
actionlint_version=v1.7.7
actionlint_directory=$(realpath "$compat_work/lint")/actionlint-$actionlint_version
[[ -x $actionlint_directory/actionlint ]] ||
  GOBIN=$actionlint_directory go install "github.com/rhysd/actionlint/cmd/actionlint@$actionlint_version"
PATH=$venv/bin:$actionlint_directory:$PATH exec python "$here/linters.py"
