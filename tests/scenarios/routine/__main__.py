"""Runs every client through the routine operations of the manual, and judges the applications. See docs/development/testing.md."""

import argparse
from contextlib import closing
from functools import partial

from tests.support.nodes import IS_KAFKA, run_and_exit

from . import operations, securing
from .clients import CLIENTS
from .cluster import RackCluster
from .judge import Judge

# In the order in which they run. `recreate` is last, because many clients do not recover from it.
OPERATIONS = {
    "steady": operations.steady,
    "maintenance": operations.maintenance,
    "controller": operations.controller,
    "add-broker": operations.add_broker,
    "balance": operations.balance,
    "decommission": operations.decommission,
    "restart": operations.restart,
    "partitions": operations.partitions,
    "secure": securing.secure,
    "certificates": securing.certificates,
    "recreate": operations.recreate,
}
# These need each other, or leave the cluster as the later ones expect it.
SEQUENCES = [{"add-broker", "balance", "decommission"}, {"secure", "certificates"}]
ONLY_OTTLA = {"maintenance", "controller", "secure", "certificates"}
# Far above any backoff, but below the five minutes after which clients refresh their metadata or give up on a follower.
STALL_S = 120


def parse_arguments() -> argparse.Namespace:
    available = [name for name in OPERATIONS if not (IS_KAFKA and name in ONLY_OTTLA)]
    parser = argparse.ArgumentParser(prog="python -m tests.scenarios.routine", description=__doc__)
    parser.add_argument("operations", nargs="*", metavar="OPERATION", help=f"default: {' '.join(available)}")
    parser.add_argument("--client", action="append", choices=CLIENTS, help="run only this client; repeatable")
    parser.add_argument("--interval-ms", type=int, default=500, help="the time between records, and so the resolution of the pauses (default: 500)")
    parser.add_argument("--stall-s", type=int, default=STALL_S, help=f"the longest wait for progress (default: {STALL_S})")
    parser.add_argument("--keep", action="store_true", help="keep the logs of a run that passes")
    arguments = parser.parse_args()
    chosen = set(arguments.operations or available)
    if unknown := chosen - set(available):
        parser.error(f"cannot run {', '.join(sorted(unknown))}; choose from {', '.join(available)}")
    chosen = chosen.union(*(sequence for sequence in SEQUENCES if sequence & chosen))
    arguments.operations = [name for name in available if name in chosen]
    return arguments


def test(arguments: argparse.Namespace) -> bool:
    clients = {name: CLIENTS[name] for name in arguments.client or CLIENTS}
    with closing(RackCluster()) as cluster, Judge(cluster, clients, arguments.interval_ms, arguments.stall_s) as judge:
        cluster.keep = True
        cluster.set_up()
        judge.watch("start", partial(Judge.deploy, is_secure=False))
        for name in arguments.operations:
            judge.watch(name, OPERATIONS[name])
        judge.print_pauses()
        print("\n".join(f"FAILED in {failure}" for failure in judge.failures) or "passed", flush=True)
        cluster.keep = arguments.keep or bool(judge.failures)
    return not judge.failures


if __name__ == "__main__":
    run_and_exit(partial(test, parse_arguments()))
