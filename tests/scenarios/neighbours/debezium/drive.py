"""Debezium streams a PostgreSQL table through Kafka Connect exactly once, while the worker and the broker are killed.

Arguments: Kafka's installation directory, Connect's plugin path, and the directory of PostgreSQL's programs.
"""

import collections
import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from confluent_kafka.admin import AdminClient

from tests.scenarios.neighbours.harness import (
    TIMEOUT_S,
    NeighbourCluster,
    check,
    kill,
    wait_until,
    write_properties,
)
from tests.support.ports import free_port

KAFKA_HOME, PLUGIN_PATH, POSTGRES_BIN = map(Path, sys.argv[1:4])
TOPIC = "db.public.t"
# Rows in the initial snapshot, and rows changed around each crash.
ROWS = 1000


def sql(port: int, statements: str) -> None:
    connection = ["-h", "127.0.0.1", "-p", str(port), "-U", "postgres"]
    subprocess.run([POSTGRES_BIN / "psql", "-qX", *connection, "-v", "ON_ERROR_STOP=1", "-c", statements], check=True)


@contextlib.contextmanager
def start_postgres(cluster: NeighbourCluster) -> Iterator[int]:
    """Runs PostgreSQL and yields its port."""
    port = free_port()
    with tempfile.TemporaryDirectory(prefix="ottla-postgres-") as directory:
        options: dict[str, Any] = {"cwd": directory}
        # PostgreSQL refuses to run as root.
        if os.geteuid() == 0:
            shutil.chown(directory, "nobody")
            options["user"] = "nobody"
        initdb = cluster.launch(
            "postgres", [POSTGRES_BIN / "initdb", "-N", "-A", "trust", "-U", "postgres", directory], **options
        )
        check("initdb succeeds", initdb.wait(), 0)
        arguments = ["-D", directory, "-k", directory, "-h", "127.0.0.1", "-p", port, "-c", "wal_level=logical"]
        server = cluster.launch("postgres", [POSTGRES_BIN / "postgres", *arguments], **options)
        try:
            is_ready = [str(POSTGRES_BIN / "pg_isready"), "-q", "-h", "127.0.0.1", "-p", str(port), "-U", "postgres"]
            wait_until("PostgreSQL is up", lambda: subprocess.call(is_ready) == 0, server)
            yield port
        finally:
            # Unlike SIGKILL, this also stops the server's child processes.
            server.send_signal(signal.SIGQUIT)
            server.wait()


class Worker:
    """A distributed Connect worker."""

    def __init__(self, cluster: NeighbourCluster) -> None:
        self.cluster = cluster
        self.url = f"http://127.0.0.1:{free_port()}"
        self.properties = cluster.dir / "worker.properties"
        settings = {
            "bootstrap.servers": cluster.bootstrap,
            "group.id": "connect",
            "listeners": self.url,
            "rest.advertised.host.name": "127.0.0.1",
            "plugin.path": PLUGIN_PATH,
            "plugin.discovery": "service_load",
            "exactly.once.source.support": "enabled",
            "scheduled.rebalance.max.delay.ms": 0,
        }
        for part in ("key", "value"):
            settings[f"{part}.converter"] = "org.apache.kafka.connect.json.JsonConverter"
            settings[f"{part}.converter.schemas.enable"] = "false"
        for store in ("config", "offset", "status"):
            settings[f"{store}.storage.topic"] = f"connect-{store}"
            settings[f"{store}.storage.replication.factor"] = 1
        write_properties(self.properties, settings)
        self.start()

    def start(self) -> None:
        command = [KAFKA_HOME / "bin/connect-distributed.sh", self.properties]
        self.process = self.cluster.launch("connect", command, env={**os.environ, "KAFKA_HEAP_OPTS": "-Xmx500m"})

    def request(self, method: str, path: str, body: Mapping[str, object] | None = None) -> Any:
        """Calls the connector's REST API."""
        data = json.dumps(body).encode() if body else None
        request = urllib.request.Request(
            f"{self.url}/connectors/pg/{path}", data, {"Content-Type": "application/json"}, method=method
        )
        without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with without_proxy.open(request, timeout=TIMEOUT_S) as response:
            return json.loads(response.read() or "{}")


def connector_config(cluster: NeighbourCluster, postgres_port: int) -> dict[str, object]:
    return {
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
        "plugin.name": "pgoutput",
        "database.hostname": "127.0.0.1",
        "database.port": postgres_port,
        "database.user": "postgres",
        "database.dbname": "postgres",
        "topic.prefix": "db",
        "exactly.once.support": "required",
        "provide.transaction.metadata": "true",
        "heartbeat.interval.ms": 2000,
        "topic.creation.default.partitions": 3,
        "topic.creation.default.replication.factor": -1,
        "signal.enabled.channels": "kafka",
        "signal.kafka.topic": "signals",
        "signal.kafka.bootstrap.servers": cluster.bootstrap,
    }


def change_rows(port: int, ids: range) -> dict[int, list[str]]:
    """Inserts rows, updates every second and deletes every fifth. Returns the expected events of each row."""
    for first in ids[::20]:
        rows = f"id between {first} and {first + 19}"
        sql(
            port,
            f"insert into t select n, 0 from generate_series({first}, {first + 19}) n;"
            f"update t set v = 1 where {rows} and id % 2 = 0;"
            f"delete from t where {rows} and id % 5 = 0",
        )
        # Spreads the transactions over the crash.
        time.sleep(0.1)
    return {n: ["c"] + ["u"] * (n % 2 == 0) + ["d", "tombstone"] * (n % 5 == 0) for n in ids}


def read_events(cluster: NeighbourCluster) -> dict[int, list[str]]:
    events = collections.defaultdict(list)
    for key, value in cluster.read(TOPIC):
        events[json.loads(key or b"")["id"]].append(json.loads(value)["op"] if value else "tombstone")
    return events


def run(cluster: NeighbourCluster, port: int) -> None:
    sql(
        port,
        f"create table t (id int primary key, v int); insert into t select n, 0 from generate_series(0, {ROWS - 1}) n",
    )
    expected = {n: ["r"] for n in range(ROWS)}
    worker, admin = Worker(cluster), AdminClient(cluster.client_config())

    def wait_for_events(what: str, extra: int = 0) -> None:
        count = sum(map(len, expected.values())) + extra
        wait_until(what, lambda: len(cluster.read(TOPIC)) >= count, worker.process)

    wait_until(
        "the connector is created",
        lambda: worker.request("PUT", "config", connector_config(cluster, port)),
        worker.process,
    )
    wait_until("the topic exists", lambda: TOPIC in admin.list_topics(timeout=TIMEOUT_S).topics, worker.process)
    wait_for_events("the snapshot has arrived")
    for turn, kills_worker in enumerate([False, True, False], start=1):
        with ThreadPoolExecutor() as pool:
            changes = pool.submit(change_rows, port, range(turn * ROWS, (turn + 1) * ROWS))
            wait_for_events("changes are streaming", extra=100)
            if kills_worker:
                cluster.crash(0, while_down=lambda: kill(worker.process))
                worker.start()
            else:
                cluster.crash(0)
            expected |= changes.result()
        wait_for_events("all changes have arrived")

    check("the task is running", worker.request("GET", "status")["tasks"][0]["state"], "RUNNING")
    worker.request("PUT", "stop")
    wait_until("the connector's offsets are listed", lambda: worker.request("GET", "offsets")["offsets"])
    wait_until("the connector's offsets are reset", lambda: worker.request("DELETE", "offsets"))
    events = read_events(cluster)
    wrong = {n: events.get(n) for n in expected.keys() | events.keys() if events.get(n) != expected.get(n)}
    check(f"the changes of {len(expected)} rows arrived once and in order", wrong, {})


if __name__ == "__main__":
    with NeighbourCluster() as started, start_postgres(started) as started_port:
        run(started, started_port)
