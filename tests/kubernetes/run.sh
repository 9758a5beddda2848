#!/usr/bin/env bash
# Installs the Helm chart into a real Kubernetes control plane, and runs its pods as containers; see README.md.
#
#   run.sh [SCENARIO...]     default: all of them
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../.." && pwd)
cache=${OTTLA_CACHE:-$HOME/.cache/ottla}/kubernetes
programs=(kubernetes-helm=4.2.0 kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16)

die() { echo "tests/kubernetes/run.sh: $*" >&2; exit 2; }

for name in "$@"; do
  [ -e "$here/scenarios/$name.py" ] || die "unknown scenario '$name'; choose from: $(basename -s .py "$here"/scenarios/*.py | paste -sd ' ')"
done
[ "$(id -u)" = 0 ] || die "the namespaces and the Docker daemon need root"
for tool in dockerd docker ip micromamba promtool python3 strip unshare; do
  command -v $tool > /dev/null || die "$tool not found; see tests/kubernetes/README.md"
done

if [ "$(cat "$cache/programs/versions" 2> /dev/null)" != "${programs[*]}" ]; then
  rm -rf "$cache/programs"
  micromamba create -q -y -p "$cache/programs" --override-channels -c conda-forge "${programs[@]}"
  echo "${programs[*]}" > "$cache/programs/versions"
fi
pins=$root/tests/clients/requirements.txt
if ! cmp -s "$pins" "$cache/venv/requirements.txt"; then
  python3 -m venv --clear "$cache/venv"
  "$cache/venv/bin/pip" install -q --disable-pip-version-check --only-binary :all: -c "$pins" confluent-kafka cryptography docker
  cp "$pins" "$cache/venv/requirements.txt"
fi
if [ -z "${OTTLA_BIN:-}" ]; then
  cargo build --locked --manifest-path "$root/Cargo.toml" -p ottla
  OTTLA_BIN=${CARGO_TARGET_DIR:-$root/target}/debug/ottla
fi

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
  if [ $code != 0 ] && [ -d "$work/logs" ]; then
    find "$work" -mindepth 1 -maxdepth 1 ! -name logs -exec rm -rf {} +
    echo "the logs are in $work/logs" >&2
  else
    rm -rf "$work"
  fi
  exit $code
}
trap finish EXIT
trap 'exit 130' INT TERM HUP

strip -o "$work/ottla" "$OTTLA_BIN"
"$root/docker/pack.sh" "$work/ottla" "$work/image"

# The shell stays as process 1, which has to reap orphans.
PATH=$cache/programs/bin:$PATH PYTHONPATH=$root unshare --net --mount --pid --mount-proc --kill-child \
  bash -c '"$@"; exit' - "$cache/venv/bin/python" -B -P -u -m tests.kubernetes.main "$work" "$cgroup" "$@" &
sandbox=$!
code=0
wait "$sandbox" || code=$?
sandbox=''
exit $code
