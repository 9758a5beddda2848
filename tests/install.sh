#!/usr/bin/env bash
# Installs what the client tests need: Debian packages, the Python and Node clients, programs with Go and Rust clients,
# Apache Kafka and its tests. Everything by name and pinned version, from the registries' ordinary clients; what is there
# already is left alone. Go is taken as it is, like Rust: Debian's is too old for its clients.
#
# OTTLA_CACHE chooses the folder for what is not a Debian package (default: ~/.cache/ottla).
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${OTTLA_CACHE:-$HOME/.cache/ottla}
mkdir -p "$cache"
exec 9> "$cache/install.lock"; flock 9

# COMMAND:PACKAGE, one for each command that a test calls.
missing=()
for pair in kcat:kcat unzip:unzip javac:openjdk-17-jdk-headless java:openjdk-17-jdk-headless mvn:maven node:nodejs npm:npm python3:python3 promtool:prometheus make:make g++:g++ shellcheck:shellcheck chromium:chromium nginx:nginx; do
  command -v "${pair%%:*}" > /dev/null || missing+=("${pair#*:}")
done
python3 -c 'import venv, ensurepip' 2> /dev/null || missing+=(python3-venv)
compgen -G '/usr/lib/*/faketime/libfaketimeMT.so.1' > /dev/null || missing+=(libfaketime)
if [ ${#missing[@]} -gt 0 ]; then
  sudo=; [ "$(id -u)" = 0 ] || sudo=sudo
  $sudo apt-get update -qq
  DEBIAN_FRONTEND=noninteractive $sudo apt-get install -y -qq --no-install-recommends "${missing[@]}" > /dev/null
fi

# A folder is as it should be when it holds a copy of the list that it was made from.
python_packages() { # LIST FOLDER
  cmp -s "$1" "$2/requirements.txt" && return
  rm -rf "$2"
  python3 -m venv "$2"
  "$2/bin/pip" install -q --disable-pip-version-check --only-binary :all: -r "$1"
  cp "$1" "$2/requirements.txt"
}
python_packages "$here/clients/requirements.txt" "$cache/venv"
python_packages "$here/clients/moto/requirements.txt" "$cache/moto"

lock=$here/clients/node/package-lock.json
if ! cmp -s "$lock" "$cache/node/package-lock.json"; then
  rm -rf "$cache/node"; mkdir -p "$cache/node.making"
  cp "$here/clients/node/package.json" "$lock" "$cache/node.making"
  (cd "$cache/node.making" && npm ci --silent --no-audit --no-fund --ignore-scripts
    # Confluent's client is C++ around librdkafka, whose sources its package brings: compiled here unless its publisher has
    # it compiled and can be reached. JOBS=1: its build steps do not know of each other (librdkafka itself uses all cores).
    prefix=$(dirname "$(dirname "$(readlink -f "$(command -v node)")")")
    [ ! -e "$prefix/include/node/node.h" ] || export npm_config_nodedir=$prefix
    CKJS_LINKING=dynamic JOBS=1 npm rebuild --foreground-scripts @confluentinc/kafka-javascript > build.log 2>&1 || { tail -n 30 build.log >&2; exit 1; })
  mv "$cache/node.making" "$cache/node"
fi

command -v go > /dev/null || { echo "tests/install.sh: the Go clients need Go 1.26 or newer (https://go.dev/dl)" >&2; exit 1; }
# Programs with Go and Rust clients. Their own build tools know what is up to date.
members=$here/clients/members
(cd "$members/go" && GOFLAGS=-mod=readonly go build -o "$cache/go/bin/" ./...)
CARGO_TARGET_DIR=$cache/rust cargo build -q --locked --manifest-path "$members/rust/Cargo.toml"

OTTLA_CACHE=$cache "$here/kafka/setup.sh" > /dev/null
OTTLA_CACHE=$cache "$here/kafka/setup.sh" 4.3.1 > /dev/null # Connect, whose connectors are not published newer
OTTLA_CACHE=$cache "$here/kafka-tests/setup.sh"
