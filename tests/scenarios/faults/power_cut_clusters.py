"""The clusters of the power cut test, and the evidence of how their flush journals were written."""

import re
import signal
import struct
import time
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import cycle
from pathlib import Path

from tests.support.nodes import Cluster

from . import seccomp
from .disk import Disk, change_boot_id
from .volatile_disk import DriveOptions, VolatileDisk

# The flush journal's format is in docs/development/formats.md.
FRAME_MAGIC, FRAME_ALIGNMENT, FRAME_HEADER_BYTES, FRAMES_IN_FLIGHT_MAX = b"OTJ1", 4096, 24, 8


def io_uring_writes(pid: int) -> int:
    """Returns the number of writes that the process has submitted to io_uring."""
    count = 0
    for info in Path(f"/proc/{pid}/fdinfo").glob("*"):
        with suppress(OSError):
            count += sum(int(tail) for tail in re.findall(r"^SqTail:\s*(\d+)", info.read_text(), re.MULTILINE))
    return count


def frames_in_flight(journal: bytes) -> Iterator[int]:
    """Yields how many frames were in flight when each frame of the newest generation was written. Skips the last ones, which may be torn."""
    frames = []
    for position in range(0, len(journal), FRAME_ALIGNMENT):
        if journal.startswith(FRAME_MAGIC, position):
            number, generation = struct.unpack_from(">12xIQ", journal, position)
            frames.append((generation, number, position + FRAME_HEADER_BYTES))
    frames.sort()
    for generation, number, entry in frames[:-FRAMES_IN_FLIGHT_MAX]:
        if generation == frames[-1][0]:
            # The entry without a topic name has the number of frames that were durable.
            while name_bytes := struct.unpack_from(">28xH", journal, entry)[0]:
                header = struct.Struct(f">{30 + name_bytes}xI")
                entry += header.size + header.unpack_from(journal, entry)[0]
            yield number + 1 - struct.unpack_from(">I", journal, entry)[0]


@dataclass(frozen=True)
class Machines:
    count: int
    # Assigned to the nodes in turn.
    file_systems: list[str]
    mount_options: str
    log_dirs: int
    allows_io_uring: bool


class ClusterOnDisks(Cluster):
    """Each node has one disk with its log directories. Remote storage is a folder that keeps its power."""

    def __init__(self, machines: Machines, config: Mapping[str, object]) -> None:
        super().__init__(machines.count, config=config)
        self.machines = machines
        self.log_dir_names = ("first", "second")[: machines.log_dirs]
        self.io_uring_writes = 0
        self.disks = [self.create_disk(self.dir / str(node + 1) / "disk", kind) for node, kind in zip(self.nodes, cycle(machines.file_systems))]
        (self.dir / "remote").mkdir()

    def create_disk(self, path: Path, kind: str) -> Disk:
        return Disk(path, kind, self.machines.mount_options)

    def command_prefix(self, node: int) -> list[str]:
        return [] if self.machines.allows_io_uring else seccomp.command_prefix("refuse")

    def log_dir(self, node: int) -> Path:
        return self.log_dirs(node)[0]

    def log_dirs(self, node: int) -> list[Path]:
        return [self.disks[node].path / name for name in self.log_dir_names]

    def properties(self, node: int) -> dict[str, object]:
        return super().properties(node) | {
            "log.dirs": ",".join(map(str, self.log_dirs(node))),
            "ottla.remote.storage": f"file://{self.dir}/remote",
        }

    def cut_power(self, nodes: list[int], is_reboot: bool) -> None:
        """Cuts the power of these nodes at once, and mounts their disks again. The nodes stay down."""
        for node in nodes:
            self.io_uring_writes += io_uring_writes(self.processes[node].pid)
        self.power_off(nodes)
        for node in nodes:
            self.disks[node].unmount()
            self.disks[node].mount()
            # Without a reboot, this is a disk that was restored under a running system.
            for log_dir in self.log_dirs(node) if is_reboot else ():
                change_boot_id(log_dir)

    def power_off(self, nodes: list[int]) -> None:
        for node in nodes:
            self.processes[node].send_signal(signal.SIGSTOP)
        for node in nodes:
            self.disks[node].cut()
        self.kill(*nodes)

    def statistics(self) -> str:
        return f"io_uring wrote {self.io_uring_writes} frames of the flush journals"

    def close(self) -> None:
        self.kill()
        for disk in self.disks:
            disk.close(self.keep)
        super().close()


class ClusterOnVolatileDrives(ClusterOnDisks):
    def __init__(self, machines: Machines, config: Mapping[str, object], options: DriveOptions) -> None:
        self.options, self.most_frames_in_flight = options, 0
        self.drives: list[VolatileDisk] = []
        super().__init__(machines, config)

    def create_disk(self, path: Path, kind: str) -> Disk:
        options = replace(self.options, seed=self.options.seed * self.machines.count + len(self.drives))
        self.drives.append(VolatileDisk(path, kind, self.machines.mount_options, options))
        return self.drives[-1]

    def power_off(self, nodes: list[int]) -> None:
        try:
            for node in nodes:
                self.drives[node].cut()
            for node in nodes:
                self.drives[node].await_cut()
            # The nodes still run, so an acknowledgement that does not wait for the drive reaches its client.
            time.sleep(0.05)
        finally:
            for node in nodes:
                self.processes[node].kill()
            for node in nodes:
                self.drives[node].fail_writes()
        self.kill(*nodes)

    def cut_power(self, nodes: list[int], is_reboot: bool) -> None:
        super().cut_power(nodes, is_reboot)
        for journal in (file for node in nodes for file in self.disks[node].path.glob("*/.flush-journal.?")):
            # A lying drive tears older frames too.
            with suppress(struct.error):
                self.most_frames_in_flight = max([self.most_frames_in_flight, *frames_in_flight(journal.read_bytes())])

    def statistics(self) -> str:
        fates = "{kept} kept, {lost} lost, {torn} torn".format_map(sum((drive.fates for drive in self.drives), Counter[str]()))
        return f"{super().statistics()}; up to {self.most_frames_in_flight} were in flight; cached writes at the cuts: {fates}"
