"""A cluster whose files are saved once, and put back before every trial."""

import shutil
import signal
import subprocess
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from tests.support.nodes import Cluster

from ..disk import Disk, change_boot_id
from . import requests
from .ledger import TOPICS, Log, logs_of

# The node whose files are damaged. It is the preferred leader of every partition.
VICTIM = 0
# The open transaction must outlast the sweep.
TRANSACTION_TIMEOUT_MS = 36_000_000


def copy(source: Path, target: Path) -> None:
    subprocess.run(["cp", "-a", source, target], check=True)


def declare_original(log_dir: Path) -> None:
    """Writes the identity file's own creation time or inode into it, so that the broker does not detect the copy."""
    identity = log_dir / ".identity"
    form = "created %.9W" if identity.read_text().startswith("created") else "inode %i"
    identity.write_text(subprocess.check_output(["stat", "-c", form, identity], text=True).replace(".", "").replace(",", ""))


class SweepCluster(Cluster):
    def __init__(self, nodes: int, partitions: int, loses_power: bool = False) -> None:
        config = {
            "auto.create.topics.enable": "false",
            "offsets.topic.num.partitions": partitions,
            "transaction.state.log.num.partitions": partitions,
            "transaction.max.timeout.ms": TRANSACTION_TIMEOUT_MS,
            "log.cleaner.backoff.ms": 2000,
            "log.cleaner.dedupe.buffer.size": 4 << 20,
            "log.segment.delete.delay.ms": 500,
            "metadata.log.max.record.bytes.between.snapshots": 2000 * partitions,
        }
        super().__init__(nodes, config=config)
        self.partition_count = partitions
        self.disks = [Disk(self.log_dir(node), "ext4") for node in self.nodes if loses_power]

    def client_settings(self, more: Mapping[str, Any]) -> dict[str, Any]:
        return {"bootstrap.servers": self.bootstrap, "log_level": 0, "reconnect.backoff.max.ms": 300, "retry.backoff.ms": 20, **more}

    def replica_dir(self, node: int, log: Log) -> Path:
        return self.log_dir(node) / str(log)

    def saved_dir(self, node: int) -> Path:
        return self.log_dir(node).with_name("saved")

    def restart(self, *nodes: int) -> None:
        self.stop(*nodes)
        self.start(*nodes)

    def elect_victim(self, seconds: float) -> dict[Log, str]:
        """Makes the victim lead. Returns the state of each partition that it does not lead with a full ISR in the end."""
        deadline = time.monotonic() + seconds
        while (pending := self._not_led_by_victim()) and time.monotonic() < deadline and all(map(self.is_running, self.nodes)):
            requests.elect_preferred_leaders(self)
            time.sleep(0.3)
        return pending

    def _not_led_by_victim(self) -> dict[Log, str]:
        topics = {topic: self.partitions(topic) for topic in TOPICS}
        pending = {}
        for log in logs_of(TOPICS, self.partition_count):
            if not topics[log.topic]:
                pending[log] = "no metadata"
            elif (state := topics[log.topic][log.partition]).leader != VICTIM or state.isr != self.nodes:
                pending[log] = f"leader {'none' if state.leader is None else state.leader + 1}, ISR {[node + 1 for node in state.isr]}"
        return pending

    def stop_and_save(self) -> None:
        # The victim stops first, so that it is not the last in-sync replica.
        self.stop(VICTIM)
        self.stop()
        for node in self.nodes:
            self.log_dir(node).rename(self.saved_dir(node))

    def cut_power_and_save(self) -> None:
        for process in self.processes.values():
            process.send_signal(signal.SIGSTOP)
        for disk in self.disks:
            disk.cut()
        self.kill()
        for node, disk in enumerate(self.disks):
            disk.unmount()
            disk.mount()
            copy(disk.path, self.saved_dir(node))
            disk.unmount()
            disk.image.unlink()
            change_boot_id(self.saved_dir(node))

    def put_back(self) -> None:
        """Replaces the stopped nodes' files with the saved ones, and empties their server logs."""
        for node in self.nodes:
            log_dir = self.log_dir(node)
            if log_dir.exists():
                shutil.rmtree(log_dir)
            copy(self.saved_dir(node), log_dir)
            declare_original(log_dir)
            log_dir.with_name("server.log").write_text("")
            # As on a node that has run for a while, the next scrub is a week away.
            (log_dir / ".scrub").write_text(f"completed {int(time.time() * 1000)}\n")

    def keep_trial(self, name: str) -> None:
        """Copies the stopped nodes' files and server logs to a directory that outlasts the sweep."""
        self.keep = True
        for node in self.nodes:
            target = self.dir / name / str(node + 1)
            target.mkdir(parents=True)
            copy(self.log_dir(node), target)
            copy(self.log_dir(node).with_name("server.log"), target)

    def close(self) -> None:
        self.kill()
        for disk in self.disks:
            disk.unmount()
        super().close()
