"""Checks that a controller that has lost its metadata log does not vote as its former self.

    python -m tests.scenarios.faults.emptied_voter [visible | all | metadata | backup]...

A topic is committed on two of three nodes. One of them is emptied, and starts together with the node that lacks the topic.
If those two elect a leader, the topic is lost, although only one disk was.
"""

import subprocess
import sys
import time

from tests.support import wire
from tests.support.nodes import Cluster, read_all, run_and_exit, until, write_one_by_one

from .damage.operator_trials import ELECTION_SECONDS, copy_visible_files

INTACT, EMPTIED, LAGGING = 0, 1, 2
WIPES = {
    "visible": "rm -rf log/*",
    "all": "rm -rf log",
    "metadata": "rm -rf log/__cluster_metadata-0",
    "backup": "rm -rf log && mv backup log",
}


def await_health(cluster: Cluster) -> None:
    health = cluster.run_ottla("cluster", "health", "--wait", "180s")
    assert health.returncode == 0, health.stdout + health.stderr


def check(cluster: Cluster, wipe: str) -> None:
    home = cluster.log_dir(EMPTIED).parent
    await_health(cluster)
    copy_visible_files(cluster.log_dir(EMPTIED), home / "backup")
    cluster.stop(LAGGING)
    address, created = cluster.broker_address(INTACT), (0, wire.TOPIC_ALREADY_EXISTS)
    until(lambda: wire.create_topic(address, "ledger", [cluster.nodes], {}, 5) in created, 120, "the topic is created")
    acknowledged = write_one_by_one(cluster.bootstrap, "ledger", 100)
    cluster.stop()

    subprocess.run(["sh", "-c", wipe], cwd=home, check=True)
    early = EMPTIED, LAGGING
    for node in early:
        cluster.spawn(node)
    deadline = time.monotonic() + ELECTION_SECONDS
    while time.monotonic() < deadline:
        leaders = [node + 1 for node in early if wire.leader_epoch(cluster.controller_address(node), node) is not None]
        assert not leaders, f"node {leaders[0]} leads the quorum without the committed topic"
        time.sleep(0.2)
    cluster.start(INTACT)
    for node in early:
        cluster.wait_until_live(node)
    await_health(cluster)
    until(lambda: len(read_all(cluster.bootstrap, "ledger", 1)) >= len(acknowledged), 120, "every record is served")
    assert read_all(cluster.bootstrap, "ledger", 1) == acknowledged


def run() -> None:
    for wipe in [WIPES[name] for name in sys.argv[1:] or WIPES]:
        print(wipe, flush=True)
        with Cluster(3, config={"auto.create.topics.enable": "false"}) as cluster:
            check(cluster, wipe)


if __name__ == "__main__":
    run_and_exit(run)
