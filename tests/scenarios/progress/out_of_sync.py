"""A forgotten throttle keeps a restarted follower out of the ISR. `ottla doctor` says so until the throttle is removed."""

from tests.support.nodes import Cluster, run_and_exit, until

from .transfers import MB, STALL_S, Backlog, ottla

RATE = "follower.replication.throttled.rate"
LEADER, FOLLOWER = 1, 2


def main() -> None:
    with Cluster(brokers=2, controllers=1) as cluster:

        def doctor() -> str:
            return cluster.run_ottla("doctor").stdout

        cluster.create_topic("orders", [[LEADER, FOLLOWER]], {"follower.replication.throttled.replicas": "*", "min.insync.replicas": 1})
        ottla(cluster, "config", "set", "broker:3", f"{RATE}=1")
        cluster.stop(FOLLOWER)
        Backlog(cluster, "orders", 1, 4 * MB).write(batch_bytes=100_000)
        cluster.start(FOLLOWER)
        until(lambda: "On broker 3, orders-0 is throttled, with a lag of" in " ".join(doctor().split()), STALL_S, "the reason is reported")
        print(doctor())
        ottla(cluster, "config", "set", "broker:3", f"{RATE}={100 * MB}")
        until(lambda: "orders-0" not in doctor(), STALL_S, "the finding is cleared")


if __name__ == "__main__":
    run_and_exit(main)
