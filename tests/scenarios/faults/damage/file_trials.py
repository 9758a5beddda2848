"""Trials that damage single files of the victim, as a failing disk does."""

import re
from collections.abc import Iterator
from contextlib import suppress
from itertools import product
from pathlib import Path

from .cluster import VICTIM
from .files import BATCH_HARMS, HARMS, METADATA_LOG, harm
from .ledger import TOPICS, Log, logs_of
from .trial import Sweep, Trial

# Which of the matching files, their pattern, and the harm.
LOG_DAMAGES = (
    *product(("first", "middle", "last"), ("*.log",), (*HARMS, *BATCH_HARMS)),
    ("first", "*.log", "move-within-gap"),
    ("first", "*.gapindex", "flip"),
    *product(("middle", "last"), ("*.index", "*.timeindex", "*.txnindex"), HARMS),
    *product(("last",), ("*.snapshot", "leader-epoch-checkpoint", "partition.metadata", "tombstone-checkpoint"), HARMS),
)


class FileTrial(Trial):
    """A single node has no replica to repair from. It may refuse to serve, or omit records whose loss it has logged."""

    def tolerates_outages(self) -> bool:
        return len(self.cluster.nodes) == 1

    def tolerates_loss(self, log: Log | None) -> bool:
        return len(self.cluster.nodes) == 1 and bool(re.search(rf"(missing|damaged) records.*\b{log}\b", self.cluster.server_log(VICTIM)))

    def harm(self, log: Log | None, path: Path, how: str, label: str) -> None:
        # A running broker may have deleted the file.
        with suppress(FileNotFoundError):
            if description := harm(path, how, self.sweep.rng):
                self.damaged[log] = f"{label}: {description}"


class PartitionFiles(FileTrial):
    """Damages one file in every partition. With a partition for each of `LOG_DAMAGES`, every topic gets all of them."""

    name = "partitions"

    def damage(self) -> None:
        logs = logs_of(TOPICS, self.cluster.partition_count)
        if self.cluster.partition_count == len(LOG_DAMAGES):
            for log in logs:
                self.damage_log(log, *LOG_DAMAGES[log.partition])
            return
        # Otherwise the topics share them: each log gets the least recently used damage that applies to it.
        queue = self.sweep.rng.sample(LOG_DAMAGES, len(LOG_DAMAGES))
        for log in logs:
            if applied := next((damage for damage in queue if self.damage_log(log, *damage)), None):
                queue.remove(applied)
                queue.append(applied)

    def damage_log(self, log: Log, which: str, pattern: str, how: str) -> bool:
        files = sorted(self.cluster.replica_dir(VICTIM, log).glob(pattern))
        if files and self.sweep.only.search(f"{log.topic} {which} {pattern} {how}"):
            self.harm(log, files[{"first": 0, "middle": (len(files) - 1) // 2, "last": -1}[which]], how, which)
        return log in self.damaged

    def check(self) -> None:
        self.checks.everything()


class NodeFile(FileTrial):
    """Damages one file of the log directory itself, or of the metadata log."""

    def __init__(self, sweep: Sweep, path: Path, how: str) -> None:
        super().__init__(sweep)
        self.path, self.how, self.name = path, how, f"{path} {how}"

    def damage(self) -> None:
        self.harm(None, self.cluster.log_dir(VICTIM) / self.path, self.how, self.path.parent.name or "log directory")


def node_trials(sweep: Sweep) -> Iterator[Trial]:
    saved = sweep.cluster.saved_dir(VICTIM)
    paths = sorted(path.relative_to(saved) for path in [*saved.iterdir(), *(saved / METADATA_LOG).iterdir()] if path.is_file())
    # Of the files whose names differ only in an offset, the newest one is damaged.
    newest = {re.sub(r"\d{10,}", "", str(path)): path for path in paths}
    for path, how in product(newest.values(), HARMS):
        yield NodeFile(sweep, path, how)
