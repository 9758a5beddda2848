"""Receives and acknowledges jobs over HTTP on three nodes. Each check has a topic and a queue of its own name.

    python -m tests.subjects.rest.jobs [CHECK…]
"""

import json
import socket
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from confluent_kafka import Producer, ShareConsumer

from tests.support.nodes import run_and_exit, until

from .cluster import TIMEOUT_S, HttpCluster, Response, call

SETTINGS = {"group.share.min.record.lock.duration.ms": 1000, "ottla.registry.listener": "127.0.0.1:0"}
LONG_LOCK = "share.record.lock.duration.ms=60000"

Job = dict[str, Any]


class Queue:
    """A topic with a partition on each node, and its group."""

    def __init__(self, cluster: HttpCluster, name: str) -> None:
        self.cluster = cluster
        self.name = name
        cluster.create_topic(name, [[0, 1, 2], [1, 2, 0], [2, 0, 1]])

    def configure(self, *settings: str) -> None:
        self.cluster.ottla("config", "set", f"group:{self.name}", "share.auto.offset.reset=earliest", *settings)

    def post(self, action: str, body: object, node: int = 0) -> Response:
        return call(self.cluster.http_ports[node], f"/queues/{self.name}/{action}", body)

    def write(self, value: object, partition: int = 0) -> None:
        call(self.cluster.http_ports[0], f"/records/{self.name}?partition={partition}", value).json()

    def receive(self, node: int = 0, **options: object) -> list[Job]:
        return self.post("receive", {"topics": [self.name], **options}, node).json()["jobs"]

    def take(self, node: int = 0, **options: object) -> Job:
        (job,) = until(lambda: self.receive(node, wait_ms=30_000, **options), TIMEOUT_S, "a job arrives")
        return job

    def failed(self, outcome: str, *jobs: Job, node: int = 0) -> list[str]:
        response = self.post("acknowledge", {outcome: [job["receipt"] for job in jobs]}, node)
        return [each["receipt"] for each in response.json()["failed"]]


def any_node_serves_every_partition(queue: Queue) -> None:
    """The queue is new, and starts at the end of each partition."""
    assert queue.receive() == []
    for partition in range(3):
        queue.write({"id": partition}, partition)
        (job,) = queue.receive(node=1)
        assert (job["partition"], job["offset"], job["value"], job["deliveries"], job["lock_ms"]) == (partition, 0, {"id": partition}, 1, 30_000), job
        assert queue.failed("accept", job, node=2) == queue.failed("accept", job, node=0) == []
    assert queue.receive(node=2, wait_ms=100) == []


def concurrent_callers_get_each_job_once(queue: Queue) -> None:
    queue.configure(LONG_LOCK)
    done: list[int] = []

    def work(index: int) -> None:
        while len(done) < 300:
            jobs = queue.receive(index % 3, max=1 + index % 4, wait_ms=500)
            assert len(jobs) <= 1 + index % 4 and all(job["deliveries"] == 1 for job in jobs), jobs
            done.extend(job["value"] for job in jobs)
            assert queue.failed("accept", *jobs, node=(index + 1) % 3) == []

    with ThreadPoolExecutor(12) as pool:
        workers = [pool.submit(work, index) for index in range(12)]
        producer = Producer({"bootstrap.servers": queue.cluster.bootstrap, "compression.type": "zstd", "batch.num.messages": 25})
        for number in range(300):
            producer.produce(queue.name, b"%d" % number, partition=number % 3)
        assert producer.flush(TIMEOUT_S) == 0
        for worker in workers:
            worker.result()
    assert sorted(done) == list(range(300))


def jobs_beyond_the_size_of_a_response_use_up_no_delivery(queue: Queue) -> None:
    """The leader acquires them by their compressed size."""
    queue.configure(LONG_LOCK, "share.delivery.count.limit=2")
    producer = Producer({"bootstrap.servers": queue.cluster.bootstrap, "compression.type": "zstd"})
    for _ in range(40):
        producer.produce(queue.name, b"x" * 500_000, partition=0)
    assert producer.flush(TIMEOUT_S) == 0
    counts: list[int] = []
    while sum(counts) < 40:
        jobs = until(lambda: queue.receive(max=1000, wait_ms=30_000), TIMEOUT_S, "jobs arrive")
        assert {job["deliveries"] for job in jobs} == {1} and queue.failed("accept", *jobs) == []
        counts.append(len(jobs))
    assert len(counts) > 1, counts


def a_receipt_names_one_delivery(queue: Queue) -> None:
    queue.configure(LONG_LOCK)
    queue.write("job")
    first = queue.take()
    assert queue.failed("renew", first) == queue.failed("release", first) == []
    second = queue.take(node=1)
    assert second["deliveries"] == 2
    altered = second | {"receipt": second["receipt"][:-4]}
    assert sorted(queue.failed("accept", first, altered)) == sorted([first["receipt"], altered["receipt"]])
    assert call(queue.cluster.http_ports[0], "/queues/other/acknowledge", {"accept": [second["receipt"]]}).json()["failed"]
    assert queue.failed("reject", second) == []
    assert queue.receive() == []
    assert queue.cluster.ottla("consume", queue.name, "--failed", queue.name) == '"job"\n'


def an_expired_lock_wakes_a_waiting_caller(queue: Queue) -> None:
    queue.configure("share.record.lock.duration.ms=1000")
    queue.write("job", 2)
    first = queue.take()
    assert queue.take(node=1)["deliveries"] == 2
    assert queue.failed("accept", first) == [first["receipt"]]


def a_caller_that_has_left_takes_no_job(queue: Queue) -> None:
    queue.configure(LONG_LOCK)
    body = json.dumps({"topics": [queue.name], "wait_ms": 30_000})
    head = f"POST /queues/{queue.name}/receive HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: {len(body)}"
    with socket.create_connection(("127.0.0.1", queue.cluster.http_ports[0]), TIMEOUT_S) as connection:
        connection.sendall(f"{head}\r\n\r\n{body}".encode())
        assert queue.receive() == []
        connection.shutdown(socket.SHUT_WR)
        connection.recv(1)
    queue.write("job")
    assert queue.take()["deliveries"] == 1


def values_are_decoded_or_exact(queue: Queue) -> None:
    queue.configure(LONG_LOCK)
    schema = queue.cluster.dir / "order.avsc"
    schema.write_text('{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}')
    queue.cluster.ottla("schema", "register", f"{queue.name}-value", str(schema))
    call(queue.cluster.http_ports[0], f"/records/{queue.name}?schema=latest&key=a&header=h:1", {"id": 7}).json()
    job = queue.take()
    assert (job["key"], job["value"], job["headers"]) == ("a", {"id": 7}, [["h", "1"]]), job
    queue.failed("release", job)
    assert queue.take(raw=True)["value"] == "\0\0\0\0\1\x0e"
    producer = Producer({"bootstrap.servers": queue.cluster.bootstrap})
    spaced = '{ "id" : 12345678901234567890123 }'
    for stored, shown, raw in [(spaced.encode(), json.loads(spaced), spaced), (b"", "", ""), (None, None, None), (b"\xff", {"base64": "/w=="}, {"base64": "/w=="})]:
        producer.produce(queue.name, stored)
        producer.flush(TIMEOUT_S)
        job = queue.take()
        assert job["value"] == shown, job
        queue.failed("release", job)
        assert queue.take(raw=True)["value"] == raw


def only_committed_records_are_jobs(queue: Queue) -> None:
    queue.configure(LONG_LOCK)
    producer = Producer({"bootstrap.servers": queue.cluster.bootstrap, "transactional.id": queue.name})
    producer.init_transactions(TIMEOUT_S)
    for value, end in [(b"aborted", producer.abort_transaction), (b"committed", producer.commit_transaction)]:
        producer.begin_transaction()
        producer.produce(queue.name, value, partition=0)
        producer.flush(TIMEOUT_S)
        end(TIMEOUT_S)
    assert queue.take(max=10)["value"] == "committed"


def kafka_clients_work_the_same_queue(queue: Queue) -> None:
    queue.configure(LONG_LOCK)
    queue.write(1)
    queue.write(2)
    held = queue.take()
    with ShareConsumer({"bootstrap.servers": queue.cluster.bootstrap, "group.id": queue.name}) as consumer:
        consumer.subscribe([queue.name])
        assert [record.value() for record in until(lambda: consumer.poll(1), TIMEOUT_S, "the consumer has a job")] == [b"2"]
        assert queue.failed("accept", held) == []


def wrong_requests_are_explained(queue: Queue) -> None:
    for action, body, status, words in [
        ("receive", {}, 422, "topics"),
        ("receive", {"topics": []}, 422, "topics"),
        ("receive", {"topics": [queue.name], "max": 0}, 422, "max"),
        ("receive", {"topics": [queue.name], "wait": 1}, 422, "wait_ms"),
        ("receive", {"topics": [queue.name, "missing"], "wait_ms": 30_000}, 404, "missing"),
        ("acknowledge", {"ack": []}, 422, "accept"),
    ]:
        response = queue.post(action, body)
        assert response.status == status and words in json.loads(response.body)["message"], (body, response)
    queue.write("job")
    queue.cluster.ottla("consume", queue.name, "--group", "readers")
    response = call(queue.cluster.http_ports[0], "/queues/readers/receive", {"topics": [queue.name]})
    assert response.status == 400 and b"share group" in response.body, response


def a_receipt_outlives_the_node_that_gave_it(queue: Queue) -> None:
    """Node 1 also leads the job's partition."""
    queue.configure(LONG_LOCK)
    queue.write("job")
    job = queue.take()
    queue.cluster.stop(0)
    assert queue.failed("accept", job, node=1) == []
    assert queue.receive(node=2) == []


CHECKS = [
    any_node_serves_every_partition,
    concurrent_callers_get_each_job_once,
    jobs_beyond_the_size_of_a_response_use_up_no_delivery,
    a_receipt_names_one_delivery,
    an_expired_lock_wakes_a_waiting_caller,
    a_caller_that_has_left_takes_no_job,
    values_are_decoded_or_exact,
    only_committed_records_are_jobs,
    kafka_clients_work_the_same_queue,
    wrong_requests_are_explained,
    a_receipt_outlives_the_node_that_gave_it,
]


def main() -> None:
    chosen = [check for check in CHECKS if check.__name__ in sys.argv[1:] or len(sys.argv) == 1]
    assert chosen, f"choose from {[check.__name__ for check in CHECKS]}"
    with HttpCluster(3, SETTINGS) as cluster:
        for check in chosen:
            print(check.__name__, flush=True)
            check(Queue(cluster, check.__name__.replace("_", "-")))


if __name__ == "__main__":
    run_and_exit(main)
