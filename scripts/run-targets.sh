#!/usr/bin/env bash
# Runs make targets concurrently, starting them in the given order, and continues after a failure.
#
#   run-targets.sh JOBS [MAKE_OPTION...] TARGET...
#
# With more than one job, a target's output is printed when it ends; until then it is in .dev/logs/TARGET.log.
# The last lines give each target's result and time.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
jobs=$1
shift
options=(--no-print-directory)
while [[ $1 == -* ]]; do
  options+=("$1")
  shift
done
logs=.dev/logs
mkdir -p "$logs"

# shellcheck disable=SC2317 # xargs calls it, with the options and then the target
run() {
  local target=${*: -1} started=$SECONDS result=ok
  if ((jobs == 1)); then
    make "$@" || result=FAILED
  else
    echo "$target: started; log in $logs/$target.log"
    make "$@" >"$logs/$target.log" 2>&1 || result=FAILED
    flock "$logs" cat "$logs/$target.log"
  fi
  echo "$target: $result, $((SECONDS - started)) s" >"$logs/$target.result"
  [[ $result == ok ]]
}
export -f run
export jobs logs

# Only Linux is sure to have flock.
command -v flock >/dev/null || jobs=1
for target in "$@"; do rm -f "$logs/$target.result"; done
status=0
printf '%s\n' "$@" | xargs -n 1 -P "$jobs" bash -c 'run "$@"' run "${options[@]}" || status=1
for target in "$@"; do cat "$logs/$target.result"; done
exit "$status"
