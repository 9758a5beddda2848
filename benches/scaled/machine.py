"""The model: brokers, disks, links and clients whose clocks run slowly, so that the CPU cores seem fast."""

import contextlib
import os
import struct
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from tests.scenarios.faults.namespaces import RoutedCluster
from tests.support.nodes import kafka_home
from tests.support.volume import mounted_volume

ROUND_TRIP_MS = 0.25
LINK_MEGABITS = 25_000
# For the file system, the journal, and the space that each busy log allocates ahead.
SPARE_GIB = 1.8
# The defaults of a machine with 32 cores and 64 GiB.
OTTLA_SETTINGS = {"ottla.worker.threads": 32, "ottla.memory.budget.bytes": 4 << 30}
# Kafka's clock is not slowed, so it must not take the slow disks for failures.
KAFKA_SETTINGS = {"replica.lag.time.max.ms": 600_000, "broker.session.timeout.ms": 600_000, "controller.quorum.fetch.timeout.ms": 60_000}


@dataclass(frozen=True)
class Disk:
    latency_ms: float
    mb_per_s: float
    requests_per_s: float


DISKS = {"nvme": Disk(0.1, 2_000, 200_000), "volume": Disk(1, 1_000, 64_000)}


class SlowClock:
    """The clock of every program that this process starts from now on. See `slow_clock.c`."""

    def __init__(self, work: Path, factor: int) -> None:
        self.factor = factor
        self._file = work / "clock"
        self._file.touch()
        self._set(0)
        library = work / "slow_clock.so"
        source = Path(__file__).with_name("slow_clock.c")
        subprocess.run(["cc", "-O2", "-Wall", "-Wextra", "-Werror", "-shared", "-fPIC", "-o", library, source], check=True)
        os.environ.update(LD_PRELOAD=str(library), SLOW_CLOCK=str(self._file))

    def _set(self, since_ns: int) -> None:
        with self._file.open("r+b") as file:
            file.write(struct.pack("qq", since_ns, self.factor))

    @contextlib.contextmanager
    def slowed(self) -> Iterator[None]:
        """Afterwards the clock jumps to the real time, so the brokers must be stopped."""
        self._set(time.monotonic_ns())
        try:
            yield
        finally:
            self._set(0)


class Machines(RoutedCluster):
    def __init__(self, system: str, volumes: list[Path], kafka: Path | None) -> None:
        super().__init__(len(volumes), 0, KAFKA_SETTINGS if kafka else OTTLA_SETTINGS)
        self.volumes = volumes
        self.kafka = kafka
        if system == "baseline":
            self.binaries = dict.fromkeys(self.nodes, Path(os.environ["OTTLA_BASELINE_BIN"]))

    def log_dir(self, node: int) -> Path:
        return self.volumes[node] / "log"

    def command_prefix(self, node: int) -> list[str]:
        return super().command_prefix(node) + (["env", "-u", "LD_PRELOAD"] if self.kafka else [])

    def slow_links(self, factor: int) -> None:
        """The delay line follows the slow clock by itself, but the kernel's limit on bandwidth does not."""
        if len(self.nodes) == 1:
            return
        self.set_distance(ROUND_TRIP_MS / 2)
        for node in self.nodes:
            self.limit_bandwidth(node, LINK_MEGABITS // factor)

    def evict_logs(self) -> None:
        for volume in self.volumes:
            subprocess.run(["sync", "--file-system", volume], check=True)
            for path in volume.glob("log/*/*.log"):
                with path.open("rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def started(system: str, nodes: int, disk: Disk, seconds: float) -> Iterator[Machines]:
    """Starts nodes whose disks have room for `seconds` at full speed."""
    kafka = kafka_home() if system == "kafka" else None
    gib = round(seconds * disk.mb_per_s / 1_000 + SPARE_GIB, 1)
    if nodes * gib > 0.6 * os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30:
        raise MemoryError(f"the disks need {nodes * gib:.0f} GiB of memory, which is more than this machine can spare; lower --seconds")
    with contextlib.ExitStack() as stack:
        volumes = [stack.enter_context(mounted_volume(gib, disk.latency_ms, disk.mb_per_s, disk.requests_per_s)) for _ in range(nodes)]
        yield stack.enter_context(Machines(system, volumes, kafka))
