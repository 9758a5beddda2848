"""Real file systems on drives with a volatile write cache, which volatile_drive.c models. Needs root, FUSE and a C compiler.

At a power cut, each write since the drive's last flush is kept, lost or torn.
"""

import shutil
import subprocess
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from .disk import Disk

DRIVE_MIB = 1024
# The drive starts with zeros, and cannot discard.
MKFS_OPTIONS = {"ext4": ["-b", "4096", "-E", "nodiscard,assume_storage_prezeroed=1"], "xfs": ["-K"], "btrfs": ["-K"]}
# The drive's commands.
CUT, FAIL, RESTORE, LIE = b"c", b"f", b"r", b"l"


@dataclass(frozen=True)
class DriveOptions:
    sector_bytes: int
    seed: int
    lies: bool


class VolatileDisk(Disk):
    def __init__(self, path: Path, kind: str, mount_options: str, options: DriveOptions) -> None:
        self.options = options
        # How many cached writes the cuts have kept, lost and torn.
        self.fates: Counter[str] = Counter()
        super().__init__(path, kind, mount_options)

    def format(self) -> None:
        program, source = self.path.with_name("volatile_drive"), Path(__file__).with_name("volatile_drive.c")
        subprocess.run(["cc", "-O2", "-Wall", "-Wextra", "-Werror", "-o", program, source], check=True)
        self.image.touch()
        command = [str(word) for word in (program, self.image, DRIVE_MIB, self.options.sector_bytes, self.options.seed)]
        # In its own session, so that Ctrl-C does not end it before the file system is unmounted.
        self.drive = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0, start_new_session=True)
        self._receive()
        with self._loop_device() as device:
            subprocess.run([f"mkfs.{self.kind}", "-q", *MKFS_OPTIONS[self.kind], device], check=True)
        if self.options.lies:
            self._call(LIE)

    def mount(self) -> None:
        self.fates.update(dict(zip(("kept", "lost", "torn"), map(int, self._call(RESTORE).split()))))
        with self._loop_device() as device:
            subprocess.run(["mount", "-t", self.kind, "-o", self.mount_options, device, self.path], check=True)
        self.is_mounted = True

    def cut(self) -> None:
        """Requests a cut, which the drive delays until it has cached some writes. From then on, writes hang."""
        self._send(CUT)

    def await_cut(self) -> None:
        self._receive()

    def fail_writes(self) -> None:
        """Releases the threads that wait for the drive, so that a killed process can end."""
        self._call(FAIL)

    def close(self, keep: bool) -> None:
        try:
            if keep and self.is_mounted:
                shutil.copytree(self.path, self.path.with_suffix(".kept"))
        finally:
            self.unmount()
            subprocess.run(["umount", "--lazy", self.image], check=True)
            self.drive.communicate()

    @contextmanager
    def _loop_device(self) -> Iterator[str]:
        """Attaches a loop device. If it is mounted at the end, the kernel detaches it after the unmount, even if this program is killed."""
        attach = ["losetup", "--find", "--show", "--direct-io=on", "--sector-size", str(self.options.sector_bytes), str(self.image)]
        device = subprocess.check_output(attach, text=True).strip()
        try:
            if Path("/sys/block", Path(device).name, "queue/write_cache").read_text().strip() != "write back":
                raise RuntimeError(f"{device} does not pass flushes on to the drive")
            yield device
        finally:
            subprocess.run(["losetup", "--detach", device], check=True)

    def _call(self, command: bytes) -> bytes:
        self._send(command)
        return self._receive()

    def _send(self, command: bytes) -> None:
        assert self.drive.stdin
        self.drive.stdin.write(command)

    def _receive(self) -> bytes:
        assert self.drive.stdout
        if not (line := self.drive.stdout.readline()):
            raise RuntimeError(f"the drive of {self.path} exited with {self.drive.wait()}")
        return line
