#!/usr/bin/env bash
# Prints the version in Cargo.toml.
#
#   packaging/version.sh [TAG]   with TAG, fails unless TAG is "v" followed by that version
set -euo pipefail
[[ $# -le 1 ]] || { echo "usage: packaging/version.sh [TAG]" >&2; exit 2; }
manifest=$(dirname "${BASH_SOURCE[0]}")/../Cargo.toml
version=$(sed -n '/^\[workspace\.package\]/,/^\[/s/^version = "\([^"]*\)".*/\1/p' "$manifest")
[[ -n $version ]] || { echo "Cargo.toml has no version under [workspace.package]" >&2; exit 1; }
if [[ $# -eq 1 && $1 != "v$version" ]]; then
    echo "tag $1 does not match version $version in Cargo.toml; tag this commit v$version, or change the version" >&2
    exit 1
fi
echo "$version"
