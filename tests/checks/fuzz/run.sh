#!/usr/bin/env bash
# Runs the fuzz targets; see README.md.
#
#   run.sh [TARGET|all] [SECONDS] [LIBFUZZER OPTION...]   fuzz each target for SECONDS (default: 600)
#   run.sh TARGET FILE                                    replay one input
#   run.sh build                                          only build the targets
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
cache=${OTTLA_CACHE:-$HOME/.cache/ottla}/fuzz
cargo_fuzz_version=0.13.2
build_dir=$root/target/fuzz
# The broker behind the target `http`.
export OTTLA_BIN=${OTTLA_BIN:-$root/target/debug/ottla}
selected=${1:-all}
seconds=${2:-600}

[ "$here/Cargo.lock" -nt "$root/Cargo.lock" ] || cp "$root/Cargo.lock" "$here/Cargo.lock"

mapfile -t targets < <(basename -s .rs "$here"/fuzz_targets/*.rs)
if [ -e "$here/fuzz_targets/$selected.rs" ]; then
  targets=("$selected")
elif [ "$selected" != all ] && [ "$selected" != build ]; then
  echo "unknown target '$selected'; choose one of: ${targets[*]}" >&2
  exit 2
fi

PATH=$cache/cargo-fuzz/bin:$PATH
if [ "$(cargo-fuzz --version 2> /dev/null)" != "cargo-fuzz $cargo_fuzz_version" ]; then
  cargo install --locked --debug --version "$cargo_fuzz_version" --root "$cache/cargo-fuzz" cargo-fuzz
fi
host=$(rustc --print host-tuple)
cargo fuzz build --fuzz-dir "$here" --target-dir "$build_dir" --target "$host" \
  --sanitizer "${SANITIZER:-none}" --debug-assertions --codegen-units 16
[ "$selected" != build ] || exit 0

failed=()
for target in "${targets[@]}"; do
  command=("$build_dir/$host/release/$target" -rss_limit_mb=1024 -malloc_limit_mb=256 -timeout=60)
  [ ! -f "$seconds" ] || exec "${command[@]}" "$seconds"
  case $target in
    batches) seeds=("$root/crates/model/tests/corpus" "$root/crates/engine/storage/testdata/produced") ;;
    *) seeds=("$here/seeds/$target") ;;
  esac
  # By default libFuzzer raises the input length so slowly that this slower target would make only one edit.
  [ "$target" != recovery ] && lengths=(-max_len=4096) || lengths=(-max_len=128 -len_control=0)
  mkdir -p "$cache/corpus/$target" "$cache/artifacts/$target"
  # libFuzzer adds inputs only to the first directory.
  "${command[@]}" -max_total_time="$seconds" "${lengths[@]}" -print_final_stats=1 \
    -dict="$here/dictionaries/$target.dict" -artifact_prefix="$cache/artifacts/$target/" "${@:3}" \
    "$cache/corpus/$target" "${seeds[@]}" || failed+=("$target")
done
if [ ${#failed[@]} -gt 0 ]; then
  echo "failed: ${failed[*]}; the inputs are in $cache/artifacts" >&2
  exit 1
fi
