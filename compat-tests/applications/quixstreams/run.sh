#!/usr/bin/env bash
#   run.sh build              fetches the pinned version
#   run.sh smoke BOOTSTRAP    runs the application (../../harness/common/application.py), ends with "N passed, N failed"
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
source "$here/../../harness/common/python-client.sh"
python_application "$here" "$@"
