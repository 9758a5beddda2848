"""Builds the command lines that run a list of consumers."""

import re
import sys
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from tests.support.nodes import ROOT, kafka_home

from .broker import EARLIEST, Broker
from .programs import CACHE, Command, Consumer

MEMBERS = ROOT / "tests/subjects/clients/members"
Launcher = Callable[[Broker, list[Consumer]], Iterator[Command]]


def program(*words: str | Path) -> Launcher:
    return lambda broker, consumers: iter([Command([*words, broker.bootstrap, *map(str, consumers)])])


python = partial(program, sys.executable, MEMBERS / "aged_reader.py")
node = partial(program, "node", MEMBERS / "aged_reader.js")
go = partial(program, CACHE / "go/bin/aged_reader")
rust = partial(program, CACHE / "rust/debug/aged_reader")


def java(source: str) -> Launcher:
    return lambda broker, consumers: program(kafka_home() / "bin/kafka-run-class.sh", MEMBERS / source)(broker, consumers)


def kcat(broker: Broker, consumers: list[Consumer]) -> Iterator[Command]:
    for consumer in consumers:
        translate = partial(re.sub, r"^% Reached end of topic (\S+) \[0\] at offset", rf"position {consumer.name} \1")
        for topic, offset in consumer.offsets.items():
            words = kcat_words(broker, topic, offset, f"record {consumer.name} %t %o %k %s\n")
            yield Command([*words, "-X", f"isolation.level={consumer.isolation}"], translate)


def kcat_words(broker: Broker, topic: str, offset: int, form: str) -> list[str]:
    start = "beginning" if offset == EARLIEST else str(offset)
    return ["kcat", "-b", broker.bootstrap, "-m", "60", "-CuZ", "-t", topic, "-p", "0", "-o", start, "-f", form]


def console_consumer(broker: Broker, consumers: list[Consumer]) -> Iterator[Command]:
    script = kafka_home() / "bin/kafka-console-consumer.sh"
    form = [f"--formatter-property={each}" for each in ("print.offset=true", "print.key=true", "null.literal=NULL")]
    for consumer in consumers:
        for topic in consumer.offsets:
            words = ["--bootstrap-server", broker.bootstrap, "--topic", topic, "--from-beginning", "--isolation-level", consumer.isolation]
            yield Command([script, *words, *form], partial(re.sub, r"^Offset:(\d+)\t(\S+)\t", rf"record {consumer.name} {topic} \1 \2 "))


def mirror_maker(broker: Broker, consumers: list[Consumer]) -> Iterator[Command]:
    """Runs MirrorMaker 2's source connector in Connect. It copies each topic within the broker, and kcat prints the copy."""
    converter = "org.apache.kafka.connect.converters.ByteArrayConverter"
    files: dict[Path, dict[str, object]] = {}
    files[broker.dir / "worker.properties"] = {
        "bootstrap.servers": broker.bootstrap,
        "listeners": "http://127.0.0.1:0",
        "plugin.discovery": "service_load",
        "offset.storage.file.filename": broker.dir / "connect.offsets",
        **{f"{part}.converter": converter for part in ("key", "value", "header")},
    }
    for consumer in consumers:
        files[broker.dir / f"{consumer.name}.properties"] = {
            "name": consumer.name,
            "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector",
            "source.cluster.alias": consumer.name,
            "source.cluster.bootstrap.servers": broker.bootstrap,
            "target.cluster.bootstrap.servers": broker.bootstrap,
            "source.consumer.isolation.level": consumer.isolation,
            "topics": ",".join(consumer.offsets),
            "offset-syncs.topic.replication.factor": 1,
            "sync.topic.configs.enabled": "false",
            "sync.topic.acls.enabled": "false",
        }
        for topic in consumer.offsets:
            broker.create_topic(copy := f"{consumer.name}.{topic}", [[0]])
            yield Command(kcat_words(broker, copy, EARLIEST, "%h %k %s\n"), partial(re.sub, "^offset=", f"record {consumer.name} {topic} "))
    for path, settings in files.items():
        path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    yield Command([kafka_home() / "bin/connect-standalone.sh", *files])
