#!/usr/bin/env bash
# Repeats `cargo test` to find flaky tests. See docs/development/testing.md.
#
#   tests/repeat.sh [--jobs N] [--busy] RUNS [CARGO_TEST_ARGUMENT...]
#
# --jobs N keeps N runs going at a time, and --busy adds a busy loop per CPU core. No run starts after one has failed.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

usage() { echo "$1; usage: tests/repeat.sh [--jobs N] [--busy] RUNS [CARGO_TEST_ARGUMENT...]" >&2; exit 2; }
check_count() { [[ $2 =~ ^[1-9][0-9]{0,5}$ ]] || usage "$1 must be a number from 1 to 999999, not '$2'"; } # NAME VALUE
parallel=1 busy_loops=0
while [[ ${1:-} == -* ]]; do
  case $1 in
  --jobs) shift; check_count --jobs "${1:-}"; parallel=$1 ;;
  --busy) busy_loops=$(nproc) ;;
  *) usage "unknown option '$1'" ;;
  esac
  shift
done
check_count RUNS "${1:-}"
runs=$1
arguments=("${@:2}")

cargo test --no-run --quiet "${arguments[@]}"
logs=$(mktemp -d "${CARGO_TARGET_DIR:-target}/repeat-XXXXXX")
echo "logs: $logs"

run_once() { # NUMBER
  local log=$logs/$1.log since=$SECONDS result=ok passed
  cargo test "${arguments[@]}" > "$log" 2>&1 < /dev/null || result=FAILED
  passed=$(awk '/^test result:/ { sum += $4 } END { print sum + 0 }' "$log")
  [[ $result != ok || $passed != 0 ]] || result='FAILED, because no test ran'
  echo "run $1: $result ($passed passed, $((SECONDS - since)) s)"
  [ "$result" = ok ] || { touch "$logs/failed"; tail -n 30 "$log"; }
}

run_share() { # FIRST_NUMBER
  local number
  for ((number = $1; number <= runs; number += parallel)); do
    [ -e "$logs/failed" ] || run_once "$number"
  done
}

# Each job gets a process group, so that an interrupt also stops the tests that it has started.
stop_jobs() { for job in $(jobs -p); do kill -- "-$job" 2> /dev/null || true; done; }
trap stop_jobs EXIT
set -m
for ((loop = 0; loop < busy_loops; loop++)); do
  while kill -0 $$ 2> /dev/null; do :; done &
done
workers=()
for ((first = 1; first <= parallel && first <= runs; first++)); do
  run_share $first &
  workers+=($!)
done
set +m
for worker in "${workers[@]}"; do wait "$worker"; done
[ ! -e "$logs/failed" ] || exit 1
echo "all $runs runs passed"
