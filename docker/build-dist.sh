#!/usr/bin/env bash
# Builds target/dist/ottla for this machine with profile-guided optimisation (PGO): an instrumented build, typical loads on it
# (docker/train.sh), and a second build that uses their profile. See docs/install.md.
#
# It needs an llvm-profdata of the compiler's LLVM version: from `rustup component add llvm-tools`, or in PATH.
set -euo pipefail

# The crates that the loads exercise. Profiling the others would mark all their code as cold, and have it optimised for size.
hot=(connection-auth data-plane log-config metadata model network node platform protocol replication request-gate security server storage
  supervisor timebase transport)

# Cargo runs this script as the compiler of the workspace's crates. Flags in RUSTFLAGS would rebuild all dependencies too, in both stages.
if [ -n "${OTTLA_PGO_STAGE:-}" ]; then
  case $OTTLA_PGO_STAGE:" ${hot[*]} ":${CARGO_PKG_NAME:-} in
  instrument:*" ${CARGO_PKG_NAME:-} "*:*) exec "$@" -C profile-generate="$OTTLA_PGO_DIR/raw" ;;
  optimize:*" ${CARGO_PKG_NAME:-} "*:*) exec "$@" -C profile-use="$OTTLA_PGO_DIR/ottla.profdata" ;;
  # The rest of the instrumented binary need not be fast. Its link needs the profiler's runtime.
  instrument:*:ottla) exec "$@" -C opt-level=0 -C profile-generate="$OTTLA_PGO_DIR/raw" ;;
  instrument:*:?*) exec "$@" -C opt-level=0 ;;
  *) exec "$@" ;;
  esac
fi

script=$(realpath "${BASH_SOURCE[0]}")
cd "${script%/*}/.."
llvm=$(rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')
PATH=$(rustc --print target-libdir)/../bin:$PATH
# Another version would reject the profile, but only after the first build.
[[ $(llvm-profdata merge --version 2> /dev/null) == *"version $llvm."* ]] ||
  { echo "failed to find llvm-profdata $llvm; run 'rustup component add llvm-tools'" >&2; exit 1; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export RUSTC_WORKSPACE_WRAPPER=$script OTTLA_PGO_DIR=$work

# build STAGE
build() {
  export OTTLA_PGO_STAGE=$1
  # Cargo does not see the flags that this script adds.
  cargo clean --locked --profile dist --workspace
  cargo build --locked --profile dist --bin ottla
}

build instrument
# A build script has left its own profile.
rm -rf "$work/raw"
docker/train.sh "${CARGO_TARGET_DIR:-target}/dist/ottla"
llvm-profdata merge --output "$work/ottla.profdata" "$work/raw"
# It warns of a hash mismatch for a few functions that inline code of the other crates. They are compiled without a profile.
build optimize
