#!/usr/bin/env bash
# Tests with Debian's Pgpool-II. The packages are unpacked instead of installed, so that no service starts.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
work=${COMPAT_WORK:-$root/.dev/compat}/pgpool

if [[ ! -e $work/unpacked ]]; then
  mkdir -p "$work"
  cd "$work"
  apt-get download pgpool2 libpgpool2 libmemcached11 libhashkit2
  for package in ./*.deb; do dpkg -x "$package" .; done
  touch unpacked
fi
cd "$root"
LD_LIBRARY_PATH=$work/usr/lib:$work/usr/lib/$(uname -m)-linux-gnu PGPOOL=$work/usr/sbin/pgpool \
  cargo test --workspace --test it -- --ignored pgpool::
