"""Stops the leader of a busy partition with two replicas and min.insync.replicas=2. The other replica cannot commit its last records, and
consumers must still read the committed ones."""

import threading

from confluent_kafka import Consumer, Producer, TopicPartition

from tests.support.nodes import Cluster, read_all, run_and_exit, until, write_one_by_one


def high_watermark(bootstrap: str, topic: str) -> int:
    with Consumer({"bootstrap.servers": bootstrap, "group.id": "reader", "log_level": 0}) as consumer:
        return consumer.get_watermark_offsets(TopicPartition(topic, 0), 60)[1]


def main() -> None:
    # A wait for the end would last this long.
    with Cluster(3, 0, {"replica.lag.time.max.ms": 3_600_000}) as cluster:
        cluster.create_topic("orders", [[2, 1]])
        committed = write_one_by_one(cluster.bootstrap, "orders", 20)
        producer, stopped = Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0, "linger.ms": 0}), threading.Event()

        def write() -> None:
            while not stopped.wait(0.002):
                producer.produce("orders", b"x")

        threading.Thread(target=write, daemon=True).start()
        until(lambda: high_watermark(cluster.bootstrap, "orders") > 200, 60, "the partition is busy")
        cluster.stop(2)
        stopped.set()
        assert committed.items() <= read_all(cluster.bootstrap, "orders", 1).items()


if __name__ == "__main__":
    run_and_exit(main)
