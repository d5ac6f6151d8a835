#!/usr/bin/env bash
# Tests that clients bring for themselves, and that want a gateway with options of its own.
#
#   run.sh build [SUITE]         builds all suites, or what this one needs
#   run.sh test BINARY [SUITE]   starts `BINARY dev` for each; port 9092 must be free, which some of them have in their sources
#   run.sh at SUITE BOOTSTRAP    the same at a server that runs already, for suites that need no options
#
# Ends with "N passed, N failed".
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
work=$(realpath -m "${COMPAT_WORK:-$here/../../.dev/compat}")/suites
librdkafka=${work%/*}/librdkafka
source "$here/../harness/common/python-client.sh"
source "$here/../harness/common/crate-sources.sh"
# Where franz-go keeps its tests from Apache Kafka.
kfake=github.com/twmb/franz-go/pkg/kfake@v0.0.0-20260918054303-01f206a7e32c

# Whether suite $1 has not been built from the folder $2; then it has a copy of it.
copy_new() {
  [[ $2 != "$(cat "$work/$1.built" 2>/dev/null)" ]] || return 1
  { rm -rf "${work:?}/$1" && cp -r "$2" "$work/$1" && chmod -R u+w "$work/$1"; } || exit 1
}

# The integration tests of the crate $1, one of the workspace's own dependencies.
crate() {
  local source
  # rskafka takes minutes to compile, and CI runs none of its tests.
  [[ $1 != rskafka || -z ${CI:-} ]] || return 0
  [[ $1 != rdkafka ]] || "$here/librdkafka/run.sh" library
  source=$(crate_sources "$1")
  copy_new "$1" "$source" || return 0
  # Else cargo would take it for a part of our workspace, and rustup would fetch the compiler of its authors.
  printf '\n[workspace]\n' >>"$work/$1/Cargo.toml"
  rm -f "$work/$1/rust-toolchain.toml"
  (
    cd "$work/$1"
    # The one that it was locked with does not compile any more.
    [[ $1 != rskafka ]] || cargo update --quiet rsasl --precise 2.3.1
    if [[ $1 == rdkafka ]]; then
      cp "$here/rdkafka/containers.rs" tests/utils/
      # Only the examples and the replaced file use these dependencies.
      sed -Ei '/^\[dev-dependencies.(testcontainers-modules|async-std|chrono|clap|hdrhistogram|smol)\]/,/^$/d' Cargo.toml
      sed -i 's/^default = \[$/& "dynamic-linking",/' Cargo.toml
      export PKG_CONFIG_PATH=$librdkafka
      # The same librdkafka as in the workspace.
      cargo update --quiet rdkafka-sys --precise "$(sed -n '/^name = "rdkafka-sys"/{n;s/version = "\(.*\)"/\1/p}' "$here/../../Cargo.lock")"
    fi
    CARGO_TARGET_DIR=$work/target CARGO_PROFILE_DEV_DEBUG=0 cargo test --quiet --no-run --test '*'
  )
  echo "$source" >"$work/$1.built"
}

# Copies of what the packages hold: their tests write beside themselves.
build_go_and_python() {
  local module version
  module=$(cd "$here/../clients/kafka-go" && go mod download && go list -m -f '{{.Dir}}' github.com/segmentio/kafka-go)
  if copy_new kafka-go "$module"; then
    (cd "$work/kafka-go" && go test -mod=mod -buildvcs=false -c -o kafka-go.test .)
    echo "$module" >"$work/kafka-go.built"
  fi
  if [[ $kfake != "$(cat "$work/kfake.built" 2>/dev/null)" || -n $(find "$here/kfake" -newer "$work/kfake.built") ]]; then
    rm -rf "$work/kfake"
    cp -r "$here/kfake" "$work/kfake"
    module=$(go mod download -json "$kfake" | sed -n 's/^\t"Dir": "\(.*\)",$/\1/p')
    cp -r "$module/kafka_tests" "$work/kfake/"
    cp "$module"/{helpers,share,share_heartbeat}_test.go "$work/kfake/"
    chmod -R u+w "$work/kfake"
    (cd "$work/kfake" && go test -buildvcs=false -c -o kfake.test ./kafka_tests)
    (cd "$work/kfake" && go test -buildvcs=false -c -o "$work/kfake-share/kfake-share.test" .)
    echo "$kfake" >"$work/kfake.built"
  fi
  mkdir -p "$work/franz-go"
  (cd "$here/../clients/franz-go" && go test -buildvcs=false -c -o "$work/franz-go/franz-go.test" github.com/twmb/franz-go/pkg/kgo)
  module=$(cd "$here/../clients/sarama" && go mod download && go list -m -f '{{.Dir}}' github.com/IBM/sarama)
  (cd "$here/sarama" && go build -o "$work/toxiproxy" github.com/Shopify/toxiproxy/v2/cmd/server)
  if copy_new sarama "$module"; then
    (cd "$work/sarama" && go test -mod=mod -buildvcs=false -tags functional -c -o sarama.test .)
    echo "$module" >"$work/sarama.built"
  fi
  make_venv "$work/kafka-python-venv" "$here/kafka-python/requirements.txt"
  version=$(sed -n 's/^kafka-python==//p' "$here/kafka-python/requirements.txt")
  if [[ $version != "$(cat "$work/kafka-python.built" 2>/dev/null)" ]]; then
    rm -rf "$work/kafka-python"
    mkdir "$work/kafka-python"
    "$work/kafka-python-venv/bin/python" -m pip download --quiet --no-deps --no-binary kafka-python -d "$work/kafka-python" "kafka-python==$version"
    tar -xzf "$work"/kafka-python/*.tar.gz -C "$work/kafka-python" --strip-components 1
    echo "$version" >"$work/kafka-python.built"
  fi
  # Two files that the tests import and the package lacks.
  touch "$work/kafka-python/test/__init__.py"
  cp "$here/kafka-python/service.py" "$work/kafka-python/test/"
}

build() (
  lock "$work/build.lock"
  case "${1:-}" in
    rdkafka | rskafka) crate "$1" ;;
    "") build_go_and_python; crate rdkafka; crate rskafka ;;
    *) build_go_and_python ;;
  esac
)

case "${1:-}" in
  build) build "${2:-}" ;;
  test)
    build "${3:-}"
    PYTHONPATH=$here/.. PYTHONDONTWRITEBYTECODE=1 exec python3 "$here/suites.py" "$work" "${@:2}"
    ;;
  at)
    build "$2"
    PYTHONPATH=$here/.. PYTHONDONTWRITEBYTECODE=1 exec python3 "$here/suites.py" "$work" "$3" "$2"
    ;;
  *) echo "usage: run.sh build [SUITE] | test BINARY [SUITE] | at SUITE BOOTSTRAP" >&2; exit 2 ;;
esac
