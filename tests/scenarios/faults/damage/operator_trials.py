"""Trials of an operator's `rm` and `cp`. On one node of three they cost nothing. Each class states the outcome on all nodes."""

import re
import shutil
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from tests.support import wire
from tests.support.nodes import read_all, until

from . import requests
from .cluster import VICTIM
from .files import METADATA_LOG, segments
from .ledger import DATA_TOPICS, TOPICS, Log, logs_of
from .trial import Sweep, Trial, When

# How long controllers without metadata are watched for founding a cluster. A slow machine can only make that check pass.
ELECTION_SECONDS = 15


def remove(directory: Path, pattern: str) -> None:
    """Runs `rm -rf` in a shell, whose `*` omits hidden files. Retries, because a running broker may create files meanwhile."""
    command = ["sh", "-c", f"rm -rf ./{pattern}"]
    until(lambda: subprocess.run(command, cwd=directory, check=False).returncode == 0, 60, f"{pattern} is removed")


def copy_visible_files(source: Path, target: Path) -> None:
    """Runs `cp -a source/* target`. Retries, because a running broker may delete files meanwhile."""

    def is_copied() -> bool:
        shutil.rmtree(target, ignore_errors=True)
        target.mkdir()
        return subprocess.run(["sh", "-c", 'cp -a ./* "$0"', target], cwd=source, check=False).returncode == 0

    until(is_copied, 60, f"{source} is copied")


class OperatorTrial(Trial):
    action: str

    def __init__(self, sweep: Sweep, is_on_all: bool) -> None:
        super().__init__(sweep)
        self.is_on_all = is_on_all
        self.nodes = self.cluster.nodes if is_on_all else [VICTIM]
        self.name = f"{self.action} on {'all' if is_on_all else 'one'}"

    def expendable_logs(self) -> list[Log]:
        """Returns the logs to remove records from. The ledger cannot predict a coordinator's state after a loss on all nodes."""
        return logs_of(DATA_TOPICS if self.is_on_all else TOPICS, self.cluster.partition_count)

    def check(self) -> None:
        super().check()
        if self.sweep.when == When.RUNNING:
            # A broker can serve, and append to, removed files that it holds open.
            self.cluster.restart(*self.nodes)
            self.checks.victim_leads()
        self.checks.read_from_start()

    def expect_warning(self, log: Log | None, pattern: str, nodes: list[int]) -> None:
        """Checks that one of the nodes has logged a matching warning or error, which names the partition if there is one."""
        patterns = [r"\b(WARN|ERROR)\b", pattern, rf"\b{log}\b" if log else ""]
        lines = (line for node in nodes for line in self.cluster.server_log(node).splitlines())
        if not any(all(re.search(each, line) for each in patterns) for line in lines):
            self.checks.wrong[log].add(f"no warning of nodes {[node + 1 for node in nodes]} matches '{pattern}'")


class RemoveOldestSegments(OperatorTrial):
    """The log start rises to the first remaining segment, with a warning. No intact segment is quarantined."""

    action = "remove-oldest-segments"
    # The number of segments and their suffix, for each partition in turn.
    VARIANTS = ((1, ".*"), (3, ".*"), (1, ".log"))

    def __init__(self, sweep: Sweep, is_on_all: bool) -> None:
        super().__init__(sweep, is_on_all)
        # The first remaining offset of each replica. Replicas may roll and compact at different offsets.
        self.starts: dict[Log, list[int]] = {}
        self.saved: set[Log] = set()

    def damage(self) -> None:
        for log in self.expendable_logs():
            count, suffix = self.VARIANTS[log.partition % len(self.VARIANTS)]
            self.starts[log] = [self.remove_oldest(node, log, count, suffix) for node in self.nodes]
            self.damaged[log] = f"rm OFFSET{suffix} below {self.starts[log]}"
            if self.is_on_all:
                self.ledger.destroyed[log] = range(max(self.starts[log]))

    def remove_oldest(self, node: int, log: Log, count: int, suffix: str) -> int:
        """Returns the first remaining offset. The last committed record remains, and with it the open transaction."""
        files = segments(self.cluster.replica_dir(node, log))
        if log in self.ledger.records:
            files = [file for file in files if int(file.stem) <= max(self.ledger.records[log])]
        *removed, first = files[: count + 1]
        for file in removed:
            remove(file.parent, file.stem + suffix)
        return int(first.stem)

    def check(self) -> None:
        super().check()
        if not self.is_on_all:
            return
        if self.sweep.when == When.RUNNING:
            self.checks.poll(self.checks.available(), self.note_saved_records, "log start")
            self.checks.read_from_start()
        self.checks.poll(self.checks.available(), self.has_raised_start, "log start at the first remaining segment")
        for log, starts in self.starts.items():
            if min(starts) > 0 and log not in self.saved:
                self.expect_warning(log, "log start|oldest", self.nodes)
            if any(any(self.cluster.replica_dir(node, log).glob("*.log.stray")) for node in self.nodes):
                self.checks.wrong[log].add("intact segments were renamed to *.log.stray")

    def note_saved_records(self, log: Log) -> bool | None:
        """A repair can come between the removals on two nodes. If the log start stays, the records must be readable."""
        if (start := requests.list_offset(self.cluster, log, requests.EARLIEST)) is None:
            return None
        if start < min(self.starts[log]):
            self.saved.add(log)
            self.starts[log], self.ledger.destroyed[log] = [start], range(start)
        return True

    def has_raised_start(self, log: Log) -> bool | None:
        start = requests.list_offset(self.cluster, log, requests.EARLIEST)
        return None if start is None or start < min(self.starts[log]) else start <= max(self.starts[log])


class RemoveIndexes(OperatorTrial):
    """Nothing is lost."""

    action = "remove-indexes"

    def damage(self) -> None:
        self.damaged[None] = "rm */*index"
        for node in self.nodes:
            remove(self.cluster.log_dir(node), "*/*index")


class RemovePartition(OperatorTrial):
    """As in Kafka, the partition is empty after the next start, and takes writes. The loss is logged."""

    action = "remove-partition"

    def damage(self) -> None:
        for log in (log for log in self.expendable_logs() if log.partition == 0):
            self.damaged[log] = f"rm -rf {log}"
            for node in self.nodes:
                remove(self.cluster.log_dir(node), str(log))
            if self.is_on_all:
                self.ledger.records[log].clear()
                self.ledger.blocked.discard(log)

    def continue_damaged(self) -> None:
        if self.is_on_all:
            self.cluster.stop()
            self.start()

    def check(self) -> None:
        super().check()
        for log in self.damaged if self.is_on_all else ():
            self.expect_warning(log, "missing|lost", self.nodes)


class RemoveNodeState(OperatorTrial):
    """Removes files without which a running node needs a restart. The other nodes must keep serving until then."""

    pattern: str

    def damage(self) -> None:
        self.damaged[None] = f"rm -rf {self.pattern}"
        for node in self.nodes:
            remove(self.cluster.log_dir(node), self.pattern)

    def continue_damaged(self) -> None:
        if not self.is_on_all:
            self.checks.reads()
            self.checks.coordinators()
            self.checks.writes()
        self.cluster.stop(*self.nodes)
        if not self.is_on_all:
            self.cluster.start(VICTIM)

    def start_damaged(self) -> None:
        if not self.is_on_all:
            self.start()

    def check(self) -> None:
        if self.is_on_all:
            self.check_start_without_metadata()
        else:
            super().check()

    def check_start_without_metadata(self) -> None:
        """Starts the nodes, none of which has a metadata log, and checks the outcome."""
        raise NotImplementedError


class RemoveMetadataLog(RemoveNodeState):
    """A single node refuses to start, explains why, and changes no visible file. Several may also wait, but must keep their segments."""

    action, pattern = "remove-metadata-log", METADATA_LOG

    def check_start_without_metadata(self) -> None:
        is_single = len(self.nodes) == 1
        protected = ["[!.]*", "*/*"] if is_single else [f"{topic}-*/*.log" for topic in TOPICS]
        before, logged = self.contents(protected), len(self.cluster.server_log(VICTIM))
        for node in self.nodes:
            self.cluster.spawn(node)
        deadline = time.monotonic() + (self.sweep.patience if is_single else ELECTION_SECONDS)
        while any(map(self.cluster.is_running, self.nodes)) and time.monotonic() < deadline:
            if any((view := self.cluster.metadata(node, [])) and view.brokers for node in self.nodes):
                self.checks.wrong[None].add("a cluster starts without its metadata")
                break
            time.sleep(0.2)
        if is_single and not (self.cluster.processes[VICTIM].poll() and METADATA_LOG in self.cluster.server_log(VICTIM)[logged:]):
            self.checks.wrong[None].add(f"the node does not exit with an error that names {METADATA_LOG}")
        self.cluster.kill()
        if changed := sorted({name for name, _ in before ^ self.contents(protected)}):
            self.checks.wrong[None].add(f"{len(changed)} files have changed, such as {changed[:6]}")

    def contents(self, patterns: list[str]) -> set[tuple[str, bytes]]:
        paths = (path for node in self.nodes for pattern in patterns for path in self.cluster.log_dir(node).glob(pattern))
        return {(str(path.relative_to(self.cluster.dir)), path.read_bytes() if path.is_file() else b"") for path in paths}


class RemoveVisibleFiles(RemoveNodeState):
    """The nodes form a new, empty cluster. The hidden files, such as the flush journal, bring nothing back."""

    action, pattern = "remove-visible-files", "*"

    def check_start_without_metadata(self) -> None:
        cluster, patience = self.cluster, self.sweep.patience
        cluster.start()
        if remaining := set(DATA_TOPICS) & set(until(lambda: cluster.metadata(VICTIM), patience, "the topics are listed").topics):
            self.checks.wrong[None].add(f"the new cluster has the topics {sorted(remaining)}")
        cluster.create_topic("plain", [cluster.nodes])
        if read_all(cluster.bootstrap, "plain", 1):
            self.checks.wrong[None].add("a new topic has the records of the removed one")
        until(lambda: any(wire.produce(cluster.broker_address(node), "plain", 0, 10) == 0 for node in self.nodes), patience, "a write succeeds")
        self.checks.health()


class CopyVisibleFiles(OperatorTrial):
    """Unless they had stopped gracefully, the nodes log that they run on a copy. Only after a power cut may records be missing."""

    action = "copy-visible-files"

    def damage(self) -> None:
        self.damaged[None] = "cp -a dir/* new"
        log_dirs = [self.cluster.log_dir(node) for node in self.nodes]
        for log_dir in log_dirs:
            copy_visible_files(log_dir, log_dir.with_name("new"))
        self.cluster.stop(*self.nodes)
        for log_dir in log_dirs:
            shutil.rmtree(log_dir)
            log_dir.with_name("new").rename(log_dir)

    def continue_damaged(self) -> None:
        self.cluster.start(*self.nodes)

    def check(self) -> None:
        if self.tolerates_loss(None):
            # The newest records, and so the open transaction, may have been in the journals only.
            self.checks.victim_leads()
            self.checks.read_from_start()
            self.checks.coordinators()
            self.checks.writes()
            self.checks.replicas_are_identical()
            self.checks.health()
        else:
            super().check()
        for node in self.nodes if self.sweep.when != When.STOPPED else ():
            self.expect_warning(None, "is a copy|restored", [node])

    def tolerates_loss(self, log: Log | None) -> bool:
        return self.is_on_all and self.sweep.when == When.POWER_CUT


def operator_trials(sweep: Sweep) -> Iterator[Trial]:
    for is_on_all in (False, True) if len(sweep.cluster.nodes) > 1 else (True,):
        for action in RemoveOldestSegments, RemoveIndexes, RemovePartition, RemoveMetadataLog, RemoveVisibleFiles, CopyVisibleFiles:
            yield action(sweep, is_on_all)
