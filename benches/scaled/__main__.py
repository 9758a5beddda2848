"""Measures brokers on a model of large machines. Needs root. See benches/README.md."""

import argparse
import itertools
import os
import sys
import tempfile
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from tests.scenarios.progress.bucket import Bucket
from tests.support.nodes import Cluster, kafka_home, run_and_exit, until

from ..load_generator import LoadGenerator, Report
from .machine import DISKS, OTTLA_SETTINGS, SlowClock, started

SYSTEMS = ["ottla", "kafka", "baseline"]
PRODUCERS, IN_FLIGHT, REQUEST_KIB, CONSUMERS = 32, 5, 128, 8
# Small requests without a pause, so that the JVM compiles the request path.
JVM_WARM_UP = "-t warm-up -p 6 -c 8 -C 2 -B 0 -s 100 -w 0 -d 10"
BUCKET_LATENCY_S, BUCKET_PARTITIONS, BUCKET_MIB = 0.1, 200, 1_600


@dataclass(frozen=True)
class Row:
    nodes: int
    disk: str
    partitions: int
    batch_kib: int

    def options(self) -> str:
        # Each producer has a connection to each node, so this keeps the bytes in flight about the same.
        producers = -(-PRODUCERS // self.nodes)
        batches = REQUEST_KIB // self.batch_kib
        return f"-t load -p {self.partitions} -c {producers} -f {IN_FLIGHT} -B {self.batch_kib << 10} -s 500 -k {batches} -P -C {CONSUMERS}"


@dataclass(frozen=True)
class Model:
    clock: SlowClock
    generator: LoadGenerator
    seconds: float

    def measure(self, system: str, row: Row, reads_backlog: bool) -> list[Report]:
        """Returns the report of the producers with consumers at the tail, and then that of the backlog."""
        warm_up = self.seconds / 2
        with started(system, row.nodes, DISKS[row.disk], warm_up + self.seconds) as machines:
            if machines.kafka:
                self.generator.run(machines, JVM_WARM_UP)
            # Creates the logs. A real load at this speed would mislead the flusher about its disk.
            self.generator.run(machines, f"{row.options()} -w 0 -N 8")
            machines.slow_links(self.clock.factor)
            disks = " ".join(f"-D {volume}" for volume in machines.volumes)
            with self.clock.slowed():
                reports = [self.generator.run(machines, f"{row.options()} {disks} -w {warm_up} -d {self.seconds}")]
                if reads_backlog:
                    machines.evict_logs()
                    reports.append(self.generator.run(machines, f"{row.options()} -E -w {self.seconds / 10} -d {self.seconds}"))
                machines.kill()
        return reports

    def compare(self, systems: list[str], row: Row, reads_backlog: bool) -> None:
        results = [self.measure(system, row, reads_backlog) for system in systems]
        # Every node writes every byte, but reads only what it leads.
        bandwidth = DISKS[row.disk].mb_per_s
        for (load, limit), reports in zip([("produce", bandwidth), ("backlog", row.nodes * bandwidth)], zip(*results), strict=False):
            cells = [describe(report, limit) for report in reports]
            print(f"| {row.nodes} | {row.disk} | {row.partitions} | {row.batch_kib} KiB | {load} | {limit:,.0f} | {' | '.join(cells)} |", flush=True)

    def read_bucket(self) -> None:
        """Only for Ottla, because Apache Kafka comes without a plugin for buckets."""
        bucket = Bucket(first_byte_s=0)
        tiering = {"remote.log.storage.system.enable": "true", "ottla.remote.storage": bucket.url}
        fast_uploads = {"remote.log.manager.task.interval.ms": 500, "log.retention.check.interval.ms": 500, "log.initial.task.delay.ms": 0}
        options = f"-t load -p {BUCKET_PARTITIONS} -B 65536 -k 16"
        with Cluster(config=OTTLA_SETTINGS | tiering | fast_uploads) as cluster:
            self.generator.run(cluster, f"{options} -o remote.storage.enable=true -w 0 -d 300 -M {BUCKET_MIB}")
            cluster.run_ottla("config", "set", "topic:load", "local.retention.ms=1", "--yes").check_returncode()
            until(lambda: not any(path.stat().st_size for path in cluster.log_dir(0).glob("load-*/*.log")), 300, "all records are only in the bucket")
            bucket.first_byte_s = BUCKET_LATENCY_S * self.clock.factor
            with self.clock.slowed():
                report = self.generator.run(cluster, f"{options} -C {CONSUMERS} -E -w 0 -d 60")
                cluster.kill()
        cost = sum(read.size for read in bucket.reads) / (1e6 * report["MB_per_s"] * report["seconds"])
        print(f"From the bucket: {report['MB_per_s']:,.0f} MB/s, with {cost:.2f} bytes downloaded per byte, and the cores {report['machine_busy']:.0%} busy")


def describe(report: Report, limit: float) -> str:
    parts = [f"{report['MB_per_s']:,.0f} ({report['MB_per_s'] / limit:.0%})"]
    if report["requests"]:
        parts += [f"{report['ack_p50_ms']:.0f} ms", f"{report['disk_bytes_per_byte']:.2f} B/B"]
    return "; ".join([*parts, f"{report['machine_busy']:.0%} busy"])


def main(options: argparse.Namespace) -> None:
    # Before this process leaves the machine's network.
    if "kafka" in options.systems:
        kafka_home()
    with tempfile.TemporaryDirectory() as work:
        model = Model(SlowClock(Path(work), options.slowdown), LoadGenerator(Path(work)), options.seconds)
        if options.bucket:
            return model.read_bucket()
        print(f"| nodes | disk | partitions | batch | load | limit, MB/s | {' | '.join(options.systems)} |")
        print(f"| --: | --- | --: | --: | --- | --: |{' --- |' * len(options.systems)}")
        for row in itertools.product(options.nodes, options.disks, options.partitions, options.batches):
            model.compare(options.systems, Row(*row), options.backlog)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="python -m benches.scaled", description=__doc__)
    parser.add_argument("--systems", nargs="+", choices=SYSTEMS, default=SYSTEMS[:2])
    parser.add_argument("--nodes", nargs="+", type=int, choices=[1, 3], default=[1, 3])
    parser.add_argument("--disks", nargs="+", choices=DISKS, default=list(DISKS))
    parser.add_argument("--partitions", nargs="+", type=int, default=[48, 288])
    parser.add_argument("--batches", nargs="+", type=int, choices=[4, 16, 128], default=[4, 16, 128], metavar="KIB")
    parser.add_argument("--backlog", action=argparse.BooleanOptionalAction, default=True, help="also read the records back from the disk")
    parser.add_argument("--bucket", action="store_true", help="read a tiered backlog instead")
    parser.add_argument("--slowdown", type=int, default=40)
    parser.add_argument("--seconds", type=float, default=1, help="measured seconds of the slow clock, after half as many of warm-up")
    arguments = parser.parse_args()
    if "OTTLA_BIN" not in os.environ:
        sys.exit("set OTTLA_BIN to an optimised build, such as target/release/ottla")
    run_and_exit(partial(main, arguments))
