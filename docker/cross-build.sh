#!/usr/bin/env bash
# Runs cargo for another platform on x86-64 Linux: docker/cross-build.sh TARGET [cargo arguments]
#
#   docker/cross-build.sh aarch64-unknown-linux-gnu --profile dist --bin ottla    builds target/TARGET/dist/ottla
#   docker/cross-build.sh aarch64-unknown-linux-gnu test -p storage               runs tests under qemu-user
#   docker/cross-build.sh aarch64-apple-darwin check                              cannot link, which needs Apple's SDK
#
# The cargo command defaults to `build`. Needs rustup, which adds the target's standard library.
# macOS also needs micromamba, which installs zig into OTTLA_CACHE (default: ~/.cache/ottla). Linux arm64 needs the Debian
# packages gcc-aarch64-linux-gnu, libc6-dev-arm64-cross and, to run anything, qemu-user.
set -euo pipefail
fail() { echo "docker/cross-build.sh: $*" >&2; exit 2; }
[ $# -ge 1 ] || fail "usage: docker/cross-build.sh TARGET [cargo arguments]"
target=$1 command=build
shift
if [[ $# -gt 0 && $1 != -* ]]; then command=$1; shift; fi
cd "$(dirname "${BASH_SOURCE[0]}")/.."
tools=${OTTLA_CACHE:-$HOME/.cache/ottla}/cross
zig=0.15.2

# install_once DIR ARGUMENT...: creates a conda environment, unless an earlier run has.
install_once() {
  local dir=$1
  shift
  [ ! -e "$dir/installed" ] || return 0
  command -v micromamba > /dev/null || fail "micromamba is not installed; see https://mamba.readthedocs.io"
  rm -rf "$dir"
  micromamba create -q -y -p "$dir" --override-channels -c conda-forge "$@" >&2
  touch "$dir/installed"
}

case $target in
  aarch64-unknown-linux-gnu)
    command -v aarch64-linux-gnu-gcc > /dev/null ||
      fail "aarch64-linux-gnu-gcc is not installed; run: apt-get install gcc-aarch64-linux-gnu libc6-dev-arm64-cross"
    export CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc
    export CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_RUNNER=qemu-aarch64 QEMU_LD_PREFIX=/usr/aarch64-linux-gnu
    ;;
  aarch64-apple-darwin)
    # zig has the headers of macOS's C library, which the C code of aws-lc and zstd needs.
    install_once "$tools/zig-$zig" "zig=$zig"
    export ZIG=$tools/zig-$zig/bin/zig ZIG_GLOBAL_CACHE_DIR=$tools/zig-cache ZIG_LOCAL_CACHE_DIR=$tools/zig-cache
    export CC_aarch64_apple_darwin=$PWD/docker/zig-cc-macos.sh AR_aarch64_apple_darwin="$ZIG ar"
    # This source of entropy includes a header from Apple's SDK.
    export AWS_LC_SYS_NO_JITTER_ENTROPY=1
    ;;
  *) fail "unknown target $target; use aarch64-unknown-linux-gnu or aarch64-apple-darwin" ;;
esac

rustup target add "$target" >&2
exec cargo "$command" --target "$target" "$@"
