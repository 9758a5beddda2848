# shellcheck shell=bash
# Functions for run.sh and real_node/run.sh.

# Installs the programs and Python packages into the cache, and sets OTTLA_BIN.
prepare() {
  local root=$1 cache=$2 pins
  local programs=(
    kubernetes-helm=4.2.0 kubernetes-server=1.34.3 kubernetes-client=1.34.3 kubernetes-node=1.34.3 etcd=3.4.16 coredns=1.8.4 cni-plugins=1.3.0
  )
  if [ "$(cat "$cache/programs/versions" 2> /dev/null)" != "${programs[*]}" ]; then
    rm -rf "$cache/programs"
    micromamba create -q -y -p "$cache/programs" --override-channels -c conda-forge "${programs[@]}"
    echo "${programs[*]}" > "$cache/programs/versions"
  fi
  pins=$root/tests/subjects/clients/requirements.txt
  if ! cmp -s "$pins" "$cache/venv/requirements.txt"; then
    (cd "$root" && "python$(< .python-version)" -m venv --clear "$cache/venv")
    "$cache/venv/bin/pip" install -q --disable-pip-version-check --only-binary :all: -c "$pins" confluent-kafka cryptography docker
    cp "$pins" "$cache/venv/requirements.txt"
  fi
  if [ -z "${OTTLA_BIN:-}" ]; then
    cargo build --locked --manifest-path "$root/Cargo.toml" -p ottla
    OTTLA_BIN=${CARGO_TARGET_DIR:-$root/target}/debug/ottla
  fi
}

# Deletes the working directory, but keeps the logs of a failed run.
remove_work() {
  local work=$1 code=$2
  if [ "$code" != 0 ] && [ -d "$work/logs" ]; then
    find "$work" -mindepth 1 -maxdepth 1 ! -name logs -exec rm -rf {} +
    echo "the logs are in $work/logs" >&2
  else
    rm -rf "$work"
  fi
}
