#!/usr/bin/env bash
# Checks, tests and builds the console. Needs Node.js 20.19 or later.
#
#   run.sh lint           runs Prettier, the TypeScript compiler and ESLint
#   run.sh test GATEWAY   runs the browser tests against that binary, and ends with "N passed, N failed";
#                         further arguments are passed to Playwright
#   run.sh build          writes the assets that the gateway embeds
#   run.sh check-build    fails if those assets differ from a fresh build
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
assets=$here/../crates/gateway/assets/console

usage() {
  echo "usage: run.sh lint | test GATEWAY | build | check-build" >&2
  exit 2
}

install_packages() {
  cd "$here"
  if ! cmp -s package-lock.json node_modules/.installed-lock.json; then
    npm ci --include=dev
    cp package-lock.json node_modules/.installed-lock.json
  fi
}

case "${1:-}" in
  lint | build)
    install_packages
    npm run --silent "$1"
    ;;
  test)
    [[ $# -ge 2 ]] || usage
    GATEWAY=$(cd "$(dirname "$2")" && pwd)/$(basename "$2")
    export GATEWAY
    install_packages
    npm run --silent test -- "${@:3}"
    ;;
  check-build)
    install_packages
    fresh=$(mktemp -d)
    trap 'rm -rf "$fresh"' EXIT
    npm run --silent build -- --outDir "$fresh" --logLevel warn
    if ! diff -rq "$assets" "$fresh"; then
      echo "The console's assets are out of date. Run console/run.sh build and commit the result." >&2
      exit 1
    fi
    ;;
  *) usage ;;
esac
