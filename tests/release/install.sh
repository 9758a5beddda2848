#!/usr/bin/env bash
# Installs what the release check needs beyond tests/install.sh. Needs root on Debian 12, rustup and micromamba.
# Missing Debian packages are installed only with --install, or if CI=true.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
cache=${OTTLA_CACHE:-$HOME/.cache/ottla}
# These work with the daemon of Debian 12.
docker_tools=(docker-cli=28.3.1 docker-compose=2.40.1 docker-buildx=0.29.1)
mkdir -p "$cache"
exec 9> "$cache/install.lock"; flock 9

packages=()
for package in docker-registry mmdebstrap; do command -v $package > /dev/null || packages+=("$package"); done
command -v syslog-ng > /dev/null || packages+=(syslog-ng-core syslog-ng-mod-http)
if [ ${#packages[@]} -gt 0 ]; then
  [[ ${1:-} = --install || ${CI:-} = true ]] || { echo "Missing Debian packages: ${packages[*]}; run: tests/release/install.sh --install" >&2; exit 1; }
  apt-get update
  DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "${packages[@]}"
  # The package enables a registry on all addresses. The test starts its own.
  [[ ${packages[0]} != docker-registry || ! -d /run/systemd/system ]] || systemctl disable --now docker-registry
fi

if [ "$(cat "$cache/docker/versions" 2> /dev/null)" != "${docker_tools[*]}" ]; then
  rm -rf "$cache/docker"
  micromamba create -q -y -p "$cache/docker" --override-channels -c conda-forge "${docker_tools[@]}"
  mkdir -p "$cache/docker/config/cli-plugins"
  ln -s "$cache"/docker/bin/docker-{buildx,compose} "$cache/docker/config/cli-plugins"
  echo "${docker_tools[*]}" > "$cache/docker/versions"
fi
[ -x "$(rustc --print target-libdir)/../bin/llvm-profdata" ] || rustup component add llvm-tools
# The container tests have no network.
cargo fetch --locked
