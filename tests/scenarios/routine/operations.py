"""The operations of docs/administration.md, docs/quorum.md and docs/topics.md."""

import time

from tests.support.nodes import until

from .cluster import NEW_NODE, PARTITIONS, RACK_NODE, TIMEOUT_S, WAIT
from .judge import Judge

# Members notice a new coordinator with their next heartbeat or commit, for which the longest default interval is five seconds.
HEARTBEAT_S = 5
# Most clients refresh their metadata every five minutes. sarama does so every ten, and its groups check the result every ten.
METADATA_AGE_S = 1200


def settle(judge: Judge, state: str) -> None:
    """Keeps a state until every member has met it, so that its effects count for this operation."""
    time.sleep(HEARTBEAT_S)
    judge.expect_progress(state)


def steady(judge: Judge) -> None:
    """Changes nothing, and so gives the baseline of the pauses."""
    settle(judge, "nothing has changed")


def restart_node(judge: Judge, node: int) -> None:
    cluster = judge.cluster
    cluster.wait_for_probe(node, "safe-to-stop")
    cluster.stop(node)
    if not cluster.kafka and cluster.processes[node].returncode != 0:
        raise RuntimeError(cluster.describe_exit(node))
    judge.expect_progress(f"node {node + 1} is down")
    cluster.spawn(node)
    cluster.wait_for_probe(node, "caught-up")
    judge.expect_progress(f"node {node + 1} is back")


def elect(judge: Judge) -> None:
    judge.cluster.shell("ottla partition elect")
    settle(judge, "the preferred replicas lead")


def restart(judge: Judge) -> None:
    for node in judge.cluster.nodes:
        restart_node(judge, node)
    elect(judge)


def maintenance(judge: Judge) -> None:
    judge.cluster.shell(f"ottla broker maintenance {RACK_NODE + 1} {WAIT}")
    settle(judge, "the rack's broker is in maintenance")
    judge.cluster.shell(f"ottla broker maintenance {RACK_NODE + 1} --end {WAIT}")
    settle(judge, "the maintenance has ended")


def add_broker(judge: Judge) -> None:
    cluster = judge.cluster
    cluster.nodes.append(NEW_NODE)
    cluster.brokers.append(NEW_NODE)
    cluster.start(NEW_NODE)
    settle(judge, "the new broker has started")


def balance(judge: Judge) -> None:
    judge.cluster.shell("ottla partition balance --wait --yes")
    # Whatever the plan was, the rack's consumers lose a follower here, and another in the decommission.
    judge.cluster.shell(f"ottla partition move input:0 --to 1,{NEW_NODE + 1},3 --wait --yes")
    settle(judge, "the replicas have moved")


def decommission(judge: Judge) -> None:
    cluster = judge.cluster
    cluster.shell(f"ottla broker drain {NEW_NODE + 1} --wait --yes" if cluster.kafka else f"ottla broker decommission {NEW_NODE + 1} {WAIT} --yes")
    settle(judge, "the broker has no replicas")
    cluster.stop(NEW_NODE)
    cluster.nodes.remove(NEW_NODE)
    cluster.brokers.remove(NEW_NODE)
    settle(judge, "the broker has stopped")


def controller(judge: Judge) -> None:
    """Changes the active controller while its broker keeps running; `restart` stops both."""
    cluster = judge.cluster
    _, active = cluster.active_controller()
    cluster.shell(f"ottla cluster remove-controller {active + 1} --yes")
    until(lambda: cluster.active_controller()[1] != active, TIMEOUT_S, "another controller is active")
    settle(judge, "another controller is active")
    cluster.add_controller(active)
    settle(judge, "the former controller votes again")


def partitions(judge: Judge) -> None:
    for topic in ("input", "output"):
        judge.cluster.shell(f"ottla topic add-partitions {topic} --to {PARTITIONS + 1} --yes")
    settle(judge, "the topics have grown")
    judge.partitions += 1
    judge.expect_progress("the new partitions count", METADATA_AGE_S)


def recreate(judge: Judge) -> None:
    judge.cluster.shell(f"ottla topic delete input output --yes; ottla topic create input output --partitions {judge.partitions}")
    settle(judge, "the topics are recreated")
