#!/usr/bin/env bash
# Builds a Python wheel that contains a binary, and prints its path: docker/packaging/python/build.sh PROGRAM DIR
#
#   cargo build --profile dist --bin ottla
#   docker/packaging/python/build.sh target/dist/ottla target/packages
#
# The binary is not run, so it may be for another platform. Needs python3, binutils to strip a Linux binary, and cargo for the third-party notices.
# WHEEL_COMPRESSION is the zlib level, from 0 to 9.
set -euo pipefail
[ $# = 2 ] || { echo "usage: docker/packaging/python/build.sh PROGRAM DIR" >&2; exit 2; }
here=$(dirname "${BASH_SOURCE[0]}")
# For reproducible builds.
export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git -C "$here" log -1 --format=%ct 2> /dev/null || date +%s)}
source "$here/../../binary.sh"
program=$1
if [ "$(uname -s)" = Linux ] && architecture_of "$program" > /dev/null 2>&1; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  install_stripped "$program" "$work/ottla"
  program=$work/ottla
fi
python3 "$here/build_wheel.py" "$program" "$2"
