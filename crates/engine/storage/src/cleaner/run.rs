//! One compaction run on one log.
//!
//! Segments that fit into one are merged. A segment that is merged with no other, and loses nothing, stays as it is.

mod key_scan;

use std::ops::ControlFlow;

use log_config::{LogConfig, TopicCompression};
use model::{BatchHeader, Millis, Offset, clamp};

use super::batch_reader::{BatchReader, Window};
use super::filter::{Filter, FilterRules, Verdict};
use super::groups::groups;
use super::output::Output;
use super::swap::{end_of, swap};
use super::transactions::Transactions;
use super::{CleanError, Pace};
use crate::gaps::OffsetCheck;
use crate::location::CLEANED_SUFFIX;
use crate::log::{Candidate, CleaningPlan, PendingDeletion, SealedFile, SegmentShape};
use crate::log_manager::{LogManager, ManagedLog};

/// I/O and record statistics of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct RunStats {
    /// Bytes read to find the newest offset of each key.
    pub map_bytes_read: u64,
    pub map_keys: u64,
    /// How full the map was, from 0 to 1.
    pub map_utilization: f64,
    pub bytes_read: u64,
    pub bytes_written: u64,
    /// The size of the segments that needed no rewrite.
    pub bytes_left_in_place: u64,
    pub records_read: u64,
    pub records_kept: u64,
    pub records_without_key: u64,
}

/// Memory limits and parameters of a run.
#[derive(Clone, Copy, Debug)]
pub(super) struct RunOptions {
    pub(super) map_bytes: u64,
    pub(super) load_factor: f64,
    pub(super) read_bytes: usize,
    pub(super) seed: u64,
}

/// The result of a run.
#[derive(Debug)]
pub(super) struct RunOutcome {
    /// The log is compacted up to this offset.
    pub(super) end_offset: Offset,
    pub(super) stats: RunStats,
}

/// The first batch of a segment that calls for a rewrite. The filter has seen it and all before it, and must not see them again.
struct FirstChange {
    base_offset: Offset,
    replacement: Option<(BatchHeader, Vec<u8>)>,
}

impl FirstChange {
    /// Returns the verdict on a batch that the filter has seen, or `None` for a later one.
    fn verdict_on(&self, batch: &BatchHeader) -> Option<Verdict<'_>> {
        (batch.base_offset <= self.base_offset).then(|| match &self.replacement {
            _ if batch.base_offset < self.base_offset => Verdict::Unchanged,
            Some((header, bytes)) => Verdict::Rewritten(*header, bytes),
            None => Verdict::Removed,
        })
    }
}

/// A run in progress.
pub(super) struct Run<'a> {
    logs: &'a LogManager,
    pub(super) log: &'a ManagedLog,
    pub(super) options: RunOptions,
    pub(super) pace: &'a dyn Pace,
    pub(super) now: Millis,
    pub(super) stats: RunStats,
    pub(super) window: Window,
}

impl<'a> Run<'a> {
    pub(super) fn new(
        logs: &'a LogManager,
        log: &'a ManagedLog,
        options: RunOptions,
        pace: &'a dyn Pace,
    ) -> Self {
        let window = Window::new(options.read_bytes);
        Self { logs, log, options, pace, now: pace.now(), stats: RunStats::default(), window }
    }

    /// # Errors
    /// See `CleanError`. Groups that were completed before the error stay in place.
    pub(super) fn clean(
        &mut self,
        candidate: &Candidate,
        config: &LogConfig,
    ) -> Result<RunOutcome, CleanError> {
        let (plan, held_from) = {
            let log = self.log.lock()?;
            let held_from = log.tombstones_held_from(self.pace.monotonic());
            (log.cleaning_plan(candidate.first_uncleanable_offset)?, held_from)
        };
        let CleaningPlan { segments, last_of_producers, aborted } = plan;
        let newest = self.find_newest(&segments, candidate.first_dirty_offset, &aborted)?;
        let end_offset = newest.end_offset;

        let level_of = match config.compression {
            TopicCompression::Producer => None,
            TopicCompression::Codec { codec, level } => Some((codec, level)),
        };
        let delete_retention_ms = config.delete_retention_ms;
        let leader_epoch = self.log.lock().map(|log| log.epoch_for_offset(log.log_start_offset()))?;
        let rules = FilterRules {
            leader_epoch,
            now: self.now,
            delete_retention_ms,
            held_from,
            last_record: candidate.last_record,
            last_of_producers,
            level_of,
        };
        let mut filter = Filter::new(rules, &newest, Transactions::new(aborted));
        let count = segments.partition_point(|segment| segment.base_offset < end_offset);
        let segments = segments.get(..count).unwrap_or_default();
        let segment_bytes = clamp::unsigned(config.segment_bytes);
        let index_bytes = clamp::unsigned(config.segment_index_bytes);
        for group in groups(segments, segment_bytes, index_bytes) {
            self.clean_group(group, &mut filter, config)?;
        }
        self.log.lock()?.set_retained_tombstones(filter.retained)?;
        self.stats.records_read = filter.counts.read;
        self.stats.records_kept = filter.counts.kept;
        self.stats.records_without_key = filter.counts.without_key;
        Ok(RunOutcome { end_offset, stats: self.stats })
    }

    pub(super) fn sealed(&self, segment: &SegmentShape) -> Result<SealedFile, CleanError> {
        let found = self.log.lock()?.sealed_file(segment.base_offset)??;
        if found.bytes == segment.bytes { Ok(found) } else { Err(CleanError::Changed) }
    }

    fn clean_group(
        &mut self,
        group: &[SegmentShape],
        filter: &mut Filter<'_>,
        config: &LogConfig,
    ) -> Result<(), CleanError> {
        let Some(first) = group.first() else { return Ok(()) };
        let location = self.log.lock()?.location().staged(CLEANED_SUFFIX);
        let interval = config.index_interval_bytes;
        self.log.lock()?.allow_compaction(first.base_offset, end_of(group))?;
        let mut first_change = None;
        if let [segment] = group {
            first_change = self.find_first_change(segment, filter)?;
            if first_change.is_none() {
                // The segment's own transaction index has these entries.
                filter.transactions.take_kept();
                return Ok(());
            }
        }
        let backlog = self.log.dir().device().backlog();
        let mut output =
            Output::create(&location, first.base_offset, interval, self.now, self.pace, backlog)?;
        if let Err(error) = self.write_group(group, first_change.as_ref(), filter, &mut output) {
            output.discard();
            return Err(error);
        }
        let new = output.finish(&filter.transactions.take_kept())?;
        self.stats.bytes_written += new.size;
        let removed_below = std::mem::replace(&mut filter.removed_below, Offset(0));
        let files = swap(self.log, group, &new, removed_below, |current| allows(current, config), self.pace)?;
        self.logs.remove_later(PendingDeletion { segments: 0, files, delay_ms: config.file_delete_delay_ms });
        Ok(())
    }

    /// Filters the segment's batches until one changes.
    fn find_first_change(
        &mut self,
        segment: &SegmentShape,
        filter: &mut Filter<'_>,
    ) -> Result<Option<FirstChange>, CleanError> {
        let last_batch = self.last_batch_of(std::slice::from_ref(segment))?;
        let sealed = self.sealed(segment)?;
        let has_gap_index = sealed.extent.offset_check.as_ref().is_some_and(OffsetCheck::is_current);
        let mut end = segment.base_offset;
        let mut first_change = None;
        self.filter_segment(&sealed, last_batch, None, filter, |header, batch, verdict| {
            let replacement = match verdict {
                Verdict::Unchanged if has_gap_index || header.base_offset == end => {
                    end = header.next_offset();
                    return Ok(ControlFlow::Continue(()));
                }
                // A follower that copied these gaps gets its gap index from the rewrite.
                Verdict::Unchanged => Some((*header, batch.to_vec())),
                Verdict::Rewritten(header, batch) => Some((header, batch.to_vec())),
                Verdict::Removed => None,
            };
            first_change = Some(FirstChange { base_offset: header.base_offset, replacement });
            Ok(ControlFlow::Break(()))
        })?;
        if first_change.is_none() {
            self.stats.bytes_read += segment.bytes;
            self.stats.bytes_left_in_place += segment.bytes;
        }
        Ok(first_change)
    }

    fn write_group(
        &mut self,
        group: &[SegmentShape],
        first_change: Option<&FirstChange>,
        filter: &mut Filter<'_>,
        output: &mut Output<'_>,
    ) -> Result<(), CleanError> {
        let last_batch = self.last_batch_of(group)?;
        for segment in group {
            let sealed = self.sealed(segment)?;
            self.filter_segment(&sealed, last_batch, first_change, filter, |header, batch, verdict| {
                match verdict {
                    Verdict::Removed => {}
                    Verdict::Unchanged => output.push(header, batch)?,
                    Verdict::Rewritten(header, batch) => output.push(&header, batch)?,
                }
                Ok(ControlFlow::Continue(()))
            })?;
            self.stats.bytes_read += segment.bytes;
        }
        Ok(())
    }

    /// Passes each batch of a segment to `visit` with its verdict, until `visit` breaks.
    fn filter_segment(
        &mut self,
        sealed: &SealedFile,
        last_batch: Offset,
        first_change: Option<&FirstChange>,
        filter: &mut Filter<'_>,
        mut visit: impl FnMut(&BatchHeader, &[u8], Verdict<'_>) -> Result<ControlFlow<()>, CleanError>,
    ) -> Result<(), CleanError> {
        let mut reader = BatchReader::new(sealed, &mut self.window, self.pace);
        while let Some((header, batch)) = reader.next()? {
            if self.pace.is_stopping() {
                return Err(CleanError::Stopping);
            }
            // Always keep the group's last batch: recovery uses the new segment's end offset to find the
            // segments that it replaces.
            let keep_header = header.base_offset == last_batch;
            let verdict = match first_change.and_then(|change| change.verdict_on(&header)) {
                Some(known) => known,
                None => match filter.filter(&header, batch, keep_header) {
                    Ok(verdict) => verdict,
                    Err(reason) => return Err(reader.corrupt_before(&header, reason).into()),
                },
            };
            if visit(&header, batch, verdict)?.is_break() {
                break;
            }
        }
        Ok(())
    }

    /// Returns the base offset of the group's last batch. Trailing segments may be empty.
    fn last_batch_of(&self, group: &[SegmentShape]) -> Result<Offset, CleanError> {
        for segment in group.iter().rev().filter(|segment| segment.bytes > 0) {
            let last = self.log.lock()?.last_batch_of(segment.base_offset)??;
            if let Some(last) = last {
                return Ok(last);
            }
        }
        Ok(Offset::NONE)
    }
}

/// Returns whether the `current` settings allow every removal of a run that was `planned` with others. A run can take hours.
fn allows(current: &LogConfig, planned: &LogConfig) -> bool {
    current.cleanup_policy.compact
        && current.min_compaction_lag_ms <= planned.min_compaction_lag_ms
        && current.delete_retention_ms <= planned.delete_retention_ms
        && (current.erases_last_tombstone || !planned.erases_last_tombstone)
        && (current.hold.is_none() || planned.hold.is_some())
}
