"""Incidents of consumers. Each checks the cause and the culprit, carries out the remedy, and sees the finding go."""

import itertools
import json
import re
import threading
import time
from contextlib import ExitStack
from typing import Any

from confluent_kafka import Producer

from tests.support.nodes import until

from .stage import OLD_S, TIMEOUT_S, Finding, Stage, ago, old


def skip(stage: Stage, group: str, finding: Finding) -> None:
    """Finds the bad record in the range that the doctor shows, as an operator would, and skips it."""
    show, seek = finding.commands[:2]
    records = [json.loads(line) for line in stage.shell(f"{show} -o json").splitlines()]
    offset = next(record["offset"] for record in records if record["value"] == "poison")
    stage.await_group(group, lambda it: not it["members"])
    stage.shell(f"{seek.replace('OFFSET', str(offset + 1))} --yes")


def poison_in_one_partition(stage: Stage) -> None:
    stage.create("orders", partitions=4)
    stage.fill("orders", ["x", "poison"], partition=2)
    with stage.producing("shop", "orders"):
        with stage.consuming("invoicer", "billing", "orders"):
            found = stage.expect("Group billing is stuck", r"offset 1 of orders-2\. Client invoicer \(127.0.0.1\)")
            worst = stage.group("billing")["offsets"][0]
            assert (worst["partition"], worst["progress"]) == (2, "stuck")
        skip(stage, "billing", found)
        with stage.consuming("invoicer", "billing", "orders"):
            stage.expect_gone("Group billing")


def poison_in_java(stage: Stage, name: str, values: list[str], cause: str) -> None:
    stage.create(name)
    stage.fill(name, values)
    with stage.producing("shop", name):
        with stage.java(name):
            found = stage.expect(f"Group {name} {cause}", f"Client consumer-{name}-1 ")
        skip(stage, name, found)
        with stage.consuming("repaired", name, name):
            stage.await_group(name, lambda it: it["lag"] < 5)
            stage.expect_gone(f"Group {name}")


def poison_for_the_whole_group(stage: Stage) -> None:
    poison_in_java(stage, "returns", ["x", "poison"], "is stuck at offset 1 of returns-0")


def poison_before_any_commit(stage: Stage) -> None:
    poison_in_java(stage, "parcels", ["poison"], "has never committed in parcels-0")


def poison_that_stops_the_other_partitions(stage: Stage) -> None:
    """The consumer leaves out one partition, and later hangs. Its other partition then has the larger backlog."""
    stage.create("claims", partitions=2)
    stage.fill("claims", ["x", "poison"], partition=1)
    turns = itertools.cycle([0, 0, 0, 1])
    may_work = threading.Event()
    may_work.set()
    settings: dict[str, Any] = {"max_poll_interval_ms": 900_000, "queued_min_messages": 1}
    with stage.producing("broker", "claims", lambda: old() | {"partition": next(turns)}, 0.5):
        with stage.consuming("adjuster", "adjusting", "claims", lambda _: may_work.wait(2 * TIMEOUT_S), **settings):
            try:
                stage.expect("Group adjusting is stuck", "offset 1 of claims-1")
                may_work.clear()
                found = stage.expect("Group adjusting is stuck", "offset 1 of claims-1", "stopped first")
                assert len(stage.matching("Group adjusting")) == 1
            finally:
                may_work.set()
        skip(stage, "adjusting", found)
        with stage.consuming("adjuster", "adjusting", "claims"):
            stage.expect_gone("Group adjusting")


def added_partitions(stage: Stage) -> None:
    """The consumer does not refresh its metadata, which is kafka-go's default."""
    stage.create("stock")
    stage.fill("stock", ["x"], age_s=0)
    stage.shell("ottla config set group:warehouse ottla.group.expected.delay.ms=1000")
    with stage.consuming("picker", "warehouse", "stock", topic_metadata_refresh_interval_ms=3_600_000):
        stage.await_group("warehouse", lambda it: it["lag"] == 0 and bool(it["offsets"]))
        stage.shell("ottla topic add-partitions stock --to 3 --yes; echo x | ottla produce stock --partition 2")
        stage.expect("Group warehouse has assigned stock-2 to none of its members", "1 record")
        assert stage.group("warehouse")["lag"] == 1
    with stage.consuming("picker", "warehouse", "stock"):
        stage.expect_gone("Group warehouse")


def dead_consumer(stage: Stage) -> None:
    stage.create("mail")
    with stage.producing("shop", "mail", old):
        with stage.java("mail"):
            stage.await_group("mail", lambda it: it["lag"] == 0 and bool(it["offsets"]))
        assert not stage.expect("Group mail .* has no members", "consumer-mail-1 .* session timeout").commands
        with stage.consuming("mailer", "mail", "mail"):
            stage.expect_gone("Group mail")


def slow_consumer(stage: Stage) -> None:
    stage.create("videos", partitions=2)
    turns = itertools.cycle([0, 1])
    with stage.producing("camera", "videos", lambda: old() | {"partition": next(turns)}, 1):
        with stage.consuming("encoder", "encoding", "videos", lambda _: time.sleep(10)):
            found = stage.expect("Group encoding .* behind", "Client encoder .* reads")
            assert "READS/S" in stage.shell(found.commands[0])
        with stage.consuming("encoder", "encoding", "videos"):
            stage.expect_gone("Group encoding")


def hot_partition(stage: Stage) -> None:
    stage.create("clicks", partitions=4)
    stage.fill("clicks", ["x"] * 70, partition=1)
    with stage.producing("site", "clicks", lambda: old() | {"partition": 1}, 1), stage.consuming("counter", "counting", "clicks", lambda _: time.sleep(3)):
        assert "cannot help" in stage.expect("Group counting .* behind on clicks-1", "hot partition", "counter").remedy
    with stage.producing("site", "clicks"), stage.consuming("counter", "counting", "clicks"):
        stage.expect_gone("Group counting")


def records_about_to_expire(stage: Stage) -> None:
    stage.create("scans", "retention.ms=21600000")
    stage.fill("scans", ["x"] * 500, age_s=5 * 3600)
    stage.staged.append("Group archiving .* behind")
    with stage.producing("scanner", "scans", pause_s=1), stage.consuming("archiver", "archiving", "scans", lambda _: time.sleep(3)):
        stage.shell(stage.expect("Group archiving may lose records of scans-0", r"in 5\dm", "archiver").commands[0] + " --yes")
        stage.expect_gone("Group archiving may lose")
    with stage.consuming("archiver", "archiving", "scans"):
        stage.expect_gone("Group archiving")


def records_expired_unread(stage: Stage) -> None:
    """No remedy brings the records back, so this finding stays."""
    stage.create("quotes")
    stage.fill("quotes", ["x"] * 1010)
    stage.shell("ottla group seek pricing --topic quotes --to 10 --yes; ottla config set topic:quotes retention.ms=600000 --yes")
    stage.expect("Group pricing lost", "1,000 records of quotes-0")
    with stage.producing("market", "quotes"), stage.consuming("pricer", "pricing", "quotes"):
        stage.expect("Group pricing lost", "1,000 records", "pricer .* has skipped")


def abandoned_transaction(stage: Stage) -> None:
    stage.create("ledger")
    stage.fill("ledger", ["x"])
    producer = Producer(stage.settings("sink", transactional_id="sink-7", transaction_timeout_ms=900_000))
    producer.init_transactions(TIMEOUT_S)
    producer.begin_transaction()
    producer.produce("ledger", "x", timestamp=ago(660))
    assert producer.flush(TIMEOUT_S) == 0
    with stage.producing("bank", "ledger"), stage.consuming("reporter", "reports", "ledger"):
        found = stage.expect("Group reports has waited", r"ledger-0 for transaction sink-7 of client sink \(")
        # Its producer is connected, and within its timeout.
        assert found.severity == "note" and "terminate" not in found.remedy and "sink-7" in stage.shell(found.commands[0])
        # Unlike close(), this leaves the transaction open.
        del producer
        assert stage.expect("Group reports has waited", "not connected").severity == "warning"
        Producer(stage.settings("sink", transactional_id="sink-7")).init_transactions(TIMEOUT_S)
        stage.expect_gone("Group reports")


def rebalance_storm(stage: Stage) -> None:
    stage.create("pages", partitions=2)
    protocols: dict[str, dict[str, Any]] = {"search": {"session_timeout_ms": 6000, "heartbeat_interval_ms": 1000}, "search-848": {"group_protocol": "consumer"}}
    with stage.producing("crawler", "pages", pause_s=1), ExitStack() as running:
        with ExitStack() as faulty:
            for group, settings in protocols.items():
                running.enter_context(stage.consuming("indexer-1", group, "pages", **settings))
                faulty.enter_context(stage.consuming("indexer-2", group, "pages", lambda _: time.sleep(8), max_poll_interval_ms=6000, **settings))
            for group in protocols:
                assert "max.poll.interval.ms" in stage.expect(f"Group {group} keeps rebalancing", "Client indexer-2").remedy
        for group, settings in protocols.items():
            running.enter_context(stage.consuming("indexer-2", group, "pages", lambda _: time.sleep(8), **settings))
        stage.expect_gone("Group search")


def mismatched_assignor(stage: Stage) -> None:
    stage.create("tickets", partitions=2)
    with stage.consuming("desk-1", "support", "tickets"):
        stage.await_group("support", lambda it: bool(it["members"]))
        with stage.consuming("desk-2", "support", "tickets", partition_assignment_strategy="cooperative-sticky"):
            assert "partition.assignment.strategy" in stage.expect("Group support refused client desk-2").remedy
        with stage.consuming("desk-2", "support", "tickets"):
            stage.expect_gone("Group support")


def poison_after_a_transaction(stage: Stage) -> None:
    """The committed offset is that of a marker."""
    stage.create("refunds")
    producer = Producer(stage.settings("till", transactional_id="till"))
    producer.init_transactions(TIMEOUT_S)
    for values in (["first"], ["poison", "last"]):
        producer.begin_transaction()
        for value in values:
            producer.produce("refunds", value, timestamp=ago(OLD_S))
        producer.commit_transaction(TIMEOUT_S)
    with stage.consuming("refunder", "refunding", "refunds"):
        found = stage.expect("Group refunding waits at offset 2 of refunds-0", "Client refunder", "has 2 records uncommitted")
    skip(stage, "refunding", found)
    read: list[bytes | None] = []
    with stage.consuming("refunder", "refunding", "refunds", lambda record: read.append(record.value())):
        stage.expect_gone("Group refunding")
        until(lambda: read, TIMEOUT_S, "a record")
    assert read == [b"last"], read


def declared_delay(stage: Stage) -> None:
    """A sink reads on, and commits rarely."""
    stage.create("archive")
    stage.fill("archive", ["x"] * 5)
    stage.shell("ottla group seek sink --topic archive --to 1 --yes")
    with stage.producing("shop", "archive"), stage.consuming("file-sink", "sink", "archive", enable_auto_commit=False):
        found = stage.expect("Group sink waits", "Client file-sink .* reads on")
        assert found.severity == "note" and not found.commands
        (advice,) = re.findall(r"`(ottla config set group:GROUP .*?)`", stage.cluster.run_ottla("doctor").stdout)
        stage.shell(advice.replace("GROUP", "sink").replace("DELAY", "3600000"))
        stage.expect_gone("Group sink")
    stage.shell("ottla config set group:sink ottla.group.expected.delay.ms=-1")


def blocked_rebalance(stage: Stage) -> None:
    stage.create("reviews", partitions=2)
    stage.fill("reviews", ["x"], age_s=0)
    has_begun, may_finish = threading.Event(), threading.Event()

    def hang(_: object) -> None:
        has_begun.set()
        may_finish.wait(TIMEOUT_S)

    with stage.consuming("moderator-1", "moderation", "reviews", hang):
        assert has_begun.wait(TIMEOUT_S)
        with stage.consuming("moderator-2", "moderation", "reviews"):
            stage.expect("Group moderation has been rebalancing", "waits for client moderator-1 ")
            may_finish.set()
            stage.expect_gone("Group moderation")
            assert any(event["event"] == "rebalanced" and (event["duration_ms"] or 0) >= 60_000 for event in stage.group("moderation")["timeline"])


INCIDENTS = [
    poison_in_one_partition,
    poison_for_the_whole_group,
    poison_before_any_commit,
    poison_that_stops_the_other_partitions,
    added_partitions,
    dead_consumer,
    slow_consumer,
    hot_partition,
    records_about_to_expire,
    records_expired_unread,
    abandoned_transaction,
    rebalance_storm,
    mismatched_assignor,
    poison_after_a_transaction,
    declared_delay,
    blocked_rebalance,
]
