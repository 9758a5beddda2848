#!/usr/bin/env bash
# The long tests of the HTTP API, with OTTLA_BIN. Installs schemathesis into OTTLA_CACHE (default: ~/.cache/ottla).
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
cache=${OTTLA_CACHE:-$HOME/.cache/ottla}
home=$cache/schemathesis
run() { echo "$1"; "$cache/venv/bin/python" -B -m "tests.subjects.rest.$1" "${@:2}"; }

if ! cmp -s tests/subjects/rest/requirements.txt "$home/requirements.txt"; then
  rm -rf "$home"
  "$cache/venv/bin/python" -m venv "$home"
  "$home/bin/pip" install -q --disable-pip-version-check --only-binary :all: -r tests/subjects/rest/requirements.txt
  cp tests/subjects/rest/requirements.txt "$home"
fi

run generated "$home/bin/schemathesis"
run permissions
run failover
# Its package replaces the machine's own syslog daemon, so only tests/release/install.sh installs it.
if command -v syslog-ng > /dev/null; then run shipper; else echo "SKIPPED: the shipper needs Debian's syslog-ng-mod-http"; fi
