"""The phases of the benchmark at one number of partitions."""

import signal
import time
from collections import Counter
from collections.abc import Callable

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic

from .cluster import LARGEST_RACK, MIN_ISR, REPLICAS, RackedCluster
from .load import Load
from .report import Report
from .usage import MIB, Usage, total

PARTITIONS_PER_TOPIC = 50
TOPICS_PER_REQUEST = 10
# Aim for a broker's leaderships while another is down, as a multiple of the fair share.
LEADER_SHARE_MAX = 1.2


def examples(items: list[str]) -> str:
    return "".join(f"\n{'':18}{item[:300]}" for item in items[:3])


class Scenario:
    load: Load

    def __init__(self, cluster: RackedCluster, size: int, report: Report) -> None:
        self.cluster, self.size, self.report = cluster, size, report
        self.partitions = [(f"topic{number // PARTITIONS_PER_TOPIC}", number % PARTITIONS_PER_TOPIC) for number in range(size)]
        self.largest_rack = [node for node in cluster.brokers if cluster.rack(node) == LARGEST_RACK]
        self.usage: dict[str, Usage] = {}
        self.failed_phases: set[str] = set()

    def run(self) -> None:
        racks = Counter(map(self.cluster.rack, self.cluster.brokers))
        self.report.section(f"{self.size:,} partitions")
        self.report.note(f"racks of {list(racks.values())} brokers, in {self.cluster.dir}")
        if self.run_phase("creation", self.create):
            self.load = Load(self.cluster.bootstrap, self.partitions)
            phases: dict[str, Callable[[], None]] = {
                "first writes": lambda: self.check_writable("at the start"),
                "rolling restart": self.roll,
                "rack loss": self.lose_rack,
                "decommission": self.decommission,
            }
            # Each of these phases needs the healthy cluster that the previous one leaves.
            for name, action in phases.items():
                if not self.run_phase(name, action):
                    break
            self.run_phase("verification", self.verify)
            self.load.stop()
        self.check_nodes()
        self.cluster.kill()

    def run_phase(self, name: str, action: Callable[[], None]) -> bool:
        """Runs a phase, reports its usage, and returns whether it completed."""
        began, own_cpu_before = time.monotonic(), time.process_time()
        try:
            action()
            self.cluster.check_running()
        except (TimeoutError, RuntimeError, KafkaException) as error:
            self.failed_phases.add(name)
            self.report.aim(False, f"failed to complete the {name}: {error}")
        self.usage[name] = self.cluster.meter.end_phase()
        self.report.note(f"{name}: {time.monotonic() - began:.0f} s, {self.usage[name]} (harness CPU {time.process_time() - own_cpu_before:.1f} s)")
        return name not in self.failed_phases

    def create(self) -> None:
        self.cluster.start()
        admin = AdminClient({"bootstrap.servers": self.cluster.bootstrap, "log_level": 0})
        topics = [NewTopic(topic, count, REPLICAS) for topic, count in Counter(topic for topic, _ in self.partitions).items()]
        for start in range(0, len(topics), TOPICS_PER_REQUEST):
            for future in admin.create_topics(topics[start : start + TOPICS_PER_REQUEST], request_timeout=self.cluster.timeout_seconds).values():
                future.result()
        self.cluster.settle()

    def roll(self) -> None:
        cluster, shares = self.cluster, []
        cluster.settle()
        for node in cluster.nodes:
            began = time.monotonic()
            cluster.take_down([node], signal.SIGTERM)
            progress = f"  node {node + 1} stopped in {time.monotonic() - began:.1f} s"
            if cluster.processes[node].returncode:
                self.report.aim(False, cluster.describe_exit(node))
            if node in cluster.brokers:
                shares.append(self.highest_leader_share())
                progress += f", highest leader share {shares[-1]:.2f}"
            began = time.monotonic()
            cluster.start(node)
            cluster.settle()
            self.report.note(f"{progress}, recovered in {time.monotonic() - began:.1f} s")
        self.report.aim(max(shares) <= LEADER_SHARE_MAX, f"with one broker down, another leads {max(shares):.2f} times its share (aim {LEADER_SHARE_MAX})")

    def highest_leader_share(self) -> float:
        leaders = Counter(state.leader for state in self.cluster.partition_states().values())
        brokers = self.cluster.live_brokers
        return max(leaders[node] for node in brokers) * len(brokers) / leaders.total()

    def lose_rack(self) -> None:
        self.cluster.take_down(self.largest_rack, signal.SIGKILL)
        self.check_writable("while the largest rack is down")
        self.cluster.start(*self.largest_rack)
        self.cluster.settle()

    def decommission(self) -> None:
        cluster, node = self.cluster, self.largest_rack[-1]
        result = cluster.run_ottla("broker", "decommission", str(node + 1), "--yes", "--wait", f"{cluster.timeout_seconds}s")
        if result.returncode:
            raise RuntimeError((result.stdout + result.stderr)[-500:])
        cluster.take_down([node], signal.SIGTERM)
        cluster.settle()
        unmoved = sum(node in state.replicas or len(state.replicas) != REPLICAS for state in cluster.partition_states().values())
        self.report.aim(not unmoved, f"{unmoved:,} partitions lack {REPLICAS} replicas on the remaining brokers")

    def verify(self) -> None:
        self.check_writable("at the end")
        self.load.stop()
        errors = self.load.errors
        self.report.aim(not errors, f"{errors.total():,} writes failed{examples(list(errors))}")
        lost = self.load.find_lost(self.cluster.bootstrap)
        self.report.aim(not lost, f"{len(lost):,} of {self.load.acknowledged:,} acknowledged records are lost{examples(lost)}")

    def check_writable(self, when: str) -> None:
        states = self.cluster.partition_states()
        below_min_isr = {partition for partition, state in states.items() if len(set(state.replicas) - self.cluster.down) < MIN_ISR}
        unwritable = [
            f"{topic}-{index}, in racks {', '.join(map(self.cluster.rack, states[topic, index].replicas))}"
            for topic, index in self.load.find_unwritable(below_min_isr)
        ]
        self.report.aim(not unwritable, f"{len(unwritable):,} partitions are unwritable {when}{examples(unwritable)}")

    def check_nodes(self) -> None:
        errors = self.cluster.logged_errors()
        self.report.aim(not errors, f"{len(errors):,} log lines have an error or a panic{examples(errors)}")
        usage = total(self.usage.values())
        for role, nodes in (("broker", self.cluster.brokers), ("controller", self.cluster.voters)):
            peak, limit = max(usage.peaks.get(node, 0) for node in nodes), self.cluster.memory_limit(nodes[0])
            self.report.aim(peak <= limit, f"a {role}'s memory peaks at {peak / MIB:,.0f} MiB (container limit {limit // MIB:,})")
        self.report.note(f"total: {usage}")
