"""Compiles and runs the load generator, `generator/main.c`."""

import json
import subprocess
from pathlib import Path

from tests.support.nodes import Cluster

# The generator's figures, by its names for them.
Report = dict[str, float]


class LoadGenerator:
    def __init__(self, work: Path) -> None:
        self.program = work / "generator"
        subprocess.run(["cc", "-O2", "-o", self.program, Path(__file__).with_name("generator") / "main.c", "-lm"], check=True)

    def run(self, cluster: Cluster, options: str) -> Report:
        """A topic that the generator creates has a replica on every broker."""
        pids = ",".join(str(process.pid) for process in cluster.processes.values())
        command = [str(self.program), "-j", "-b", cluster.bootstrap, "-R", str(len(cluster.brokers)), "-x", pids, *options.split()]
        report: Report = json.loads(subprocess.check_output(command))
        return report
