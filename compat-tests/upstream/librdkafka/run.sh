#!/usr/bin/env bash
# librdkafka's own tests against a server.
#
#   run.sh build             builds librdkafka and the tests, from the sources that rust-rdkafka pins
#   run.sh suite BOOTSTRAP   runs the tests of tests.allow, ends with "N passed, N failed"
#   run.sh test BINARY       the same, on a `BINARY dev` that it starts
#   run.sh settings BINARY   starts `BINARY dev` with other options, runs the tests of settings.allow, ends in the same way
#   run.sh share BINARY|BOOTSTRAP [TEST...]   the share consumer tests of share.allow, or only these
#   run.sh try BOOTSTRAP TEST...   runs only these, whether they are allowed or not
#
# With TEST_CONSUMER_GROUP_PROTOCOL=consumer, the tests use the consumer group protocol (KIP-848).
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
work=${COMPAT_WORK:-$(cd "$here/../../.." && pwd)/.dev/compat}
tools=$work/kafka-tools/3.9
work=$work/librdkafka
source "$here/../../harness/java/jars.sh"
source "$here/../../harness/common/crate-sources.sh"

build() {
  local crate
  fetch_jars "$here/../../applications/kafka-tools/3.9" "$tools"
  # It brings librdkafka with its tests.
  crate=$(crate_sources rdkafka-sys)
  if [[ $crate == "$(cat "$work/built" 2>/dev/null)" ]]; then
    # The build may come from another checkout.
    ln -sfn "$here/kafka/bin" "$work/kafka/bin"
    return
  fi
  rm -rf "$work"
  mkdir -p "$work/kafka"
  cp -r "$crate/librdkafka" "$work/source"
  ln -s "$here/kafka/bin" "$work/kafka/bin"
  ln -s "$tools/jars" "$work/kafka/libs"
  # The tests wait more than they work, and build in a third of the time without optimisation.
  (cd "$work/source" && ./configure --disable-gssapi --disable-optimization --disable-debug-symbols &&
    make -j2 libs && make -j2 -C tests build &&
    javac -cp "$tools/jars/*" tests/java/*.java) >"$work/build.log" 2>&1 || { tail -n 20 "$work/build.log" >&2; exit 1; }
  echo "$crate" >"$work/built"
}

case "${1:-}" in
  build) build ;;
  suite | test | try | settings | share)
    [[ $# -ge 2 ]]
    export KAFKA_PATH=$work/kafka PYTHONPATH=$here/../.. PYTHONDONTWRITEBYTECODE=1
    exec "$here/suite.py" "$work" "$@"
    ;;
  *) echo "usage: run.sh build | suite BOOTSTRAP | test BINARY | settings BINARY | share BINARY | try BOOTSTRAP TEST..." >&2; exit 2 ;;
esac
