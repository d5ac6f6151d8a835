#!/usr/bin/env bash
# The gateway behind a PgBouncer that keeps track of prepared statements in transaction mode, as that of Debian 12 does
# not; `cargo test` runs the same tests with Debian's. Ends with the result of `cargo test`.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
work=${COMPAT_WORK:-$root/.dev/compat}/pgbouncer
# The source of Debian 13's.
source=pool/main/p/pgbouncer/pgbouncer_1.24.1.orig.tar.gz
checksum=SHA256:da72a3aba13072876d055a3e58dd4aba4a5de4ed6148e73033185245598fd3e0

build() {
  local mirror
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Identifier: Packages' | grep -m1 '/debian/$')
  /usr/lib/apt/apt-helper download-file "$mirror$source" source.tar.gz "$checksum"
  tar -xzf source.tar.gz --strip-components 1
  ./configure --without-cares --without-openssl
  make -j2 pgbouncer
}

if [[ ! -x $work/pgbouncer ]]; then
  mkdir -p "$work"
  (cd "$work" && build >build.log 2>&1) || { tail -n 20 "$work/build.log" >&2; exit 1; }
fi
cd "$root"
PGBOUNCER=$work/pgbouncer cargo test --workspace --test it -- pooler:: behind_a_pooler
