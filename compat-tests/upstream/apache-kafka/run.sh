#!/usr/bin/env bash
# Runs Apache Kafka's own integration tests from its published test jars. FINDINGS.md describes how.
#
#   run.sh build
#   run.sh test BINARY [NAME...]   NAME selects a set (core-4.4), a class or CLASS.METHOD, which may be an excluded test
#   run.sh reference [NAME...]     the same tests on Apache Kafka
#
# Ends with "N passed, N failed". JOBS is the number of concurrent test classes (default: 3).
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
work=$(realpath -m "${COMPAT_WORK:-$here/../../../.dev/compat}")/apache-kafka-tests
source "$here/../../harness/java/jars.sh"

build() {
  local set=$1 out=$work/$1 kind=${1%-*} checksum inputs
  local replacements=("$here/$kind.replacements")
  [[ ! -e $here/$set/replacements ]] || replacements+=("$here/$set/replacements")
  mkdir -p "$out"
  fetch_jars "$here/$set" "$out"
  inputs=("$here"/src/{common,"$kind"}/*.java)
  checksum=$(cat "$out/pom.fetched" "${inputs[@]}" "${replacements[@]}" | sha256sum)
  [[ $checksum != "$(cat "$out/built" 2>/dev/null)" ]] || return 0
  rm -rf "$out"/{classes,patched,built} "$out"/jars/slf4j-reload4j-*.jar
  javac --release 17 -proc:none -Xlint:all,-path,-classfile -Werror -d "$out/classes" -cp "$out/jars/*" "${inputs[@]}"
  java -cp "$out/classes:$out/jars/*" fixture.Patch "$out/patched" "${replacements[@]}"
  echo "$checksum" >"$out/built"
}

[[ ${1-} =~ ^(build|test|reference)$ ]] || { echo "usage: run.sh build | test BINARY [NAME...] | reference [NAME...]" >&2; exit 2; }
for pom in "$here"/*/pom.xml; do
  build "$(basename "${pom%/*}")"
done
export PYTHONPATH=$here/../..
case $1 in
  test) exec python3 "$here/suite.py" --work "$work" --gateway "${2:?}" "${@:3}" ;;
  reference) exec python3 "$here/suite.py" --work "$work" "${@:2}" ;;
esac
