#!/usr/bin/env bash
# Runs a command in private network, mount, PID, UTS, IPC and cgroup namespaces, without a route out.
#
#   sandbox.sh WORK COMMAND…      everything ends with COMMAND, or at SIGTERM
#
# Its cgroups are children of the caller's, so the caller's limits still apply. Inside, the machine-wide parts of
# /proc/sys and /sys are read-only. Needs root, and cgroup v1.
set -euo pipefail
work=$(realpath -m "$1"); shift
hierarchies() { awk -F: '{ dir = $2 == "" ? "unified" : $2; sub("name=", "", dir); print dir, $3, $2 }' /proc/self/cgroup; }

if [ $$ != 1 ]; then
  groups=() child=''
  finish() {
    [ -z "$child" ] || { kill -KILL "$child" && wait "$child"; } 2> /dev/null || true
    for group in "${groups[@]}"; do
      for _ in $(seq 300); do find "$group" -depth -type d -delete 2> /dev/null && break; sleep 0.1; done
    done
  }
  trap finish EXIT
  trap 'exit 130' INT TERM HUP
  while read -r dir path _; do
    group=/sys/fs/cgroup/$dir${path%/}/ottla-sandbox-$$
    mkdir "$group"
    groups+=("$group")
    [ "$dir" != cpuset ] || for file in cpuset.cpus cpuset.mems; do cat "$group/../$file" > "$group/$file"; done
  done < <(hierarchies)
  (
    for group in "${groups[@]}"; do echo $BASHPID > "$group/cgroup.procs"; done
    exec unshare --net --mount --pid --uts --ipc --cgroup --mount-proc --kill-child bash "$0" "$work" "$@"
  ) &
  child=$!
  code=0
  wait $child || code=$?
  child=''
  exit $code
fi

umount -R /sys/fs/cgroup
mount -t sysfs sysfs /sys
mount -o remount,bind,ro /sys
mount -t tmpfs tmpfs /sys/fs/cgroup
while read -r dir _ options; do
  mkdir "/sys/fs/cgroup/$dir"
  case $options in
  '') mount -t cgroup2 cgroup2 "/sys/fs/cgroup/$dir" ;;
  name=*) mount -t cgroup -o "none,$options" cgroup "/sys/fs/cgroup/$dir" ;;
  *) mount -t cgroup -o "$options" cgroup "/sys/fs/cgroup/$dir" ;;
  esac
done < <(hierarchies)
hostname node-1
for dir in vm kernel fs; do mount -o bind,ro /proc/sys/$dir /proc/sys/$dir; done
mount -t tmpfs tmpfs /run
for dir in /var/lib /var/log; do mkdir -p "$work$dir"; mount --bind "$work$dir" $dir; done
echo 'nameserver 10.200.0.1' > "$work/resolv.conf"
printf '127.0.0.1 localhost\n10.200.0.1 node-1\n' > "$work/hosts"
for file in resolv.conf hosts; do mount --bind "$work/$file" /etc/$file; done
mount --make-rshared /
ip link set lo up
ip link add eth0 type veth peer name nowhere
ip address add 10.200.0.1/24 dev eth0
ip link set eth0 up
ip link set nowhere up
ip route add default dev eth0
# This shell stays as process 1, which has to reap orphans.
"$@"
exit
