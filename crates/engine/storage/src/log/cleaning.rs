//! The log operations that compaction needs: inspecting segments and replacing them. Each is short and runs
//! under the log's lock.

mod candidate;
mod tombstones;

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;

use model::{Millis, Offset, ProducerEpoch, ProducerId};

use super::{Log, StorageError};
use crate::extent::Extent;
use crate::fs::{File, remove_if_exists};
use crate::location::{LogLocation, SNAPSHOT_SUFFIX, SWAP_SUFFIX};
use crate::producer_state::{ProducerEntry, ProducerState};
use crate::segment::Segment;
use crate::txn_index::AbortedTxn;
pub use candidate::Candidate;
use candidate::{Bounds, SegmentFacts};

/// A sealed segment's file, to be read without the log's lock.
#[derive(Debug)]
pub(crate) struct SealedFile {
    pub(crate) file: Arc<dyn File>,
    pub(crate) path: PathBuf,
    pub(crate) bytes: u64,
    pub(crate) extent: Extent,
}

/// Time without appends after which record timestamps alone can make the active segment overdue.
const IDLE_MS: i64 = 60_000;

/// The log state that a compaction run works from.
#[derive(Debug)]
pub(crate) struct CleaningPlan {
    /// The segments that end at or before the bound, in order.
    pub(crate) segments: Vec<SegmentShape>,
    pub(crate) last_of_producers: HashMap<ProducerId, LastOfProducer>,
    pub(crate) aborted: Vec<AbortedTxn>,
}

/// The offsets and sizes of a segment to be compacted.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SegmentShape {
    pub(crate) base_offset: Offset,
    /// Base offset of the next segment.
    pub(crate) end_offset: Offset,
    pub(crate) bytes: u64,
    pub(crate) index_bytes: u64,
    pub(crate) time_index_bytes: u64,
}

/// Identifies the batch that must be retained to preserve a producer's sequence number or epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LastOfProducer {
    /// The data batch with this last offset.
    Data(Offset),
    /// A marker with this epoch, if no data batch of the producer's epoch is known.
    Marker(ProducerEpoch),
}

/// Segments were removed or truncated while compaction worked on them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Changed;

impl Log {
    /// Rolls the active segment if its first record has waited for `max.compaction.lag.ms`, so that it can be
    /// compacted. An append would do so too, but none may come. Returns whether it rolled.
    ///
    /// # Errors
    /// `Corrupt`, `Io`.
    pub(crate) fn roll_if_overdue(&mut self, now: Millis) -> Result<bool, StorageError> {
        let max_lag = self.config.max_compaction_lag_ms;
        let may_roll = max_lag < i64::MAX && !self.failed && self.may_roll();
        let Some(stored) = self.stored.as_mut().filter(|stored| may_roll && stored.active().size > 0) else {
            return Ok(false);
        };
        let age = |time: Millis| now.0.saturating_sub(time.0);
        // After a restart, only the timestamps tell the age. A backfill must not roll at every check because of them.
        let is_idle = stored.file.appended().is_none_or(|appended| age(appended) > IDLE_MS);
        let active = stored.active_mut();
        let is_old = |timestamp: i64| timestamp >= 0 && age(Millis(timestamp)) > max_lag;
        let is_overdue =
            age(active.created) > max_lag || is_idle && active.first_timestamp()?.is_some_and(is_old);
        if is_overdue {
            self.roll(self.log_end_offset, now)?;
        }
        Ok(is_overdue)
    }

    /// Takes one short step to verify the ages that `min.compaction.lag.ms` applies to. Repeat it until it returns true, and release
    /// the log's lock in between.
    ///
    /// # Errors
    /// `Corrupt`, `Io`.
    pub(crate) fn prepare_cleaning(&mut self) -> Result<bool, StorageError> {
        let stored = self.stored.as_mut().filter(|_| self.config.min_compaction_lag_ms > 0);
        let Some((_, sealed)) = stored.and_then(|it| it.segments.split_last_mut()) else { return Ok(true) };
        match sealed.iter_mut().find(|it| !it.is_max_timestamp_verified() && it.damage.is_empty()) {
            Some(segment) => segment.step_max_timestamp().map(|_| false),
            None => Ok(true),
        }
    }

    /// Returns the log's compaction candidate, or `None` if it has no segments. `cleaned_up_to` comes from
    /// the cleaner checkpoint. A segment whose age is not [verified](Self::prepare_cleaning) counts as too young.
    ///
    /// # Errors
    /// `Corrupt`, `Io`.
    pub(crate) fn cleaning_candidate(
        &mut self,
        cleaned_up_to: Option<Offset>,
        high_watermark: Offset,
        now: Millis,
    ) -> Result<Option<Candidate>, StorageError> {
        let last_stable_offset = self.first_unstable_offset(high_watermark).unwrap_or(high_watermark);
        let sealed_end = self.stored.as_ref().map_or(Offset::ZERO, |stored| stored.active().base_offset);
        let released = self.releasable(sealed_end, now);
        let last_stable_offset =
            if released < sealed_end { last_stable_offset.min(released) } else { last_stable_offset };
        let location = Arc::clone(&self.location);
        let Some(tombstones) = self.tombstones(|| cleaned_up_to) else { return Ok(None) };
        tombstones.close_end(&location)?;
        let retained_tombstones = tombstones.retained();
        let Some(stored) = &mut self.stored else { return Ok(None) };
        let active_base_offset = stored.active().base_offset;
        let (min_lag, max_lag) = (self.config.min_compaction_lag_ms, self.config.max_compaction_lag_ms);
        let mut facts = Vec::with_capacity(stored.segments.len());
        let sealed = stored.segments.len() - 1;
        for segment in stored.segments.iter_mut().take(sealed) {
            facts.push(SegmentFacts {
                base_offset: segment.base_offset,
                bytes: segment.size,
                max_timestamp: match min_lag {
                    ..=0 => -1,
                    _ if segment.is_max_timestamp_verified() => segment.last_written()?.0,
                    _ => i64::MAX,
                },
                first_timestamp: match max_lag {
                    i64::MAX => -1,
                    // A timestamp in the future, or none, must not postpone compaction.
                    _ => segment
                        .first_timestamp()?
                        .filter(|first| *first > 0)
                        .unwrap_or(i64::MAX)
                        .min(segment.created.0),
                },
            });
        }
        let bounds = Bounds {
            log_start_offset: self.log_start_offset,
            log_end_offset: self.log_end_offset,
            last_stable_offset: last_stable_offset.min(high_watermark),
            recovery_point: self.durability.recovery_point(),
            active_base_offset,
            cleaned_up_to,
            retained_tombstones,
        };
        Ok(Some(Candidate::of(&facts, &bounds, &self.config, now)))
    }

    /// Plans a run over the segments that end at or before `up_to`.
    ///
    /// # Errors
    /// `Corrupt`, `Io`.
    pub(crate) fn cleaning_plan(&self, up_to: Offset) -> Result<CleaningPlan, StorageError> {
        let mut segments = Vec::new();
        let sealed = self.stored.iter().flat_map(|stored| stored.segments.windows(2));
        for pair in sealed {
            let [segment, next] = pair else { continue };
            if next.base_offset > up_to {
                break;
            }
            let failed = |error| StorageError::io(&segment.path(), error);
            segments.push(SegmentShape {
                base_offset: segment.base_offset,
                end_offset: next.base_offset,
                bytes: segment.size,
                index_bytes: u64::from(segment.index.len().map_err(failed)?) * 8,
                time_index_bytes: u64::from(segment.time_index.len().map_err(failed)?) * 12,
            });
        }
        let aborted = match (segments.first(), segments.last()) {
            (Some(first), Some(last)) => self.aborted_transactions(first.base_offset, last.end_offset)?,
            _ => Vec::new(),
        };
        let last_of_producers = last_of_producers(&self.producers);
        Ok(CleaningPlan { segments, last_of_producers, aborted })
    }

    /// Returns the file of the sealed segment at `base_offset`.
    ///
    /// # Errors
    /// `Io`, or the inner `Changed` if the segment no longer exists.
    pub(crate) fn sealed_file(
        &self,
        base_offset: Offset,
    ) -> Result<Result<SealedFile, Changed>, StorageError> {
        let mut pairs = self.stored.iter().flat_map(|stored| stored.segments.array_windows());
        let Some([segment, next]) = pairs.find(|[segment, _]| segment.base_offset == base_offset) else {
            return Ok(Err(Changed));
        };
        let extent = self.extent_of(segment, next.base_offset);
        Ok(Ok(SealedFile { file: segment.file()?, path: segment.path(), bytes: segment.size, extent }))
    }

    /// Returns the base offset of a sealed segment's last batch, if it has one.
    ///
    /// # Errors
    /// Same as `sealed_file`.
    pub(crate) fn last_batch_of(
        &self,
        base_offset: Offset,
    ) -> Result<Result<Option<Offset>, Changed>, StorageError> {
        let mut segments = self.stored.iter().flat_map(|stored| stored.segments.iter());
        match segments.find(|segment| segment.base_offset == base_offset) {
            Some(segment) => Ok(Ok(segment.last_batch()?.map(|last| last.header.base_offset))),
            None => Ok(Err(Changed)),
        }
    }

    /// Replaces the sealed segments `old` with `new`, whose files keep temporary names for now. Readers see
    /// `new` from here on. Returns the old segments, whose files are untouched. The tombstones and markers that `new`
    /// lacks lie below `removed_below`.
    ///
    /// # Errors
    /// `Changed` if the segments no longer match `old`; `Io` if a file cannot be renamed. Nothing was
    /// replaced.
    pub(crate) fn replace_segments(
        &mut self,
        old: &[SegmentShape],
        new: &Segment,
        removed_below: Offset,
    ) -> Result<Result<Vec<Segment>, Changed>, StorageError> {
        let Some(stored) = &mut self.stored else { return Ok(Err(Changed)) };
        let Some(first) = old.first() else { return Ok(Err(Changed)) };
        stored.derived.forget_hash();
        let start = stored.segments.partition_point(|segment| segment.base_offset < first.base_offset);
        let is_same = |(segment, shape): (&Segment, &SegmentShape)| {
            segment.base_offset == shape.base_offset && segment.size == shape.bytes
        };
        // Require a following segment, so that the last one replaced is not the active segment.
        let there = stored.segments.get(start..start + old.len() + 1);
        let ends_there = |there: &[Segment]| {
            there.last().map(|next| next.base_offset) == old.last().map(|last| last.end_offset)
        };
        if !there.is_some_and(|there| there.iter().zip(old).all(is_same) && ends_there(there)) {
            return Ok(Err(Changed));
        }
        let swap = self.location.staged(SWAP_SUFFIX);
        new.rename_files(&swap)?;
        if new.unknown_outcomes.is_some() {
            stored.derived.note_unknown_outcomes();
        }
        stored.tombstones.removed(removed_below);
        let replaced = stored.segments.splice(start..start + old.len(), [new.at(&swap)]).collect();
        self.check();
        Ok(Ok(replaced))
    }

    /// Renames the segment at `base_offset`, installed by `replace_segments`, to its final file names. The
    /// old files with those names must already have been moved away.
    ///
    /// # Errors
    /// `Io`. The renames are rolled back as far as possible, and the next startup completes the swap.
    pub(crate) fn finish_replacement(&mut self, base_offset: Offset) -> Result<(), StorageError> {
        let location = Arc::clone(&self.location);
        let Some(stored) = &mut self.stored else { return Ok(()) };
        let found = stored.segments.iter_mut().find(|segment| segment.base_offset == base_offset);
        let Some(segment) = found.filter(|segment| !segment.is_at(&location)) else { return Ok(()) };
        if let Err(error) = segment.rename_files(&location) {
            let back = segment.at(&location).rename_files(&location.staged(SWAP_SUFFIX));
            self.failed |= back.is_err();
            return Err(error);
        }
        segment.close_files();
        *segment = segment.at(&location);
        segment.maybe_store_max_timestamp();
        // An empty transaction index was only needed to replace the old one. Failing to remove it is
        // harmless.
        drop(segment.txn_index.remove_if_empty());
        Ok(())
    }

    /// Removes the producer snapshots at these offsets, where segments no longer begin.
    pub(crate) fn remove_snapshots_at(&self, offsets: impl Iterator<Item = Offset>) {
        let newest = self.stored.as_ref().map(|stored| stored.derived.snapshot_offset());
        for offset in offsets.filter(|offset| Some(*offset) != newest) {
            let path = self.location.path(offset, SNAPSHOT_SUFFIX);
            if let Err(error) = remove_if_exists(&*self.location.fs, &path) {
                tracing::warn!(path = %path.display(), %error, "failed to delete an obsolete producer snapshot");
            }
        }
    }

    pub(crate) fn location(&self) -> &Arc<LogLocation> {
        &self.location
    }
}

fn last_of_producers(producers: &ProducerState) -> HashMap<ProducerId, LastOfProducer> {
    let of = |entry: &ProducerEntry| match entry.batches.back() {
        Some(batch) => LastOfProducer::Data(batch.last_offset),
        None => LastOfProducer::Marker(entry.producer_epoch),
    };
    producers.entries().map(|entry| (entry.producer_id, of(entry))).collect()
}
