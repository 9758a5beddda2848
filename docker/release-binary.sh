#!/usr/bin/env bash
# Prints the path of the optimised binary that the release check tests and docker/release.sh packs.
# docker/build-dist.sh builds it once for each state of its sources. A second build would differ, because the profile depends on timing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
target=$(realpath -m "${CARGO_TARGET_DIR:-target}")

# The Compose build proves that the binary needs no test code, because .dockerignore omits it.
sources=(Cargo.toml Cargo.lock .cargo crates docker/build-dist.sh docker/train.sh benches/generator
  ':!*.md' ':!*/testdata/*' ':!*/tests/*' ':!*/tests.rs' ':!crates/testing')
# Hashes the files as they are on disk, so that a commit changes nothing.
source_hash() {
  git ls-files -z --cached --others --exclude-standard -- "${sources[@]}" | LC_ALL=C sort -zu |
    while IFS= read -rd '' file; do [ ! -f "$file" ] || printf '%s\0' "$file"; done | xargs -0 sha256sum | sha256sum | cut -c 1-16
}

mkdir -p "$target/release-check"
exec 9> "$target/release-check/lock"; flock 9
hash=$(source_hash)
binary=$target/release-check/binary-$hash/ottla
if [ ! -x "$binary" ]; then
  docker/build-dist.sh >&2 9>&-
  [ "$(source_hash)" = "$hash" ] || { echo "the sources changed during the build; run it again" >&2; exit 1; }
  install -D -m 755 "$target/dist/ottla" "$binary.partial"
  mv "$binary.partial" "$binary"
fi
sha256sum "$binary" >&2
echo "$binary"
