#!/usr/bin/env bash
# Builds and installs the Debian package and the tarball of docker/packaging, starts them as the unit specifies, and removes them.
# Prints SKIPPED and exits with 77 without root, without dpkg, or if Ottla is already installed.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
program=${OTTLA_BIN:-${CARGO_TARGET_DIR:-$PWD/target}/debug/ottla}
skip() { echo "SKIPPED: $1"; exit 77; }

[ "$(id -u)" = 0 ] || skip "installing a package needs root"
command -v dpkg > /dev/null || skip "this system has no Debian packages"
for place in /etc/ottla /var/lib/ottla /usr/bin/ottla /usr/local/bin/ottla /etc/systemd/system/ottla.service; do
  [ ! -e "$place" ] || skip "$place is there already"
done
! getent passwd ottla > /dev/null || skip "there is a user ottla already"

work=$(mktemp -d)
broker='' listener=''
finish() {
  code=$?
  [ $code = 0 ] || tail -n 20 "$work/log" 2> /dev/null || true
  [ -z "$broker" ] || kill -KILL "$broker" 2> /dev/null || true
  [ -z "$listener" ] || kill "$listener" 2> /dev/null || true
  dpkg -P ottla > /dev/null 2>&1 || true
  rm -rf "$work" /etc/ottla /var/lib/ottla /usr/local/bin/ottla /etc/systemd/system/ottla.service
  userdel ottla 2> /dev/null || true
  exit $code
}
trap finish EXIT
chmod 711 "$work"

# until_so WHAT COMMAND…: retries COMMAND, with a timeout that is generous even for a slow machine.
until_so() { what=$1; shift; for _ in $(seq 600); do "$@" > /dev/null 2>&1 && return; sleep 0.1; done; echo "never: $what" >&2; return 1; }
expect() { [ "$2" = "$3" ] || { printf '%s\n  expected %s\n  found    %s\n' "$1" "$2" "$3" >&2; exit 1; }; }

# Stands in for systemd, and receives the notifications of a Type=notify unit.
python3 -c '
import os, socket, sys
told = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
os.umask(0)
told.bind(sys.argv[1])
while True: print(told.recv(4096).decode(), flush=True)' "$work/notify" > "$work/told" &
listener=$!
until_so "somebody listens" test -S "$work/notify"
port=$(python3 -c 'import socket; each = socket.socket(); each.bind(("127.0.0.1", 0)); print(each.getsockname()[1])')
export OTTLA_BROKERS=localhost:$port

# start UNIT: uses the unit's command, user and directories, on free ports.
start() {
  local command
  read -ra command < <(sed -n 's/^ExecStart=//p' "$1")
  install -d -o ottla -g ottla -m 750 /var/lib/ottla
  : > "$work/told"
  env -C /var/lib/ottla NOTIFY_SOCKET="$work/notify" KAFKA_LISTENERS="PLAINTEXT://localhost:$port" \
    KAFKA_OTTLA_METRICS_LISTENER=localhost:0 KAFKA_OTTLA_CONSOLE_LISTENER=localhost:0 KAFKA_OTTLA_REGISTRY_LISTENER=localhost:0 \
    setpriv --reuid ottla --regid ottla --init-groups --no-new-privs --bounding-set -all "${command[@]}" > "$work/log" 2>&1 &
  broker=$!
  until_so "systemd is told that the broker is ready" grep -x READY=1 "$work/told"
}
stop() {
  kill "$broker"
  wait "$broker" || { echo "the broker ends with $?" >&2; exit 1; }
  broker=''
  until_so "systemd is told that the broker stops" grep -x STOPPING=1 "$work/told"
}
# Some releases of systemd-analyze cannot run in a container, and then report nothing about the unit.
verify() {
  command -v systemd-analyze > /dev/null || { echo "SKIPPED: verifying $1 needs systemd-analyze"; return 0; }
  expect "what systemd finds wrong with $1" '' "$(systemd-analyze verify --man=no "$1" 2>&1 | grep -F "$(basename "$1")" || true)"
}

DPKG_DEB_COMPRESSOR_TYPE=gzip DPKG_DEB_COMPRESSOR_LEVEL=1 docker/packaging/build.sh "$program" "$work/out" > /dev/null
has_symbols() { if [[ $(readelf --section-headers "$1" 2> /dev/null) == *.symtab* ]]; then echo yes; else echo no; fi; }
expect "whether the symbol file has symbols" yes "$(has_symbols "$work"/out/ottla-*.debug)"

echo "the Debian package"
unit=/usr/lib/systemd/system/ottla.service
install_package() { dpkg -i "$work"/out/ottla_*.deb > "$work/log" 2>&1; [ ! -d /run/systemd/system ] || systemctl stop ottla; }
install_package
# Unpacked separately, because dpkg skips /usr/share/doc on minimal systems.
dpkg-deb -x "$work"/out/ottla_*.deb "$work/deb"
expect "whether the packaged binary has symbols" no "$(has_symbols "$work/deb/usr/bin/ottla")"
tests/distribution/packaging/notices.sh "$work/deb/usr/share/doc/ottla"
verify $unit
expect "who may read the configuration" "root:ottla 640" "$(stat -c '%U:%G %a' /etc/ottla/ottla.toml)"
start $unit
ottla topic create orders > /dev/null
echo hello | ottla produce orders > /dev/null
expect "what was written is read" hello "$(ottla consume orders)"
stop
echo '# mine' >> /etc/ottla/ottla.toml
dpkg -r ottla > /dev/null
[ ! -e /usr/bin/ottla ] || { echo "the program is still there" >&2; exit 1; }
install_package
start $unit
expect "removal keeps the data" hello "$(ottla consume orders)"
expect "removal keeps the configuration" '# mine' "$(tail -n 1 /etc/ottla/ottla.toml)"
stop
dpkg -P ottla > /dev/null 2>&1
expect "what a purge leaves" /var/lib/ottla "$(ls -d /var/lib/ottla /etc/ottla /usr/share/doc/ottla $unit 2> /dev/null || true)"
install_package
start $unit
expect "a purge keeps the data" hello "$(ottla consume orders)"
stop
dpkg -P ottla > /dev/null 2>&1
rm -r /var/lib/ottla
userdel ottla

echo "the package under systemd"
tests/distribution/packaging/systemd.sh "$work"/out/ottla_*.deb || [ $? = 77 ]

echo "the tarball, as docs/install.md says"
tar -C "$work" -xzf "$work"/out/ottla-*.tar.gz
tests/distribution/packaging/notices.sh "$work"/ottla-*/
# Runs the commands from the manual, except those that need systemd as init.
sed -n '/^## Tarball/,/^## /s/^    //p' docs/install.md | grep -vE '^(tar|cd|systemctl) ' > "$work/steps"
[ -s "$work/steps" ] || { echo "docs/install.md has no steps for the tarball" >&2; exit 1; }
(cd "$work"/ottla-*/ && bash -eu "$work/steps")
hash -r
unit=/etc/systemd/system/ottla.service
verify $unit
start $unit
ottla topic create orders > /dev/null
echo hello | ottla produce orders > /dev/null
expect "what was written is read" hello "$(ottla consume orders)"
stop
echo "both are installed, start, and go"
