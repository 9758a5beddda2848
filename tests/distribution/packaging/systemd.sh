#!/usr/bin/env bash
# Tests Ottla's Debian package under a real systemd: tests/distribution/packaging/systemd.sh PACKAGE
#
# systemd runs in a container over this system's files, and its writes are discarded. Prints SKIPPED and exits with 77 if it cannot run.
set -euo pipefail
[ $# = 1 ] || { echo "usage: tests/distribution/packaging/systemd.sh PACKAGE" >&2; exit 2; }
skip() { echo "SKIPPED: $1"; exit 77; }

[ "$(id -u)" = 0 ] || skip "a container needs root"
command -v systemd-nspawn > /dev/null || skip "the test under systemd needs the package systemd-container"

work=$(mktemp -d) name=ottla-test-$$
root=$work/root
finish() {
  code=$?
  umount "$root" 2> /dev/null || true
  umount "$work" 2> /dev/null || true
  rm -rf --one-file-system "$work"
  exit $code
}
trap finish EXIT
mount -t tmpfs none "$work"
mkdir "$work/written" "$work/overlay" "$root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$work/written,workdir=$work/overlay" "$root" 2> /dev/null ||
  skip "no file system can be laid over this one"
# The host's root directory may contain anything, so our files go in a directory with an unused name.
own=$(mktemp -d "$root/ottla-test.XXXXXX") inside=/${own##*/}
cp "$1" "$own/ottla.deb"
# Container images use this file to stop packages from starting services.
rm -f "$root/usr/sbin/policy-rc.d"

cat > "$own/check" << 'END'
set -eu
trap '[ $? = 0 ] || { systemctl status --no-pager ottla; journalctl --no-pager -n 30 -u ottla; } 2>&1' EXIT
expect() { [ "$2" = "$3" ] || { printf '%s\n  expected %s\n  found    %s\n' "$1" "$2" "$3"; exit 1; }; }
of() { systemctl show --value -p "$1" ottla; }
export OTTLA_BROKERS=localhost:9092

dpkg -i "$(dirname "$0")/ottla.deb"
expect "the installation returns when the broker serves" "active enabled" "$(of ActiveState) $(of UnitFileState)"
ottla topic create orders
echo hello | ottla produce orders
first=$(of MainPID)
expect "it can gain no rights, and its system calls are filtered" "1 2" \
  "$(sed -n 's/^NoNewPrivs:\t//p; s/^Seccomp:\t//p' "/proc/$first/status" | xargs)"
systemctl restart ottla
expect "a restart returns when clients can connect" hello "$(ottla consume orders)"
second=$(of MainPID)
[ "$first" != "$second" ]
kill -KILL "$second"
until [ "$(of NRestarts) $(of ActiveState)" = "1 active" ]; do sleep 0.2; done
expect "who is killed comes back" hello "$(ottla consume orders)"
systemctl stop ottla
expect "how it ends" "inactive success" "$(of ActiveState) $(of Result)"
# The unit's own bind mount of its directory must not pass for the volume.
rm -r /var/lib/ottla
echo '/dev/absent /var/lib/ottla ext4 nofail' >> /etc/fstab
systemctl start --no-block ottla
until journalctl -u ottla | grep -q 'which is not mounted'; do sleep 0.2; done
systemctl stop ottla
expect "what is written while the volume is missing" '' "$(ls -A /var/lib/ottla)"
systemd-analyze --no-pager security ottla | tail -n 1
echo "systemd installs, starts, restarts and stops it"
END
cat > "$root/etc/systemd/system/check.service" << END
[Unit]
Requires=basic.target
After=basic.target
SuccessAction=exit
FailureAction=exit
FailureActionExitStatus=1

[Service]
Type=oneshot
TimeoutStartSec=120
ExecStart=/bin/bash $inside/check
StandardOutput=file:$inside/said
StandardError=inherit
END

code=0
timeout 180 systemd-nspawn --quiet --register=no --keep-unit --private-network --link-journal=no --machine="$name" \
  --directory="$root" --boot -- --unit=check.service < /dev/null > "$work/boot" 2>&1 || code=$?
[ -e "$own/said" ] || { tail -n 3 "$work/boot"; skip "systemd does not start in a container here"; }
[ $code = 0 ] || { cat "$own/said"; exit 1; }
tail -n 2 "$own/said"
