# shellcheck shell=bash
# Sourced by the tests that need a private Docker daemon. They print SKIPPED and exit with 77 if none can run.

cache=${OTTLA_CACHE:-$HOME/.cache/ottla}
daemon=''
skip() { echo "SKIPPED: $1"; exit 77; }
expect() { [ "$2" = "$3" ] || { printf '%s\n  expected %s\n  found    %s\n' "$1" "$2" "$3" >&2; exit 1; }; }
# until_so WHAT COMMAND…: retries COMMAND, with a timeout that is generous even for a slow machine.
until_so() { what=$1; shift; for _ in $(seq 600); do "$@" > /dev/null 2>&1 && return; sleep 0.2; done; echo "never: $what" >&2; return 1; }

[ "$(id -u)" = 0 ] || skip "a docker daemon needs root"
command -v dockerd > /dev/null || skip "needs docker; see tests/install.sh"
command -v ip > /dev/null || skip "needs ip; see tests/install.sh"

# enter_private_network SCRIPT: restarts the script in a network namespace, unless it is in one.
# The daemon adds interfaces and firewall rules. Other tests must not see them: Chromium aborts its requests whenever an interface appears.
enter_private_network() {
  if [ -z "${OTTLA_PRIVATE_NETWORK:-}" ]; then
    unshare --net true || skip "a network namespace cannot be created here"
    OTTLA_PRIVATE_NETWORK=1 exec unshare --net bash "$1"
  fi
  ip link set lo up
}

# Selects a client with the plug-ins `compose` and `buildx`, which Debian 12 lacks.
use_docker_plugins() {
  [ -e "$cache/docker/versions" ] || skip "needs Docker's plug-ins; run tests/release/install.sh"
  export PATH=$cache/docker/bin:$PATH DOCKER_CONFIG=$cache/docker/config
}

# start_daemon WORK_DIR DATA_DIR
start_daemon() {
  export DOCKER_HOST=unix://$1/docker.sock
  dockerd --data-root "$2" --exec-root "$1/exec" --pidfile "$1/pid" -H "$DOCKER_HOST" > "$1/log" 2>&1 &
  daemon=$!
  for _ in $(seq 300); do
    docker info > /dev/null 2>&1 && return
    kill -0 "$daemon" 2> /dev/null || { tail -n 3 "$1/log"; daemon=''; skip "the docker daemon does not start here"; }
    sleep 0.2
  done
  skip "the docker daemon does not answer here"
}

stop_daemon() {
  [ -n "$daemon" ] || return 0
  docker ps -aq | xargs -r docker rm -fv > /dev/null 2>&1 || true
  kill "$daemon"; wait "$daemon" 2> /dev/null || true
}

# test_with_testcontainers IMAGE: passes a record through the image, in both modes of Python's module. Needs kcat.
test_with_testcontainers() {
  TESTCONTAINERS_RYUK_DISABLED=true TESTCONTAINERS_HOST_OVERRIDE=localhost "$cache/venv/bin/python" - "$1" <<'EOF'
import subprocess
import sys

from testcontainers.community.kafka import KafkaContainer

for container in (KafkaContainer(sys.argv[1]), KafkaContainer(sys.argv[1]).with_kraft()):
    with container as kafka:
        kcat = ["kcat", "-b", kafka.get_bootstrap_server(), "-t", "hello"]
        subprocess.run([*kcat, "-P"], input=b"from outside\n", check=True, timeout=60)
        found = subprocess.run([*kcat, "-C", "-q", "-c", "1", "-o", "beginning"], check=True, capture_output=True, timeout=60)
        assert found.stdout == b"from outside\n", found
EOF
}
