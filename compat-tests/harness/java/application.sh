# Sourced by the run.sh of folders with an application: a class in src has a main method that is given BOOTSTRAP and a
# directory for its state, and ends with "N passed, N failed". So does a class Killed, where there is one; it is
# given the binary of a gateway, which it starts and kills.

here=$(cd "$(dirname "$0")" && pwd)
work=${COMPAT_WORK:-$(cd "$here/../../.." && pwd)/.dev/compat}/${here##*/}
source "$here/../../harness/java/jars.sh"

build() {
  fetch_jars "$here" "$work"
  local source
  for source in "$here"/src/*.java "$here"/../../harness/java/application/*.java "$work/pom.fetched"; do
    [[ $work/compiled -nt $source ]] && continue
    rm -rf "$work/classes" "$work/compiled"
    javac --release 17 -Xlint:all -Werror -d "$work/classes" -cp "$work/jars/*" "$here"/src/*.java "$here"/../../harness/java/application/*.java
    touch "$work/compiled"
    break
  done
}

main_class() {
  basename "$(grep -l 'void main(' "$here"/src/*.java | grep -v /Killed.java)" .java
}

# CLASS SERVER STATE
application() {
  build
  rm -rf "$3"
  mkdir -p "$3"
  exec java -Xms64m -Xmx512m -XX:+UseSerialGC -Dorg.slf4j.simpleLogger.defaultLogLevel=error \
    -cp "$work/classes:$work/jars/*" "$@"
}

case "${1:-}" in
  build) build ;;
  smoke) application "$(main_class)" "${2:?}" "$work/state" ;;
  killed) application Killed "$(realpath "${2:?}")" "$work/killed" ;;
  *) echo "usage: run.sh build | smoke BOOTSTRAP | killed GATEWAY" >&2; exit 2 ;;
esac
