"""A cluster with applications, and a doctor that examines it every few seconds."""

import json
import os
import re
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, KafkaException, Message, Producer

from tests.support.nodes import OTTLA, Cluster, kafka_home, until

TIMEOUT_S = 420
# Records of this age make a group far behind as soon as it is overdue.
OLD_S = 1200


@dataclass(frozen=True)
class Finding:
    check: str
    severity: str
    message: str
    remedy: str
    caused_by: tuple[str, ...]

    @property
    def commands(self) -> list[str]:
        return re.findall(r"`(ottla .*?)`", self.remedy)


class Stage:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.findings: list[Finding] = []
        self.seen: set[Finding] = set()
        # Patterns for the findings that have been staged. Any other warning is a false alarm. The machine's disk may really be almost full.
        self.staged = [r"KafkaDiskFillsUp .* free \("]
        self.examinations = 0

    def examine(self) -> None:
        done = self.cluster.run_ottla("doctor", "-o", "json")
        if "items" in (answer := json.loads(done.stdout or "{}")):
            self.findings = [Finding(item["check"], item["severity"], item["finding"], item["remedy"], tuple(item["caused_by"])) for item in answer["items"]]
            self.seen.update(self.findings)
            self.examinations += 1

    def matching(self, pattern: str) -> list[Finding]:
        return [finding for finding in self.findings if re.search(pattern, finding.message)]

    def expect(self, pattern: str, *details: str, severity: str | None = None) -> Finding:
        """Waits for a finding whose message matches the pattern and all details."""

        def fits(finding: Finding) -> bool:
            return severity in (None, finding.severity) and all(re.search(each, finding.message) for each in details)

        self.staged.append(pattern)
        found = until(lambda: list(filter(fits, self.matching(pattern))), TIMEOUT_S, pattern)[0]
        print(f"{found.message}\n    {found.remedy}", flush=True)
        return found

    def expect_gone(self, pattern: str) -> None:
        until(lambda: not self.matching(f"{pattern}|^Could not check"), TIMEOUT_S, f"no finding like {pattern}")

    def false_alarms(self) -> set[str]:
        warnings = (it for it in self.seen if it.severity != "note")
        return {it.message for it in warnings if not any(re.search(pattern, f"{it.check} {it.message}") for pattern in self.staged)}

    def shell(self, command: str) -> str:
        """Runs a command as an operator would paste it."""
        environment = os.environ | {"OTTLA": OTTLA, "OTTLA_BROKERS": self.cluster.bootstrap}
        script = f'ottla() {{ "$OTTLA" "$@"; }}; {command}'
        done = subprocess.run(["bash", "-ec", script], env=environment, cwd=self.cluster.dir, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
        return done.stdout

    def create(self, topic: str, *settings: str, partitions: int = 1) -> None:
        self.shell(f"ottla topic create {topic} --partitions {partitions} " + " ".join(f"--set {it}" for it in settings))

    def settings(self, client_id: str, **more: object) -> dict[str, Any]:
        common = {"bootstrap.servers": self.cluster.bootstrap, "client.id": client_id, "log_level": 0, "error_cb": lambda _: None}
        return common | {key.replace("_", "."): value for key, value in more.items()}

    def fill(self, topic: str, values: list[str], partition: int = 0, age_s: int = OLD_S) -> None:
        producer = Producer(self.settings("loader"))
        for value in values:
            producer.produce(topic, value, partition=partition, timestamp=ago(age_s))
        assert producer.flush(TIMEOUT_S) == 0

    @contextmanager
    def producing(self, client_id: str, topic: str, record: Callable[[], dict[str, Any]] = dict, pause_s: float = 2, **settings: object) -> Iterator[None]:
        producer = Producer(self.settings(client_id, **settings))

        def send() -> None:
            fields: dict[str, Any] = {"value": "x", **record()}
            with suppress(KafkaException):
                producer.produce(topic, **fields)
            producer.poll(0)

        with repeating(send, pause_s):
            yield
        producer.purge()
        producer.close()

    @contextmanager
    def consuming(self, client_id: str, group: str, topic: str, work: Callable[[Message], object] = id, **settings: object) -> Iterator[None]:
        """Runs a consumer that commits what it has processed, and never gets past the value `poison`."""
        defaults = {"group_id": group, "auto_offset_reset": "earliest", "enable_auto_offset_store": False}
        consumer = Consumer(self.settings(client_id, **defaults | settings))
        consumer.subscribe([topic])

        def poll() -> None:
            if (record := consumer.poll(1)) is None or record.error():
                return
            if record.value() == b"poison":
                consumer.pause([it for it in consumer.assignment() if it.partition == record.partition()])
                return
            work(record)
            with suppress(KafkaException):
                consumer.store_offsets(record)

        with repeating(poll, 0):
            yield
        consumer.close()

    @contextmanager
    def java(self, name: str, *command: str | Path) -> Iterator[subprocess.Popen[bytes]]:
        """Runs one of Kafka's scripts, or else a role of Applications.java."""
        script, *arguments = command or ("kafka-run-class.sh", Path(__file__).with_name("Applications.java"), self.cluster.bootstrap, name)
        environment = os.environ | {"KAFKA_HEAP_OPTS": "-Xmx512m", "KAFKA_JVM_PERFORMANCE_OPTS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"}
        with open(self.cluster.dir / f"{name}.log", "ab") as log:
            # The application ends with this program, even if that is killed.
            launcher: list[str | Path] = ["setpriv", "--pdeathsig", "KILL", kafka_home() / "bin" / script]
            process = subprocess.Popen([*launcher, *arguments], cwd=self.cluster.dir, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            yield process
        finally:
            process.kill()
            process.wait()

    def group(self, name: str) -> dict[str, Any]:
        items = json.loads(self.cluster.run_ottla("group", "describe", name, "-o", "json").stdout or "{}").get("items")
        return items[0] if items else {}

    def await_group(self, name: str, condition: Callable[[dict[str, Any]], bool]) -> None:
        def holds() -> bool:
            time.sleep(2)
            return bool(group := self.group(name)) and condition(group)

        until(holds, TIMEOUT_S, f"the expected state of group {name}")


def ago(seconds: int) -> int:
    return int((time.time() - seconds) * 1000)


def old() -> dict[str, Any]:
    return {"timestamp": ago(OLD_S)}


@contextmanager
def repeating(step: Callable[[], object], pause_s: float) -> Iterator[None]:
    stop = threading.Event()

    def loop() -> None:
        while not stop.wait(pause_s):
            step()

    thread = threading.Thread(target=loop, daemon=True)
    thread.start()
    try:
        yield
        assert thread.is_alive(), "an application has failed"
    finally:
        stop.set()
        thread.join()
