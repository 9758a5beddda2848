"""The course of one trial: put the files back, damage them, run the checks, and judge the symptoms."""

import random
import re
import subprocess
from collections.abc import Iterator
from copy import deepcopy
from dataclasses import dataclass
from enum import StrEnum

from confluent_kafka import KafkaException

from .checks import Checks
from .cluster import SweepCluster
from .ledger import Ledger, Log


class When(StrEnum):
    """The state of the nodes when their files are damaged."""

    STOPPED = "stopped"
    POWER_CUT = "power-cut"
    RUNNING = "running"


class Verdict(StrEnum):
    WRONG = "WRONG"
    OUTAGE = "OUTAGE"
    TOLERATED = "tolerated"


@dataclass(frozen=True)
class Sweep:
    """The state and options that all trials share."""

    cluster: SweepCluster
    ledger: Ledger
    rng: random.Random
    when: When
    only: re.Pattern[str]
    patience: int


class Trial:
    """Damages nothing, and so is the control. Subclasses override `damage`, and the steps whose expected outcome differs."""

    name = "control"

    def __init__(self, sweep: Sweep) -> None:
        self.sweep, self.cluster, self.ledger = sweep, sweep.cluster, deepcopy(sweep.ledger)
        self.checks = Checks(self.cluster, self.ledger, sweep.rng, sweep.patience)
        # The damage by partition. The key None stands for the rest of the log directory.
        self.damaged: dict[Log | None, str] = {}

    def damage(self) -> None:
        """Damages files, and describes that in `damaged`. If that stays empty, the trial is skipped."""
        self.damaged[None] = "nothing"

    def start_damaged(self) -> None:
        """Starts nodes that were damaged while they were down."""
        self.start()

    def continue_damaged(self) -> None:
        """Runs instead of `start_damaged` if the nodes were damaged while they ran."""

    def check(self) -> None:
        self.checks.everything()
        self.checks.health()

    def details(self) -> list[str]:
        """Returns further lines for the report."""
        return []

    def tolerates_loss(self, log: Log | None) -> bool:
        return False

    def tolerates_outages(self) -> bool:
        return False

    def start(self) -> None:
        self.cluster.start()
        self.cluster.elect_victim(self.sweep.patience)

    def run(self) -> None:
        self.cluster.put_back()
        is_running = self.sweep.when == When.RUNNING
        try:
            if is_running:
                self.start()
            self.damage()
            if not self.damaged:
                return
            if is_running:
                self.continue_damaged()
            else:
                self.start_damaged()
            self.check()
        except (RuntimeError, TimeoutError, subprocess.TimeoutExpired, KafkaException) as error:
            self.checks.outages[None].add(" ".join(str(error).split())[-600:])
        finally:
            self.cluster.kill()

    def verdicts(self) -> Iterator[tuple[Verdict, Log | None, set[str]]]:
        for log, symptoms in self.checks.wrong.items():
            yield Verdict.WRONG, log, symptoms
        for log, symptoms in self.checks.losses.items():
            yield Verdict.TOLERATED if self.tolerates_loss(log) else Verdict.WRONG, log, symptoms
        for log, symptoms in self.checks.outages.items():
            yield Verdict.TOLERATED if self.tolerates_outages() else Verdict.OUTAGE, log, symptoms
