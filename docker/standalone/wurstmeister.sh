# shellcheck shell=bash
# The variables of the wurstmeister/kafka image whose values are shell commands. Sourced by `launch`.

# command_output NAME: prints the output of the command in the variable NAME.
command_output() {
  bash -c "${!1}" || {
    echo "launch: $1 exited with code $?, so the broker was not started" >&2
    exit 2
  }
}

# replace_placeholder NAME VALUE: replaces _{NAME} in every KAFKA_* variable.
replace_placeholder() {
  local variable
  for variable in "${!KAFKA_@}"; do
    export "$variable=${!variable//"_{$1}"/"$2"}"
  done
}

evaluate_wurstmeister_commands() {
  local output
  if [[ -n ${HOSTNAME_COMMAND-} ]]; then
    output=$(command_output HOSTNAME_COMMAND)
    replace_placeholder HOSTNAME_COMMAND "$output"
    if [[ -z ${KAFKA_ADVERTISED_HOST_NAME-}${KAFKA_ADVERTISED_LISTENERS-}${KAFKA_LISTENERS-} ]]; then
      export KAFKA_ADVERTISED_HOST_NAME=$output
    fi
  fi
  if [[ -n ${PORT_COMMAND-} ]]; then
    output=$(command_output PORT_COMMAND)
    replace_placeholder PORT_COMMAND "$output"
  fi
  if [[ -n ${BROKER_ID_COMMAND-} && -z ${KAFKA_BROKER_ID-} ]]; then
    output=$(command_output BROKER_ID_COMMAND)
    export KAFKA_BROKER_ID=$output
  fi
  if [[ -n ${RACK_COMMAND-} && -z ${KAFKA_BROKER_RACK-} ]]; then
    output=$(command_output RACK_COMMAND)
    export KAFKA_BROKER_RACK=$output
  fi
  eval "${CUSTOM_INIT_SCRIPT-}"
}
