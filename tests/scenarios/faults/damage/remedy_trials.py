"""Trials of damage that needs an operator. After the remedies of `ottla doctor`, the findings must be gone, and every intact record served."""

import os
import re
import time
from collections.abc import Iterator
from pathlib import Path

from tests.support.nodes import until

from . import doctor
from .checks import Checks
from .cluster import VICTIM, copy
from .files import HEADER_BYTES, METADATA_LOG, Batch, batches, flip, segments
from .ledger import Log, logs_of
from .trial import Sweep, Trial

# The replicas of these topics have the same batches.
UNCOMPACTED_TOPICS = ("plain", "transactional")
# The scrub finds the damage on followers. No metadata snapshot replaces a lost entry.
SETTINGS = {"ottla.scrub.interval.ms": 1000, "metadata.log.max.record.bytes.between.snapshots": 1 << 30}


def stored_batches(replica_dir: Path) -> list[tuple[Path, Batch]]:
    return [(file, batch) for file in segments(replica_dir) for batch in batches(file)]


def cut_inside(segment: Path, batch: Batch) -> None:
    """Makes the log end in the middle of a batch."""
    os.truncate(segment, batch.position + len(batch.data) // 2)
    for later in segments(segment.parent):
        if later > segment:
            later.unlink()


class RemedyTrial(Trial):
    # The doctor must report at least one of these checks.
    expected: tuple[str, ...] = (doctor.DAMAGED, doctor.MISSING, doctor.OFFLINE)

    def __init__(self, sweep: Sweep, is_copy: bool = False) -> None:
        super().__init__(sweep)
        self.is_copy, self.doctor = is_copy, doctor.Doctor(self.cluster)
        self.name += " in a copy" if is_copy else ""
        self.logs = logs_of(UNCOMPACTED_TOPICS, self.cluster.partition_count)
        self.cluster.config |= SETTINGS

    def start_damaged(self) -> None:
        for log_dir in map(self.cluster.log_dir, self.cluster.nodes if self.is_copy else ()):
            # Like a backup of a running node, the directory has another identity and no clean shutdown marker.
            copy(log_dir / ".identity", log_dir / "copied")
            (log_dir / "copied").replace(log_dir / ".identity")
            (log_dir / ".kafka_cleanshutdown").unlink(missing_ok=True)
        self.cluster.start()

    def check(self) -> None:
        self.await_scrub()
        self.follow_remedies()
        if self.doctor.reported.isdisjoint(self.expected):
            self.checks.wrong[None].add(f"the doctor reports none of {self.expected}")
        super().check()

    def details(self) -> list[str]:
        actions = (f"{action}: {outcome}" for action, outcome in self.doctor.actions.items())
        return [f"findings: {', '.join(sorted(self.doctor.reported))}", *actions]

    def await_scrub(self) -> None:
        began_ms = time.time() * 1000

        def has_scrubbed(node: int) -> bool:
            completed = re.search(r"completed (\d+)", (self.cluster.log_dir(node) / ".scrub").read_text())
            return completed is not None and int(completed[1]) > began_ms

        until(lambda: all(map(has_scrubbed, filter(self.cluster.is_running, self.cluster.nodes))), 180, "every node has completed a scrub")

    def follow_remedies(self) -> None:
        deadline, read_seconds = time.monotonic() + 2 * self.sweep.patience, 0
        while True:
            # Until the remedies have worked, a consumer may stall, but it must not skip intact records.
            read_seconds += 1
            probe = Checks(self.cluster, self.ledger, self.sweep.rng, read_seconds)
            probe.wrong, probe.losses = self.checks.wrong, self.checks.losses
            probe.read_from_start()
            findings = self.doctor.findings()
            if not findings and not probe.outages:
                return
            if time.monotonic() > deadline:
                self.checks.outages[None] |= {f"{each.check} remains: {each.message}" for each in findings} or {"consumers stall without a finding"}
                return
            self.doctor.carry_out(findings)

    def flip_batch(self, log: Log, nodes: list[int]) -> range:
        """Flips a bit of the same batch on these nodes, and returns its offsets. Each partition of a transactional topic gets another kind."""
        stored = [batch for _, batch in stored_batches(self.cluster.replica_dir(VICTIM, log))]
        kind = ("visible records", "abort marker", "commit marker")[log.partition % 3 if log.topic == "transactional" else 0]
        candidates = [batch for batch in stored if self.kind_of(log, batch) == kind]
        offsets = self.sweep.rng.choice(candidates[1:-1]).offsets
        for node in nodes:
            file, batch = next(each for each in stored_batches(self.cluster.replica_dir(node, log)) if each[1].offsets == offsets)
            flip(file, batch.position + HEADER_BYTES + 2, 4)
        self.damaged[log] = f"flip the {kind} at offsets {offsets[0]} to {offsets[-1]}"
        return offsets

    def kind_of(self, log: Log, batch: Batch) -> str:
        if batch.is_control:
            return "commit marker" if batch.offsets[0] - 1 in self.ledger.records[log] else "abort marker"
        return "visible records" if batch.offsets[0] in self.ledger.records[log] else "hidden records"


class DamagedBatch(RemedyTrial):
    name = "damaged-batch"

    def damage(self) -> None:
        for log in self.logs:
            self.ledger.destroyed[log] = self.flip_batch(log, self.cluster.nodes)


class MissingSegment(RemedyTrial):
    name = "missing-segment"

    def damage(self) -> None:
        for log in (log for log in self.logs if log.partition == 0):
            bounds = []
            for node in self.cluster.nodes:
                _, second, third, *_ = segments(self.cluster.replica_dir(node, log))
                second.unlink()
                bounds += [int(second.stem), int(third.stem)]
            self.ledger.destroyed[log] = range(min(bounds), max(bounds))
            self.damaged[log] = f"remove the segment with offsets {min(bounds)} to {max(bounds) - 1}"


class ShortLog(RemedyTrial):
    """Every replica loses its last batch. In each partition but the first, all but one lose two more, so that one must lead."""

    name = "short-log"

    def damage(self) -> None:
        for log in self.logs:
            longest = [log.partition % len(self.cluster.nodes)] if log.partition else self.cluster.nodes
            ends = []
            for node in self.cluster.nodes:
                file, batch = stored_batches(self.cluster.replica_dir(node, log))[-1 if node in longest else -3]
                cut_inside(file, batch)
                ends.append(batch.offsets[0])
            self.ledger.records[log] = {offset: record for offset, record in self.ledger.records[log].items() if offset < max(ends)}
            self.damaged[log] = f"cut the replicas at offsets {ends}"


class IntactReplicaIsDown(RemedyTrial):
    name, expected = "intact-replica-is-down", (doctor.DAMAGED,)

    def damage(self) -> None:
        *others, intact = self.cluster.nodes
        self.start()
        self.cluster.stop(intact)
        for log in self.logs:
            self.flip_batch(log, others)

    def start_damaged(self) -> None:
        # A running broker may serve damaged bytes until it has found them, and the scrub in progress may have passed them.
        self.await_scrub()


class ShortMetadataLog(RemedyTrial):
    name, expected = "short-metadata-log", (doctor.METADATA_LOST,)

    def damage(self) -> None:
        self.start()
        self.cluster.create_topic("after-the-backup", [self.cluster.nodes])
        self.cluster.stop()
        cut_inside(*next(each for each in stored_batches(self.cluster.log_dir(VICTIM) / METADATA_LOG) if b"after-the-backup" in each[1].data))
        self.damaged[None] = "cut the metadata log at the newest topic"


def remedy_trials(sweep: Sweep) -> Iterator[Trial]:
    for is_copy in False, True:
        for kind in DamagedBatch, MissingSegment, ShortLog:
            yield kind(sweep, is_copy)
    yield IntactReplicaIsDown(sweep) if len(sweep.cluster.nodes) > 1 else ShortMetadataLog(sweep, is_copy=True)
