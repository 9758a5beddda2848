"""Injects network faults into a cluster under load, and checks the whole history against docs/guarantees.md. Needs root.

    python -m tests.scenarios.faults.network FAULT...       these faults (or `all`) in turn, with default settings; prints how long each stalled the clients
    python -m tests.scenarios.faults.network --random 600   overlapping faults and kills for 600 s, with short timeouts

A stall's length never fails the run. The seed fixes the random faults, but not their timing. With an odd seed, a round trip between
nodes takes 2 ms, so that followers pipeline their fetches.
"""

import argparse
import faulthandler
import random
import signal
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Callable
from itertools import pairwise
from typing import NamedTuple

from tests.support.nodes import IS_KAFKA, OTTLA, until

from . import network_workloads as workloads
from .namespaces import BROKER_PORT, CLIENT, CONTROLLER_PORT, RoutedCluster


class Roles(NamedTuple):
    """The nodes that a fault affects. In a random run, `active` is any node."""

    active: int  # the active controller
    first: int  # two other brokers
    second: int


def keep_only_neighbours(cluster: RoutedCluster) -> None:
    """Lets each node reach only the previous and the next one. This cuts nothing with three nodes."""
    count = len(cluster.nodes)
    for node in cluster.nodes:
        if distant := cluster.others((node - 1) % count, node, (node + 1) % count):
            cluster.drop(node, distant)


REJECT = "reject with tcp reset"

FAULTS: dict[str, Callable[[RoutedCluster, Roles], object]] = {
    "broker-gone": lambda c, n: c.cut(n.first, [*c.others(n.first), CLIENT]),
    "active-gone": lambda c, n: c.cut(n.active, [*c.others(n.active), CLIENT]),
    "broker-sees-only-clients": lambda c, n: c.cut(n.first, c.others(n.first)),
    "active-sees-only-clients": lambda c, n: c.cut(n.active, c.others(n.active)),
    "active-sends-nothing": lambda c, n: c.drop(n.active, c.others(n.active)),
    "active-accepts-nothing": lambda c, n: c.firewall(c.others(n.active), n.active),
    "active-rejects-all": lambda c, n: c.firewall(c.others(n.active), n.active, action=REJECT),
    "active-connects-nowhere": lambda c, n: c.firewall(n.active, c.others(n.active)),
    "two-brokers-apart": lambda c, n: c.cut(n.first, n.second),
    "broker-and-active-apart": lambda c, n: c.cut(n.active, n.first),
    "no-controllers": lambda c, n: c.cut(n.first, c.others(n.first), f"tcp dport {CONTROLLER_PORT}"),
    "no-followers": lambda c, n: c.firewall(c.others(n.first), n.first, [BROKER_PORT]),
    "half-open": lambda c, n: list(map(c.silence, c.nodes)),
    "loss": lambda c, n: c.lose(5),
    "slow-links": lambda c, n: c.delay(130),
    "pause-broker": lambda c, n: c.pause(n.first),
    "pause-active": lambda c, n: c.pause(n.active),
    "no-majority": lambda c, n: c.drop(c.nodes, c.nodes),
    "active-in-minority": lambda c, n: c.cut([n.active, n.first], c.others(n.active, n.first)),
    "active-sees-one": lambda c, n: c.cut(n.active, c.others(n.active, n.first)),
    "ring": lambda c, n: keep_only_neighbours(c),
}

SHORT_TIMEOUTS = {
    "broker.session.timeout.ms": 2000,
    "broker.heartbeat.interval.ms": 300,
    "replica.lag.time.max.ms": 2500,
    "replica.socket.timeout.ms": 2000,
    "request.timeout.ms": 3000,
    "controller.quorum.fetch.timeout.ms": 1500,
    "leader.imbalance.check.interval.seconds": 3,
    "group.consumer.min.session.timeout.ms": 6000,
    "group.consumer.session.timeout.ms": 6000,
    "group.consumer.min.heartbeat.interval.ms": 1000,
    "group.consumer.heartbeat.interval.ms": 1000,
    "group.share.min.heartbeat.interval.ms": 1000,
    "group.share.heartbeat.interval.ms": 1000,
    "group.share.min.record.lock.duration.ms": 5000,
    "group.share.record.lock.duration.ms": 5000,
}


def longest_stalls(run: workloads.Run, since: float) -> dict[str, float]:
    """Returns each activity's longest time without success, in its worst partition."""
    stalls: dict[str, float] = {}
    for (activity, _), successes in sorted(run.progress.copy().items()):
        times = [since, *(each for each in successes if each > since), time.monotonic()]
        stalls[activity] = max(stalls.get(activity, 0), *(later - earlier for earlier, later in pairwise(times)))
    return stalls


def wait_for_recovery(run: workloads.Run) -> None:
    """Waits until all replicas are in sync and every activity has succeeded again."""
    since = time.monotonic()
    until(run.cluster.is_in_sync, 180, "all replicas are in sync")

    def stalled() -> list[tuple[str, int]]:
        return [activity for activity, times in run.progress.copy().items() if not times or times[-1] <= since]

    try:
        until(lambda: not stalled(), 180, "every activity succeeds")
    except TimeoutError as error:
        raise TimeoutError(f"{error}; stalled: {stalled()}") from None


def inject_named(run: workloads.Run, name: str, seconds: float) -> None:
    cluster = run.cluster
    # Each broker leads a partition again, whatever the previous fault did.
    subprocess.run([OTTLA, "partition", "elect", "-b", cluster.bootstrap], capture_output=True, timeout=120, check=False)
    time.sleep(2)
    epoch, active = cluster.active_controller()
    began = time.monotonic()
    FAULTS[name](cluster, Roles(active, *[node for node in cluster.brokers if node != active][:2]))
    time.sleep(seconds)
    stalls = longest_stalls(run, began)
    cluster.heal()
    healed = time.monotonic()
    wait_for_recovery(run)
    print(
        f"{name} for {seconds:.0f} s: acks=all stalled for {stalls.pop('probe'):.1f} s; {cluster.active_controller()[0] - epoch} new controller epochs; "
        f"all recovered {time.monotonic() - healed:.0f} s after the repair\n"
        f"    clients stalled (s): {', '.join(f'{activity} {stall:.0f}' for activity, stall in stalls.items())}",
        flush=True,
    )


def inject_random(run: workloads.Run, seconds: float, seed: int) -> None:
    cluster, chance = run.cluster, random.Random(seed)
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for _ in range(chance.choice([1, 2, 2, 3])):
            roles = Roles(*chance.sample(cluster.nodes, 3))
            name = chance.choice([*FAULTS, *["kill"] * 4, "responses-lost"])
            run.counts["faults"] += 1
            print(f"{time.strftime('%H:%M:%S')} {name} {[node + 1 for node in roles]}", flush=True)
            if name == "kill":
                cluster.kill(roles.active)
                time.sleep(chance.random())
                cluster.spawn(roles.active)
            elif name == "responses-lost":
                cluster.drop(roles.active, CLIENT)
            else:
                FAULTS[name](cluster, roles)
            time.sleep(chance.uniform(0.5, 3.5))
        cluster.heal()
        time.sleep(chance.uniform(1, 5))
        check_running(cluster)
    wait_for_recovery(run)


def check_running(cluster: RoutedCluster) -> None:
    for node in cluster.nodes:
        if not cluster.is_running(node):
            raise RuntimeError(cluster.describe_exit(node))


def run_workloads(cluster: RoutedCluster, inject: Callable[[workloads.Run], object]) -> list[str]:
    """Runs all workloads while `inject` runs, and returns the anomalies."""
    run = workloads.Run(cluster)
    patient = workloads.Records(run, "patient", is_impatient=False)
    load = [
        patient,
        workloads.Records(run, "impatient", is_impatient=True),
        workloads.Transactions(run, "txn"),
        workloads.JavaClients(run, "java-txn", patient),
        workloads.Commits(run, patient.topic),
        workloads.Topics(run),
        workloads.Probe(run),
        *([] if IS_KAFKA else [workloads.Schemas(run)]),
    ]
    anomalies: list[str] = []

    def report_failure(failure: threading.ExceptHookArgs) -> None:
        traceback.print_exception(failure.exc_value)
        anomalies.append(f"a client failed: {failure.exc_value}")

    threading.excepthook = report_failure
    threads = [threading.Thread(target=task, daemon=True) for workload in load for task in workload.tasks()]
    for thread in threads:
        thread.start()
    slowest = ["transaction", "Java transaction", *(f"{group} group" for group in workloads.JavaClients.GROUPS)]
    try:
        until(lambda: anomalies or all(run.counts[activity] for activity in slowest), 180, "every client has started")
        if not anomalies:
            inject(run)
    except TimeoutError as error:
        anomalies.append(str(error))
    finally:
        run.stop.set()
        print(", ".join(f"{what}: {count}" for what, count in sorted(run.counts.copy().items())), flush=True)
    try:
        until(lambda: not any(thread.is_alive() for thread in threads), 240, "every client has stopped")
    except TimeoutError as error:
        faulthandler.dump_traceback()
        return [*anomalies, str(error)]
    for workload in load:
        anomalies += workload.anomalies()
    check_running(cluster)
    return anomalies


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--brokers", type=int, default=3, choices=range(3, 10))
    parser.add_argument("--controllers", type=int, default=0, help="dedicated controllers; by default every broker is a controller")
    parser.add_argument("--seconds", type=float, default=25, help="duration of each named fault")
    parser.add_argument("--random", type=float, metavar="SECONDS")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("faults", nargs="*", metavar="FAULT", help=", ".join(FAULTS))
    options = parser.parse_args()
    names = list(FAULTS) if options.faults == ["all"] else options.faults
    if bool(names) == bool(options.random) or not set(names) <= set(FAULTS):
        parser.error(f"pass either --random or faults from: {', '.join(FAULTS)}")

    def inject(run: workloads.Run) -> None:
        if options.random:
            inject_random(run, options.random, options.seed)
        for name in names:
            inject_named(run, name, options.seconds)

    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    with RoutedCluster(options.brokers, options.controllers, SHORT_TIMEOUTS if options.random else {}) as cluster:
        if options.seed % 2:
            cluster.set_distance(1)
        anomalies = run_workloads(cluster, inject)
        cluster.keep = bool(anomalies)
    print("\n".join(anomalies) or "no anomaly")
    return 1 if anomalies else 0


if __name__ == "__main__":
    sys.exit(main())
