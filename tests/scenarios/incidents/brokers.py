"""Incidents that harm brokers. They run one after the other."""

import os
import shutil
import socket
import struct
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.support.nodes import until

from .clusters import CONNECTIONS_MAX, FragileCluster
from .stage import TIMEOUT_S, Stage


def disk(stage: Stage) -> Path:
    assert isinstance(stage.cluster, FragileCluster)
    return stage.cluster.disk.path


def replica_settings(stage: Stage) -> None:
    stage.create("strict", "min.insync.replicas=3")
    stage.shell("ottla topic create single --replicas 1")
    for pattern in ["Topic strict has 3 replicas", "Topic single has 1 replica"]:
        (command,) = stage.expect(pattern).commands
        stage.shell(f"{command} --yes")
    stage.expect_gone("strict|single")


def forgotten_throttle(stage: Stage) -> None:
    stage.create("moved", "'follower.replication.throttled.replicas=*'")
    stage.shell("ottla config set broker:2 follower.replication.throttled.rate=1000")
    stage.shell(stage.expect("Topic moved has a replication throttle").commands[0])
    stage.expect_gone("moved")


def connection_leak(stage: Stage) -> None:
    api_versions = struct.pack(">ihhih5s", 15, 18, 0, 1, 5, b"audit")
    # The broker sees only the waiting connections that it accepts while it is still full, and those may be too few for a finding.
    waits = "Brokers refused or delayed a connection .*max.connections"
    stage.staged += ["KafkaCheckSkipped", waits]
    with ExitStack() as leaked:

        def leak(count: int) -> None:
            for _ in range(count):
                leaked.enter_context(socket.create_connection(stage.cluster.broker_address(0))).sendall(api_versions)

        leak(CONNECTIONS_MAX - 30)
        stage.expect("Client audit .* connections to broker 1")
        leak(40)
        assert "connection limit" in stage.expect("Broker 1 does not respond").remedy
        until(lambda: any("running out" in line and "audit" in line for line in stage.cluster.server_log(0).split("\n")), TIMEOUT_S, "the log names it")
    stage.expect_gone("(?i:broker 1)")
    assert not stage.matching(f"{waits}.*has the most"), "the leak has ended, so no client is to blame"


def flooding_producer_fills_a_disk(stage: Stage) -> None:
    stage.create("debug", "segment.bytes=10000000")
    stage.shell(f"fallocate -l {shutil.disk_usage(disk(stage)).free - (900 << 20)} {disk(stage)}/ballast")
    with stage.producing("logger", "debug", lambda: {"value": os.urandom(900_000)}, 0.4):
        stage.expect("of broker 3 will be full in", "Client logger .* to debug")
        assert stage.shell("ottla client list --sort traffic").split("\n")[1].startswith("logger")
        (disk(stage) / "ballast").unlink()
        stage.expect_gone("will be full")


@contextmanager
def limited_writes(pid: int, path: Path, per_second: int) -> Iterator[None]:
    """Puts a process into a control group that limits its writes to the device of `path`."""
    device = f"{os.major(path.stat().st_dev)}:{os.minor(path.stat().st_dev)}"
    is_v1 = Path("/sys/fs/cgroup/blkio").exists()
    group = Path("/sys/fs/cgroup/blkio" if is_v1 else "/sys/fs/cgroup") / f"ottla-incidents-{pid}"
    group.mkdir()
    try:
        file, limit = ("blkio.throttle.write_iops_device", per_second) if is_v1 else ("io.max", f"wiops={per_second}")
        (group / file).write_text(f"{device} {limit}")
        (group / "cgroup.procs").write_text(str(pid))
        yield
    finally:
        for member in (group / "cgroup.procs").read_text().split():
            (group.parent / "cgroup.procs").write_text(member)
        group.rmdir()


def slow_disk(stage: Stage) -> None:
    stage.create("trades")
    with stage.producing("trader", "trades", pause_s=0.2):
        with limited_writes(stage.cluster.processes[2].pid, disk(stage), 5):
            stage.expect("A disk of broker 3 is slow")
        stage.expect_gone("is slow")


def broker_down(stage: Stage) -> None:
    stage.staged += ["KafkaUnderReplicated", "(?i:broker|controller) 2", "KafkaCheckSkipped", "KafkaLeadershipUneven"]
    stage.cluster.stop(1)
    assert stage.expect("Broker 2 is down").remedy.startswith("Start")
    stage.cluster.start(1)
    stage.expect_gone("Broker 2")


INCIDENTS = [replica_settings, forgotten_throttle, connection_leak, slow_disk, flooding_producer_fills_a_disk, broker_down]
