#!/usr/bin/env bash
# The C compiler for macOS in docker/cross-build.sh: zig, without the options that name the target in Apple's way.
set -euo pipefail
arguments=()
while [ $# -gt 0 ]; do
  case $1 in
    -arch) shift ;;
    --target=* | -mmacosx-version-min=*) ;;
    *) arguments+=("$1") ;;
  esac
  shift
done
exec "$ZIG" cc -target aarch64-macos -mcpu=apple_m1 "${arguments[@]}"
