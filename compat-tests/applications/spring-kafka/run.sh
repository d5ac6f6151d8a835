#!/usr/bin/env bash
# An application of Spring for Apache Kafka against a server.
#
#   run.sh build              fetches and compiles it
#   run.sh smoke BOOTSTRAP    runs it, checks what it has seen, ends with "N passed, N failed"
set -euo pipefail
source "$(dirname "$0")/../../harness/java/application.sh"
