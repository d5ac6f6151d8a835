#!/bin/sh
# Compatibility test client; the verbs are explained in ../../README.md.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
work=${COMPAT_WORK:-$here/../../../.dev/compat}/kafka-go
mkdir -p "$work"
work=$(cd "$work" && pwd)

case ${1-} in
build)
	# The version stamp would need a git checkout that git trusts.
	cd "$here" && flock "$work/build.lock" go build -buildvcs=false -o "$work/client" .
	;;
*)
	exec "$work/client" "$@"
	;;
esac
