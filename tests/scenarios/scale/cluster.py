"""Brokers in unequal racks, and dedicated controllers, with the memory budgets of the Helm chart.

Waits poll the nodes' probes and the controllers' metrics, because full Metadata responses are expensive with many partitions.
"""

import http.client
import os
import re
import signal
import time
from collections.abc import Callable
from contextlib import closing
from functools import partial

from tests.support import wire
from tests.support.nodes import Cluster, until
from tests.support.ports import free_ports

from .usage import MIB, Meter

CONTROLLERS, REPLICAS, MIN_ISR = 3, 3, 2
# The rack of each broker, repeated if there are more. Twelve brokers form racks of 4, 3, 3 and 2.
RACKS = "abcdaabcabcd"
LARGEST_RACK = "a"
# The containers' memory limits in docker/helm/ottla/values.yaml. A node's default budget is a quarter of its limit.
BROKER_LIMIT_BYTES, CONTROLLER_LIMIT_BYTES = 2048 * MIB, 512 * MIB
POLL_S = 0.4
REQUEST_TIMEOUT_S = 30

PartitionId = tuple[str, int]


class RackedCluster(Cluster):
    def __init__(self, brokers: int, timeout_seconds: int) -> None:
        super().__init__(brokers, CONTROLLERS, {"min.insync.replicas": MIN_ISR})
        # One allocation keeps the metrics ports distinct from the others.
        self._ports = free_ports(3 * len(self.nodes))
        self.timeout_seconds = self.start_seconds = timeout_seconds
        self.meter = Meter(self.processes)
        # Nodes that were stopped on purpose, or whose crash has been reported.
        self.down: set[int] = set()

    @property
    def live_brokers(self) -> list[int]:
        return [node for node in self.brokers if node not in self.down]

    @property
    def bootstrap(self) -> str:
        return ",".join(wire.host_port(self.broker_address(node)) for node in self.live_brokers)

    def metrics_address(self, node: int) -> wire.Address:
        return "127.0.0.1", self._ports[2 * len(self.nodes) + node]

    def rack(self, node: int) -> str:
        return RACKS[self.brokers.index(node) % len(RACKS)]

    def memory_limit(self, node: int) -> int:
        return BROKER_LIMIT_BYTES if node in self.brokers else CONTROLLER_LIMIT_BYTES

    def properties(self, node: int) -> dict[str, object]:
        properties = super().properties(node)
        properties["ottla.memory.budget.bytes"] = self.memory_limit(node) // 4
        properties["ottla.metrics.listener"] = wire.host_port(self.metrics_address(node))
        if node in self.brokers:
            properties["broker.rack"] = self.rack(node)
        return properties

    def spawn(self, node: int) -> None:
        super().spawn(node)
        self.down.discard(node)

    def is_running(self, node: int) -> bool:
        return node in self.processes and not self.meter.try_reap(node)

    def take_down(self, nodes: list[int], how: signal.Signals) -> None:
        """Signals these nodes and waits for their exit. Unlike `stop` and `kill`, this keeps their usage."""
        self.down.update(nodes)
        for node in filter(self.is_running, nodes):
            os.kill(self.processes[node].pid, how)
        for node in nodes:
            until(partial(self.meter.try_reap, node), self.timeout_seconds, f"node {node + 1} exits")

    def check_running(self) -> None:
        for node in self.nodes:
            if node not in self.down and not self.is_running(node):
                self.down.add(node)
                raise RuntimeError(self.describe_exit(node))

    def wait(self, obstacle: Callable[[], str | None]) -> None:
        """Polls until `obstacle` returns no reason to wait. Fails at once if a node crashes."""
        deadline = time.monotonic() + self.timeout_seconds
        while reason := obstacle():
            self.check_running()
            if time.monotonic() > deadline:
                raise TimeoutError(f"after {self.timeout_seconds} s, {reason}")
            time.sleep(POLL_S)

    def http_get(self, node: int, path: str) -> tuple[bool, str]:
        """Returns whether the request succeeded, and the body or the error."""
        try:
            with closing(http.client.HTTPConnection(*self.metrics_address(node), timeout=REQUEST_TIMEOUT_S)) as connection:
                connection.request("GET", path)
                response = connection.getresponse()
                return response.status == http.client.OK, response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return False, str(error)

    def wait_for_full_isrs(self) -> None:
        def lag(node: int) -> str | None:
            has_caught_up, body = self.http_get(node, "/caught-up")
            return None if has_caught_up else f"node {node + 1} has not caught up: {body[:500]}"

        for node in self.voters + self.live_brokers:
            self.wait(partial(lag, node))

    def has_preferred_leaders(self) -> bool:
        _, metrics = self.http_get(self.active_controller()[1], "/metrics")
        gauges = {name: float(value) for name, value in re.findall(r"^kafka_controller_kafkacontroller_(\w+) (\S+)$", metrics, re.MULTILINE)}
        return gauges.get("activecontrollercount") == 1 and gauges["preferredreplicaimbalancecount"] == 0

    def settle(self) -> None:
        """Waits for full ISRs, and elects the preferred leaders. The controller's own election can be five minutes away."""

        def elect() -> str | None:
            result = self.run_ottla("partition", "elect", "--yes")
            return None if self.has_preferred_leaders() else f"the preferred leaders have not returned: {result.stderr[-500:]}"

        self.wait_for_full_isrs()
        if not self.has_preferred_leaders():
            self.wait(elect)

    def partition_states(self) -> dict[PartitionId, wire.Partition]:
        """Returns one broker's view of all partitions, once it knows which brokers are down."""
        observer = self.live_brokers[0]

        def stale_brokers() -> str | None:
            view = self.metadata(observer, [], REQUEST_TIMEOUT_S)
            listed = view.brokers if view else []
            return None if listed == self.live_brokers else f"node {observer + 1} lists the brokers {[node + 1 for node in listed]}"

        self.wait(stale_brokers)
        states: dict[PartitionId, wire.Partition] = {}

        def stale_leaders() -> str | None:
            view = self.metadata(observer, None, REQUEST_TIMEOUT_S)
            if view is None:
                return f"node {observer + 1} does not respond to Metadata"
            states.update({(topic, index): state for topic, partitions in view.topics.items() for index, state in enumerate(partitions)})
            count = sum((state.leader is None or state.leader in self.down) and not self.down.issuperset(state.isr) for state in states.values())
            return f"{count:,} partitions have a live ISR member but no live leader" if count else None

        self.wait(stale_leaders)
        return states

    def logged_errors(self) -> list[str]:
        lines = ((node, line) for node in self.processes for line in self.server_log(node).splitlines())
        return [f"node {node + 1}: {line}" for node, line in lines if '"level":"ERROR"' in line or "panic" in line]
