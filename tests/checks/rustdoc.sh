#!/usr/bin/env bash
# A stand-in for rustdoc that makes `cargo test --doc` check a crate's documentation instead of running its examples.
#
# `cargo doc` would first type-check every dependency, which takes minutes. `cargo test --doc` passes rustdoc the libraries
# that the tests have already built.
set -euo pipefail
arguments=()
is_test=false
while [ $# -gt 0 ]; do
  case $1 in
  --test) is_test=true ;;
  --test-args | --test-run-directory) shift ;;
  *) arguments+=("$1") ;;
  esac
  shift
done
$is_test || exec rustdoc "${arguments[@]}"
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT
rustdoc "${arguments[@]}" -D warnings --out-dir "$out"
