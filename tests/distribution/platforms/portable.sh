#!/usr/bin/env bash
# Runs tier 1 on Linux with the system calls of the macOS build: tests/distribution/platforms/portable.sh [cargo test arguments]
# The tests of Linux's own facilities are listed as ignored. The feature rebuilds most of the workspace.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
exec cargo test --locked --no-fail-fast --features ottla/portable "$@"
