#!/usr/bin/env bash
# Checks the licence files of a package or image: tests/distribution/packaging/notices.sh DIR
set -euo pipefail
repository=$(dirname "${BASH_SOURCE[0]}")/../../..
cmp "$repository/LICENSE" "$1/LICENSE"
cmp "$repository/NOTICE" "$1/NOTICE"
notices=$1/THIRD-PARTY-NOTICES
# A crate, the text of its licence, and a bundled C library.
for pattern in '^tokio [0-9]' 'Copyright .* Tokio Contributors' '^--- zstd/LICENSE$'; do
  grep -q -e "$pattern" "$notices" || { echo "$notices has no line that matches $pattern" >&2; exit 1; }
done
