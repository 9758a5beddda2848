//! A log's producers: their in-memory state, its snapshots, and their aborted transactions.

use std::io;
use std::sync::Arc;

use model::batch::BatchHeader;
use model::{LeaderEpoch, Millis, Offset};

use super::stored::Stored;
use super::{AppendInfo, Log, StorageError};
use crate::fs::serving::run_blocking;
use crate::fs::{File, Open};
use crate::location::SNAPSHOT_SUFFIX;
use crate::producer_replay::{apply_batch, marker, remember_batches, replay};
use crate::producer_snapshots::{load_snapshot, remove_snapshots, snapshots, write_snapshot};
use crate::producer_state::expiry::Appended;
use crate::producer_state::{ProducerEntry, ProducerError, ProducerState, Verdict};

/// With at most this many producers, the snapshot is written inline during an append.
const INLINE_SNAPSHOT_PRODUCERS_MAX: usize = 1_000;

/// The producer state at an offset, from a snapshot and the batches after it.
#[derive(Default)]
pub(super) struct RebuiltProducers {
    state: ProducerState,
    snapshot_offset: Offset,
    /// No transaction that is open at or after the snapshot has a record before this offset.
    undecided_from: Offset,
    later_snapshots: Vec<Offset>,
}

impl Log {
    /// Returns the first offset of the earliest transaction that has no marker below the high watermark.
    ///
    /// It may lie in remote storage, because a follower can learn of an upload before it has the markers that the leader had.
    pub fn first_unstable_offset(&mut self, high_watermark: Offset) -> Option<Offset> {
        let first = self.producers.first_unstable_offset(high_watermark);
        first.map(|first| first.max(self.earliest_offset()))
    }

    /// Returns the producer state, which tells whether a marker may be appended and which transactions are
    /// open.
    #[must_use]
    pub fn producer_state(&self) -> &ProducerState {
        &self.producers
    }

    /// Returns the known producers in arbitrary order.
    #[must_use]
    pub fn producers(&self) -> Vec<ProducerEntry> {
        self.producers.entries().cloned().collect()
    }

    /// Removes producers that have written nothing for `producer.id.expiration.ms`. Call this periodically.
    pub fn remove_expired_producers(&mut self, now: Millis) {
        let before = self.producers.len();
        self.producers.remove_expired(now, self.config.producer_id_expiration_ms);
        // After a crash, a replay from the previous snapshot would bring them back.
        if self.producers.len() < before
            && !self.is_closed
            && !self.failed
            && let Err(error) = self.replace_snapshot()
        {
            tracing::warn!(partition = %self.partition, %error, "failed to write a producer snapshot; recovery will use an older one");
        }
    }

    /// Checks whether a leader may append the batch. Returns `Some` if it is a duplicate.
    pub(super) fn check_producer(&self, header: &BatchHeader) -> Result<Option<AppendInfo>, ProducerError> {
        if header.attributes.is_control() {
            return Ok(None);
        }
        let verdict = self.producers.check(header);
        let is_new =
            !matches!(verdict, Ok(Verdict::Duplicate(_)) | Err(ProducerError::ReusedSequence { .. }));
        if is_new && header.attributes.is_transactional() && self.config.verifies_transactions {
            self.producers.check_verified(header)?;
            if let Some(current) = self.epochs.entries().last() {
                self.producers.check_reverified(header, *current)?;
            }
        }
        match verdict? {
            Verdict::New => Ok(None),
            Verdict::Duplicate(batch) => Ok(Some(AppendInfo {
                base_offset: batch.first_offset(),
                last_offset: batch.last_offset,
                log_append_time: Some(Millis(batch.timestamp)),
                log_start_offset: self.log_start_offset,
                leader_epoch: LeaderEpoch::NONE,
                is_duplicate: true,
            })),
        }
    }

    /// Updates the producer state with an appended batch.
    pub(super) fn note_producer(
        &mut self,
        header: &BatchHeader,
        batch: &[u8],
        appended: Appended,
    ) -> Result<(), StorageError> {
        if !header.has_producer_id() {
            return Ok(());
        }
        let Some(aborted) = apply_batch(&mut self.producers, header, appended, || Ok(marker(header, batch)))?
        else {
            return Ok(());
        };
        let Some(stored) = &mut self.stored else { return Ok(()) };
        if let Err(error) = stored.note_aborted(aborted) {
            tracing::warn!(partition = %self.partition, %error, "failed to write an aborted transaction to the transaction index; will retry");
        }
        Ok(())
    }

    /// Writes a producer snapshot at `offset`, the log end offset. It becomes durable with a later flush.
    pub(super) fn store_snapshot(&mut self, offset: Offset) -> Result<(), StorageError> {
        let file = match self.write_snapshot(offset)? {
            // One that `replace_snapshot` has written here is not synced, even if an earlier process wrote it.
            None if self.stored.as_ref().is_some_and(|it| {
                it.derived.snapshot_offset() == offset && it.active().base_offset < offset
            }) =>
            {
                let path = self.location.path(offset, SNAPSHOT_SUFFIX);
                run_blocking(|| self.location.fs.open(&path, Open::Read)).ok()
            }
            written => written,
        };
        if let (Some(stored), Some(file)) = (&mut self.stored, file) {
            stored.unsynced.file(offset, file);
            stored.unsynced.dir(offset);
        }
        Ok(())
    }

    /// Writes a snapshot, or returns `None` if one already exists at `offset` or the state is incomplete.
    fn write_snapshot(&mut self, offset: Offset) -> Result<Option<Arc<dyn File>>, StorageError> {
        let is_complete = self.unseen_by_producers().is_none();
        let Some(stored) =
            self.stored.as_mut().filter(|stored| is_complete && stored.derived.snapshot_offset() != offset)
        else {
            return Ok(None);
        };
        let written = run_blocking(|| write_snapshot(&self.location, offset, &self.producers));
        // Reset the counter even on failure, so that the next attempt waits a full interval.
        stored.derived.postpone_snapshot();
        let file = written?;
        stored.derived.set_snapshot_offset(offset);
        Ok(Some(file))
    }

    /// Like [`Self::maybe_store_snapshot`], but only if the snapshot is small. For serving threads.
    pub(super) fn maybe_store_small_snapshot(&mut self) {
        let is_due = |stored: &Stored| stored.derived.is_snapshot_due();
        if self.stored.as_deref().is_none_or(|stored| !is_due(stored))
            || self.producers.len() > INLINE_SNAPSHOT_PRODUCERS_MAX
        {
            return;
        }
        if let Err(error) = run_blocking(|| self.maybe_store_snapshot()) {
            tracing::warn!(partition = %self.partition, %error, "failed to write a producer snapshot; recovery will use an older one");
        }
    }

    /// Writes a producer snapshot at intervals, so that startup need not scan the whole active segment. It is
    /// never synced: if a power loss damages it, its checksum fails and the segment's snapshot is used
    /// instead.
    ///
    /// # Errors
    /// `Io`. Recovery then uses an older snapshot.
    pub fn maybe_store_snapshot(&mut self) -> Result<(), StorageError> {
        let is_due = self.stored.as_ref().is_some_and(|stored| stored.derived.is_snapshot_due());
        if is_due { self.replace_snapshot() } else { Ok(()) }
    }

    /// Writes a snapshot at the log's end, and removes the previous one unless a segment begins there.
    fn replace_snapshot(&mut self) -> Result<(), StorageError> {
        // Recovery scans for aborted transactions only after the snapshot, so all earlier ones must be
        // indexed.
        let Some(stored) = self.stored.as_deref().filter(|stored| stored.derived.unindexed().is_empty())
        else {
            return Ok(());
        };
        let previous = stored.derived.snapshot_offset();
        let is_of_segment = stored.segments.iter().any(|segment| segment.base_offset == previous);
        if self.write_snapshot(self.log_end_offset)?.is_none() || is_of_segment {
            return Ok(());
        }
        remove_snapshots(&self.location, &[previous])
            .map_err(|error| StorageError::io(&self.location.dir, error))
    }

    /// Rebuilds the producer state that the log would have if it ended at `end`. Changes nothing.
    pub(super) fn rebuild_producers(&self, end: Offset) -> Result<RebuiltProducers, StorageError> {
        let Some(stored) = &self.stored else { return Ok(RebuiltProducers::default()) };
        let failed = |error| StorageError::io(&self.location.dir, error);
        let names = self.location.fs.read_dir(&self.location.dir).map_err(failed)?;
        let (later_snapshots, usable): (Vec<Offset>, Vec<Offset>) =
            snapshots(&names).into_iter().partition(|offset| *offset > end);
        let (from, mut state) = load_snapshot(&self.location, &usable).map_err(failed)?;
        self.check_replay_from(from)?;
        let undecided_from = state.first_undecided_offset().unwrap_or(from).max(Offset(0));
        remember_batches(&stored.segments, from, &mut state, Millis(i64::MIN))?;
        replay(&stored.segments, from, end, &mut state, Appended::By(self.producers.last_written()))?;
        state.inherit_decided_transactions(&self.producers, end);
        Ok(RebuiltProducers { state, snapshot_offset: from, undecided_from, later_snapshots })
    }

    pub(super) fn remove_later_snapshots(&self, rebuilt: &RebuiltProducers) -> Result<(), StorageError> {
        remove_snapshots(&self.location, &rebuilt.later_snapshots)
            .map_err(|error| StorageError::io(&self.location.dir, error))
    }

    /// Adopts a state that was rebuilt for the log's current end.
    pub(super) fn replace_producers(&mut self, rebuilt: RebuiltProducers) {
        let Some(stored) = &mut self.stored else { return };
        self.producers = rebuilt.state;
        stored.derived.set_snapshot_offset(rebuilt.snapshot_offset);
        // The replay has skipped damaged batches, so their repair must rebuild the state again.
        for segment in &mut stored.segments {
            if let Some(last) = segment.damage.last().filter(|it| it.to > rebuilt.snapshot_offset) {
                let unknown = segment.unknown_outcomes.get_or_insert(rebuilt.undecided_from..last.to);
                unknown.end = unknown.end.max(last.to);
                stored.derived.note_unknown_outcomes();
            }
        }
    }

    pub(super) fn clear_producers(&mut self) -> Result<(), StorageError> {
        self.producers = ProducerState::default();
        let failed = |error| StorageError::io(&self.location.dir, error);
        match self.location.fs.read_dir(&self.location.dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            names => {
                let names = names.map_err(failed)?;
                remove_snapshots(&self.location, &snapshots(&names)).map_err(failed)
            }
        }
    }
}
