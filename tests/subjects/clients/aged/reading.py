"""Checks how one client reads the aged logs."""

import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from itertools import zip_longest

from tests.support.nodes import IS_KAFKA

from .broker import EARLIEST, GROUP, LATEST, Broker
from .clients import UNCOMMITTED, Client
from .logs import Log, table
from .programs import Consumer, Programs
from .writer import Record, Writer, record_at


@dataclass
class Read:
    """One consumer's read of one topic."""

    consumer: Consumer
    topic: str
    expected: list[Record]
    end: int

    @property
    def key(self) -> tuple[str, str]:
        return self.consumer.name, self.topic

    def __str__(self) -> str:
        offset = self.consumer.offsets[self.topic]
        return f"{self.topic} from {'the start' if offset == EARLIEST else offset}, {self.consumer.isolation}"


def plan_consumers(client: Client, logs: list[Log]) -> Iterator[Consumer]:
    """Yields consumers such that the nth of an isolation level reads every topic from its nth start offset."""
    starts = [log.start_offsets() if client.seeks else [EARLIEST] for log in logs]
    for isolation in client.isolations:
        for number, offsets in enumerate(zip_longest(*starts)):
            yield Consumer(f"{isolation}-{number}", isolation, {log.topic: offset for log, offset in zip(logs, offsets) if offset is not None})


def plan_read(client: Client, consumer: Consumer, log: Log) -> Read:
    with_aborted = client.ignores_transactions or consumer.isolation == UNCOMMITTED
    records = log.records(consumer.offsets[log.topic], with_aborted, with_markers=client.ignores_transactions)
    return Read(consumer, log.topic, table(records) if client.kind == "table" else records, log.end)


def unfinished_reads(client: Client, reads: list[Read], programs: Programs) -> Iterator[str]:
    """Describes the reads that have not reached the end, and fails if any has a wrong record."""
    programs.collect()
    wrong = []
    for read in reads:
        got = programs.records[read.key]
        if client.kind == "log":
            unexpected = [record for record, expected in zip_longest(got, read.expected[: len(got)]) if record != expected]
        else:
            unexpected = list(Counter(got) - Counter(read.expected))
        if unexpected:
            wrong.append(f"{read}: unexpected, repeated or premature record {unexpected[0].key!r} at offset {unexpected[0].offset}")
        elif len(got) < len(read.expected):
            yield f"{read}: got {len(got)} of {len(read.expected)} records"
        elif client.has_position and (position := programs.positions.get(read.key)) != read.end:
            yield f"{read}: the position is {position}, and the end is {read.end}"
    assert not wrong, "\n".join(wrong)


def unfinished_shares(broker: Broker, reads: list[Read]) -> Iterator[str]:
    """Describes the share groups that have not reached the end, and fails if the broker has delivered anything twice."""
    offsets = broker.metric("kafka_consumergroup_current_offset", "consumergroup", "topic")
    outcomes = broker.metric("ottla_share_group_records_total", "outcome")
    assert not outcomes["redelivered",], f"the broker counts {outcomes['redelivered',]} redeliveries"
    return (f"{read}: the group is at {offsets[read.key]}, and the end is {read.end}" for read in reads if offsets[read.key] != read.end)


def spinning(broker: Broker, client: Client, reads: list[Read]) -> Iterator[str]:
    """Reports more fetches than waiting consumers can send. A slow machine only lowers the count and raises the limit."""
    if client.kind == "share":
        metric = "kafka_network_requestmetrics_requests_total", "request"
        consumers = {"ShareFetch": len(client.isolations)}
    else:
        metric = "kafka_server_brokertopicmetrics_totalfetchrequests_total", "topic"
        consumers = Counter(read.topic for read in reads)
    began, before = time.monotonic(), broker.metric(*metric)
    # Outlast a whole fetch, so that the client also handles the response at its timeout.
    time.sleep(client.fetch_wait_s + 0.5)
    after = broker.metric(*metric)
    assert after, f"the broker does not report {metric[0]}"
    limit = (time.monotonic() - began) / client.fetch_wait_s + 2
    return (f"{label}: consumers spin at the end" for label, count in consumers.items() if after[label,] - before[label,] > count * limit)


def wait_for_none(problems: Callable[[], Iterator[str]], stall_s: float) -> None:
    """Polls until there are no problems, and fails if no new state has appeared for `stall_s`."""
    first_seen: dict[str, float] = {}
    while current := "\n".join(problems()):
        assert time.monotonic() - first_seen.setdefault(current, time.monotonic()) < stall_s, current
        time.sleep(0.2)


def check(broker: Broker, client: Client, logs: list[Log], stall_s: float) -> str:
    """Has the client read to the end, wait, and get one more record. Returns a summary."""
    logs = [log for log in logs if log.topic not in client.unreadable_topics]
    for log in logs:
        assert (broker.offset(log.topic, EARLIEST), broker.offset(log.topic, LATEST)) == (log.start, log.end), f"{log.topic} has other offsets"
    broker.wait_for_group_coordinator()
    consumers = list(plan_consumers(client, logs))
    reads = [plan_read(client, consumer, log) for log in logs for consumer in consumers if log.topic in consumer.offsets]
    if client.kind == "share":
        for consumer in consumers:
            # Committed records are the default.
            isolation = {} if consumer.isolation == "read_committed" else {"share.isolation.level": consumer.isolation}
            broker.configure(GROUP, consumer.name, {"share.auto.offset.reset": "earliest", **isolation})
    with ExitStack() as stack:
        programs = Programs(list(client.launch(broker, consumers)), broker.dir, stack)
        wait_for_none(lambda: unfinished_reads(client, reads, programs), stall_s)
        if not IS_KAFKA:
            if client.kind == "share":
                wait_for_none(lambda: unfinished_shares(broker, reads), stall_s)
            wait_for_none(lambda: spinning(broker, client, reads), stall_s)
        for log in logs:
            Writer(broker, log.topic).send(["late"])
        for read in reads:
            read.expected.append(record_at(read.end, "late"))
            read.end += 1
        wait_for_none(lambda: unfinished_reads(client, reads, programs), stall_s)
    return f"{len(reads)} reads, {sum(len(read.expected) for read in reads)} records"
