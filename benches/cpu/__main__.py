"""Prints a table of Ottla's and Apache Kafka's CPU time for each load. See benches/README.md."""

import argparse
from collections.abc import Sequence

from tests.support.nodes import run_and_exit

from . import loads, queues, yardsticks
from .brokers import started
from .loads import FULL_BATCH
from .meter import Load, compare

# The first load also warms Kafka's request path up.
ON_ONE_NODE: dict[str, tuple[Load, str]] = {
    "produce-small": (loads.producing(1, 15_000), "µs per batch"),
    "produce": (loads.producing(FULL_BATCH, 800, 6), "µs per batch"),
    "produce-tls": (loads.producing(FULL_BATCH, 800, 6, has_tls=True), "µs per batch"),
    "produce-lz4": (loads.producing(FULL_BATCH, 600, 6, "lz4"), "µs per batch"),
    "produce-lz4-go": (loads.producing(FULL_BATCH, 600, 6, "lz4-go"), "µs per batch"),
    "produce-zstd": (loads.producing(FULL_BATCH, 600, 6, "zstd"), "µs per batch"),
    "consume": (loads.consuming(8), "s per GiB"),
    "consume-tls": (loads.consuming(2, has_tls=True), "s per GiB"),
    "handshakes": (loads.handshakes, "µs per connection"),
    "fan-out": (loads.fan_out, "µs per delivery"),
    "queue": (queues.working, "µs per job"),
    "compaction": (loads.compacting, "s per million records"),
    "compaction-again": (loads.compacting_again, "s per GiB"),
    "metadata": (loads.repeating(500, loads.metadata_of_1000_partitions), "µs per request"),
    "configs": (loads.repeating(60, loads.settings_of_100_topics), "µs per request"),
    "lookup-by-time": (loads.repeating(100, loads.lookup_by_time_in_500_partitions), "µs per request"),
    "seek-by-time": (loads.repeating(100, loads.seek_in_100_partitions), "µs per request"),
}
OTHERS = ["idle-cluster", "uploads", "produce-command"]


def print_row(name: str, unit: str, costs: Sequence[float]) -> None:
    scale = {"µs": 1e6, "ms": 1e3, "s": 1}[unit.split()[0]]
    other, ottla = (float(f"{cost * scale:.3g}") for cost in costs)
    print(f"| `{name}` | {unit} | {other:,g} | {ottla:,g} | {costs[1] / costs[0]:.2f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benches.cpu", description=__doc__)
    every = [*ON_ONE_NODE, *OTHERS]
    parser.add_argument("loads", nargs="*", metavar="LOAD", help=f"default: all of {', '.join(every)}")
    parser.add_argument("--rounds", type=int, default=3)
    args = parser.parse_args()
    chosen = args.loads or every
    if unknown := set(chosen) - set(every):
        parser.error(f"unknown loads: {', '.join(sorted(unknown))}; see --help")

    def run() -> None:
        print("| load | unit | Apache Kafka | Ottla | Ottla : Kafka |\n| --- | --- | --: | --: | --: |", flush=True)
        if names := [name for name in ON_ONE_NODE if name in chosen]:
            with started("kafka") as kafka, started("ottla") as ottla:
                for name in names:
                    load, unit = ON_ONE_NODE[name]
                    print_row(name, unit, compare(load, [kafka, ottla], args.rounds))
        if "idle-cluster" in chosen:
            with started("kafka", 3) as kafka, started("ottla", 3) as ottla:
                print_row("idle-cluster", "ms per second", compare(loads.idling, [kafka, ottla], args.rounds, subtracts_idle=False))
        if "uploads" in chosen:
            print_row("uploads", "s per GiB, beside a plain copy", yardsticks.uploads(args.rounds))
        if "produce-command" in chosen:
            print_row("produce-command", "µs per line, beside kcat", yardsticks.produce_command(args.rounds))

    run_and_exit(run)


if __name__ == "__main__":
    main()
