#!/usr/bin/env bash
# Installs the Helm chart into a real Kubernetes control plane, and runs its pods as containers; see README.md.
#
#   run.sh [SCENARIO...]     default: all of them
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
cache=${OTTLA_CACHE:-$HOME/.cache/ottla}/kubernetes

die() { echo "tests/distribution/kubernetes/run.sh: $*" >&2; exit 2; }

for name in "$@"; do
  [ -e "$here/scenarios/$name.py" ] || die "unknown scenario '$name'; choose from: $(basename -s .py "$here"/scenarios/*.py | paste -sd ' ')"
done
[ "$(id -u)" = 0 ] || die "the namespaces and the Docker daemon need root"
for tool in dockerd docker ip micromamba promtool python3 strip unshare; do
  command -v $tool > /dev/null || die "$tool not found; see tests/distribution/kubernetes/README.md"
done

source "$here/prepare.sh"
prepare "$root" "$cache"

work=$(mktemp -d)
cgroup=${OTTLA_CGROUP:-}/ottla-kubernetes-$$
sandbox=''
finish() {
  local code=$? cgroups
  # The end of the PID namespace kills every process in it, and with them go their mounts and networks.
  [ -z "$sandbox" ] || { kill -KILL "$sandbox" && wait "$sandbox"; } 2> /dev/null || true
  for _ in $(seq 100); do
    mapfile -t cgroups < <(compgen -G "/sys/fs/cgroup$cgroup" || compgen -G "/sys/fs/cgroup/*$cgroup")
    [ ${#cgroups[@]} != 0 ] || break
    find "${cgroups[@]}" -depth -type d -delete 2> /dev/null || sleep 0.1
  done
  remove_work "$work" $code
  exit $code
}
trap finish EXIT
trap 'exit 130' INT TERM HUP

strip -o "$work/ottla" "$OTTLA_BIN"
"$root/docker/pack.sh" "$work/ottla" "$work/image"

# The shell stays as process 1, which has to reap orphans.
PATH=$cache/programs/bin:$PATH PYTHONPATH=$root unshare --net --mount --pid --mount-proc --kill-child \
  bash -c '"$@"; exit' - "$cache/venv/bin/python" -B -P -u -m tests.distribution.kubernetes.main "$work" "$cgroup" "$@" &
sandbox=$!
code=0
wait "$sandbox" || code=$?
sandbox=''
exit $code
