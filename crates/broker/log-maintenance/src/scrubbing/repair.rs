//! Repairs the damaged segments of one log directory, and retries those without a usable copy.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use model::{BrokerId, Offset, Uuid, clamp};
use node::{Node, clock};
use parking_lot::Mutex;
use protocol::damaged_records::{DamagedRange, state};
use storage::scrub::{RepairError, Scrubber, repair};
use storage::{Damage, ManagedLog, MissingRecords};
use timebase::Monotonic;

use super::copies::{CopyFinder, Source, wait_for};
use super::{ScrubPace, report};

const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));
/// Time for which readers retry while a replica that may have a copy does not respond. They get an error afterwards.
const UNREACHABLE_MS_MAX: i64 = 300_000;
/// Time that the followers get to copy the records with `acks=0` or `acks=1` before one of them takes over.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// The result of a directory's last repairs.
#[derive(Debug, Default)]
pub(super) struct Status {
    pub(super) ranges: Vec<DamagedRange>,
    pub(super) retry_at: Option<Monotonic>,
    /// Numbers of ranges since startup.
    pub(super) repaired: u64,
    pub(super) skipped: u64,
}

/// The attempts to repair one segment.
#[derive(Debug)]
struct Attempts {
    damage: Vec<(Offset, Offset)>,
    /// The state of each damaged range after the last attempt.
    states: Vec<i8>,
    first_at: Monotonic,
    retry_at: Monotonic,
    backoff: Backoff,
}

/// A topic id, a partition index and a segment's base offset.
type SegmentId = (Uuid, i32, Offset);

#[derive(Debug)]
pub(super) struct Repairer {
    node: Arc<Node>,
    finder: CopyFinder,
    segments: BTreeMap<SegmentId, Attempts>,
}

impl Repairer {
    pub(super) fn new(node: &Arc<Node>) -> Self {
        Self { node: Arc::clone(node), finder: CopyFinder::new(node), segments: BTreeMap::new() }
    }

    /// Tries to repair the segments that are due or, if `to_skip` is not empty, those that it names. Sets the states of its ranges.
    pub(super) fn run(&mut self, scrubber: &Scrubber, status: &Mutex<Status>, to_skip: &mut [DamagedRange]) {
        scrubber.retry_unreadable(&ScrubPace::unthrottled(&self.node));
        let (logs, mut previous) = (scrubber.damaged_logs(), std::mem::take(&mut self.segments));
        let segments = || {
            let logs = logs.iter();
            logs.flat_map(|(log, all)| all.chunk_by(|a, b| a.segment == b.segment).map(move |it| (log, it)))
        };
        let mut ranges = Vec::new();
        for (log, damage) in segments() {
            let Some(first) = damage.first() else { continue };
            let id = (log.topic_id(), log.partition().partition, first.segment);
            let offsets: Vec<_> = damage.iter().map(|it| (it.from, it.to)).collect();
            let known = previous.remove(&id).filter(|known| known.damage == offsets);
            let mut attempts = known.unwrap_or_else(|| {
                status.lock().ranges.extend(damage.iter().map(|it| range(log, it, state::REPAIRING)));
                Attempts::new(offsets)
            });
            let is_named = |it: &Damage| to_skip.iter().any(|named| named.is_same(&range(log, it, 0)));
            let may_skip: Vec<bool> = damage.iter().map(is_named).collect();
            let is_due = to_skip.is_empty() && clock::monotonic() >= attempts.retry_at;
            if (is_due || may_skip.contains(&true)) && !self.node.shutdown.is_cancelled() {
                let states = self.repair_segment(log, damage, &may_skip);
                attempts.record(log, damage, states);
            }
            let current = damage.iter().zip(&attempts.states).map(|(it, state)| range(log, it, *state));
            let mut remains = false;
            for current in current {
                let named = to_skip.iter_mut().filter(|named| named.is_same(&current));
                named.for_each(|named| named.state = current.state);
                match current.state {
                    state::GONE => status.lock().repaired += 1,
                    state::SKIPPED => status.lock().skipped += 1,
                    _ => {
                        ranges.push(current);
                        remains = true;
                    }
                }
            }
            if remains {
                self.segments.insert(id, attempts);
            }
        }
        scrubber.update_damaged();
        let mut status = status.lock();
        // A hung disk hides its damaged logs.
        if scrubber.dir().is_responsive() {
            (status.ranges, status.retry_at) = (ranges, self.segments.values().map(|it| it.retry_at).min());
        } else {
            status.retry_at = Some(clock::monotonic());
        }
    }

    /// Rewrites a segment if each damaged range has a copy or may be skipped. Returns the new state of each.
    fn repair_segment(&self, log: &ManagedLog, damage: &[Damage], may_skip: &[bool]) -> Vec<i8> {
        let found: Vec<Result<Source, i8>> = damage.iter().map(|it| self.finder.find(log, it)).collect();
        let states = |with_copy: i8, without: Option<i8>| {
            found.iter().map(|it| it.map_or_else(|state| without.unwrap_or(state), |_| with_copy)).collect()
        };
        let is_resolved = |(found, may_skip): (&Result<Source, i8>, &bool)| {
            found.is_ok() || *may_skip && *found == Err(state::NO_COPY)
        };
        if found.contains(&Err(state::COMPACTED_DIFFERENTLY)) && self.copy_again(log) {
            return states(state::REPAIRING, Some(state::REPAIRING));
        }
        let Some(first) = damage.first().filter(|_| found.iter().zip(may_skip).all(is_resolved)) else {
            let without_copy = damage.iter().zip(&found).find(|(_, found)| **found == Err(state::NO_COPY));
            if without_copy.is_some_and(|(damage, _)| self.resolve_without_copy(log, damage)) {
                return states(state::REPAIRING, Some(state::REPAIRING));
            }
            return states(state::REPAIRING, None);
        };
        if let Some(&Ok(Source::Replica(id))) = found.first()
            && found.iter().all(|it| *it == Ok(Source::Replica(id)))
        {
            self.hand_over(log, id);
        }
        let mut choose = |wanted: &Damage| {
            // Damage that was found meanwhile must not be given up.
            let mut chosen = damage.iter().zip(&found);
            let chosen = chosen.find(|(it, _)| (it.from, it.to) == (wanted.from, wanted.to));
            let (_, source) = chosen.ok_or(RepairError::Interrupted)?;
            Ok(source.ok().map(|source| self.finder.copies(log, source)))
        };
        match repair(log, first.segment, &mut choose, &ScrubPace::unthrottled(&self.node)) {
            Ok(()) => {
                damage.iter().zip(&found).for_each(|(it, source)| log_rewrite(log, it, source.ok()));
                states(state::GONE, Some(state::SKIPPED))
            }
            Err(RepairError::Storage(error)) => {
                tracing::warn!(partition = %log.partition(), %error, "failed to rewrite a damaged segment");
                log.check_disk(&error);
                states(state::FAILED, Some(state::FAILED))
            }
            Err(_) => states(state::REPAIRING, Some(state::REPAIRING)),
        }
    }

    /// Handles the damage without a copy that needs no operator. Returns whether the damage is about to go or shrink.
    fn resolve_without_copy(&self, log: &ManagedLog, damage: &Damage) -> bool {
        // The followers cannot fetch past uncommitted damage. If one of them leads, it is truncated.
        if damage.to > log.high_watermark()
            && let Some(successor) = self.finder.others_in_sync(log).first()
        {
            return self.elect(log, *successor);
        }
        self.drop_lost_beginning(log, damage).is_some()
    }

    /// Raises the log start offset past the oldest records if their files are gone and no replica has them, as Kafka does. Operators remove
    /// them to free space. Only the leader can; the followers learn the offset from it.
    fn drop_lost_beginning(&self, log: &ManagedLog, damage: &Damage) -> Option<()> {
        // Remote storage may have the records even if it cannot be asked yet.
        let from = log.lock().ok().filter(|log| log.config().tiered.is_none())?.earliest_offset();
        if !damage.is_missing || damage.from > from {
            return None;
        }
        let to = self.finder.lost_everywhere(log, damage, from)?;
        let partition =
            self.node.replicas.topic_by_id(log.topic_id())?.partition(log.partition().partition)?;
        partition.delete_records(Some(to), clock::now()).ok()?;
        tracing::warn!(partition = %log.partition(), %from, %to, "log is missing records at its beginning that no replica can supply; raised the log start offset");
        self.node.log_manager.note_missing_records(log.partition(), MissingRecords { from, to });
        Some(())
    }

    /// Has the whole log replaced by the leader's, if another replica is complete. Returns whether that is under way.
    fn copy_again(&self, log: &ManagedLog) -> bool {
        // The log may have been discarded since its damage was listed. Until its directory is reported again, condemning it once more
        // would not change the metadata, so no fetcher would act on it, and the replica would stay out of the ISR.
        let directory = || {
            self.node
                .image()
                .topic_by_id(log.topic_id())?
                .partition(log.partition().partition)?
                .directory(self.node.node_id)
        };
        if log.is_condemned() || directory() == Some(Uuid::LOST_DIR) {
            return true;
        }
        let Some(complete) = self.finder.complete_replica(log) else { return false };
        self.hand_over(log, complete);
        self.node.log_manager.condemn(log, true);
        true
    }

    /// Lets `successor` serve the readers during the repair, if this broker leads. Returns whether it did; the repair does not depend on it.
    fn hand_over(&self, log: &ManagedLog, successor: BrokerId) -> bool {
        let partition = (log.topic_id(), log.partition().partition);
        wait_for(&self.node, membership::drain_within(&self.node, partition, DRAIN_TIMEOUT)) == Some(true)
            && self.elect(log, successor)
    }

    /// Like [`Self::hand_over`], for a leader that cannot send its followers the records that they lack.
    fn elect(&self, log: &ManagedLog, successor: BrokerId) -> bool {
        let partition = (log.topic_id(), log.partition().partition);
        let is_done =
            wait_for(&self.node, membership::hand_over(&self.node, partition, successor)) == Some(true);
        if is_done {
            tracing::info!(partition = %log.partition(), %successor, "handed over leadership to a replica with intact records");
        }
        is_done
    }
}

impl Attempts {
    fn new(damage: Vec<(Offset, Offset)>) -> Self {
        let (states, now) = (vec![state::REPAIRING; damage.len()], clock::monotonic());
        Self { damage, states, first_at: now, retry_at: now, backoff: BACKOFF }
    }

    /// Schedules the next attempt, logs each new obstacle, and stops readers from retrying in vain.
    fn record(&mut self, log: &ManagedLog, damage: &[Damage], states: Vec<i8>) {
        let now = clock::monotonic();
        for ((damage, old), new) in damage.iter().zip(&self.states).zip(&states) {
            let is_overdue = *new == state::UNREACHABLE && now.ms_since(self.first_at) >= UNREACHABLE_MS_MAX;
            if (*new == state::NO_COPY || is_overdue)
                && let Ok(mut locked) = log.lock()
            {
                locked.mark_without_copy(damage);
            }
            if new != old
                && matches!(*new, state::NO_COPY | state::UNREACHABLE | state::COMPACTED_DIFFERENTLY)
            {
                let range = range(log, damage, *new);
                tracing::error!(
                    partition = %log.partition(), first_offset = range.first_offset, last_offset = range.last_offset,
                    "failed to repair damaged records: {}. {}", report::cause(*new), report::remedy(&range)
                );
            }
        }
        self.states = states;
        self.retry_at = Monotonic(now.0 + clamp::millis_i64(self.backoff.next_pause()));
    }
}

fn log_rewrite(log: &ManagedLog, damage: &Damage, source: Option<Source>) {
    let (partition, first_offset, last_offset) = (log.partition(), damage.from.0, damage.to.0 - 1);
    let source = match source {
        Some(Source::Replica(id)) => format!("broker {id}"),
        Some(Source::RemoteStorage) => "remote storage".to_owned(),
        None => {
            tracing::warn!(%partition, first_offset, last_offset, "skipped damaged records on request; they are lost");
            return;
        }
    };
    tracing::warn!(%partition, first_offset, last_offset, source, "repaired damaged records; check the disk");
}

fn range(log: &ManagedLog, damage: &Damage, state: i8) -> DamagedRange {
    DamagedRange {
        topic: (&*log.partition().topic).into(),
        topic_id: log.topic_id(),
        partition: log.partition().partition,
        first_offset: damage.from.0,
        last_offset: damage.to.0 - 1,
        state,
        ..DamagedRange::default()
    }
}
