"""Takes the topics through restarts, compaction, expiry, trimming and tiering."""

from concurrent.futures import ThreadPoolExecutor

from tests.support.nodes import IS_KAFKA, until

from .broker import TIMEOUT_S, TOPIC, Broker
from .logs import Log
from .segments import local_segments, read_log
from .topics import TOPICS, Topic
from .writer import CODECS, Writer

EPOCHS = 4
NEVER = 2**63 - 1
FAST_AGING = {
    "log.cleaner.backoff.ms": 100,
    "log.initial.task.delay.ms": 100,
    "log.retention.check.interval.ms": 100,
    "log.segment.delete.delay.ms": 0,
    "remote.log.manager.task.interval.ms": 100,
}
TOPIC_CONFIG = {"internal.segment.bytes": 2048, "segment.index.bytes": 1024, "min.cleanable.dirty.ratio": 0, "retention.ms": -1}
CLEANER_PAUSED = {"min.compaction.lag.ms": 86_400_000, "max.compaction.lag.ms": NEVER}


def wait_until_removed(writer: Writer, offset: int) -> None:
    def is_removed() -> bool:
        batches = read_log(writer.broker, writer.topic)
        return bool(batches) and batches[-1].last >= offset and all(record.offset != offset for batch in batches for record in batch.records)

    until(is_removed, TIMEOUT_S, f"compaction removes offset {offset} of {writer.topic}")


def compact(writer: Writer) -> None:
    """Has the cleaner pass over all records so far. Two batches of this size do not fit in one segment."""
    first = writer.end
    for _ in range(2):
        writer.send(["filler"] * 8)
    writer.broker.configure(TOPIC, writer.topic, {"min.compaction.lag.ms": 0})
    wait_until_removed(writer, first)
    writer.broker.configure(TOPIC, writer.topic, CLEANER_PAUSED)


def age_topic(topic: Topic, writer: Writer) -> int:
    """Returns the log start offset."""
    broker, start = writer.broker, 0
    if topic.is_compacted:
        compact(writer)
    if topic.write_end:
        # A marker gets its delete horizon one pass after its records are removed, and expires in the pass after that.
        compact(writer)
        compact(writer)
        # This tombstone shares a segment with the last batch, so its removal shows that the last batch has expired too.
        witness = writer.end
        writer.send(["filler"], tombstones=["filler"])
        topic.write_end(writer)
        # Apache Kafka expires nothing in an idle log.
        if not IS_KAFKA:
            if not topic.keeps_last_record:
                # Releases up to 0.3 refuse the setting, and always erase. `verify_coverage` checks the outcome.
                broker.run_ottla("config", "set", f"topic:{topic.name}", "ottla.erase.last.tombstone=true")
            broker.configure(TOPIC, topic.name, {"min.compaction.lag.ms": 0, "max.compaction.lag.ms": 100})
            wait_until_removed(writer, witness)
            broker.configure(TOPIC, topic.name, CLEANER_PAUSED)
    if topic.is_tiered and not IS_KAFKA:
        broker.configure(TOPIC, topic.name, {"cleanup.policy": "delete"})
        broker.configure(TOPIC, topic.name, {"remote.storage.enable": "true", "local.retention.bytes": 2048})
        until(lambda: int(local_segments(broker, topic.name)[0].stem) > writer.end // 2, TIMEOUT_S, f"half of {topic.name} is only remote")
    if topic.is_trimmed:
        # The log then starts inside a batch, which belongs to an aborted transaction if there are any.
        start = writer.end // EPOCHS + 1
        broker.trim(topic.name, start)
    return start


def verify_coverage(logs: list[Log]) -> None:
    """Checks that aging has produced the shapes that the test is about."""
    batches = [batch for log in logs for batch in log.batches]
    shortened = [batch for batch in batches if batch.records and batch.records[-1].offset < batch.last]
    assert {batch.codec for batch in shortened} == set(CODECS), "a codec has no shortened batch"
    assert any(batch.has_producer and not batch.records for batch in batches), "no producer's batch was emptied"
    assert len({batch.epoch for batch in batches}) >= EPOCHS, "too few leader epochs"
    assert len({batch.segment for batch in batches}) >= 4 * len(logs), "too few segments"
    if not IS_KAFKA:
        last = {log.topic: log.batches[-1] for log in logs}
        assert not last["tombstone-last"].records and last["shortened-last"] in shortened, "a last tombstone has not expired"
        assert not last["marker-last"].records, "the last marker has not expired"


def age(broker: Broker) -> list[Log]:
    """Builds the topics, and leaves the broker stopped and their compaction paused."""
    for topic in TOPICS:
        config = {**TOPIC_CONFIG, **CLEANER_PAUSED, "cleanup.policy": "compact,delete" if topic.is_compacted else "delete"}
        broker.create_topic(topic.name, [[0]], config | ({"delete.retention.ms": 1} if topic.write_end else {}))
    writers = [Writer(broker, topic.name) for topic in TOPICS]
    with ThreadPoolExecutor(len(TOPICS)) as pool:
        for epoch in range(EPOCHS):
            if epoch:
                broker.stop()
                broker.start()
            list(pool.map(lambda topic, writer: topic.write_epoch(writer), TOPICS, writers))
        starts = list(pool.map(age_topic, TOPICS, writers))
    broker.stop()
    logs = [Log(writer.topic, start, writer.end, read_log(broker, writer.topic), writer.aborted) for writer, start in zip(writers, starts)]
    for topic, writer, log in zip(TOPICS, writers, logs):
        log.verify(writer.produced, topic.is_compacted)
    verify_coverage(logs)
    return logs
