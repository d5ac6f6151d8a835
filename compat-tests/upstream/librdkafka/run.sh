#!/usr/bin/env bash
# librdkafka's own tests against a server.
#
#   run.sh build             builds librdkafka and the tests, from the sources that rust-rdkafka pins
#   run.sh library           builds only librdkafka, which the rdkafka crate's tests link too
#   run.sh suite BOOTSTRAP   runs the tests of tests.allow, ends with "N passed, N failed"
#   run.sh test BINARY       the same, on a `BINARY dev` that it starts
#   run.sh settings BINARY   starts `BINARY dev` with other options, runs the tests of settings.allow, ends in the same way
#   run.sh share BINARY|BOOTSTRAP [TEST...]   the share consumer tests of share.allow, or only these
#   run.sh try BOOTSTRAP TEST...   runs only these, whether they are allowed or not
#
# With TEST_CONSUMER_GROUP_PROTOCOL=consumer, the tests use the consumer group protocol (KIP-848).
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
work=$(realpath -m "${COMPAT_WORK:-$here/../../../.dev/compat}")
tools=$work/kafka-tools/3.9
work=$work/librdkafka
source "$here/../../harness/java/jars.sh"
source "$here/../../harness/common/crate-sources.sh"

# logged COMMAND...: prints the end of the command's output if it fails.
logged() {
  "$@" >>"$work/build.log" 2>&1 || { tail -n 20 "$work/build.log" >&2; exit 1; }
}

build_library() (
  lock "$work.lock"
  # It brings librdkafka with its tests.
  crate=$(crate_sources rdkafka-sys)
  # configure leaves out the features whose headers are missing, so installing one requires a new build.
  inputs="$crate $(command -v curl-config || true) $(ls -d /usr/include/{openssl,rapidjson,zlib.h,zstd.h} 2>/dev/null || true)"
  if [[ $inputs != "$(cat "$work/built" 2>/dev/null)" ]]; then
    rm -rf "$work"
    mkdir -p "$work"
    cp -r "$crate/librdkafka" "$work/source"
    cd "$work/source"
    # The tests wait more than they work, and build in a third of the time without optimisation.
    logged ./configure --disable-gssapi --disable-optimization --disable-debug-symbols
    logged make -j2 libs
    echo "$inputs" >"$work/built"
  fi
  [[ -f $work/rdkafka.pc ]] ||
    printf 'Name: rdkafka\nDescription: librdkafka\nVersion: %s\nLibs: -L%s -lrdkafka\n' "${crate##*+}" "$work/source/src" >"$work/rdkafka.pc"
)

build_tests() (
  build_library
  lock "$work.lock"
  logged make -j2 -C "$work/source/tests" build
)

# Kafka's tools and the Java helpers, which a few tests start.
build_tools() (
  lock "$work.lock"
  fetch_jars "$here/../../applications/kafka-tools/3.9" "$tools"
  mkdir -p "$work/kafka"
  # The build may come from another checkout.
  ln -sfn "$here/kafka/bin" "$work/kafka/bin"
  ln -sfn "$tools/jars" "$work/kafka/libs"
  if [[ ! -f $work/helpers.built ]]; then
    logged javac -cp "$tools/jars/*" "$work"/source/tests/java/*.java
    touch "$work/helpers.built"
  fi
)

case "${1:-}" in
  build) build_tests; [[ -n ${CI:-} ]] || build_tools ;;
  library) build_library ;;
  suite | test | try | settings | share)
    [[ $# -ge 2 ]]
    # The part of tests.allow that CI runs does not need them.
    [[ -n ${CI:-} && $1 =~ ^(suite|test)$ ]] || build_tools
    export KAFKA_PATH=$work/kafka PYTHONPATH=$here/../.. PYTHONDONTWRITEBYTECODE=1
    exec "$here/suite.py" "$work" "$@"
    ;;
  *) echo "usage: run.sh build | library | suite BOOTSTRAP | test BINARY | settings BINARY | share BINARY | try BOOTSTRAP TEST..." >&2; exit 2 ;;
esac
