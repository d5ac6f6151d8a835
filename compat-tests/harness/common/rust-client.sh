# For run.sh of a client written in Rust: `rust_client FOLDER "$@"` serves every verb of the contract
# (README.md). It is an example of the workspace: what it shares with the tests of the gateway is built once.

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)

rust_client() {
  local name=compat-$(basename "$1")
  shift
  if [[ ${1:-} == build ]]; then
    # With the features that the Makefile's gateway has, or everything would be built anew.
    cd "$root" && exec cargo test --workspace --no-run --quiet
  fi
  exec "${CARGO_TARGET_DIR:-$root/target}/debug/examples/$name" "$@"
}
