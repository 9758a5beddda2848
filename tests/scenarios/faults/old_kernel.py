"""Checks that a node reads all its records, and reports no damage, under a seccomp filter that imitates Linux 5.10."""

from confluent_kafka import Producer

from tests.support.nodes import Cluster, read_all, run_and_exit

from . import seccomp

RECORDS = 100_000


class OldKernel(Cluster):
    def command_prefix(self, node: int) -> list[str]:
        return seccomp.command_prefix("linux-5.10")


def main() -> None:
    with OldKernel() as cluster:
        cluster.create_topic("orders", [cluster.nodes])
        producer = Producer({"bootstrap.servers": cluster.bootstrap, "batch.size": 16384, "log_level": 0})
        for number in range(RECORDS):
            producer.produce("orders", b"%0500d" % number)
        assert producer.flush(120) == 0
        assert len(read_all(cluster.bootstrap, "orders", 1)) == RECORDS
        assert "damaged" not in cluster.server_log(0)


if __name__ == "__main__":
    run_and_exit(main)
