"""The load of a share group."""

import struct
import uuid

from tests.support.nodes import until
from tests.support.wire import string

from . import frames
from .brokers import NAMES, Broker
from .frames import Reader, compact_array, compact_string, request
from .meter import Pass

WORKERS, TURNS = 8, 300


class Worker:
    def __init__(self, broker: Broker, group: str, topic: str) -> None:
        self.connection = broker.connect()
        self.identity = compact_string(group) + compact_string(str(uuid.uuid4()))
        self.topic = topic
        self.topic_id: bytes | None = None
        self.member_epoch = 0
        self.session_epoch = 0
        # The first and last offsets of the ranges that the next fetch accepts.
        self.acquired: list[tuple[int, ...]] = []

    def find_coordinator(self, group: str) -> None:
        find = request(frames.FIND_COORDINATOR, 1, string(group) + b"\0")
        until(lambda: Reader(self.connection.call(find)).take("ih")[1] == 0, 150, "the group has a coordinator")

    def heartbeat(self) -> bool:
        """Returns whether the worker has its assignment."""
        topics = b"\0" if self.member_epoch else compact_array([compact_string(self.topic)])
        body = self.identity + struct.pack(">i", self.member_epoch) + b"\0" + topics + b"\0"
        response = Reader(self.connection.call(request(frames.SHARE_GROUP_HEARTBEAT, 1, body, is_flexible=True)))
        _, error = response.take("xih")
        if error:
            self.member_epoch = 0
            return False
        response.skip_string()
        response.skip_string()
        self.member_epoch, _, has_assignment = response.take("iib")
        if has_assignment == 1 and response.count():
            self.topic_id = response.take_bytes(16)
        return self.topic_id is not None

    def send_fetch(self) -> None:
        assert self.topic_id
        accepted = compact_array(struct.pack(">qq", *offsets) + b"\2\1\0" for offsets in self.acquired)
        topics = compact_array([self.topic_id + compact_array([bytes(4) + accepted + b"\0"]) + b"\0"])
        limits = struct.pack(">iiiiiibb", self.session_epoch, 500, 1, 50 * frames.MIB, 1, 1, 1, 0)
        self.connection.send(request(frames.SHARE_FETCH, 2, self.identity + limits + topics + b"\1\0", is_flexible=True))

    def receive_jobs(self) -> int:
        response = Reader(self.connection.receive())
        _, error = response.take("xih")
        assert error == 0, f"a share fetch failed with error {error}"
        self.session_epoch += 1
        self.acquired = []
        response.skip_string()
        response.take("i")
        if response.count() and response.take_bytes(16) and response.count():
            # Two errors with their messages, and the leader with the records.
            for form in ("ih", "h", "iix"):
                response.take(form)
                response.skip_string()
            self.acquired = [response.take("qq3x") for _ in range(response.count())]
        return sum(last - first + 1 for first, last in self.acquired)


def working(broker: Broker) -> Pass:
    """Eight workers each take one job, and accept it with their next fetch. The group's state has the default durability. A job."""
    topic = broker.create_topic()
    group = next(NAMES)
    broker.configure("group", group, {"share.auto.offset.reset": "earliest"})
    workers = [Worker(broker, group, topic) for _ in range(WORKERS)]
    workers[0].find_coordinator(group)

    def prepare() -> None:
        broker.fill(topic, frames.batches(1), WORKERS * (TURNS + 2))
        until(lambda: sum(worker.heartbeat() for worker in workers) == WORKERS, 150, "the workers are assigned")

    def run() -> float:
        jobs = 0
        for _ in range(TURNS):
            for worker in workers:
                worker.send_fetch()
            jobs += sum(worker.receive_jobs() for worker in workers)
        assert jobs > WORKERS * TURNS / 2, f"only {jobs} jobs were delivered"
        return jobs

    return Pass(run, prepare)
