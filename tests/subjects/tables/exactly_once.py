"""Writes transactions with changing schemas to three nodes, while the tables' owners are killed and frozen and responses are lost.

An append table must then equal what a `read_committed` consumer returns, and an upsert table what `latest` does in `ottla sql`.
"""

import argparse
import contextlib
import itertools
import random
import signal
import threading
import time

from confluent_kafka import KafkaException, Producer
from confluent_kafka.schema_registry.avro import AvroDeserializer

from tests.support.nodes import read_all, until

from .lake import Lake, assert_same, place
from .servers import LossyProxy, rest_catalog, s3_store
from .values import avro, context, record

PARTITIONS, KEYS = 3, 40
TOPICS = {"events": "append", "state": "upsert"}
FAST_FAILOVER: dict[str, object] = {"broker.session.timeout.ms": 2000, "broker.heartbeat.interval.ms": 400, "replica.lag.time.max.ms": 3000}


def write_transactions(lake: Lake, stop: threading.Event, evolved: threading.Event) -> None:
    """Sets `evolved` once a record of the second schema version is committed."""
    rng, numbers = random.Random(1), itertools.count()
    versions = [record(("n", "int")), record(("n", "long"), ("text", {"type": "string", "default": "", "aliases": []}))]
    encoders = [avro(lake, "events", version) for version in versions]
    for encode in encoders:
        encode({"n": 0, "text": ""})
    while not stop.is_set():
        producer = Producer({"bootstrap.servers": lake.bootstrap, "transactional.id": "writer", "log_level": 0, "transaction.timeout.ms": 10_000})
        with contextlib.suppress(KafkaException):
            producer.init_transactions(20)
            while not stop.wait(0.05):
                producer.begin_transaction()
                has_text = False
                for number in itertools.islice(numbers, rng.randint(1, 8)):
                    version = rng.randrange(1 + (number > 200))
                    value = None if rng.random() < 0.1 else encoders[version]({"n": number, "text": f"t{number}"})
                    has_text |= version == 1 and value is not None
                    for topic in TOPICS:
                        producer.produce(topic, value, str(rng.randrange(KEYS)))
                producer.flush(10)
                if rng.random() < 0.25:
                    producer.abort_transaction(10)
                    continue
                producer.commit_transaction(10)
                if has_text:
                    evolved.set()
    # Ends a transaction whose outcome the last producer did not learn.
    Producer({"bootstrap.servers": lake.bootstrap, "transactional.id": "writer", "log_level": 0}).init_transactions(60)


def await_commit(lake: Lake, table: str, other_than: int | None = None) -> int:
    """Waits for a commit, by another owner if one is given. Returns the owner's node."""
    everyone, first = lake.brokers, None

    def has_committed() -> list[int] | None:
        nonlocal first
        with contextlib.suppress(AssertionError):
            report = lake.report(table)
            if report["owner"] and report["owner"] - 1 != other_than:
                first = first or report["offsets"]
                return [report["owner"] - 1] if report["offsets"] != first else None
        return None

    lake.brokers = [node for node in everyone if node != other_than]
    try:
        return until(has_committed, 120, f"{table} commits")[0]
    finally:
        lake.brokers = everyone


def strike(lake: Lake, table: str, is_freeze: bool) -> None:
    owner = await_commit(lake, table)
    time.sleep(random.random() / 2)
    if is_freeze:
        lake.processes[owner].send_signal(signal.SIGSTOP)
    else:
        lake.kill(owner)
    await_commit(lake, table, other_than=owner)
    if is_freeze:
        lake.processes[owner].send_signal(signal.SIGCONT)
    else:
        lake.start(owner)
    until(lake.is_in_sync, 120, "the owner is back")


def check(lake: Lake) -> None:
    decode, rows = AvroDeserializer(lake.registry()), lake.flushed_rows("events")
    records = sorted(read_all(lake.bootstrap, "events", PARTITIONS).items())
    expected = [(at, key, {"n": None, "text": None} | (decode(value, context("events")) or {})) for at, (key, value) in records]
    assert_same([(place(row), row["_kafka_key"], {"n": row["n"], "text": row["text"]}) for row in rows], expected, "events")
    latest = lake.ottla("sql", "select _partition, _offset, n from latest(state)", "--committed", "-o", "csv")
    by_key = sorted(tuple(map(int, line.split(","))) for line in latest.splitlines()[1:])
    assert_same([(*place(row), row["n"]) for row in lake.flushed_rows("state")], by_key, "state")
    for table, count in [("events", len(rows)), ("state", len(by_key))]:
        report = lake.report(table)
        assert (report["rows"], report["invalid_records"], report["lost_offsets"]) == (count, 0, 0) and count > 0 and report["files"] < 30, report
        print(f"{table}: {count} rows in {report['files']} files, after {lake.catalog().load_table(f'ottla.{table}').properties['ottla.commit']} commits")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seaweedfs", action="store_true", help="instead of moto; needs micromamba")
    parser.add_argument("--external", action="store_true", help="use Iceberg's reference catalog; needs java and mvn")
    parser.add_argument("--rounds", type=int, default=1, help="of a kill and a freeze")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        port = stack.enter_context(s3_store(options.seaweedfs))
        proxies = [LossyProxy(port)]
        config = FAST_FAILOVER | {"ottla.table.storage": f"s3://lake/tables?region=us-east-1&allow_http=true&endpoint={proxies[0].url}"}
        if options.external:
            proxies.append(LossyProxy(stack.enter_context(rest_catalog(f"http://127.0.0.1:{port}"))))
            config |= {"ottla.table.catalog.uri": proxies[1].url, "ottla.table.catalog.credential": "ottla:secret"}
        lake = stack.enter_context(Lake(3, config))
        for topic, mode in TOPICS.items():
            lake.ottla("topic", "create", topic, "-n", str(PARTITIONS))
            lake.ottla("table", "enable", topic, f"mode={mode}", "commit.ms=400", "snapshot.retention.ms=8000")
        writer = threading.Thread(target=write_transactions, args=(lake, stop := threading.Event(), evolved := threading.Event()), daemon=True)
        writer.start()
        for proxy in proxies:
            proxy.loss = 0.15
        for round in range(options.rounds):
            for is_freeze, table in enumerate(sorted(TOPICS, reverse=round % 2 == 0)):
                strike(lake, table, bool(is_freeze))
        assert evolved.wait(120), "no record of the second schema version is committed"
        stop.set()
        writer.join()
        for proxy in proxies:
            assert proxy.lost > 0
            proxy.loss = 0
        check(lake)
        assert not options.external or any(each.startswith("Bearer ") for each in proxies[1].authorizations)
        lake.ottla("table", "drop", "state", "--yes")
        assert not lake.catalog().table_exists("ottla.state")


if __name__ == "__main__":
    main()
