"""A forgotten throttle on the leader reduces a move to a trickle. `ottla doctor` reports it until the throttle is removed."""

import time

from tests.support.nodes import Cluster, until

from .transfers import MB, Backlog, ottla

RATE = "leader.replication.throttled.rate"


def main() -> None:
    with Cluster(brokers=2) as cluster:

        def is_reported() -> bool:
            time.sleep(3)
            return "Replica moves to broker 2 are stalled (1): moved-0" in ottla(cluster, "doctor")

        ottla(cluster, "config", "set", "broker:1", f"{RATE}=1")
        cluster.create_topic("moved", [[0]], {"leader.replication.throttled.replicas": "*"})
        Backlog(cluster, "moved", 1, 4 * MB).write(batch_bytes=100_000)
        ottla(cluster, "partition", "move", "moved", "--to", "2", "--yes")
        until(is_reported, 120, "the stall is reported")
        print(ottla(cluster, "doctor"))
        ottla(cluster, "config", "set", "broker:1", f"{RATE}={100 * MB}")
        until(lambda: not is_reported(), 120, "the finding is cleared")


if __name__ == "__main__":
    main()
