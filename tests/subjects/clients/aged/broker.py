"""One broker with a remote store and a metrics listener."""

import http.client
import re
import shutil
import struct
from collections import Counter
from collections.abc import Mapping
from contextlib import closing
from typing import Self

from tests.support import wire
from tests.support.nodes import IS_KAFKA, Cluster, until
from tests.support.ports import free_ports

LIST_OFFSETS, OFFSET_FETCH, FIND_COORDINATOR, DELETE_RECORDS, INCREMENTAL_ALTER_CONFIGS = 2, 9, 10, 21, 44
TOPIC, GROUP = 2, 32
LATEST, EARLIEST = -1, -2
TIMEOUT_S = 60


class Broker(Cluster):
    def __init__(self, config: Mapping[str, object] | None = None) -> None:
        super().__init__(config=config)
        self.store = self.dir / "store"
        self.store.mkdir()
        *self._ports, self.metrics_port = free_ports(3)
        self.config |= {
            "ottla.metrics.listener": f"127.0.0.1:{self.metrics_port}",
            "ottla.remote.storage": f"file://{self.store}",
            "remote.log.storage.system.enable": str(not IS_KAFKA).lower(),
            "log.cleaner.dedupe.buffer.size": 2 << 20,
            "group.share.record.lock.duration.ms": 60_000,
        }
        for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic", "rlmm.config.remote.log.metadata.topic"):
            self.config[f"{topic}.num.partitions"] = 1

    def copy(self) -> Self:
        """Returns a broker with a copy of this stopped broker's data."""
        copy = type(self)()
        shutil.copytree(self.log_dir(0), copy.log_dir(0))
        shutil.copytree(self.store, copy.store, dirs_exist_ok=True)
        return copy

    def request(self, key: int, version: int, body: bytes, error_at: int) -> wire.Response:
        """Repeats a request until the error code at this byte of the response is 0, and returns the rest of the response."""
        errors: set[int] = set()

        def attempt() -> wire.Response | None:
            response = wire.call(self.broker_address(0), key, version, body, TIMEOUT_S)
            assert response, f"no response to a request with API key {key}"
            errors.add(error := response.take(f"{error_at}xh")[0])
            return None if error else response

        try:
            return until(attempt, TIMEOUT_S, f"a request with API key {key} succeeds")
        except TimeoutError as timeout:
            timeout.add_note(f"error codes: {errors}")
            raise

    def wait_for_group_coordinator(self) -> None:
        self.request(FIND_COORDINATOR, 0, wire.string("any"), 0)
        self.request(OFFSET_FETCH, 2, wire.string("any") + struct.pack(">i", -1), 4)

    def offset(self, topic: str, timestamp: int) -> int:
        body = struct.pack(">i", -1) + partition(topic, struct.pack(">q", timestamp))
        return self.request(LIST_OFFSETS, 1, body, len(partition(topic))).take("qq")[1]

    def trim(self, topic: str, offset: int) -> None:
        body = partition(topic, struct.pack(">q", offset)) + struct.pack(">i", TIMEOUT_S * 1000)
        self.request(DELETE_RECORDS, 1, body, len(partition(topic)) + 12)

    def configure(self, kind: int, name: str, config: Mapping[str, object]) -> None:
        entries = wire.array(wire.string(key) + b"\0" + wire.string(str(value)) for key, value in config.items())
        self.request(INCREMENTAL_ALTER_CONFIGS, 0, wire.array([bytes([kind]) + wire.string(name) + entries]) + b"\0", 8)

    def metric(self, name: str, *labels: str) -> Counter[tuple[str, ...]]:
        """Returns the sums of a metric's series, by the values of these labels."""
        with closing(http.client.HTTPConnection("127.0.0.1", self.metrics_port, timeout=TIMEOUT_S)) as connection:
            connection.request("GET", "/metrics")
            text = connection.getresponse().read().decode()
        sums: Counter[tuple[str, ...]] = Counter()
        for series, value in re.findall(rf"^{name}{{(.*)}} (\S+)$", text, re.MULTILINE):
            found = dict(re.findall(r'(\w+)="([^"]*)"', series))
            sums[tuple(found.get(label, "") for label in labels)] += int(float(value))
        return sums


def partition(topic: str, fields: bytes = b"") -> bytes:
    """Encodes a list of topics that has only partition 0 of this topic."""
    return wire.array([wire.string(topic) + wire.array([bytes(4) + fields])])
