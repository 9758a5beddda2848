"""Runs a rolling restart, the loss of a rack and a decommission under load, and compares their cost between numbers of partitions.

    OTTLA_BIN=$PWD/target/release/ottla ~/.cache/ottla/venv/bin/python -m tests.scenarios.scale

Costs are summed over all nodes; peak memory is the sum of each node's highest resident memory.
If an aim is missed, the exit code is 1, and the nodes' data and logs are kept.
"""

import argparse
import itertools
import resource

from tests.support.nodes import run_and_exit

from .cluster import RackedCluster
from .report import Report
from .scenario import Scenario
from .usage import Usage, total

# Aim for the growth of each cost, as a multiple of the growth in partitions.
GROWTH_MAX = 1.2
# Four racks, and a second broker in the largest one to decommission.
BROKERS_MIN = 5


def ratios(small: Usage, large: Usage) -> dict[str, float]:
    return {name: large.costs()[name] / cost for name, cost in small.costs().items() if cost}


def compare(small: Scenario, large: Scenario, report: Report) -> None:
    report.section(f"{large.size:,} against {small.size:,} partitions")
    failed = small.failed_phases | large.failed_phases
    for phase, usage in small.usage.items():
        if phase in large.usage and phase not in failed:
            report.note(f"{phase}: " + ", ".join(f"{name} x{ratio:.1f}" for name, ratio in ratios(usage, large.usage[phase]).items()))
    if failed:
        report.aim(False, "failed to compare the totals: a phase is incomplete")
        return
    base, limit = total(small.usage.values()), GROWTH_MAX * large.size / small.size
    for name, ratio in ratios(base, total(large.usage.values())).items():
        report.aim(ratio <= limit, f"total {name} x{ratio:.1f} (aim {limit:.1f})")
    if not base.written_bytes:
        report.aim(False, "failed to compare the written bytes: the kernel counted none; set TMPDIR to a directory on a disk")


def main(sizes: list[int], brokers: int, timeout_seconds: int) -> bool:
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    report, has_passed = Report(), False
    scenarios: list[Scenario] = []
    try:
        for size in sizes:
            scenarios.append(Scenario(RackedCluster(brokers, timeout_seconds), size, report))
            scenarios[-1].run()
        for small, large in itertools.pairwise(scenarios):
            compare(small, large, report)
        report.summarize()
        has_passed = not report.missed
    finally:
        for scenario in scenarios:
            scenario.cluster.keep = not has_passed
            scenario.cluster.close()
    return has_passed


if __name__ == "__main__":
    parser = argparse.ArgumentParser(prog="python -m tests.scenarios.scale", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--partitions", type=int, nargs="+", default=[3000, 30000], metavar="N", help="partitions of each run (default: 3000 30000)")
    parser.add_argument("--brokers", type=int, default=12, metavar="N", help="number of brokers (default: 12)")
    parser.add_argument("--timeout", type=int, default=300, metavar="SECONDS", help="limit of each wait, such as the decommission (default: 300)")
    options = parser.parse_args()
    if options.brokers < BROKERS_MIN or min(*options.partitions, options.timeout) < 1:
        parser.error(f"--brokers must be at least {BROKERS_MIN}, and --partitions and --timeout at least 1")
    run_and_exit(lambda: main(sorted(options.partitions), options.brokers, options.timeout))
