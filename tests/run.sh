#!/usr/bin/env bash
# Runs every check of the project on a fresh machine: formatting, lints, unit, property and client tests, docs.
# Installs what the tests need, by package name and pinned version. Ends by itself; uses loopback only.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

summary=() name=''
finish() { [ -z "$name" ] || summary+=("$(printf '%-10s %4d s  %s' "$name" $((SECONDS - since)) "$1")"); name=''; }
step() { finish ok; name=$1 since=$SECONDS; printf '\n== %s\n' "$1"; }
code=0 installing='' output=$(mktemp -d)
end() {
  code=$?
  finish "$([ $code = 0 ] && echo ok || echo FAILED)"
  [ -z "$installing" ] || kill "$installing" 2> /dev/null || true
  rm -rf "$output"
  printf '\n== summary\n'; printf '%s\n' "${summary[@]}"
}
trap end EXIT

# Most of it is waiting for the network, while the processors are busy with the build.
bash tests/install.sh > "$output/install" 2>&1 & installing=$!
step format
cargo fmt --all --check
# Those that tests/bugs.sh puts back.
for bug in tests/bugs/*.patch; do git apply --check "$bug"; done
step build
# Clippy looks on while the program and its tests are made, as `cargo clippy` has it look on while everything is compiled once more for
# nothing else. Program and tests together: these ask tokio for one thing more, and with it everything above tokio would be compiled again.
export RUSTC_WORKSPACE_WRAPPER=clippy-driver
cargo build --locked --workspace --all-targets 2>&1 | tee "$output/build"
! grep -q '^warning' "$output/build" || { echo "tests/run.sh: the build has warnings" >&2; exit 1; }
step install
wait "$installing" || { tail -n 50 "$output/install" >&2; exit 1; }
installing=''
step lints
tests/lint.sh
step tests
# Most of them wait for sessions that expire and members that join: twice as many as there are processors keep these busy. There are no examples in
# the docs that could be run.
# Said once more at the end: it is a long way up to where it stands.
failures() { printf '\n== failures\n'; grep -A 3 "^thread '.*panicked at" "$output/tests" | cut -c 1-1000 | tail -n 100; }
RUST_TEST_THREADS=${RUST_TEST_THREADS:-$((2 * $(nproc)))} cargo test --locked --workspace --lib --bins --tests 2>&1 | tee "$output/tests" || { failures; exit 1; }
step kafka
OTTLA_BINARY=${CARGO_TARGET_DIR:-$PWD/target}/debug/ottla tests/kafka-tests/run.sh quick
step packaging
bash tests/packaging/packages.sh
step docker
bash tests/packaging/docker.sh
step docs
RUSTDOCFLAGS="-D warnings" cargo doc --locked --workspace --no-deps --quiet
