"""Runs one node with the memory budget of a 256 MiB container through a mixed life, twice, with a restart in between.

All activities run at the same time. Each must finish its work, and the node's anonymous memory must stay below 80 % of the container.
"""

import json
import os
import re
import subprocess
import threading
import time
import urllib.request
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

from tests.support.nodes import OTTLA, Cluster, run_and_exit, until
from tests.support.ports import free_ports

CONTAINER_MIB = 256
PATIENCE_S = 400
PARTITIONS, BACKLOG_RECORDS, RECORD_BYTES = 12, 1200, 100_000
READERS, GROUPS, MEMBERS, SUBSCRIBED_TOPICS = 50, 2, 50, 100
KEYS, KEY_ROUNDS, ROWS, SCHEMAS = 100_000, 15, 100_000, 200
SMALL_SEGMENTS = {"segment.bytes": 4 << 20, "max.message.bytes": 2 << 20}


class Node(Cluster):
    def __init__(self) -> None:
        super().__init__()
        self.tls_port, self.console_port, self.registry_port, self.metrics_port, table_port = free_ports(5)
        subprocess.run([OTTLA, "tls", "dev-certs", self.dir / "certificates"], check=True, capture_output=True)
        (self.dir / "bucket").mkdir()
        self.config = {
            # The default in such a container.
            "ottla.memory.budget.bytes": CONTAINER_MIB // 4 << 20,
            "listeners": f"{self.properties(0)['listeners']},SSL://localhost:{self.tls_port}",
            "ssl.keystore.location": self.dir / "certificates/node.pem",
            "ssl.truststore.location": self.dir / "certificates/ca.pem",
            "ottla.console.listener": f"127.0.0.1:{self.console_port}",
            "ottla.registry.listener": f"127.0.0.1:{self.registry_port}",
            "ottla.metrics.listener": f"127.0.0.1:{self.metrics_port}",
            "ottla.table.listener": f"127.0.0.1:{table_port}",
            "remote.log.storage.system.enable": "true",
            "ottla.remote.storage": f"file://{self.dir}/bucket",
            **dict.fromkeys(["remote.log.manager.task.interval.ms", "log.retention.check.interval.ms", "log.cleaner.backoff.ms"], 1000),
            "log.initial.task.delay.ms": 0,
            "group.initial.rebalance.delay.ms": 3000,
        }
        self.peak_mib = 0

    def client(self, more: dict[str, Any]) -> dict[str, Any]:
        tls = {"security.protocol": "SSL", "ssl.ca.location": str(self.dir / "certificates/ca.pem")}
        return {"bootstrap.servers": f"localhost:{self.tls_port}", "log_level": 0, **tls, **more}

    def local_bytes(self, topic: str) -> int:
        total = 0
        for path in self.log_dir(0).glob(f"{topic}-*/*.log"):
            with suppress(FileNotFoundError):
                total += path.stat().st_size
        return total

    def watch_memory(self) -> None:
        while True:
            with suppress(OSError):
                if found := re.search(r"RssAnon:\s+(\d+)", Path(f"/proc/{self.processes[0].pid}/status").read_text()):
                    self.peak_mib = max(self.peak_mib, int(found[1]) >> 10)
            time.sleep(0.02)


def http(port: int, path: str, body: object = None) -> bytes:
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", data, {"Content-Type": "application/json"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=PATIENCE_S) as response:
        return bytes(response.read())


def write(node: Node, topic: str, count: int, record: Callable[[int], tuple[bytes | None, bytes]], partitions: int = 1) -> None:
    errors: list[object] = []
    settings = {"batch.size": 1_000_000, "batch.num.messages": 100_000, "linger.ms": 200, "queue.buffering.max.messages": count, "delivery.report.only.error": True}
    producer = Producer(node.client({**settings, "on_delivery": lambda error, _: errors.append(error)}))
    for number in range(count):
        key, value = record(number)
        producer.produce(topic, value, key, partition=number % partitions)
    assert producer.flush(PATIENCE_S) == 0 and not errors, errors[:3]


def write_large_batches(node: Node, topic: str) -> None:
    value = os.urandom(RECORD_BYTES)
    write(node, topic, BACKLOG_RECORDS, lambda _: (None, value), PARTITIONS)


def read_backlog(node: Node, topic: str, number: int) -> None:
    """Reads two partitions from their beginning."""
    consumer = Consumer(node.client({"group.id": "unused", "enable.auto.commit": False, "queued.max.messages.kbytes": 8000}))
    consumer.assign([TopicPartition(topic, (number + step) % PARTITIONS, OFFSET_BEGINNING) for step in range(2)])
    unread = {((number + step) % PARTITIONS, offset) for step in range(2) for offset in range(BACKLOG_RECORDS // PARTITIONS)}

    def has_read_all() -> bool:
        unread.difference_update((record.partition(), record.offset()) for record in consumer.consume(50, 0.5))
        return not unread

    until(has_read_all, PATIENCE_S, f"reader {number} has read {topic}")
    consumer.close()


def run_group(node: Node, group: str, topics: list[str]) -> None:
    members = [Consumer(node.client({"group.id": group, "partition.assignment.strategy": "roundrobin"})) for _ in range(MEMBERS)]
    for member in members:
        member.subscribe(topics)

    def is_balanced() -> bool:
        for member in members:
            member.poll(0)
        return all(len(member.assignment()) == len(topics) // MEMBERS for member in members)

    until(is_balanced, PATIENCE_S, f"every member of {group} has its partitions")
    with ThreadPoolExecutor(MEMBERS) as pool:
        list(pool.map(lambda member: member.close(), members))


def compact(node: Node) -> None:
    write(node, "keys", KEYS * KEY_ROUNDS, lambda number: (b"%d" % (number % KEYS), b"value"))
    until(lambda: node.local_bytes("keys") < 12 << 20, PATIENCE_S, "the topic is compacted")


def fill_table(node: Node, lives: int) -> None:
    write(node, "rows", ROWS, lambda number: (None, json.dumps({"id": number, "note": f"note {number}" * 10}).encode()))
    if lives == 1:
        enabled = node.run_ottla("table", "enable", "rows", "--timeout", "5m")
        assert enabled.returncode == 0, enabled.stderr
    until(lambda: f"{lives * ROWS:,} rows" in node.run_ottla("table", "flush", "rows").stdout, PATIENCE_S, "the table has all rows")


def register_schemas(node: Node, lives: int) -> None:
    for number in range(SCHEMAS):
        schema = {"type": "record", "name": f"r{lives}_{number}", "fields": [{"name": f"f{field}", "type": "long"} for field in range(100)]}
        assert b"id" in http(node.registry_port, f"/subjects/s{lives}-{number}/versions", {"schema": json.dumps(schema)})


def browse(node: Node) -> None:
    for _ in range(5):
        for path in ["topics", "groups", "topics/local/messages?limit=20", "topics/tiered/messages?limit=20"]:
            assert json.loads(http(node.console_port, f"/api/{path}"))
        assert http(node.metrics_port, "/metrics")


def live(node: Node, lives: int, topics: list[str]) -> None:
    with ThreadPoolExecutor(READERS + GROUPS + 6) as pool:
        work = [
            *(pool.submit(read_backlog, node, ["local", "tiered"][number // PARTITIONS % 2], number) for number in range(READERS)),
            *(pool.submit(run_group, node, f"group-{number}", topics) for number in range(GROUPS)),
            *(pool.submit(write_large_batches, node, topic) for topic in ["local", "tiered"]),
            pool.submit(compact, node),
            pool.submit(fill_table, node, lives),
            pool.submit(register_schemas, node, lives),
            pool.submit(browse, node),
        ]
        for each in work:
            each.result()


def main() -> bool:
    with Node() as node:
        threading.Thread(target=node.watch_memory, daemon=True).start()
        topics = [f"company.team.events.topic-{number:05}" for number in range(SUBSCRIBED_TOPICS)]
        for topic in ["rows", *topics]:
            node.create_topic(topic, [[0]])
        node.create_topic("keys", [[0]], {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0.1, **SMALL_SEGMENTS})
        node.create_topic("local", [[0]] * PARTITIONS)
        node.create_topic("tiered", [[0]] * PARTITIONS, {"remote.storage.enable": "true", "local.retention.bytes": 1, **SMALL_SEGMENTS})
        for topic in ["local", "tiered"]:
            write_large_batches(node, topic)
        until(lambda: len(list(node.log_dir(0).glob("tiered-*/*.log"))) == PARTITIONS, PATIENCE_S, "the backlog is in the bucket")
        for lives in (1, 2):
            began = time.monotonic()
            live(node, lives, topics)
            print(f"life {lives} took {time.monotonic() - began:.0f} s; the anonymous memory has peaked at {node.peak_mib} MiB", flush=True)
            node.kill()
            node.start()
        return 0 < node.peak_mib < CONTAINER_MIB * 0.8


if __name__ == "__main__":
    run_and_exit(main)
