#!/usr/bin/env bash
# Transactions of the Java client against a server, above all those that are refused.
#
#   run.sh build              fetches and compiles it
#   run.sh smoke BOOTSTRAP    makes them, checks what they end with, ends with "N passed, N failed"
set -euo pipefail
source "$(dirname "$0")/../../harness/java/application.sh"
