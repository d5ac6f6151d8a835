# shellcheck shell=bash
# For run.sh of a test that starts containers with container.py: builds the parser, the Python environment and the
# package layers of the images.

containers=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
export COMPAT_WORK=${COMPAT_WORK:-$(cd "$containers/../../.." && pwd)/.dev/compat}
export PATH=$PATH:/usr/sbin:/sbin PYTHONDONTWRITEBYTECODE=1
containers_work=$COMPAT_WORK/containers
# shellcheck source=../../harness/common/python-client.sh
source "$containers/../../harness/common/python-client.sh"

# require COMMAND PACKAGE: installs the Debian package if the command is missing.
require() {
  command -v "$1" >/dev/null || install_debian_package "$2"
}

build_container_runtime() {
  local as_root=()
  ((EUID == 0)) || as_root=(sudo "--preserve-env=COMPAT_WORK,DEBIAN_MIRROR,PYTHONDONTWRITEBYTECODE")
  require debootstrap debootstrap
  require ip iproute2
  require kcat kcat
  require go golang-go
  make_venv "$containers_work/venv" "$containers/requirements.txt"
  (cd "$containers/parse" && go build -buildvcs=false -o "$containers_work/parse" .)
  "${as_root[@]}" unshare --mount "$containers_work/venv/bin/python" "$containers/assemble.py" standalone >/dev/null
}
