#!/usr/bin/env bash
# Installs the Homebrew formulae that `make dev` or `make dist` is missing. Called by setup.sh; must run on macOS's bash 3.2.
#
#   scripts/setup-macos.sh dev    OpenSSL, PostgreSQL, kcat
#   scripts/setup-macos.sh dist   OpenSSL
set -euo pipefail

command -v brew >/dev/null 2>&1 || {
    echo "brew was not found; install Homebrew, or install OpenSSL 3 and PostgreSQL yourself and run cargo directly" >&2
    exit 1
}
formulae=$(brew --prefix)/opt

# Versioned PostgreSQL formulae are not linked into the PATH. Prints nothing if none is installed.
homebrew_postgres() {
    compgen -G "$formulae/postgresql*/bin/postgres" | sort | tail -n1 || true
}

[ -d "$formulae/openssl@3" ] || brew install openssl@3
[ "$1" = dev ] || exit 0
command -v postgres >/dev/null 2>&1 || [ -n "$(homebrew_postgres)" ] || brew install postgresql@17
command -v kcat >/dev/null 2>&1 || brew install kcat
if ! command -v psql >/dev/null 2>&1 && [ -n "$(homebrew_postgres)" ]; then
    echo "to use psql, run: export PATH=\"$(dirname "$(homebrew_postgres)"):\$PATH\""
fi
