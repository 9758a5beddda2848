"""Prints the broker's CPU time for a record and for a job over HTTP, beside that with Kafka's protocol. See benches/README.md."""

import argparse
import io
import json
import socket
import statistics
from collections.abc import Sequence
from dataclasses import dataclass

import fastavro

from tests.subjects.rest.cluster import call
from tests.support.nodes import run_and_exit, until
from tests.support.ports import free_ports

from .cpu import frames
from .cpu.brokers import NAMES, Broker, started
from .cpu.meter import Pass, idle_cores, measure
from .cpu.queues import Worker

CALLERS = 64
FIELDS = {"id": "long", "user": "string", "event": "string", "path": "string", "amount": "double", "country": "string", "trace": "string"}
SCHEMA = {"type": "record", "name": "Event", "fields": [{"name": name, "type": kind} for name, kind in FIELDS.items()]}
# The padding of a value, and the requests of each caller in a pass.
SIZES = {"small": (0, 80), "large": (64 * 1024, 12)}


@dataclass
class Setup:
    broker: Broker
    http_port: int
    registry_port: int
    event: dict[str, object]
    has_schema: bool
    turns: int

    def create_topic(self) -> tuple[str, bytes]:
        """Returns a topic with the default durability, and a batch with the one record that a Kafka producer would send to it."""
        topic = self.broker.create_topic(config={})
        if not self.has_schema:
            return topic, frames.batch([json.dumps(self.event).encode()])
        schema_id = call(self.registry_port, f"/subjects/{topic}-value/versions", {"schema": json.dumps(SCHEMA)}).json()["id"]
        value = io.BytesIO()
        value.write(schema_id.to_bytes(5))
        fastavro.schemaless_writer(value, SCHEMA, self.event)
        return topic, frames.batch([value.getvalue()])

    def create_queue(self) -> tuple[str, bytes, str]:
        group = next(NAMES)
        self.broker.configure("group", group, {"share.auto.offset.reset": "earliest"})
        return *self.create_topic(), group


class Caller:
    """A kept-alive HTTP connection."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), 90)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")

    def receive(self) -> bytes:
        status = self.input.readline()
        headers = dict(line.lower().split(b": ", 1) for line in iter(self.input.readline, b"\r\n"))
        body = self.input.read(int(headers[b"content-length"]))
        assert status.split()[1] == b"200", (status, body)
        return body


def post(path: str, body: object) -> bytes:
    text = json.dumps(body)
    return f"POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode()


def exchange(callers: Sequence[Caller], requests: Sequence[bytes]) -> list[bytes]:
    """Every caller sends one request, and then each reads its response."""
    for caller, request in zip(callers, requests, strict=True):
        caller.socket.sendall(request)
    return [caller.receive() for caller in callers]


def records_over_kafka(setup: Setup) -> Pass:
    topic, batch = setup.create_topic()
    request = frames.produce_request(topic, [0], batch)
    connections = [setup.broker.connect() for _ in range(CALLERS)]

    def run() -> float:
        for _ in range(setup.turns):
            for connection in connections:
                connection.send(request)
            assert not any(frames.produce_errors(topic, connection.receive()) for connection in connections)
        return CALLERS * setup.turns

    return Pass(run)


def records_over_http(setup: Setup) -> Pass:
    topic, _ = setup.create_topic()
    request = post(f"/records/{topic}{'?schema=latest' * setup.has_schema}", setup.event)
    callers = [Caller(setup.http_port) for _ in range(CALLERS)]
    return Pass(lambda: sum(len(exchange(callers, [request] * CALLERS)) for _ in range(setup.turns)))


def jobs_over_kafka(setup: Setup) -> Pass:
    """Each share consumer takes one job, and accepts it with its next fetch."""
    topic, batch, group = setup.create_queue()
    workers = [Worker(setup.broker, group, topic) for _ in range(CALLERS)]
    workers[0].find_coordinator(group)

    def prepare() -> None:
        setup.broker.fill(topic, [batch], CALLERS * setup.turns)
        until(lambda: sum(worker.heartbeat() for worker in workers) == CALLERS, 150, "the workers are assigned")

    def run() -> float:
        jobs = 0
        for _ in range(setup.turns):
            for worker in workers:
                worker.send_fetch()
            jobs += sum(worker.receive_jobs() for worker in workers)
        assert jobs > CALLERS * setup.turns / 2, f"only {jobs} jobs were delivered"
        return jobs

    return Pass(run, prepare)


def jobs_over_http(setup: Setup) -> Pass:
    """Each caller takes one job, and accepts it with a second request."""
    topic, batch, group = setup.create_queue()
    receive = post(f"/queues/{group}/receive", {"topics": [topic], "wait_ms": 30_000})
    callers = [Caller(setup.http_port) for _ in range(CALLERS)]

    def run() -> float:
        for _ in range(setup.turns):
            receipts = [json.loads(body)["jobs"][0]["receipt"] for body in exchange(callers, [receive] * CALLERS)]
            results = exchange(callers, [post(f"/queues/{group}/acknowledge", {"accept": [receipt]}) for receipt in receipts])
            assert set(results) == {b'{"failed":[]}'}, results
        return CALLERS * setup.turns

    return Pass(run, lambda: setup.broker.fill(topic, [batch], CALLERS * setup.turns))


LOADS = {"record": (records_over_kafka, records_over_http), "job": (jobs_over_kafka, jobs_over_http)}


def compare(broker: Broker, passes: Sequence[Pass], rounds: int, idle: float) -> list[float]:
    """Returns the median CPU time of each side. They take turns, and their first pass is a warm-up."""
    results = [[measure(broker, work) for work in passes] for _ in range(1 + rounds)][1:]
    return [statistics.median(cost.cpu - idle * cost.elapsed for cost in costs) for costs in zip(*results)]


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benches.rest", description=__doc__)
    parser.add_argument("--only", choices=LOADS)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--scale", type=float, default=1, help="a factor for the length of a pass")
    args = parser.parse_args()
    http_port, registry_port = free_ports(2)
    settings = {"ottla.rest.listener": f"127.0.0.1:{http_port}", "ottla.registry.listener": f"127.0.0.1:{registry_port}"}
    settings |= {f"ottla.{name}.security.listener.name": "PLAINTEXT" for name in ("rest", "registry")}

    def run() -> None:
        print("| unit | value | Kafka's protocol, µs | HTTP, µs | HTTP : Kafka's |\n| --- | --- | --: | --: | --: |", flush=True)
        with started("ottla", settings=settings) as broker:
            idle = idle_cores(broker)
            for unit in [args.only] if args.only else LOADS:
                for size, (padding, turns) in SIZES.items():
                    event = json.loads(frames.events()[0])
                    event["trace"] += "x" * padding
                    for has_schema in (False, True):
                        setup = Setup(broker, http_port, registry_port, event, has_schema, max(1, round(turns * args.scale)))
                        kafka, http = compare(broker, [load(setup) for load in LOADS[unit]], args.rounds, idle)
                        broker.clear()
                        print(f"| {unit} | {size} {'Avro' if has_schema else 'JSON'} | {kafka * 1e6:.1f} | {http * 1e6:.1f} | {http / kafka:.2f} |", flush=True)

    run_and_exit(run)


if __name__ == "__main__":
    main()
