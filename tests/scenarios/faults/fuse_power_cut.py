"""Cuts the power under a log directory on fuse-overlayfs, which rootless containers use. Needs root.

The kernel sends a FUSE server no fsync for an asynchronous direct write with RWF_DSYNC, so io_uring must not write the flush journal there.
"""

import signal
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from tests.support.nodes import Cluster, read_all, run_and_exit, until, write_one_by_one

from .disk import Disk, change_boot_id, enter_private_mount_namespace, unmount


@contextmanager
def running_on_overlay(cluster: Cluster, disk: Disk) -> Iterator[None]:
    """Mounts an overlay of the disk as the log directory, and starts the node. At the end, kills it and unmounts the overlay."""
    log_dir, layers = cluster.log_dir(0), [disk.path / name for name in ("lowerdir", "upperdir", "workdir")]
    for path in log_dir, *layers:
        path.mkdir(parents=True, exist_ok=True)
    with ExitStack() as undo:
        server = undo.enter_context(subprocess.Popen(["fuse-overlayfs", "-f", "-o", ",".join(f"{path.name}={path}" for path in layers), log_dir]))
        undo.callback(server.kill)
        until(log_dir.is_mount, 120, "the overlay is mounted")
        undo.callback(unmount, log_dir)
        undo.callback(cluster.kill)
        change_boot_id(log_dir)
        cluster.start()
        yield


def check(cluster: Cluster, disk: Disk) -> None:
    control = cluster.log_dir(0) / "control"
    with running_on_overlay(cluster, disk):
        cluster.create_topic("ledger", [cluster.nodes])
        acknowledged = write_one_by_one(cluster.bootstrap, "ledger", 1)
        control.touch()
        subprocess.run(["sync", "--file-system", disk.path], check=True)
        acknowledged |= write_one_by_one(cluster.bootstrap, "ledger", 199)
        cluster.processes[0].send_signal(signal.SIGSTOP)
        control.write_text("synced")
        subprocess.run(["sync", control], check=True)
        disk.cut()
    disk.unmount()
    disk.mount()
    with running_on_overlay(cluster, disk):
        assert control.read_text() == "synced", "the overlay does not pass fsync on"
        found = read_all(cluster.bootstrap, "ledger", 1)
        assert found == acknowledged, f"{len(found)} of {len(acknowledged)} acknowledged records remain"


def run() -> None:
    with ExitStack() as undo:
        cluster = Cluster()
        undo.push(cluster)
        disk = Disk(cluster.dir / "disk", "ext4")
        undo.callback(disk.unmount)
        check(cluster, disk)


if __name__ == "__main__":
    enter_private_mount_namespace()
    run_and_exit(run)
