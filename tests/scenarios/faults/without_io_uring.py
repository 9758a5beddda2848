"""Checks that a node with `ottla.flush.io.uring.enable=false` works under a seccomp filter that kills on io_uring_setup."""

import signal
import subprocess
import sys

from tests.support.nodes import Cluster, read_all, run_and_exit, write_one_by_one

from . import seccomp


class FilteredCluster(Cluster):
    def command_prefix(self, node: int) -> list[str]:
        return seccomp.command_prefix("kill")


def run() -> None:
    call = f"import ctypes; ctypes.CDLL(None).syscall({seccomp.IO_URING_SETUP}, 0, 0)"
    control = subprocess.run([*seccomp.command_prefix("kill"), sys.executable, "-c", call], check=False)
    assert control.returncode == -signal.SIGSYS, "the filter does not kill"

    with FilteredCluster(config={"ottla.flush.io.uring.enable": "false"}) as cluster:
        cluster.create_topic("ledger", [cluster.nodes])
        acknowledged = write_one_by_one(cluster.bootstrap, "ledger", 20)
        cluster.kill()
        cluster.start()
        assert read_all(cluster.bootstrap, "ledger", 1) == acknowledged
        cluster.stop()
        assert cluster.processes[0].returncode == 0, cluster.describe_exit(0)


if __name__ == "__main__":
    run_and_exit(run)
