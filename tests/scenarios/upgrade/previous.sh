#!/usr/bin/env bash
# Prints the path of the previous release's binary: OTTLA_PREVIOUS_BIN, or else an unoptimized build, which is made once in OTTLA_CACHE.
set -euo pipefail
# Release 0.5.0. Update this after each release.
commit=ab2fee815f2fb32390cfa5e4a88b5ca807bc5e16

[ -z "${OTTLA_PREVIOUS_BIN:-}" ] || { echo "$OTTLA_PREVIOUS_BIN"; exit; }
home=$(realpath -m "${OTTLA_CACHE:-$HOME/.cache/ottla}/previous")
binary=$home/$commit/ottla
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
mkdir -p "$home"
exec 9> "$home/lock"; flock 9

if [ ! -x "$binary" ]; then
  if ! git cat-file -e "$commit^{commit}" 2> /dev/null; then
    echo "failed to build the previous release: commit $commit is not in this clone; run 'git fetch --unshallow', or set OTTLA_PREVIOUS_BIN" >&2
    exit 1
  fi
  echo "building the previous release into $binary, which takes about 20 minutes on two cores" >&2
  build=$(mktemp -d "$home/build.XXXXXX")
  trap 'rm -rf "$build"' EXIT
  git archive $commit | tar -x -C "$build"
  # tests/run.sh makes Clippy part of its builds, which this one does not need. A newer compiler's lints must not fail it either.
  (cd "$build" && env -u RUSTC_WORKSPACE_WRAPPER CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=false \
    cargo build --locked --bin ottla --target-dir target --config 'target."cfg(all())".rustflags=["--cap-lints=allow"]' >&2)
  mkdir -p "${binary%/*}"
  mv "$build/target/debug/ottla" "$binary"
fi
echo "$binary"
