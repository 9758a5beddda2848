#!/usr/bin/env bash
# Runs the first two tiers of tests: `cargo test`, and everything else that CI checks. See docs/development/testing.md.
#
#   tests/run.sh [--install] [--skip STEP]... [STEP...]
#
# Steps: format clippy tier1 benches lints deny docs manual chart tier2 routine incidents. All of them run unless some are named.
# The wide steps run only if they are named: kafka packages containers matrix legacy upgrade verbs production http codec.
# --install installs missing system packages. Without it they are listed, and whatever needs them is reported as skipped.
# OTTLA_BIN is the absolute path of a binary to test instead of the debug build.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

default_steps=(format clippy tier1 benches lints deny docs manual chart tier2 routine incidents)
wide_steps=(kafka packages containers matrix legacy upgrade verbs production http codec)
all_steps=("${default_steps[@]}" "${wide_steps[@]}")
usage() { echo "usage: tests/run.sh [--install] [--skip STEP]... [STEP...]; steps: ${all_steps[*]}" >&2; exit 2; }
contains() { [[ " ${*:2} " == *" $1 "* ]]; } # WORD LIST...
chosen=() excluded=() install=()
while [ $# -gt 0 ]; do
  case $1 in
  --install) install=(--install) ;;
  --skip) shift; contains "${1:-}" "${all_steps[@]}" || usage; excluded+=("$1") ;;
  *) contains "$1" "${all_steps[@]}" || usage; chosen+=("$1") ;;
  esac
  shift
done
[ ${#chosen[@]} -gt 0 ] || chosen=("${default_steps[@]}")
# Succeeds if one of the given steps is to run.
is_chosen() {
  for each in "$@"; do contains "$each" "${chosen[@]}" && ! contains "$each" "${excluded[@]}" && return; done
  return 1
}

tools=${OTTLA_CACHE:-$HOME/.cache/ottla}/tools/bin
binary=${OTTLA_BIN:-${CARGO_TARGET_DIR:-$PWD/target}/debug/ottla}
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
# Clippy runs as part of the build; `cargo clippy` would compile everything once more. All steps share this one build.
export RUSTC_WORKSPACE_WRAPPER=clippy-driver

# A step exits with this code if it cannot run. It prints `SKIPPED: reason` for the whole, or for each part that it leaves out.
SKIPPED=77

# Prints those of the given requirements that this machine does not meet.
unmet() { for each in "$@"; do ! contains "$each" "${missing[@]}" || printf ' %s' "$each"; done; }
needs() { [ -z "$(unmet "$@")" ] || { echo "SKIPPED: needs$(unmet "$@")"; exit $SKIPPED; }; }

step_format() {
  cargo fmt --all --check
  # A library without unit tests saves a compilation with `test = false`. Cargo would silently skip a test that is added later.
  for manifest in crates/*/Cargo.toml crates/*/*/Cargo.toml; do
    if [[ $(sed -n '/^\[lib\]/,/^$/p' "$manifest") == *$'\ntest = false'* ]] && grep -rqE '#\[(tokio::)?test' "${manifest%/*}/src"; then
      echo "${manifest%/*} has unit tests; remove 'test = false' from its Cargo.toml" >&2
      exit 1
    fi
  done
}
step_clippy() {
  # Cargo repeats the warnings of crates that are up to date.
  cargo test --locked --workspace --no-run --color never 2>&1 | tee "$logs/build"
  ! grep -q '^warning' "$logs/build" || { echo "the build has warnings" >&2; exit 1; }
}
step_tier1() { cargo test --locked --no-fail-fast; }
# With `-p benches`, Cargo would select other features and compile the dependencies again.
step_benches() { "$tools/cargo-nextest" nextest run --locked --workspace -E 'package(benches)'; }
step_lints() { needs go java node python rdkafka shellcheck; tests/checks/lint.sh; }
step_deny() { cargo fetch --locked; "$tools/cargo-deny" --frozen --log-level error check licenses bans sources; }
step_docs() { RUSTDOC=$PWD/tests/checks/rustdoc.sh cargo test --locked --workspace --doc --no-fail-fast --quiet; }
step_manual() {
  needs curl go java node openssl python
  OTTLA_BIN=$binary "${OTTLA_CACHE:-$HOME/.cache/ottla}/venv/bin/python" -B -m tests.distribution.docs.check
}
step_production() {
  needs curl python
  OTTLA_BIN=$binary "${OTTLA_CACHE:-$HOME/.cache/ottla}/venv/bin/python" -B -m tests.distribution.docs.check production
}
step_verbs() {
  needs java python
  OTTLA_BIN=$binary "${OTTLA_CACHE:-$HOME/.cache/ottla}/venv/bin/python" -B -m tests.scenarios.verbs
}
step_http() { needs nginx python; OTTLA_BIN=$binary tests/subjects/rest/run.sh; }
step_kafka() { needs java; OTTLA_BINARY=$binary tests/comparison/kafka-tests/run.sh quick; }
step_packages() { needs python; tests/distribution/packaging/packages.sh; }
step_chart() {
  local cache=${OTTLA_CACHE:-$HOME/.cache/ottla}
  needs python
  [ -x "$cache/helm/bin/helm" ] || { echo "SKIPPED: needs micromamba, which installs Helm"; exit $SKIPPED; }
  OTTLA_BIN=$binary HELM=$cache/helm/bin/helm "$cache/venv/bin/python" -B tests/distribution/packaging/chart.py
}
step_containers() { needs docker kcat python; tests/distribution/packaging/docker.sh; }
step_routine() {
  needs go java kcat node python rdkafka
  OTTLA_BIN=$binary "${OTTLA_CACHE:-$HOME/.cache/ottla}/venv/bin/python" -B -m tests.scenarios.routine maintenance restart
}
# Those that need no minutes of history. The release check runs all.
step_incidents() {
  needs java python
  OTTLA_BIN=$binary "${OTTLA_CACHE:-$HOME/.cache/ottla}/venv/bin/python" -B -m tests.scenarios.incidents \
    records_too_large wrong_password missing_acl
}
step_legacy() {
  needs go java python
  command -v micromamba > /dev/null || { echo "SKIPPED: needs micromamba, which installs an old Python"; exit $SKIPPED; }
  tests/subjects/clients/old/install.sh
  OTTLA_BIN=$binary "${OTTLA_CACHE:-$HOME/.cache/ottla}/venv/bin/python" -B -m tests.subjects.clients.old
}
step_upgrade() {
  local previous
  needs python
  previous=$(tests/scenarios/upgrade/previous.sh)
  OTTLA_PREVIOUS_BIN=$previous OTTLA_BIN=$binary "${OTTLA_CACHE:-$HOME/.cache/ottla}/venv/bin/python" -B -m tests.scenarios.upgrade
}

step_tier2() { run_marked_tests tier2; }
step_matrix() { run_marked_tests matrix; }
step_codec() { cargo test --locked --features ottla/codec-oracle --test all kafka_protocol_oracle; }

# run_marked_tests STEP: runs the tests marked `#[ignore = "tier 2: ..."]`. Those in wide-tests.txt belong to `matrix`, the others to `tier2`.
run_marked_tests() {
  local ignored wide prefix step name reason lacking runnable=()
  # No listing includes the reasons. Selecting the ignored tests by name prints them, and runs nothing.
  cargo test --locked --tests -- --list --ignored 2> /dev/null | sed -n 's/: test$//p' > "$logs/ignored"
  mapfile -t ignored < "$logs/ignored"
  cargo test --locked --tests -- --color never --exact "${ignored[@]:?no ignored tests}" 2> /dev/null | grep ' \.\.\. ignored' > "$logs/reasons"
  [ "$(wc -l < "$logs/reasons")" = ${#ignored[@]} ] || { echo "failed to read the reasons of the ignored tests" >&2; exit 1; }
  mapfile -t wide < <(grep '^[a-z]' tests/wide-tests.txt)
  for prefix in "${wide[@]}"; do
    grep -q "^test $prefix.* ignored, tier 2: " "$logs/reasons" || { echo "tests/wide-tests.txt: no test of tier 2 starts with $prefix" >&2; exit 1; }
  done
  while read -r name reason; do
    step=tier2
    for prefix in "${wide[@]}"; do [[ $name != "$prefix"* ]] || step=matrix; done
    [ $step = "$1" ] || continue
    lacking=''
    # shellcheck disable=SC2086 # A list of words.
    [[ $reason != needs* ]] || lacking=$(unmet ${reason//,/})
    if [ -n "$lacking" ]; then echo "SKIPPED: $name needs$lacking"; else runnable+=("$name"); fi
  done < <(sed -n 's/^test \([^ ]*\) .*\.\.\. ignored, tier 2: /\1 /p' "$logs/reasons")
  [ ${#runnable[@]} -gt 0 ] || exit $SKIPPED
  # The weights are in .config/nextest.toml.
  "$tools/cargo-nextest" nextest run --locked --run-ignored only --test-threads $((4 * $(nproc))) -- --exact "${runnable[@]}"
}

# Runs a step if it is chosen, and records its result. A failure does not stop the other steps.
run() {
  local name=$1 since=$SECONDS code result
  is_chosen "$name" || return 0
  printf '\n== %s\n' "$name"
  # Not `step || ...`, which would disable `set -e` inside the step.
  set +e
  (set -e; "step_$name") 2>&1 | tee "$logs/$name.log"
  code=${PIPESTATUS[0]}
  set -e
  case $code in
  0) result=ok; ! grep -q '^SKIPPED: ' "$logs/$name.log" || result='ok, but partly skipped' ;;
  "$SKIPPED") result=skipped ;;
  *) result=FAILED; touch "$logs/failed" ;;
  esac
  { printf '%-10s %4d s  %s\n' "$name" $((SECONDS - since)) "$result"; sed -n 's/^SKIPPED: /    skipped: /p' "$logs/$name.log"; } > "$logs/$name.result"
}

can_mount() { mkdir "$logs/mount" && mount -t tmpfs none "$logs/mount" 2> /dev/null && umount "$logs/mount"; }

if is_chosen benches lints deny manual kafka packages chart containers tier2 routine incidents matrix legacy upgrade verbs production http; then
  echo "== install"
  tests/install.sh "${install[@]}"
fi
mapfile -t missing < <(tests/install.sh --missing)
can_mount || missing+=(root)

run format
run clippy
run tier1
run benches
if is_chosen tier2 matrix || { [ -z "${OTTLA_BIN:-}" ] && is_chosen manual kafka packages chart containers routine incidents legacy upgrade verbs production http; }; then
  cargo test --locked --no-run --quiet
fi
# The static checks compute while the system tests mostly wait, so they run side by side, at a lower priority. They must end before
# `tier2` starts, which needs Cargo's lock on the build directory.
(renice -n 15 -p $BASHPID > /dev/null; run docs; run lints; run chart; run deny) > "$logs/static" 2>&1 &
static=$!
run manual
run kafka
run packages
wait $static || touch "$logs/failed"
cat "$logs/static"
# The container tests mostly wait, too.
run containers > "$logs/beside" 2>&1 &
beside=$!
run tier2
run matrix
wait $beside || touch "$logs/failed"
cat "$logs/beside"
# Alone, because its clients keep their default timeouts.
run routine
run incidents
run legacy
run upgrade
run verbs
run production
run http
# Last, because it relinks the binary that the other steps run.
run codec

# CI systems often keep only the end of a log.
for name in "${all_steps[@]}"; do
  ! grep -qs 'FAILED$' "$logs/$name.result" || { printf '\n== the end of the failed step %s\n' "$name"; tail -n 60 "$logs/$name.log"; }
done
printf '\n== summary\n'
for name in "${all_steps[@]}"; do [ ! -e "$logs/$name.result" ] || cat "$logs/$name.result"; done
[ ! -e "$logs/failed" ]
