#!/usr/bin/env bash
# Lints and type-checks the console's JavaScript.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
modules=${OTTLA_CACHE:-$HOME/.cache/ottla}/web-lint/node_modules

NODE_PATH=$modules "$modules/.bin/eslint" --max-warnings 0 --config tests/checks/web-lint/eslint.config.cjs crates/tools/console/src/web
"$modules/.bin/tsc" --project tests/checks/web-lint
