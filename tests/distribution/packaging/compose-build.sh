#!/usr/bin/env bash
# Runs the README's Compose commands in a clone with the Git settings of Windows. This compiles Ottla in a container.
#
# No image is pulled. A stand-in for the Dockerfile's base image is made of Debian's packages, the installed Rust and Cargo's downloads.
# Docker's build cache stays in OTTLA_CACHE/compose-build, so a second run compiles only if the binary's sources have changed.
# Run tests/release/install.sh first.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
source tests/distribution/packaging/daemon.sh
use_docker_plugins
base=$(sed -n 's/^FROM \(rust:[^ ]*\) .*/\1/p' docker/Dockerfile)
state=$cache/compose-build
debian=$state/${base##*-}.tar
if [ ! -e "$debian" ]; then
  mkdir -p "$state"
  # Only packages that the real image has too.
  mmdebstrap --quiet --format=tar --variant=essential --include=binutils,ca-certificates,curl,gcc,libc6-dev,procps,python3 "${base##*-}" "$debian.partial" < /dev/null
  mv "$debian.partial" "$debian"
fi
enter_private_network tests/distribution/packaging/compose-build.sh

work=$(mktemp -d)
compose() { docker compose -f "$work/clone/docker/compose.yaml" "$@"; }
finish() {
  code=$?
  [[ $code = 0 || -z $daemon ]] || compose logs --tail 40 || true
  stop_daemon
  rm -rf "$work"
  exit $code
}
trap finish EXIT
start_daemon "$work" "$state/data"

echo "a stand-in for $base"
stand_in=stand-in:$(rustc -vV | cat - Cargo.lock | sha256sum | cut -c 1-16)
if ! docker image inspect "$stand_in" > /dev/null 2>&1; then
  cp "$debian" "$work/base.tar"
  tar -rf "$work/base.tar" -C "$(rustc --print sysroot)" --transform 's,^,usr/local/rust/,S' bin/cargo bin/rustc lib
  tar -rf "$work/base.tar" -C "${CARGO_HOME:-$HOME/.cargo}" --transform 's,^,usr/local/cargo/,S' registry/cache registry/index
  docker import --change 'ENV PATH=/usr/local/rust/bin:/usr/sbin:/usr/bin CARGO_HOME=/usr/local/cargo CARGO_NET_OFFLINE=true' "$work/base.tar" "$stand_in"
  rm "$work/base.tar"
fi
docker tag "$stand_in" "$base"

# The clone includes uncommitted changes.
git init -q --bare "$work/origin"
snapshot() { git --git-dir "$work/origin" --work-tree . -c user.name=test -c user.email=test@localhost -c gc.auto=0 "$@"; }
snapshot add --all
snapshot commit -q --no-gpg-sign -m snapshot
git clone -q -c core.autocrlf=true -c core.symlinks=false "$work/origin" "$work/clone"
cd "$work/clone"

echo "the README's commands"
compose down --volumes --rmi all
mapfile -t commands < <(grep '^    docker compose ' README.md)
expect "the number of Compose commands in the README" 2 ${#commands[@]}
bash -c "${commands[0]}"
bash -c "${commands[1]}" < /dev/null | tee "$work/output"
grep -qE '^billing +orders +[0-9]+ +1 +1 +0 ' "$work/output" || { echo "the README's example shows no group" >&2; exit 1; }
expect "the metrics port" 127.0.0.1:29644 "$(compose port broker-1 9644)"
curl --fail --silent --show-error --noproxy '*' --output /dev/null http://127.0.0.1:29644/metrics
compose down --volumes

echo "other files do not cause a compile"
for file in docker/compose.yaml docker/pack.sh README.md docs/install.md tests/src/lib.rs benches/src/lib.rs "$(git ls-files 'crates/*/tests.rs' | tail -n 1)"; do
  echo "# $work" >> "$file"
done
compose --progress plain build 2>&1 | tee "$work/output"
step=$(grep -m 1 -oP '^#\d+(?= .* RUN .*cargo build)' "$work/output")
grep -qx "$step CACHED" "$work/output" || { echo "the second build compiled again" >&2; exit 1; }
echo "the README's Compose commands work"
