"""Applications that must raise no alarm. They read records with old event times, and run for as long as the incidents."""

import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from confluent_kafka import Consumer, TopicPartition

from .stage import Stage, old, repeating

# Longer than the time for which the doctor waits for a commit.
WATCH_S = 130
CONNECT = """key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
offset.storage.file.filename=connect.offsets
listeners=http://127.0.0.1:0
plugin.discovery=service_load
"""


@contextmanager
def running(stage: Stage) -> Iterator[None]:
    stage.create("events", partitions=2)
    stage.create("events-v2")
    stage.fill("events", ["x"] * 10)
    for group in ["nightly", "migrated"]:
        with stage.consuming(group, group, "events"):
            stage.await_group(group, lambda it: it["lag"] == 0 and bool(it["offsets"]))
    (stage.cluster.dir / "worker.properties").write_text(f"{CONNECT}bootstrap.servers={stage.cluster.bootstrap}\n")
    (stage.cluster.dir / "sink.properties").write_text("name=sink\nconnector.class=FileStreamSink\ntopics=events\nfile=sink.txt\n")
    # Like Flink, it assigns its partitions itself, and commits at checkpoints.
    flink = Consumer(stage.settings("flink", group_id="flink", auto_offset_reset="earliest", auto_commit_interval_ms=60_000))
    flink.assign([TopicPartition("events", partition) for partition in range(2)])
    with (
        stage.producing("sensor", "events", old),
        repeating(lambda: flink.poll(1), 0),
        stage.consuming("cache", "never-commits", "events", enable_auto_commit=False),
        stage.consuming("migrated", "migrated", "events-v2"),
        stage.java("streams"),
        stage.java("connect", "connect-standalone.sh", "worker.properties", "sink.properties"),
    ):
        yield
        for group in ["flink", "streams", "connect-sink"]:
            stage.await_group(group, lambda it: any(row["committed"] for row in it["offsets"]))
        assert not (alarms := stage.false_alarms()), alarms
        rolling_restart(stage)
        time.sleep(WATCH_S)
    flink.close()


def rolling_deploy(stage: Stage) -> None:
    """Replaces six members that share a client id and a host."""
    instances = [ExitStack() for _ in range(6)]
    for pause_s in (0, 8):
        for instance in instances:
            instance.close()
            instance.enter_context(stage.consuming("web", "deployed", "events"))
            time.sleep(pause_s)
    time.sleep(WATCH_S)
    for instance in instances:
        instance.close()
    stage.shell("ottla group delete deployed --yes")


def rolling_restart(stage: Stage) -> None:
    # These are true while a node is down.
    stage.staged.append("Kafka(BrokerFenced|NotScraped|ControllerDown|UnderReplicated|CheckSkipped|LeadershipUneven)")
    for node in stage.cluster.nodes:
        stage.cluster.stop(node)
        stage.cluster.start(node)
        stage.shell("ottla cluster health --wait 3m")
