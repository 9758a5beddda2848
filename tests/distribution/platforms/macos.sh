#!/usr/bin/env bash
# Type-checks the workspace for macOS on Linux: tests/distribution/platforms/macos.sh [cargo check arguments]
# Nothing is linked or run. See docker/cross-build.sh for the tools.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
# This only shortens the compilation of C code.
export CARGO_PROFILE_DEV_DEBUG=false CARGO_PROFILE_DEV_OPT_LEVEL=0
exec docker/cross-build.sh aarch64-apple-darwin check --locked "$@"
