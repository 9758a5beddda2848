#!/usr/bin/env bash
# Installs, upgrades, scales and stops the Helm chart under load, on a one-node Kubernetes without stand-ins; see ../README.md.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../../.." && pwd)
cache=${OTTLA_CACHE:-$HOME/.cache/ottla}/kubernetes
# From Debian 12, for those that the machine lacks.
packages=('containerd=1.6.20*' 'runc=1.1.5*' 'iptables=1.8.9*')

die() { echo "tests/distribution/kubernetes/real_node/run.sh: $*" >&2; exit 2; }

[ $# = 0 ] || die "takes no arguments"
[ "$(id -u)" = 0 ] || die "the namespaces and the kubelet need root"
[ -d /sys/fs/cgroup/memory ] && [ "$(uname -m)" = x86_64 ] || die "needs x86-64 Linux with cgroup v1"
for tool in gcc ip micromamba openssl python3 strip unshare; do
  command -v $tool > /dev/null || die "$tool not found; see tests/distribution/kubernetes/README.md"
done
for package in "${packages[@]}"; do
  command -v "${package%=*}" > /dev/null || apt-get install -qy --no-install-recommends "$package"
done
source "$here/../prepare.sh"
prepare "$root" "$cache"

work=$(mktemp -d)
sandbox=''
finish() {
  local code=$?
  [ -z "$sandbox" ] || { kill "$sandbox" && wait "$sandbox"; } 2> /dev/null || true
  remove_work "$work" $code
  exit $code
}
trap finish EXIT
trap 'exit 130' INT TERM HUP

strip -o "$work/ottla" "$OTTLA_BIN"
"$root/docker/pack.sh" "$work/ottla" "$work/image"

# The empty environment hides the caller's proxies, and its settings for Helm, kubectl and containerd.
env -i HOME="$work" PATH="$cache/programs/bin:$PATH" CNI_PATH="$cache/programs/lib/cni" PYTHONPATH="$root" \
  "$here/sandbox.sh" "$work" "$here/node.sh" "$work" "$cache/venv/bin/python" -B -P -u -m tests.distribution.kubernetes.real_node.scenario "$work" &
sandbox=$!
code=0
wait "$sandbox" || code=$?
sandbox=''
exit $code
