"""Real file systems on loop devices, whose power can be cut. Needs root.

A cut shuts the file system down without writing its journal or dirty pages. What has reached the loop device survives, so a drive's
volatile cache and torn sectors are not covered; volatile_disk.py and the storage crate's simulated file system cover those.
"""

import fcntl
import os
import struct
import subprocess
import sys
from pathlib import Path

from tests.support.nodes import until

# FS_IOC_SHUTDOWN with the flag NOLOGFLUSH, as `xfs_io -x -c shutdown` sends it. Both ext4 and XFS support it.
SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2
IMAGE_BYTES = 2 << 30  # sparse
MKFS_OPTIONS = {"ext4": ["-i", "16384", "-E", "lazy_journal_init=1"], "xfs": []}
MOUNT_OPTIONS = {"ext4": "loop,noinit_itable", "xfs": "loop"}


def enter_private_mount_namespace() -> None:
    """Restarts this program in its own mount namespace, so that no other process sees the disks and they vanish with it."""
    if not os.environ.get("OTTLA_PRIVATE_MOUNTS"):
        os.execvpe("unshare", ["unshare", "--mount", sys.executable, *sys.orig_argv[1:]], {**os.environ, "OTTLA_PRIVATE_MOUNTS": "1"})


def change_boot_id(log_dir: Path) -> None:
    """Makes a log directory look as after a reboot, which changes the kernel's boot id."""
    if (marker := log_dir / ".boot_id").exists():
        marker.write_text("00000000-0000-0000-0000-000000000000\n")


def unmount(path: Path) -> None:
    """Retries, because the kernel releases the files of a dead process's io_uring a little later."""
    until(lambda: subprocess.run(["umount", path], capture_output=True, check=False).returncode == 0, 120, f"{path} is unmounted")


class Disk:
    """A file system in an image file beside its mount point."""

    def __init__(self, path: Path, kind: str, mount_options: str = "defaults") -> None:
        self.path, self.kind, self.image = path, kind, path.with_suffix(".img")
        self.mount_options = mount_options
        path.mkdir(parents=True)
        self.format()
        self.mount()

    def format(self) -> None:
        with open(self.image, "wb") as image:
            image.truncate(IMAGE_BYTES)
        subprocess.run([f"mkfs.{self.kind}", "-q", *MKFS_OPTIONS[self.kind], self.image], check=True)

    def mount(self) -> None:
        subprocess.run(["mount", "-o", f"{MOUNT_OPTIONS[self.kind]},{self.mount_options}", self.image, self.path], check=True)
        self.is_mounted = True

    def unmount(self) -> None:
        if self.is_mounted:
            unmount(self.path)
            self.is_mounted = False

    def close(self, keep: bool) -> None:
        """Releases the disk. With `keep`, its contents must remain available, as they do in an image file."""
        self.unmount()

    def cut(self) -> None:
        """Stops the file system. It must be unmounted before it can be used again."""
        handle = os.open(self.path, os.O_RDONLY)
        try:
            # The request would shut down any file system, so prove that this one is the image.
            device = os.fstat(handle).st_dev
            backing_file = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file")
            if not backing_file.exists() or not self.image.samefile(backing_file.read_text().strip()):
                raise RuntimeError(f"{self.path} is not a mount of {self.image}")
            fcntl.ioctl(handle, SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(handle)
