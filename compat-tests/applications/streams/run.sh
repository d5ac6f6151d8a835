#!/usr/bin/env bash
# Kafka Streams applications, at least once and exactly once, against a server.
#
#   run.sh build              fetches and compiles them
#   run.sh smoke BOOTSTRAP    runs each, checks what it writes, ends with "N passed, N failed"
#   run.sh killed GATEWAY     runs one while it, a gateway of its own and Postgres are killed; CHAOS_ROUNDS says how often
set -euo pipefail
source "$(dirname "$0")/../../harness/java/application.sh"
