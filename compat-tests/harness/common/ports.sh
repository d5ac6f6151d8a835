# shellcheck shell=bash
# reserve_port VARIABLE: sets the variable to a port that is reserved until this shell and the processes that it starts have ended.

reserve_port() {
  local descriptor
  exec {descriptor}< <(exec python3 "$(dirname "${BASH_SOURCE[0]}")/../ports.py" </dev/null 2>/dev/null)
  read -r "${1?}" <&"$descriptor"
}

# reserve_addresses VARIABLE COUNT: the same for a comma-separated list of loopback addresses.
reserve_addresses() {
  local reserved_port reserved_list=
  for _ in $(seq "${2?}"); do
    reserve_port reserved_port
    reserved_list+=${reserved_list:+,}127.0.0.1:$reserved_port
  done
  printf -v "${1?}" %s "$reserved_list"
}
