"""Writes records and works them as jobs through a round-robin proxy, while three nodes and the workers are killed in turn.

Every record that got status 200 must be stored where the response said. Every job must be done or listed as failed, and none may be
delivered after its acceptance was confirmed.

    python -m tests.subjects.rest.failover [ROUNDS [SEED]]
"""

import contextlib
import itertools
import json
import random
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from tests.support.nodes import read_all, run_and_exit, until

from .cluster import TIMEOUT_S, V2_JSON, HttpCluster, call, running
from .worker import GROUP, TOPIC

PARTITIONS = 6
WORKERS = 3
# The records and the jobs that must succeed after each fault.
PROGRESS = 30
SETTINGS = {"group.share.min.record.lock.duration.ms": 1000, "broker.session.timeout.ms": 4000, "broker.heartbeat.interval.ms": 500}

Position = tuple[int, int]


class Writers:
    """One thread for each route that writes. A record that fails is not sent again."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.cluster_id = call(port, "/v3/clusters").json()["data"][0]["cluster_id"]
        self.numbers = itertools.count(1)
        self.acknowledged: dict[int, Position] = {}
        self.stop = threading.Event()

    def write(self, route: str) -> None:
        while not self.stop.wait(0.1):
            number = next(self.numbers)
            value = {"number": number}
            if route == "plain":
                response = call(self.port, f"/records/{TOPIC}?key={number}", value)
            elif route == "v2":
                response = call(self.port, f"/topics/{TOPIC}", {"records": [{"key": number, "value": value}]}, {"Content-Type": V2_JSON})
            else:
                response = call(self.port, f"/v3/clusters/{self.cluster_id}/topics/{TOPIC}/records", {"value": {"type": "JSON", "data": value}})
            if response.status == 200:
                result = response.json()["offsets"][0] if route == "v2" else response.json()
                self.acknowledged[number] = (result["partition_id" if route == "v3" else "partition"], result["offset"])
            else:
                assert response.status == 0 or response.status >= 500, response

    @contextlib.contextmanager
    def writing(self) -> Iterator[None]:
        with ThreadPoolExecutor() as pool:
            threads = [pool.submit(self.write, route) for route in ("plain", "v2", "v3")]
            try:
                yield
            finally:
                self.stop.set()
                for thread in threads:
                    thread.result()


class Workers(contextlib.ExitStack):
    def __init__(self, cluster: HttpCluster, port: int) -> None:
        super().__init__()
        self.port = port
        self.log = cluster.dir / "workers.log"
        self.journal = cluster.dir / "journal"
        self.journal.touch()
        self.processes = [self.start() for _ in range(WORKERS)]

    def start(self) -> subprocess.Popen[bytes]:
        return self.enter_context(running(sys.executable, "-B", "-m", "tests.subjects.rest.worker", str(self.port), self.journal, log=self.log))

    def replace(self, index: int) -> None:
        self.processes[index].kill()
        self.processes[index] = self.start()

    def events(self, kind: str) -> list[tuple[Position, int]]:
        """Returns the job and the time of each event."""
        assert all(process.poll() is None for process in self.processes), self.log.read_text()
        # The last line is empty, or still being written.
        entries = map(json.loads, self.journal.read_text().split("\n")[:-1])
        return [((partition, offset), at) for event, partition, offset, at in entries if event == kind]


def failed_jobs(cluster: HttpCluster) -> set[Position]:
    listed = cluster.ottla("consume", TOPIC, "--failed", GROUP, "--output=json")
    return {(job["partition"], job["offset"]) for job in map(json.loads, listed.splitlines())}


def inject_faults(cluster: HttpCluster, writers: Writers, workers: Workers, rounds: int, chance: random.Random) -> None:
    def progress() -> int:
        return min(len(writers.acknowledged), len(workers.events("confirmed")))

    def wait_for_progress(after: str) -> None:
        goal = progress() + PROGRESS
        until(lambda: progress() >= goal, TIMEOUT_S, f"records are written and jobs done after {after}")

    wait_for_progress("the start")
    for node in itertools.islice(itertools.cycle(chance.sample(cluster.nodes, 3)), rounds):
        time.sleep(chance.random())
        cluster.kill(node)
        workers.replace(chance.randrange(WORKERS))
        wait_for_progress(f"the kill of node {node + 1}")
        cluster.start(node)
        workers.replace(chance.randrange(WORKERS))
        until(cluster.is_in_sync, TIMEOUT_S, f"node {node + 1} is in sync")


def check_records(cluster: HttpCluster, acknowledged: dict[int, Position]) -> set[Position]:
    stored = {position: json.loads(value or b"")["number"] for position, (_, value) in read_all(cluster.bootstrap, TOPIC, PARTITIONS).items()}
    lost = {number: position for number, position in acknowledged.items() if stored.get(position) != number}
    assert not lost, f"records with status 200 are missing: {lost}"
    assert len(set(stored.values())) == len(stored), "a record that was sent once is stored twice"
    return set(stored)


def check_jobs(cluster: HttpCluster, workers: Workers, jobs: set[Position]) -> None:
    def unfinished() -> set[Position]:
        return jobs - dict(workers.events("done")).keys() - failed_jobs(cluster)

    with contextlib.suppress(TimeoutError):
        until(lambda: not unfinished(), TIMEOUT_S, "all jobs are finished")
    assert not unfinished(), f"jobs are neither done nor listed as failed: {sorted(unfinished())}"
    # The earliest confirmation of each job.
    confirmed = dict(reversed(workers.events("confirmed")))
    repeated = [job for job, at in workers.events("requested") if at > confirmed.get(job, at)]
    assert not repeated, f"jobs were delivered after their acceptance was confirmed: {repeated}"
    failed = failed_jobs(cluster)
    assert failed and not failed & confirmed.keys(), f"accepted jobs are listed as failed: {failed & confirmed.keys()}"
    print(f"{len(jobs)} jobs, of which {len(failed)} failed")


def main() -> None:
    rounds = int(sys.argv[1]) if len(sys.argv) > 1 else 6
    chance = random.Random(int(sys.argv[2]) if len(sys.argv) > 2 else 1)
    with HttpCluster(3, SETTINGS) as cluster, cluster.proxy() as port:
        cluster.create_topic(TOPIC, [[(partition + replica) % 3 for replica in range(3)] for partition in range(PARTITIONS)])
        cluster.ottla("config", "set", f"group:{GROUP}", "share.auto.offset.reset=earliest", "share.record.lock.duration.ms=3000")
        writers = Writers(port)
        with Workers(cluster, port) as workers:
            with writers.writing():
                inject_faults(cluster, writers, workers, rounds, chance)
            check_jobs(cluster, workers, check_records(cluster, writers.acknowledged))


if __name__ == "__main__":
    run_and_exit(main)
