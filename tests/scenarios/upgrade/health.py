"""Checks of the nodes themselves: their health findings, their logs and their replicas' files."""

import re

from .checks import eventually
from .cluster import SPREAD, MixedCluster

# Warnings that the test's set-up or its machine causes.
EXPECTED_FINDINGS = {"KafkaMoveStalled", "KafkaDiskFillsUp"}
# Errors, and the warnings of a node that distrusts its files. Replication would repair most of these faults before a client notices.
ALARMING = re.compile(
    r'"level":"ERROR"|panic|damage|corrupt|quarantin|stray|set aside|is a copy|copied log|restored (log|metadata|cluster)|lost its journal'
    r"|missing records|is missing|lacks committed|unclean (leader )?election|discarding|failed to (load|parse|open|recover|decode)"
)


def check_logs(cluster: MixedCluster) -> None:
    lines = [f"node {node + 1}: {line}" for node in cluster.nodes for line in cluster.server_log(node).splitlines() if ALARMING.search(line)]
    assert not lines, f"{len(lines)} alarming log lines:\n" + "\n".join(lines[:20])


def wait_until_healthy(cluster: MixedCluster, node: int) -> None:
    def findings() -> list[object]:
        for each in cluster.nodes:
            assert cluster.is_running(each), cluster.describe_exit(each)
        check_logs(cluster)
        report = cluster.items("cluster", "health", node=node)[0]
        return [finding for finding in report["findings"] + report["warnings"] if finding["check"] not in EXPECTED_FINDINGS]

    eventually(findings, [], "the health findings")


def check_replicas_are_equal(cluster: MixedCluster, topic: str) -> None:
    """Compares the bytes of a topic's replicas. The nodes must be stopped."""
    for partition in range(len(SPREAD)):
        logs = [b"".join(file.read_bytes() for file in cluster.segments(node, topic, partition)) for node in cluster.nodes]
        assert logs[0] and len(set(logs)) == 1, f"the replicas of {topic}-{partition} differ; their sizes are {[len(log) for log in logs]}"
