"""Measures the CPU time that brokers spend on a load."""

import contextlib
import dataclasses
import statistics
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from .brokers import Broker

WARM_UPS_MAX = 8


@dataclasses.dataclass
class Pass:
    # Does the work, and returns its amount in the load's unit.
    run: Callable[[], float]
    # Runs before each pass, and is not measured.
    prepare: Callable[[], object] = lambda: None


# Sets a broker up for a load.
Load = Callable[[Broker], Pass]


@dataclasses.dataclass
class Cost:
    """Seconds for one unit of work."""

    cpu: float
    compiling: float
    elapsed: float


def compiler_seconds(pid: int) -> float:
    """Returns the CPU time of a JVM's compiler threads."""
    nanoseconds = 0
    for task in Path(f"/proc/{pid}/task").iterdir():
        # A thread may exit meanwhile.
        with contextlib.suppress(OSError):
            if (task / "comm").read_text().startswith(("C1 Compiler", "C2 Compiler")):
                nanoseconds += int((task / "schedstat").read_text().split()[0])
    return nanoseconds / 1e9


def process_seconds(pid: int) -> float:
    # The id that `clock_getcpuclockid` returns on Linux. Unlike /proc/PID/stat, this clock counts nanoseconds.
    return time.clock_gettime(~pid << 3 | 2)


def measure(broker: Broker, work: Pass) -> Cost:
    def counters() -> tuple[float, float, float]:
        return sum(map(process_seconds, broker.pids)), sum(map(compiler_seconds, broker.pids)), time.monotonic()

    work.prepare()
    before = counters()
    units = work.run()
    cpu, compiling, elapsed = (end - start for start, end in zip(before, counters()))
    return Cost((cpu - compiling) / units, compiling / units, elapsed / units)


def sleeping(seconds: float) -> Pass:
    def run() -> float:
        time.sleep(seconds)
        return seconds

    return Pass(run)


def idle_cores(broker: Broker) -> float:
    return min(measure(broker, sleeping(0.5)).cpu for _ in range(3))


def compare(load: Load, brokers: Sequence[Broker], rounds: int, subtracts_idle: bool = True) -> list[float]:
    """Returns each broker's median CPU time. Kafka is warmed up until its compilers take less than a quarter of the work's time."""
    try:
        passes = [load(broker) for broker in brokers]
        for broker, work in zip(brokers, passes):
            for _ in range(WARM_UPS_MAX):
                cost = measure(broker, work)
                if cost.compiling < cost.cpu / 4:
                    break
        idle_before = [idle_cores(broker) if subtracts_idle else 0 for broker in brokers]
        results = [[measure(*each) for each in zip(brokers, passes)] for _ in range(rounds)]
        # A broker may still have been removing the topics of the previous load.
        idle = [min(before, idle_cores(broker)) for before, broker in zip(idle_before, brokers)]
        return [statistics.median(cost.cpu - cores * cost.elapsed for cost in costs) for cores, costs in zip(idle, zip(*results))]
    finally:
        for broker in brokers:
            broker.clear()
