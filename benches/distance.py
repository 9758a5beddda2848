"""Measures replication between three brokers that are some milliseconds apart, with a client next to all of them. Needs root. See benches/README.md."""

import argparse
import os
import statistics
import sys
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from tests.scenarios.faults.namespaces import RoutedCluster
from tests.support.nodes import kafka_home, run_and_exit

from .load_generator import LoadGenerator, Report


@dataclass(frozen=True)
class Load:
    title: str
    generator_options: str
    # Titles by the generator's names.
    figures: dict[str, str]
    # Whether a bulk writer fills the links meanwhile.
    is_saturated: bool = False


LATENCY = {"ack_p50_ms": "median acknowledgement, ms", "ack_p90_ms": "90th percentile, ms"}
COSTS = {"broker_us_per_request": "broker CPU per request, µs", "machine_busy": "share of the cores in use"}
LOADS = {
    "light": Load("250 records/s", "-p 3 -c 10 -B 0 -s 100 -P -r 250", LATENCY),
    "busy": Load("2,000 records/s", "-p 3 -c 50 -B 0 -s 100 -P -r 2000", LATENCY),
    "small-batches": Load("five batches of 16 KiB in flight", "-p 1", {"MB_per_s": "MB/s"}),
    "large-batches": Load("five batches of 1 MB in flight", "-p 1 -B 1000000 -M 1024", {"MB_per_s": "MB/s"}),
    "beside-bulk": Load("5 records/s beside a topic that fills the link", "-t small -B 0 -s 100 -P -r 5 -w 3 -d 8", LATENCY | {"bulk_MB_per_s": "that topic's MB/s"}, True),
}
BULK_OPTIONS = "-t bulk -B 1000000 -w 3 -d 9"
BULK_LINK_MEGABITS = 80
# The kernel then grows the buffers as it does for Ottla.
TUNED = dict.fromkeys(["socket.send.buffer.bytes", "socket.receive.buffer.bytes", "replica.socket.receive.buffer.bytes"], -1)
SYSTEMS = ["ottla", "kafka", "kafka-tuned", "baseline"]
# Small requests without a pause, so that the JVM compiles the request path.
JVM_WARM_UP = "-p 3 -c 8 -B 0 -s 100 -w 0 -d 20"
WARM_UPS_MAX = 6


class System(RoutedCluster):
    def __init__(self, name: str, generator: LoadGenerator, kafka: Path | None) -> None:
        super().__init__(3, 0, TUNED if name == "kafka-tuned" else {})
        self.name, self.generator, self.kafka = name, generator, kafka
        if name == "baseline":
            self.binaries = dict.fromkeys(self.nodes, Path(os.environ["OTTLA_BASELINE_BIN"]))

    def run(self, options: str) -> Report:
        self.enter_client_network()
        report = self.generator.run(self, options)
        # The next pass must not pay for this one's write-back.
        os.sync()
        return report

    def run_beside_bulk(self, options: str) -> Report:
        """Both topics have the same leader, whose followers' links are the bottleneck."""
        self.enter_client_network()
        for topic in ["small", "bulk"]:
            self.create_topic(topic, [self.nodes])
        for follower in self.nodes[1:]:
            self.limit_bandwidth(follower, BULK_LINK_MEGABITS)
        with ThreadPoolExecutor() as pool:
            bulk, small = pool.map(self.run, [BULK_OPTIONS, options])
        self.heal()
        return small | {"bulk_MB_per_s": bulk["MB_per_s"]}

    def warm_up(self) -> None:
        best = 0.0
        for _ in range(WARM_UPS_MAX):
            rate = self.run(JVM_WARM_UP)["requests_per_s"]
            if rate < best * 1.05:
                return
            best = rate
        print(f"**{self.name} was still improving after its warm-up.**\n")


def compare(systems: list[System], load: Load, round_trip_ms: float, rounds: int) -> None:
    reports: defaultdict[str, list[Report]] = defaultdict(list)
    for _ in range(rounds):
        for system in systems:
            run = system.run_beside_bulk if load.is_saturated else system.run
            reports[system.name].append(run(f"-w 2 -d 3 {load.generator_options}"))
    for figure, title in (load.figures | COSTS).items():
        medians = [f"{statistics.median(report[figure] for report in passes):.4g}" for passes in reports.values()]
        print(f"| {round_trip_ms:g} ms | {load.title}: {title} | {' | '.join(medians)} |", flush=True)


def main(options: argparse.Namespace) -> None:
    # Before this process leaves the machine's network.
    homes = {name: kafka_home() for name in options.systems if name.startswith("kafka")}
    with ExitStack() as stack:
        generator = LoadGenerator(Path(stack.enter_context(tempfile.TemporaryDirectory())))
        systems = [stack.enter_context(System(name, generator, homes.get(name))) for name in options.systems]
        for system in systems:
            if system.kafka:
                system.warm_up()
        print(f"| round trip | figure | {' | '.join(options.systems)} |\n| --: | --- |{' --: |' * len(systems)}")
        for round_trip_ms in sorted(options.round_trips):
            for system in systems if round_trip_ms else []:
                system.set_distance(round_trip_ms / 2)
            for name in options.loads:
                compare(systems, LOADS[name], round_trip_ms, options.rounds)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="python -m benches.distance", description=__doc__)
    parser.add_argument("--systems", nargs="+", choices=SYSTEMS, default=SYSTEMS[:3])
    parser.add_argument("--loads", nargs="+", choices=LOADS, default=list(LOADS))
    parser.add_argument("--round-trips", nargs="+", type=float, default=[2, 40], metavar="MS")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    if "OTTLA_BIN" not in os.environ:
        sys.exit("set OTTLA_BIN to an optimised build, such as target/release/ottla")
    run_and_exit(partial(main, arguments))
