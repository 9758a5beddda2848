"""Starts Ottla or Apache Kafka with the same settings, and talks to it."""

import contextlib
import datetime
import itertools
import os
import socket
import ssl
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path

from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewTopic,
)
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from tests.support.nodes import Cluster, kafka_home, until
from tests.support.ports import free_port

from . import frames

# Kafka's default, for the loads that are not about the commit path.
NO_FSYNC = {"flush.messages": str(2**63 - 1)}
SETTINGS = {"log.segment.delete.delay.ms": 200, "log.initial.task.delay.ms": 1000, "log.cleaner.backoff.ms": 1000}
NAMES = (f"t{number}" for number in itertools.count())


class Connection:
    _buffer = memoryview(bytearray(56 * frames.MIB))

    def __init__(self, port: int, tls: ssl.SSLContext | None = None) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), 90)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="localhost")

    def send(self, frame: bytes) -> None:
        self.socket.sendall(frame)

    def receive(self) -> memoryview:
        """Returns a response after its correlation id. The next call of any connection overwrites it."""
        filled, end = 0, 4
        while filled < end:
            count = self.socket.recv_into(self._buffer[filled:end])
            if not count:
                raise ConnectionError("the broker closed the connection")
            filled += count
            if filled == 4:
                end += int.from_bytes(self._buffer[:4])
        return self._buffer[8:end]

    def call(self, frame: bytes) -> memoryview:
        self.send(frame)
        return self.receive()

    def produce(self, topic: str, requests: Iterable[bytes]) -> None:
        """Keeps five requests in flight."""
        in_flight = 0

        def check() -> None:
            errors = frames.produce_errors(topic, self.receive())
            assert not errors, f"a produce request failed with errors {errors}"

        for frame in requests:
            self.send(frame)
            if in_flight == 4:
                check()
            else:
                in_flight += 1
        for _ in range(in_flight):
            check()


class Broker:
    """One node, which also has a TLS listener, or a cluster."""

    def __init__(self, name: str, cluster: Cluster, tls_port: int) -> None:
        self.name = name
        self.cluster = cluster
        self.tls_port = tls_port
        self.pids = [process.pid for process in cluster.processes.values()]
        self.admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
        self.topics: list[str] = []
        self.connections: list[Connection] = []
        self.tls = ssl.create_default_context(cafile=cluster.dir / "node.pem") if tls_port else None

    def connect(self, has_tls: bool = False) -> Connection:
        connection = Connection(self.tls_port, self.tls) if has_tls else Connection(self.cluster.broker_address(0)[1])
        self.connections.append(connection)
        return connection

    def create_topics(self, count: int, partitions: int, config: Mapping[str, str] = NO_FSYNC) -> list[str]:
        names = list(itertools.islice(NAMES, count))
        topics = [NewTopic(name, partitions, len(self.pids), config=dict(config)) for name in names]
        for created in self.admin.create_topics(topics, request_timeout=200).values():
            created.result(200)
        self.topics += names
        return names

    def create_topic(self, partitions: int = 1, config: Mapping[str, str] = NO_FSYNC) -> str:
        """Creates a topic with one record in each partition."""
        (topic,) = self.create_topics(1, partitions, config)
        connection = self.connect()

        def write_first(partition: int) -> None:
            frame = frames.produce_request(topic, [partition], frames.batch([b"first"], keys=[b"first"]))
            until(lambda: not frames.produce_errors(topic, connection.call(frame)), 60, f"{topic} has a leader")

        for partition in range(partitions):
            write_first(partition)
        return topic

    def fill(self, topic: str, batches: Sequence[bytes], requests: int) -> None:
        built = [frames.produce_request(topic, [0], batch) for batch in batches]
        self.connect().produce(topic, itertools.islice(itertools.cycle(built), requests))

    def configure(self, kind: str, name: str, settings: Mapping[str, object]) -> None:
        entries = [ConfigEntry(key, str(value), incremental_operation=AlterConfigOpType.SET) for key, value in settings.items()]
        for altered in self.admin.incremental_alter_configs([ConfigResource(kind, name, incremental_configs=entries)]).values():
            altered.result(120)

    def segments(self, topic: str) -> list[int]:
        return sorted(int(path.stem) for path in (self.cluster.log_dir(0) / f"{topic}-0").glob("*.log"))

    def roll(self, topic: str) -> int:
        """Closes the active segment, and returns the offset at which it ends."""
        active = self.segments(topic)[-1]

        def has_rolled() -> bool:
            self.fill(topic, [frames.batch([b"end"], keys=[b"end"])], 1)
            return self.segments(topic)[-1] > active

        self.configure("topic", topic, {"segment.ms": 50})
        until(has_rolled, 60, f"{topic} has rolled")
        self.configure("topic", topic, {"segment.ms": 604_800_000})
        return self.segments(topic)[-1]

    def delete_topics(self) -> None:
        """Also waits for the removal of the files, which the next pass must not count."""
        if not self.topics:
            return
        for deleted in self.admin.delete_topics(self.topics, request_timeout=120).values():
            deleted.result(120)
        prefixes = tuple(f"{topic}-" for topic in self.topics)
        self.topics = []
        with contextlib.suppress(TimeoutError):
            until(lambda: not any(name.startswith(prefixes) for name in os.listdir(self.cluster.log_dir(0))), 10, "the logs are gone")

    def clear(self) -> None:
        while self.connections:
            self.connections.pop().socket.close()
        self.delete_topics()


def write_keystore(path: Path) -> None:
    """Writes an RSA key of 2,048 bits and its self-signed certificate."""
    key = rsa.generate_private_key(65537, 2048)
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "localhost")])
    now, day = datetime.datetime.now(datetime.UTC), datetime.timedelta(days=1)
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, now - day, now + 365 * day)
    certificate = builder.add_extension(x509.SubjectAlternativeName([x509.DNSName("localhost")]), False).sign(key, hashes.SHA256())
    pem = serialization.Encoding.PEM
    path.write_bytes(key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()) + certificate.public_bytes(pem))


@contextlib.contextmanager
def started(name: str, nodes: int = 1, settings: Mapping[str, object] | None = None) -> Iterator[Broker]:
    """Runs `kafka` or `ottla`."""
    # Kafka gets its full JIT, with compiler threads that stay, so that their time can be subtracted.
    os.environ["KAFKA_JVM_PERFORMANCE_OPTS"] = "-server -XX:+UseG1GC -XX:-UseDynamicNumberOfCompilerThreads"
    os.environ["KAFKA_HEAP_OPTS"] = "-Xms512m -Xmx1g"
    cluster = Cluster(nodes, config={**SETTINGS, **(settings or {})})
    cluster.kafka = kafka_home() if name == "kafka" else None
    tls_port = free_port() if nodes == 1 else 0
    if tls_port:
        write_keystore(cluster.dir / "node.pem")
        cluster.config |= {
            "listeners": f"{cluster.properties(0)['listeners']},SSL://localhost:{tls_port}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": cluster.dir / "node.pem",
        }
    with cluster:
        time.sleep(1)
        yield Broker(name, cluster, tls_port)
