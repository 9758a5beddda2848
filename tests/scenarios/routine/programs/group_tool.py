"""Runs `kafka-consumer-groups.sh` in a loop. Every run must print the idle groups, of which each coordinator shard has one."""

import os
import subprocess
from functools import partial
from itertools import cycle

from .common import BOOTSTRAP, play, report, rounds

GROUPS = os.environ["ROUTINE_IDLE_GROUPS"].split(",")
ACTIONS = [["--list"], ["--describe", *(word for group in GROUPS for word in ("--group", group))]]


def loop(directory, pause_s, name):
    tool = [f"{directory}/kafka-consumer-groups.sh", "--bootstrap-server", BOOTSTRAP, "--command-config", os.environ["ROUTINE_PROPERTIES"]]
    for value, action in zip(rounds(pause_s), cycle(ACTIONS)):
        done = subprocess.run([*tool, *action], capture_output=True, text=True, check=False)
        missing = sorted(set(GROUPS) - set(done.stdout.split()))
        errors = [line for line in (done.stdout + done.stderr).splitlines() if line.startswith("Error")]
        if done.returncode or missing or errors:
            report("failed", name, f"{action[0]} exited with {done.returncode} and omitted {missing}:", *errors or [done.stderr[-300:]])
        else:
            report("progress", name, 0, value)


# Each run of Kafka's tool starts a JVM.
play({"ottla": partial(loop, "bin", 0.5), "kafka": partial(loop, os.environ["ROUTINE_KAFKA_BIN"], 3)})
