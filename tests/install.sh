#!/usr/bin/env bash
# Installs what the second tier of tests needs, by name and pinned version. See docs/development/testing.md.
#
#   install.sh             lists the missing system packages; installs clients, Apache Kafka and tools into OTTLA_CACHE
#   install.sh --install   also installs the system packages with apt-get, as root or through sudo; CI=true does the same
#   install.sh --missing   only prints the requirements that this machine does not meet, one per line
#
# OTTLA_CACHE defaults to ~/.cache/ottla. Anything that is up to date there is left alone.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cache=${OTTLA_CACHE:-$HOME/.cache/ottla}
# pyenv reads .python-version from the working directory. lz4 and PyIceberg have no builds for a later Python.
cd "$here/.."
python=python$(< .python-version)
mode=${1:-}
case $mode in '' | --install | --missing) ;; *) echo "usage: tests/install.sh [--install | --missing]" >&2; exit 2 ;; esac

cargo_tools=(cargo-deny=0.19.0 cargo-nextest=0.9.132)
helm=kubernetes-helm=4.2.0
# For the two copies of librdkafka, which take five times as long to compile with its default flags.
unoptimized='-O0 -g0'

# REQUIREMENT:COMMAND:DEBIAN_PACKAGE. Tests name the requirements in `#[ignore = "tier 2: needs ..."]`. Debian's Go, Java, Node.js and Python are too old.
programs=(
  chromium:chromium:chromium curl:curl:curl go:go: kcat:kcat:kcat nginx:nginx:nginx openssl:openssl:openssl
  java:javac: java:mvn: java:unzip:unzip
  kerberos:/usr/sbin/krb5kdc:krb5-kdc kerberos:/usr/sbin/kadmin.local:krb5-admin-server kerberos:kinit:krb5-user
  node:node: node:npm: node:make:make node:g++:g++
  prometheus:promtool:prometheus rdkafka:make:make rdkafka:g++:g++ shellcheck:shellcheck:shellcheck
)
# Only root can run the container and fault tests.
[ "$(id -u)" != 0 ] || programs+=(
  docker:dockerd:docker.io docker:docker:docker.io docker:docker-compose:docker-compose docker:iptables:iptables
  netns:ip:iproute2 netns:nft:nftables netns:sysctl:procps xfs:mkfs.xfs:xfsprogs xfs:mkfs.ext4:e2fsprogs
  fuse:fuse-overlayfs:fuse-overlayfs fuse:mkfs.ext4:e2fsprogs
)

# Sets `missing` to the unmet requirements, and `packages` to the Debian packages that would meet them.
find_missing() {
  local entry requirement program package
  missing=() packages=()
  lacks() { missing+=("$1"); [[ -z $2 || " ${packages[*]} " == *" $2 "* ]] || packages+=("$2"); }
  for entry in "${programs[@]}"; do
    IFS=: read -r requirement program package <<< "$entry"
    command -v "$program" > /dev/null || lacks "$requirement" "$package"
  done
  [ -x "$cache/helm/bin/helm" ] || command -v micromamba > /dev/null || lacks helm ''
  "$python" -c 'import venv, ensurepip' 2> /dev/null || lacks python ''
  compgen -G '/usr/lib/*/faketime/libfaketimeMT.so.1' > /dev/null || compgen -G '/usr/lib*/faketime/libfaketimeMT.so.1' > /dev/null ||
    lacks faketime libfaketime
  compgen -G '/usr/lib/*/sasl2/libgssapiv2.so*' > /dev/null || compgen -G '/usr/lib*/sasl2/libgssapiv2.so*' > /dev/null ||
    lacks kerberos libsasl2-modules-gssapi-mit
  if [ "$(id -u)" = 0 ] && command -v systemctl > /dev/null && ! command -v systemd-nspawn > /dev/null; then lacks nspawn systemd-container; fi
}
has() { [[ " ${missing[*]} " != *" $1 "* ]]; }

install_system_packages() {
  local sudo=() version
  [ "$(id -u)" = 0 ] || sudo=(sudo)
  "${sudo[@]}" apt-get update
  # Prefer the version of the installed systemd, which apt-get would otherwise upgrade.
  if ! has nspawn && version=$(dpkg-query -W -f '${Version}' systemd) && [[ $(apt-cache madison systemd-container) == *" $version "* ]]; then
    packages=("${packages[@]/#systemd-container/systemd-container=$version}")
  fi
  "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "${packages[@]}"
}

# Each directory below is up to date if it holds a copy of the list that it was made from.
install_cargo_tools() {
  local tool
  [ "$(cat "$cache/tools/versions" 2> /dev/null)" != "${cargo_tools[*]}" ] || return 0
  echo "installing ${cargo_tools[*]}"
  rm -rf "$cache/tools"
  if command -v micromamba > /dev/null; then
    micromamba create -q -y -p "$cache/tools" --override-channels -c conda-forge "${cargo_tools[@]}"
  else
    echo "micromamba is not installed, so they are compiled from source, which takes several minutes"
    for tool in "${cargo_tools[@]}"; do cargo install --locked --root "$cache/tools" "${tool/=/@}"; done
  fi
  echo "${cargo_tools[*]}" > "$cache/tools/versions"
}

install_helm() {
  [ "$(cat "$cache/helm/versions" 2> /dev/null)" != $helm ] || return 0
  command -v micromamba > /dev/null || { echo "Missing: micromamba, which installs Helm"; return 0; }
  echo "installing $helm"
  rm -rf "$cache/helm"
  micromamba create -q -y -p "$cache/helm" --override-channels -c conda-forge $helm
  echo $helm > "$cache/helm/versions"
}
# One after the other, because they share micromamba's package cache.
install_tools() { install_cargo_tools; install_helm; }

install_python_packages() { # LIST DIRECTORY
  ! cmp -s "$1" "$2/requirements.txt" || return 0
  echo "installing Python packages into $2"
  rm -rf "$2"
  "$python" -m venv "$2"
  "$2/bin/pip" install -q --disable-pip-version-check --only-binary :all: -r "$1"
  cp "$1" "$2/requirements.txt"
}

install_node_clients() {
  local lock=$here/subjects/clients/node/package-lock.json prefix
  ! cmp -s "$lock" "$cache/node/package-lock.json" || return 0
  echo "installing Node clients into $cache/node"
  rm -rf "$cache/node"; mkdir -p "$cache/node.making"
  cp "$here/subjects/clients/node/package.json" "$lock" "$cache/node.making"
  (
    cd "$cache/node.making"
    npm ci --silent --no-audit --no-fund --ignore-scripts
    # Confluent's client bundles the sources of librdkafka, and compiles them unless it can download a binary.
    # JOBS=1, because its build steps do not declare their dependencies (librdkafka itself uses all cores).
    prefix=$(dirname "$(dirname "$(readlink -f "$(command -v node)")")")
    [ ! -e "$prefix/include/node/node.h" ] || export npm_config_nodedir=$prefix
    CFLAGS=$unoptimized CXXFLAGS=$unoptimized CKJS_LINKING=dynamic JOBS=1 \
      npm rebuild --foreground-scripts @confluentinc/kafka-javascript > build.log 2>&1 || { tail -n 30 build.log >&2; exit 1; }
  )
  mv "$cache/node.making" "$cache/node"
}

install_web_linters() {
  local from=$here/checks/web-lint to=$cache/web-lint
  ! cmp -s "$from/package-lock.json" "$to/package-lock.json" || return 0
  echo "installing ESLint and TypeScript into $to"
  rm -rf "$to"; mkdir -p "$to.making"
  cp "$from/package.json" "$from/package-lock.json" "$to.making"
  (cd "$to.making" && npm ci --silent --no-audit --no-fund --ignore-scripts)
  mv "$to.making" "$to"
}

# Go and Cargo know themselves what is up to date.
build_go_clients() { cd "$here/subjects/clients/members/go" && GOFLAGS=-mod=readonly go build -o "$cache/go/bin/" ./...; }
build_rust_clients() {
  CFLAGS=$unoptimized CARGO_TARGET_DIR=$cache/rust cargo build -q --locked --manifest-path "$here/subjects/clients/members/rust/Cargo.toml"
}

install_kafka() {
  "$here/comparison/kafka/setup.sh" > /dev/null
  "$here/comparison/kafka/setup.sh" 4.3.1 > /dev/null # To open an exported directory with an older release.
  "$here/comparison/kafka-tests/setup.sh"
  # Here, because two Maven processes must not fill the local repository at once.
  install_junit_libraries
  install_avro
}

install_avro() {
  local pom=$here/../crates/common/schema-formats/tests/avro/pom.xml
  ! cmp -s "$pom" "$cache/avro/pom.xml" || return 0
  rm -rf "$cache/avro"
  MAVEN_OPTS=-XX:TieredStopAtLevel=1 mvn -q -B -f "$pom" dependency:copy-dependencies -DoutputDirectory="$cache/avro"
  cp "$pom" "$cache/avro"
}

install_junit_libraries() {
  local name to extension=$here/../docker/packaging/java
  for name in java checkstyle; do
    to=$cache/embedded/$name
    ! cmp -s "$here/distribution/embedded/$name/pom.xml" "$to/pom.xml" || continue
    rm -rf "$to"
    MAVEN_OPTS=-XX:TieredStopAtLevel=1 mvn -q -B -f "$here/distribution/embedded/$name/pom.xml" dependency:copy-dependencies -DoutputDirectory="$to"
    cp "$here/distribution/embedded/$name/pom.xml" "$to"
  done
  # One build downloads Maven's plugins, so that the test needs no network.
  ! cmp -s "$extension/pom.xml" "$cache/embedded/pom.xml" || return 0
  "$extension/build.sh" "$cache/embedded" > /dev/null
  cp "$extension/pom.xml" "$cache/embedded"
}

find_missing
if [ "$mode" = --missing ]; then
  [ ${#missing[@]} = 0 ] || printf '%s\n' "${missing[@]}" | sort -u
  exit 0
fi

mkdir -p "$cache"
exec 9> "$cache/install.lock"; flock 9
if [ ${#packages[@]} -gt 0 ] && [[ $mode = --install || ${CI:-} = true ]]; then
  install_system_packages
  find_missing
fi
[ ${#packages[@]} = 0 ] || printf 'Missing Debian packages: %s\nInstall them yourself, or pass --install.\n' "${packages[*]}"
has go || echo "Missing: Go 1.27 or newer"
has java || echo "Missing: JDK 25 or newer, or Maven 3.10 or newer"
has node || echo "Missing: Node.js 26 or newer"
has python || echo "Missing: $python"
[[ ${#missing[@]} = 0 || ${CI:-} != true ]] || { echo "tests/install.sh: CI must not skip tests for a missing tool" >&2; exit 1; }

# Independent installations run in parallel, so that downloads overlap with compilation.
export OTTLA_CACHE=$cache
unset RUSTC_WORKSPACE_WRAPPER
running=()
start() { "$@" & running+=($!); }
start install_tools
! has python || start install_python_packages "$here/subjects/clients/requirements.txt" "$cache/venv"
! has python || start install_python_packages "$here/subjects/clients/moto/requirements.txt" "$cache/moto"
! has python || start install_python_packages "$here/subjects/tables/requirements.txt" "$cache/lake"
! has node || start install_node_clients
! has node || start install_web_linters
! has go || start build_go_clients
! has rdkafka || start build_rust_clients
! has java || start install_kafka
code=0
for pid in "${running[@]}"; do wait "$pid" || code=1; done
[ $code = 0 ] || echo "tests/install.sh: an installation failed; see its output above" >&2
exit $code
