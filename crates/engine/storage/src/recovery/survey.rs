//! The first half of a rebuild: verifies every batch, marks the damaged ranges, and finds the end of the log.

use std::ops::Range;

use model::batch::{BATCH_HEADER_LEN, BatchHeader};
use model::{LeaderEpoch, Offset};

use super::holes::Hole;
use super::quarantine::quarantine;
use super::{MissingRecords, Recovery};
use crate::damage::Damage;
use crate::epoch_cache::LeaderEpochCache;
use crate::error::StorageError;
use crate::extent::Extent;
use crate::segment::{Segment, is_padding};
use crate::verify::verify_readable;

/// The result of verifying one segment.
struct Findings {
    /// The invalid and missing ranges, in order. The last may be no more than a torn write or preallocated space.
    defects: Vec<Damage>,
    /// The end offset of the last intact batch.
    end: Offset,
    /// Its leader epoch.
    epoch: Option<LeaderEpoch>,
    /// The position after the last batch or defect.
    len: u64,
}

impl Findings {
    /// Returns the offsets that the segment lacks before the `next` one.
    fn hole_before(&self, next: Offset) -> Option<Hole> {
        let trailing = self.defects.iter().find(|it| it.from >= self.end);
        let position = trailing.map_or(self.len, |it| it.positions.start);
        (self.end < next).then_some(Hole { from: self.end, to: next, position, epoch_before: self.epoch })
    }
}

impl Recovery<'_> {
    /// Marks the damage of each segment, removes what follows the end of the log, and returns that end. The batches that the digest
    /// covers must have the `confirmed` epochs.
    pub(super) fn survey(
        &mut self,
        segments: &mut Vec<Segment>,
        confirmed: &LeaderEpochCache,
    ) -> Result<Offset, StorageError> {
        let mut index = 0;
        loop {
            let next_base = |segments: &[Segment]| segments.get(index + 1).map(|next| next.base_offset);
            let mut found = self.verify(&segments[index], next_base(segments), confirmed)?;
            let has_more = found.len < segments[index].size || !found.defects.is_empty();
            if self.plan.has_mixed_ages && has_more && self.remove_merged(segments, index)? {
                found = self.verify(&segments[index], next_base(segments), confirmed)?;
            }
            let mut next = next_base(segments);
            if self.plan.has_mixed_ages
                && let Some(mut hole) = next.and_then(|next| found.hole_before(next))
                && is_unwritten(&segments[index], hole.position)?
            {
                let is_extended = self.fill_from_journal(&mut segments[index], &mut hole)?;
                if self.is_end_of_log(&hole, &segments[index + 1..])? {
                    next = None;
                }
                if is_extended || next.is_none() {
                    found = self.verify(&segments[index], next, confirmed)?;
                }
            }
            if let Some(end) = self.mark(&mut segments[index], found, next)? {
                self.remove_from(segments, index + 1, end)?;
                return Ok(end);
            }
            index += 1;
        }
    }

    /// Verifies a segment whose batches must end by `next`, the base offset of the following one.
    fn verify(
        &mut self,
        segment: &Segment,
        next: Option<Offset>,
        confirmed: &LeaderEpochCache,
    ) -> Result<Findings, StorageError> {
        let (base, mut limits) = (segment.base_offset, self.plan.limits);
        if !self.plan.accepts_new_gaps {
            limits.contiguous_from = limits.contiguous_from.min(self.plan.durable_below);
        }
        // No index can express a later offset.
        let limit = next.unwrap_or(Offset(base.0.saturating_add(1 << 31).min(i64::MAX - 1)));
        let mut extent = Extent {
            epochs: confirmed.clone(),
            epochs_below: self.plan.digest().map_or(base, |it| it.end),
            ..Extent::of_segment(base..limit, segment.size, limits)
        };
        if let Some(next) = next.filter(|_| !self.plan.has_mixed_ages) {
            extent.known_end = segment.known_end(next, limits)?;
        }
        let (mut end, mut epoch, mut len) = (base, None, 0);
        let mut defects = verify_readable(&*segment.file()?, &extent, &mut |header| {
            (end, len) = (header.next_offset(), len + header.size() as u64);
            epoch = Some(header.partition_leader_epoch);
            self.report.batches_checked += 1;
        })
        .map_err(|error| StorageError::io(&segment.path(), error))?;
        self.report.bytes_checked += len;
        // The last segment may end at any offset.
        defects.pop_if(|last| next.is_none() && last.positions.start == segment.size);
        len += defects.iter().map(|it| it.positions.end - it.positions.start).sum::<u64>();
        Ok(Findings { defects, end, epoch, len })
    }

    /// Removes the segments that compaction merged into the one at `index` while the directory was being copied. Returns whether there were any.
    fn remove_merged(&mut self, segments: &mut Vec<Segment>, index: usize) -> Result<bool, StorageError> {
        if index + 1 == segments.len() {
            return Ok(false);
        }
        let found = self.verify(&segments[index], None, &LeaderEpochCache::default())?;
        let after = segments.partition_point(|it| it.base_offset < found.end).max(index + 1);
        // Otherwise the last batch has a damaged offset. But the segment after the merged ones may be too new for the copy.
        let is_merged =
            segments.get(after).map_or(self.config.cleanup_policy.compact, |it| it.base_offset == found.end);
        if !is_merged {
            return Ok(false);
        }
        for merged in segments.drain(index + 1..after) {
            quarantine(self.location, &merged, "the previous segment covers its offsets")?;
        }
        Ok(after > index + 1)
    }

    /// Records those defects of a segment that are damage, and cuts it at the first other one. Returns the log end offset if the log ends here.
    fn mark(
        &mut self,
        segment: &mut Segment,
        found: Findings,
        next: Option<Offset>,
    ) -> Result<Option<Offset>, StorageError> {
        let (Findings { defects, mut end, mut len, .. }, file_len) = (found, segment.size);
        let (mut ends_log, mut reason) = (next.is_none(), None);
        for defect in defects {
            let Range { start, end: after } = defect.positions;
            let was_durable = self.plan.requires(defect.from) || defect.to <= self.plan.durable_below;
            // A gap may have been copied from a compacted log.
            let was_written = was_durable || self.plan.was_killed && !defect.is_missing;
            let is_last = after == file_len;
            match next {
                // The segment was copied while it was the active one, which leaves a hole.
                Some(next) if is_last && self.plan.has_mixed_ages && is_unwritten(segment, start)? => {
                    len = start;
                    if !self.plan.limits.allows_hole_before(next) {
                        segment.damage.push(Damage::missing(segment.base_offset, defect.from..next, start));
                    }
                }
                None if is_last && let Some(damage) = self.last_synced_batch(segment, &defect)? => {
                    (end, len) = (damage.to, damage.positions.end);
                    segment.damage.push(damage);
                }
                _ if was_written && (!is_last || next.is_some()) => segment.damage.push(defect),
                _ => {
                    (end, len, ends_log) = (defect.from, start, true);
                    reason = (!is_padding(&header_bytes(segment, start)?)).then_some(defect.reason);
                    break;
                }
            }
        }
        segment.size = len;
        if len < file_len {
            self.cut_tail(segment, end, file_len, reason)?;
        }
        if next > Some(self.plan.copy_adjoins_from)
            && !ends_log
            && segment.damage.last().is_none_or(|last| Some(last.to) < next)
        {
            self.report.hole = self.report.hole.or(MissingRecords::between(end, next));
        }
        Ok(ends_log.then_some(end))
    }

    /// Narrows a `defect` at the end of the log to one batch, if that ends at the recovery point and nothing follows. The log then keeps its end.
    fn last_synced_batch(&self, segment: &Segment, defect: &Damage) -> Result<Option<Damage>, StorageError> {
        let (start, to) = (defect.positions.start, self.plan.synced_below());
        let Ok(header) = BatchHeader::parse(&header_bytes(segment, start)?) else { return Ok(None) };
        let end = start + header.size() as u64;
        // Its base offset may be the damaged field.
        let is_last =
            header.next_offset() == to || to.0 - defect.from.0 == i64::from(header.last_offset_delta) + 1;
        // A length that is too large could hide later batches, but `defect` includes no intact one.
        let is_whole =
            defect.from < to && is_last && end <= segment.size && is_padding(&header_bytes(segment, end)?);
        Ok(is_whole.then(|| Damage { to, positions: start..end, ..defect.clone() }))
    }
}

/// Returns whether the bytes from `position` on are nothing, padding, or the beginning of a batch.
fn is_unwritten(segment: &Segment, position: u64) -> Result<bool, StorageError> {
    let bytes = header_bytes(segment, position)?;
    let is_partial = |header: BatchHeader| position + header.size() as u64 > segment.size;
    Ok(bytes.len() < BATCH_HEADER_LEN
        || is_padding(&bytes)
        || BatchHeader::parse(&bytes).is_ok_and(is_partial))
}

/// Returns as much of the header at `position` as the file has.
fn header_bytes(segment: &Segment, position: u64) -> Result<Vec<u8>, StorageError> {
    let mut bytes = vec![0; BATCH_HEADER_LEN];
    let read = segment.file()?.read_at(&mut bytes, position);
    bytes.truncate(read.map_err(|error| StorageError::io(&segment.path(), error))?);
    Ok(bytes)
}
