# shellcheck shell=bash
# The initialization scripts of the Bitnami image. Sourced by `launch`.

# Runs /docker-entrypoint-initdb.d/*.sh before the broker starts, once per /bitnami/kafka volume. A script that is not
# executable is sourced, so it can export variables.
run_bitnami_init_scripts() {
  local script marker=/bitnami/kafka/.pgqueue-gateway-initialized scripts=(/docker-entrypoint-initdb.d/*.sh)
  [[ -e ${scripts[0]} && ! -e $marker ]] || return 0
  for script in "${scripts[@]}"; do
    if [[ -x $script ]]; then
      "$script"
    else
      # shellcheck source=/dev/null
      source "$script"
    fi
  done
  # In a read-only container without a volume, the scripts run at every start.
  [[ ! -w ${marker%/*} ]] || install -m 644 /dev/null "$marker"
}
