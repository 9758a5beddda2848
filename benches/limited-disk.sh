#!/usr/bin/env bash
# Runs a command with TMPDIR on a disk that has the limits of a default cloud volume: benches/limited-disk.sh COMMAND...
#
# The disk is a new loop device with ext4, which is removed afterwards. Needs root, Linux 6.2 and the blkio controller of cgroup v1.
# Environment: MB_PER_S (125), WRITES_PER_S (3000), DISK_GIB (12).
set -euo pipefail
fail() { echo "benches/limited-disk.sh: $1" >&2; exit 2; }
[ $# -ge 1 ] || fail "usage: benches/limited-disk.sh COMMAND..."
throttle=/sys/fs/cgroup/blkio/blkio.throttle
[ -w $throttle.write_bps_device ] || fail "failed to find a writable $throttle.write_bps_device; run as root, with cgroup v1"

work=$(mktemp -d)
device='' block=''
finish() {
  set +e
  if [ -n "$block" ]; then
    # The limits belong to the device number, which the next loop device reuses.
    echo "$(< "$block/dev") 0" | tee $throttle.write_bps_device > $throttle.write_iops_device
    echo 0 > "$block/bdi/strict_limit"
    echo 100 > "$block/bdi/max_ratio"
  fi
  ! mountpoint -q "$work/disk" || umount --lazy "$work/disk"
  [ -z "$device" ] || losetup --detach "$device"
  rm -rf "$work"
}
trap finish EXIT

fallocate -l "${DISK_GIB:-12}G" "$work/image"
device=$(losetup --find --show --direct-io=on "$work/image")
mkfs.ext4 -q -E nodiscard,lazy_itable_init=0,lazy_journal_init=0 "$device"
mkdir "$work/disk"
mount "$device" "$work/disk"
block=/sys/block/${device##*/}
echo "$(< "$block/dev") $((${MB_PER_S:-125} * 1000000))" > $throttle.write_bps_device
echo "$(< "$block/dev") ${WRITES_PER_S:-3000}" > $throttle.write_iops_device
# At most 256 MiB of dirty pages, so that write-back runs all the time, as it does under a lasting load.
echo $((256 << 20)) > "$block/bdi/max_bytes"
echo 1 > "$block/bdi/strict_limit"

TMPDIR=$work/disk "$@"
