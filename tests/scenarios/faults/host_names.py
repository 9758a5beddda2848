"""Gives a cluster with host names the everyday faults of a network, under the clients and checks of network.py. Needs root.

    python -m tests.scenarios.faults.host_names [FAULT...]       default: all of them
"""

import argparse
import os
import re
import time
from collections.abc import Callable
from functools import partial

from confluent_kafka import Producer

from tests.support import wire
from tests.support.nodes import run_and_exit, until

from .named_cluster import NAME_SERVERS, NamedCluster, host_name
from .namespaces import BROKER_PORT, ip_address
from .network import REJECT, run_workloads, wait_for_recovery
from .network_workloads import Run


def await_writes(cluster: NamedCluster) -> None:
    """Waits, while the fault lasts, until all replicas are in sync and every partition has taken a record with acks=all."""

    def takes_writes() -> bool:
        leaders = [state.leader for state in cluster.partitions("probe")]
        return bool(leaders) and all(
            leader is not None and wire.produce(cluster.broker_address(leader), "probe", partition, 5) == 0 for partition, leader in enumerate(leaders)
        )

    until(lambda: cluster.is_in_sync() and takes_writes(), 120, "the cluster works during the fault")


def restart(cluster: NamedCluster, *nodes: int) -> None:
    cluster.kill(*nodes)
    cluster.start(*nodes)


def first_name_server_down(cluster: NamedCluster) -> None:
    cluster.silent_servers.add(NAME_SERVERS[0])
    restart(cluster, cluster.active_controller()[1])
    await_writes(cluster)


def all_name_servers_down(cluster: NamedCluster) -> None:
    cluster.silent_servers.update(NAME_SERVERS)
    for node in cluster.nodes:
        cluster.silence(node)
    await_writes(cluster)


def silent_first_address(cluster: NamedCluster) -> None:
    cluster.has_silent_addresses = True
    restart(cluster, *cluster.nodes)
    await_writes(cluster)
    listed = cluster.run_ottla("topic", "list")
    assert "probe" in listed.stdout, listed.stderr


def voter_returns_before_its_name(cluster: NamedCluster) -> None:
    """All nodes restart, so that none remembers the address."""
    late, seconds = cluster.nodes[-1], 20
    cluster.unknown_nodes.add(late)
    cluster.kill()
    cluster.start(*cluster.others(late))
    logged = len(cluster.server_log(late))
    cluster.queries.clear()
    cluster.spawn(late)
    time.sleep(seconds)
    # Two queries for each look-up, and at most one look-up per second for each name.
    queries = {node: cluster.queries[ip_address(node)] for node in cluster.nodes}
    assert max(queries.values()) <= 2 * len(cluster.nodes) * 2 * seconds, queries
    cause = f"failed to look up {host_name(late)}"
    until(lambda: cause in cluster.run_ottla("doctor").stdout, 120, "the doctor names the look-up")
    assert "recover-quorum" not in cluster.server_log(late)[logged:]


def proxies_restart(cluster: NamedCluster) -> None:
    fenced = [cluster.server_log(node).count("fenced brokers") for node in cluster.nodes]
    for _ in range(3):
        cluster.firewall(cluster.nodes, cluster.nodes, action=REJECT)
        time.sleep(1)
        cluster.heal()
        await_writes(cluster)
        time.sleep(3)
    assert [cluster.server_log(node).count("fenced brokers") for node in cluster.nodes] == fenced


def mtu_black_hole(cluster: NamedCluster) -> None:
    leader, follower = cluster.others(cluster.active_controller()[1])
    cluster.create_topic("large", [[leader, follower]])
    cluster.drop(leader, follower, f"tcp sport {BROKER_PORT} meta length > 1500")
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "acks": 1, "log_level": 0})
    producer.produce("large", os.urandom(100_000))
    assert producer.flush(60) == 0
    until(lambda: "MTU" in cluster.server_log(follower), 180, "the follower's log points at the MTU")
    until(lambda: "MTU" in cluster.run_ottla("doctor").stdout, 60, "the doctor points at the MTU")


def idle_connections(cluster: NamedCluster) -> None:
    """A load balancer forgets a connection that is silent for minutes."""

    def are_probed(node: int) -> bool:
        lines = cluster.idle_sockets(node)
        return bool(lines) and all(re.search(r"keepalive,(1min,|[\d.]+(sec|ms))", line) for line in lines)

    for node in cluster.nodes:
        until(partial(are_probed, node), 30, f"every connection of node {node + 1} is probed within a minute")


FAULTS: dict[str, Callable[[NamedCluster], None]] = {
    fault.__name__.replace("_", "-"): fault
    for fault in [idle_connections, proxies_restart, all_name_servers_down, first_name_server_down, silent_first_address, voter_returns_before_its_name, mtu_black_hole]
}


def main(names: list[str]) -> bool:
    def inject(run: Run) -> None:
        for name in names:
            began = time.monotonic()
            FAULTS[name](cluster)
            cluster.heal()
            wait_for_recovery(run)
            print(f"{name}: survived, and recovered after {time.monotonic() - began:.0f} s", flush=True)

    with NamedCluster() as cluster:
        anomalies = run_workloads(cluster, inject)
        cluster.keep = bool(anomalies)
    print("\n".join(anomalies) or "no anomaly")
    return not anomalies


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("faults", nargs="*", metavar="FAULT", help=", ".join(FAULTS))
    chosen = parser.parse_args().faults or list(FAULTS)
    if not set(chosen) <= set(FAULTS):
        parser.error(f"the faults are: {', '.join(FAULTS)}")
    run_and_exit(partial(main, chosen))
