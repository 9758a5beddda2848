"""Judges the applications in each operation, and reports their pauses."""

import time
from collections import defaultdict
from collections.abc import Callable, Mapping
from contextlib import ExitStack

from .applications import Application, Deployment, Observations, timestamp
from .clients import FEEDER, Client
from .cluster import PARTITIONS, RackCluster
from .exceptions import is_known

# A change of the subscribed topic is the only reason for a rebalance.
REBALANCING_OPERATIONS = ("start", "partitions", "recreate")


class Judge(ExitStack):
    """Closing it stops the applications."""

    def __init__(self, cluster: RackCluster, clients: Mapping[str, Client], interval_ms: int, stall_s: float) -> None:
        super().__init__()
        self.cluster, self.clients, self.interval_ms, self.stall_s = cluster, clients, interval_ms, stall_s
        self.partitions = PARTITIONS
        self.operation = ""
        self.applications: list[Application] = []
        self.failures: list[str] = []
        # By operation and application.
        self.pauses_s: defaultdict[str, dict[str, float]] = defaultdict(dict)

    def deploy(self, is_secure: bool) -> None:
        """Starts the applications, in place of any that use the other listener."""
        self._collect()
        self.close()
        deployment = self.enter_context(Deployment(self.cluster, self.interval_ms, is_secure))
        deployment.start({**FEEDER, **self.clients})
        self.applications = list(deployment.applications.values())
        self.expect_progress("the applications have started")

    def expect_progress(self, state: str, extra_s: float = 0) -> None:
        """Waits until every partition of every application has handled a record that is created from now on."""
        print(f"{timestamp()} {state}", flush=True)
        value, deadline = int(time.time() * 1000), time.monotonic() + self.stall_s + extra_s
        stall = f"stalled when {state}"
        awaited = [each for each in self.applications if not each.is_stalled and not is_known(each.label, self.operation, stall)]
        while time.monotonic() < deadline and any(each.partitions_behind(value, self.partitions) for each in awaited):
            time.sleep(0.1)
        # A stall is reported once, as a failure or as known. The application is awaited again when it has recovered.
        for each in self.applications:
            behind = each.partitions_behind(value, self.partitions)
            if behind and not each.is_stalled:
                each.observations.problems["stalled", f"when {state}: partitions {behind}"] += 1
            each.is_stalled = bool(behind)

    def watch(self, name: str, operation: Callable[[Judge], None]) -> None:
        print(f"== {name}", flush=True)
        self.operation = name
        try:
            operation(self)
            for node in self.cluster.nodes:
                if not self.cluster.is_running(node):
                    raise RuntimeError(self.cluster.describe_exit(node))
        finally:
            self._collect()

    def _collect(self) -> None:
        for each in self.applications:
            seen, each.observations = each.observations, Observations()
            pauses = self.pauses_s[self.operation]
            unfinished = [time.monotonic() - since for _, since in list(each.newest.values())]
            pauses[each.label] = float("inf") if each.is_dead else max(pauses.get(each.label, 0), seen.longest_pause_s, *unfinished)
            for text, _ in seen.errors.most_common(1):
                print(f"  note: {each.label} continued after {seen.errors.total()} errors, such as: {text[:200]}")
            for (kind, text), count in list(seen.problems.items()):
                if kind == "rebalanced" and self.operation in REBALANCING_OPERATIONS:
                    continue
                line = f"{each.label} {kind} {text[:400]}".strip() + (f" ({count} times)" if count > 1 else "")
                if is_known(each.label, self.operation, f"{kind} {text}"):
                    print(f"  known: {line}")
                else:
                    print(f"  FAILED: {line}")
                    self.failures.append(f"{self.operation}: {line}")

    def print_pauses(self) -> None:
        columns = {operation: pauses for operation, pauses in self.pauses_s.items() if operation != "start"}
        print(f"\nLongest time between two records of a partition, in seconds, with a record every {self.interval_ms} ms (inf: the client has ended)")
        print(" " * 30, *(f"{operation:>12}" for operation in columns))
        for label in self.pauses_s["start"]:
            print(f"{label:30}", *(f"{pauses[label]:12.1f}" if label in pauses else f"{'-':>12}" for pauses in columns.values()))
