"""Restarts one node with another binary."""

from enum import Enum
from pathlib import Path

from .checks import eventually
from .cluster import MixedCluster
from .health import wait_until_healthy
from .load import Load


class Shutdown(Enum):
    GRACEFUL = "SIGTERM"
    KILL = "SIGKILL"
    MAINTENANCE = "maintenance and SIGTERM"


def restart(cluster: MixedCluster, load: Load, node: int, binary: Path, shutdown: Shutdown) -> None:
    if shutdown is Shutdown.MAINTENANCE:
        cluster.ottla("broker", "maintenance", str(node + 1), node=node)
    if shutdown is Shutdown.KILL:
        cluster.kill(node)
    else:
        cluster.stop(node)
        assert cluster.processes[node].returncode == 0, cluster.describe_exit(node)
    # The other two nodes must serve alone, and the restarted one gets records to catch up on.
    load.wait_for_progress()
    cluster.binaries[node] = binary
    cluster.start(node)
    assert binary.samefile(f"/proc/{cluster.processes[node].pid}/exe"), f"node {node + 1} does not run {binary}"
    if shutdown is Shutdown.MAINTENANCE:
        eventually(lambda: cluster.items("broker", "list", node=node)[node]["mode"], "maintenance", "the broker's mode")
        cluster.ottla("broker", "maintenance", str(node + 1), "--end", node=node)
    wait_until_healthy(cluster, node)
    elect_preferred_leaders(cluster, node)


def elect_preferred_leaders(cluster: MixedCluster, node: int) -> None:
    """Returns its partitions to the node, so that the checks read the files that it has recovered."""

    def unelected() -> list[str]:
        partitions = cluster.items("partition", "list", node=node)
        # The new replica of an unfinished move is not in sync, and cannot lead.
        names = [each["partition"] for each in partitions if each["leader"] != each["replicas"][0] and each["replicas"][0] in each["isr"]]
        if names:
            cluster.ottla("partition", "elect", node=node)
        return names

    eventually(unelected, [], "partitions without their preferred leader")
