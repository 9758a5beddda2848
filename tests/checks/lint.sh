#!/usr/bin/env bash
# Lints and type-checks the code that is not Rust.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
bin=${OTTLA_CACHE:-$HOME/.cache/ottla}/venv/bin
cd "$here/../.."

mapfile -t scripts < <(find .ci benches docker tests -name '*.sh' -o -path '.ci/run' -o -path 'docker/shell/usr/bin/*' -o -path 'docker/packaging/debian/p*')
shellcheck -S warning "${scripts[@]}"
mapfile -t scripts < <(find benches docker tests -name '*.py')
"$bin/ruff" check --quiet --no-cache "${scripts[@]}"
"$bin/mypy" --ignore-missing-imports --explicit-package-bases --no-error-summary --cache-dir=/dev/null "${scripts[@]}"
cc -O2 -Wall -Wextra -Werror -S -o /dev/null tests/scenarios/faults/volatile_drive.c
tests/checks/lint-web.sh
tests/distribution/embedded/run.sh lint
cd tests/subjects/clients/members/go
unformatted=$(gofmt -l . ../../old)
[ -z "$unformatted" ] || { echo "gofmt would change: $unformatted" >&2; exit 1; }
go vet ./...
