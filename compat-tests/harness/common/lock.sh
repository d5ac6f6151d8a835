# shellcheck shell=bash
# lock FILE: waits for an exclusive lock, and holds it until the calling shell or subshell ends. Targets run concurrently,
# so every build that several of them use takes one. A shell holds one lock at a time.

lock() {
  mkdir -p "$(dirname "$1")"
  exec 9>"$1"
  # macOS has no flock command.
  python3 -c 'import fcntl; fcntl.flock(9, fcntl.LOCK_EX)'
}
