# shellcheck shell=bash
# Where the scripts keep small files for later commands in the same container.

# /dev/shm is also writable in a read-only container, but it is emptied when the container stops.
state_dir=/var/lib/kafka
[[ -w $state_dir ]] || state_dir=/dev/shm
