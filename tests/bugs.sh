#!/usr/bin/env bash
# Checks the tests themselves: reintroduces known bugs one at a time, and expects the responsible test layer to catch each.
#
#   tests/bugs.sh [NAME...]               all of tests/bugs, or these
#   tests/bugs.sh --simulate [NAME...]    expects the simulator to find each one instead, within two minutes
#
# For the simulator, one optimized build has all bugs, each behind a switch. One that cannot have a switch counts as missed.
#
# The first line of a patch names the crate and the `cargo test` filters that must catch the bug. The tests run first without
# any bug, and then in a patched copy of the committed tree. A patch that does not compile proves nothing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$PWD/target}

copy=$(mktemp -d)
trap 'git worktree remove --force "$copy/tree"; rm -rf "$copy"' EXIT
git worktree add --quiet --detach "$copy/tree" HEAD
bugs=$PWD/tests/bugs
simulate=''
[ "${1:-}" != --simulate ] || { simulate=yes; shift; }
names=("$@")
[ $# -gt 0 ] || mapfile -t names < <(cd "$bugs" && ls -- *.patch | sed 's/\.patch$//')

cd "$copy/tree"
found=0 missed=()
report() {
  echo "$found of ${#names[@]} bugs found"
  exit $((${#missed[@]} > 0))
}
declare -A sound
if [ -n "$simulate" ]; then
  patches=("${names[@]/#/$bugs/}")
  python3 "$bugs/switches.py" "${patches[@]/%/.patch}" >"$copy/switched"
  export FOR_SECONDS=${FOR_SECONDS:-120} FIRST_SEED=${FIRST_SEED:-$RANDOM}
  run=(cargo test --quiet --locked --release -p simulation --lib new_seeds)
  "${run[@]}" >"$copy/log" 2>&1 || { cat "$copy/log"; echo "the simulation fails without a bug"; exit 1; }
  for name in "${names[@]}"; do
    if ! grep -qxF "$name" "$copy/switched"; then
      missed+=("$name"); echo "MISSED $name, which has no switch"
    elif BUGS=$name "${run[@]}" >"$copy/log" 2>&1; then
      missed+=("$name"); echo "MISSED $name"
    else
      found=$((found + 1)); echo "found  $name by $(grep -m1 -o '^seed .*' "$copy/log")"
    fi
  done
  report
fi
for name in "${names[@]}"; do
  read -r crate tests < <(sed -n '1s/^Found by: //p' "$bugs/$name.patch")
  run=(cargo test --quiet --locked -p "$crate" --lib) options=()
  [ "$crate" != server ] || run=(cargo test --quiet --locked -p server --test handlers)
  [ "$crate" != tests ] || run=(cargo test --quiet --locked -p ottla --test all) options=(-- --include-ignored)
  if [ -z "${sound[$crate $tests]:-}" ]; then
    "${run[@]}" "$tests" "${options[@]}" >"$copy/log" 2>&1 || { cat "$copy/log"; echo "$crate $tests fails without a bug"; exit 1; }
    sound[$crate $tests]=yes
  fi
  git apply "$bugs/$name.patch"
  "${run[@]}" --no-run >"$copy/log" 2>&1 || { cat "$copy/log"; echo "$name does not compile"; exit 1; }
  if timeout 600 "${run[@]}" "$tests" "${options[@]}" >"$copy/log" 2>&1; then
    missed+=("$name"); echo "MISSED $name by $crate $tests"
  else
    found=$((found + 1)); echo "found  $name by $crate: $(grep -m1 -o -e '^    [a-z_0-9:]*$' "$copy/log" || echo '    its tests do not end')"
  fi
  git checkout --quiet .
done
report
