"""Hangs a broker's disk, and checks that writes and a mirror resume, and that the broker recovers with its disk. Needs root.

    hung_disk.py [--only-disk]

By default the broker has a second disk, which must keep serving. With one, io_uring writes its flush journal, and no thread waits for those writes.
The disk's image lies on a file system that is frozen, so its device completes no write, like a stalled cloud volume.
"""

import contextlib
import os
import signal
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Iterator
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

from tests.support.nodes import OTTLA, Cluster, until

from .disk import Disk, enter_private_mount_namespace

NODE, PARTITIONS, MIRRORED = 2, 4, 12
FREEZE_SECONDS_MAX = 150


class FreezableCluster(Cluster):
    """Three nodes, of which the last has a log directory on the device that hangs."""

    has_healthy_dir = True

    @property
    def hung_dir(self) -> Path:
        return self.dir / "device" / "disk" / "log"

    def properties(self, node: int) -> dict[str, object]:
        dirs = f"{self.log_dir(node)},{self.hung_dir}" if self.has_healthy_dir else self.hung_dir
        return super().properties(node) | ({"log.dirs": dirs} if node == NODE else {})


@contextlib.contextmanager
def frozen(path: Path) -> Iterator[None]:
    thaw = ["fsfreeze", "--unfreeze", str(path)]
    # Thaws even if this program is killed: a process that waits for a frozen disk cannot be ended.
    guard = subprocess.Popen(["sh", "-c", f'sleep {FREEZE_SECONDS_MAX}; exec "$@"', "guard", *thaw], start_new_session=True)
    subprocess.run(["fsfreeze", "--freeze", path], check=True)
    try:
        yield
    finally:
        subprocess.run(thaw, check=False)
        os.killpg(guard.pid, signal.SIGKILL)


def write_until(stop: threading.Event, bootstrap: str, target: tuple[str, int], written_at: dict[tuple[str, int], float]) -> None:
    """Each record has a new producer, which asks for the leader again."""
    while not stop.wait(0.2):
        began = time.monotonic()

        def note(error: KafkaError | None, _: object, began: float = began) -> None:
            if error is None:
                written_at[target] = began

        producer = Producer({"bootstrap.servers": bootstrap, "acks": "all", "message.timeout.ms": 2000, "log_level": 0})
        producer.produce(target[0], b"record", partition=target[1], on_delivery=note)
        producer.flush()


def write_to_source(stop: threading.Event, source: Cluster) -> None:
    producer = Producer({"bootstrap.servers": source.bootstrap, "log_level": 0})
    while not stop.wait(0.2):
        for index in range(MIRRORED):
            producer.produce("mirrored", b"record", partition=index)


def await_copy(source: Cluster, cluster: Cluster) -> None:
    """Waits until the mirror has the records that the source has now."""

    def end(of: Cluster, index: int) -> int:
        with contextlib.closing(Consumer({"bootstrap.servers": of.bootstrap, "group.id": "ends", "log_level": 0})) as consumer:
            return consumer.get_watermark_offsets(TopicPartition("mirrored", index), 10)[1]

    behind = {index: end(source, index) for index in range(MIRRORED)}

    def has_caught_up() -> bool:
        for index in [index for index, offset in behind.items() if end(cluster, index) >= max(offset, 1)]:
            del behind[index]
        return not behind

    until(has_caught_up, 60, "the mirror copies every partition")


def check(cluster: FreezableCluster, source: Cluster, device: Disk, stop: threading.Event) -> None:
    cluster.start()
    source.create_topic("mirrored", [[0]] * MIRRORED)
    subprocess.run([OTTLA, "mirror", "create", "main", "--from", source.bootstrap, "--bootstrap-server", cluster.bootstrap], check=True)
    threading.Thread(target=write_to_source, args=(stop, source), daemon=True).start()
    until(lambda: len(cluster.partitions("mirrored")) == MIRRORED and cluster.is_in_sync(), 60, "the mirror has its topic")
    await_copy(source, cluster)
    cluster.create_topic("led", [[NODE, 0, 1]] * PARTITIONS)
    cluster.create_topic("followed", [[0, NODE, 1]] * PARTITIONS)
    targets = [(topic, index) for topic in ("led", "followed") for index in range(PARTITIONS)]
    written_at: dict[tuple[str, int], float] = {}
    for target in targets:
        threading.Thread(target=write_until, args=(stop, cluster.bootstrap, target, written_at), daemon=True).start()
    until(lambda: len(written_at) == len(targets) and cluster.is_in_sync(), 60, "every partition takes writes")
    is_healthy = {(topic, index): (cluster.log_dir(NODE) / f"{topic}-{index}").exists() for topic, index in targets}
    assert any(is_healthy.values()) == cluster.has_healthy_dir and not all(is_healthy.values()), is_healthy

    def is_in_isr() -> dict[tuple[str, int], bool]:
        return {(topic, index): NODE in cluster.partitions(topic)[index].isr for topic, index in targets}

    with frozen(device.path):
        hung_at = time.monotonic()
        until(lambda: is_in_isr() == is_healthy, 60, "only the replicas on the hung disk have left their ISR")
        moved_at = time.monotonic()
        print(f"the leaderships moved after {moved_at - hung_at:.1f} s")
        until(lambda: min(written_at.values()) > moved_at, 30, "every partition takes writes again")
        assert is_in_isr() == is_healthy, "the other directory must keep replicating"
        await_copy(source, cluster)
        assert "the disk hangs or is very slow" in (cluster.log_dir(NODE).parent / "server.log").read_text()
        # A node whose only disk hangs may be too blocked to respond.
        if cluster.has_healthy_dir:
            doctor = subprocess.run([OTTLA, "doctor", "--bootstrap-server", cluster.bootstrap], capture_output=True, text=True, check=False)
            assert str(cluster.hung_dir) in doctor.stdout and "/dev/loop" in doctor.stdout, doctor.stdout + doctor.stderr
    until(cluster.is_in_sync, 120, "the replicas have rejoined")


def main() -> None:
    enter_private_mount_namespace()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    cluster, stop = FreezableCluster(3), threading.Event()
    cluster.keep, cluster.has_healthy_dir = True, sys.argv[1:] != ["--only-disk"]
    try:
        with contextlib.ExitStack() as undo:
            undo.callback(cluster.close)
            device = Disk(cluster.dir / "device", "ext4")
            undo.callback(device.unmount)
            undo.callback(Disk(device.path / "disk", "ext4").unmount)
            undo.callback(cluster.kill)
            source = undo.enter_context(Cluster())
            undo.callback(stop.set)
            check(cluster, source, device, stop)
            cluster.keep = False
    except BaseException:  # noqa: BLE001
        traceback.print_exc()
        cluster.keep = True
    sys.stdout.flush()
    # Clients whose brokers are gone would delay an ordinary exit.
    os._exit(int(cluster.keep))


if __name__ == "__main__":
    main()
