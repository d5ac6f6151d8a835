# shellcheck shell=bash
# reserve_port VARIABLE: sets the variable to a port that is reserved until this shell and the processes that it starts have ended.

reserve_port() {
  local descriptor
  exec {descriptor}< <(exec python3 "$(dirname "${BASH_SOURCE[0]}")/../ports.py" </dev/null 2>/dev/null)
  read -r "${1?}" <&"$descriptor"
}
