//! The remote part of a partition's log, in one lineage of leader epochs. Pure.
//!
//! A leader epoch and an offset identify one record on any replica. A segment may therefore be read as far as
//! its epochs match the log's, and no further: records that a deposed leader copied past that point have
//! diverged.
//!
//! ```text
//! epochs of the log   3 ─────────┬ 5 ──────────────
//! segment A  epoch 3  ├─────┤    ╎                     read whole
//! segment B  epoch 3        ├────╎────┤                read up to where epoch 5 begins
//! segment C  3 and 5            ├╎──────────┤          read from there on
//! ```

use std::cmp::Reverse;
use std::sync::Arc;

use model::{LeaderEpoch, Millis, Offset};
use storage::epoch_cache::EpochStart;

use crate::segment::RemoteSegment;

/// The readable remote segments of a log, in order and without overlap.
#[derive(Clone, Debug, Default)]
pub struct RemoteLog {
    pieces: Vec<Piece>,
}

/// The part of a segment that is read.
#[derive(Clone, Debug)]
pub struct Piece {
    pub segment: Arc<RemoteSegment>,
    /// At or after the segment's start offset.
    pub start: Offset,
    /// The offset after the piece's last record.
    pub end: Offset,
}

/// The inputs to retention. The limits are the topic's `retention.ms` and `retention.bytes`, with `None` for
/// −1.
#[derive(Clone, Copy, Debug)]
pub struct Retention {
    pub retention_ms: Option<i64>,
    pub retention_bytes: Option<u64>,
    pub now: Millis,
    /// Segments that end before this offset are obsolete (DeleteRecords).
    pub log_start_offset: Offset,
    /// Size of the local segments that begin at or after the end of the remote log.
    pub local_only_bytes: u64,
}

/// The segments that retention deletes.
#[derive(Clone, Debug, Default)]
pub struct Expired {
    /// Oldest first.
    pub segments: Vec<Arc<RemoteSegment>>,
    /// The log start offset without these segments. Publish it before deleting them.
    pub log_start_offset: Option<Offset>,
}

impl Piece {
    /// Estimates the piece's size from its share of the segment's offsets, since only the store knows the
    /// exact batches. Records that two leaders copied thus count once, and the pieces add up to the size of
    /// the log on one disk. Most pieces are whole segments, for which the size is exact.
    #[must_use]
    pub fn size_bytes(&self) -> u64 {
        let offsets = |from: Offset, to: Offset| u128::try_from(to.0.saturating_sub(from.0)).unwrap_or(0);
        let all = offsets(self.segment.start_offset, self.segment.end_offset()).max(1);
        let share = u128::from(self.segment.size_bytes) * offsets(self.start, self.end) / all;
        u64::try_from(share).unwrap_or(u64::MAX)
    }
}

impl RemoteLog {
    pub(crate) fn new<'a>(
        finished: impl Iterator<Item = &'a Arc<RemoteSegment>>,
        epochs: &[EpochStart],
    ) -> Self {
        let mut readable: Vec<Piece> = finished
            .filter_map(|segment| {
                let (start, end) = common(segment, epochs)?;
                Some(Piece { segment: Arc::clone(segment), start, end })
            })
            .collect();
        readable.sort_unstable_by_key(|it| (it.start, Reverse(it.end), it.segment.id));
        let mut pieces: Vec<Piece> = Vec::with_capacity(readable.len());
        for mut piece in readable {
            piece.start = pieces.last().map_or(piece.start, |last| last.end.max(piece.start));
            if piece.start < piece.end {
                pieces.push(piece);
            }
        }
        Self { pieces }
    }

    /// Returns the pieces in offset order. There are gaps only where copying was disabled for a while.
    #[must_use]
    pub fn pieces(&self) -> &[Piece] {
        &self.pieces
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.pieces.is_empty()
    }

    /// Returns the first remote offset. After DeleteRecords, the log start offset may be higher.
    #[must_use]
    pub fn start_offset(&self) -> Option<Offset> {
        self.pieces.first().map(|it| it.start)
    }

    /// Returns the offset after the last remote record. Local segments that end at or before it may be
    /// deleted, and the one that holds it is copied next.
    #[must_use]
    pub fn end_offset(&self) -> Option<Offset> {
        self.pieces.last().map(|it| it.end)
    }

    /// Returns the piece that holds `offset`.
    #[must_use]
    pub fn holding(&self, offset: Offset) -> Option<&Piece> {
        self.pieces.get(self.index_of(offset)?)
    }

    pub(crate) fn index_of(&self, offset: Offset) -> Option<usize> {
        let index = self.pieces.partition_point(|it| it.end <= offset);
        self.pieces.get(index).is_some_and(|it| it.start <= offset).then_some(index)
    }

    /// Returns the size of the log, counting overlapping segments once.
    #[must_use]
    pub fn size_bytes(&self) -> u64 {
        self.pieces.iter().map(Piece::size_bytes).sum()
    }

    /// Returns the largest timestamp of all segments, or −1 if there is none.
    #[must_use]
    pub fn max_timestamp(&self) -> i64 {
        self.pieces.iter().map(|it| it.segment.max_timestamp).max().unwrap_or(-1)
    }

    /// Returns the oldest segments that have expired by time or size, or that lie below the log start offset.
    /// A segment expires by size if the log without it still reaches `retention.bytes`.
    #[must_use]
    pub fn expired(&self, retention: &Retention) -> Expired {
        let mut left_bytes = self.size_bytes().saturating_add(retention.local_only_bytes);
        let mut expired = Expired::default();
        for piece in &self.pieces {
            let size_bytes = piece.size_bytes();
            let is_before_start = piece.end <= retention.log_start_offset;
            let is_old = retention
                .retention_ms
                .is_some_and(|ms| piece.segment.max_timestamp <= retention.now.0.saturating_sub(ms));
            let is_too_much =
                retention.retention_bytes.is_some_and(|bytes| left_bytes.saturating_sub(size_bytes) >= bytes);
            if !(is_before_start || is_old || is_too_much) {
                break;
            }
            left_bytes = left_bytes.saturating_sub(size_bytes);
            expired.segments.push(Arc::clone(&piece.segment));
            expired.log_start_offset = Some(piece.end.max(retention.log_start_offset));
        }
        expired
    }
}

/// Returns the range of the segment's offsets that have the same epoch in a log with these epochs. Two logs
/// that agree on the epoch of an offset agree on all earlier ones, so the range is contiguous.
fn common(segment: &RemoteSegment, epochs: &[EpochStart]) -> Option<(Offset, Offset)> {
    let mut run: Option<(Offset, Offset)> = None;
    for (index, of_segment) in segment.leader_epochs.iter().enumerate() {
        let next = segment.leader_epochs.get(index + 1).map(|it| it.start_offset);
        let (from, to) = (
            of_segment.start_offset.max(segment.start_offset),
            next.unwrap_or(segment.end_offset()).min(segment.end_offset()),
        );
        let Some((log_from, log_to)) = range_of(of_segment.epoch, epochs) else {
            // This epoch either precedes the log's first epoch, which may have begun before the log's start,
            // or has diverged.
            if run.is_none() && epochs.first().is_some_and(|first| of_segment.epoch < first.epoch) {
                continue;
            }
            break;
        };
        let (start, end) = (from.max(log_from), to.min(log_to));
        if start >= end {
            continue;
        }
        run = match run {
            None => Some((start, end)),
            Some((first, last)) if last == start => Some((first, end)),
            Some(_) => break,
        };
    }
    run
}

/// Returns the offset range of `epoch` in the log.
fn range_of(epoch: LeaderEpoch, epochs: &[EpochStart]) -> Option<(Offset, Offset)> {
    let index = epochs.binary_search_by_key(&epoch, |it| it.epoch).ok()?;
    let end = epochs.get(index + 1).map_or(Offset(i64::MAX), |next| next.start_offset);
    Some((epochs.get(index)?.start_offset, end))
}

#[cfg(test)]
mod tests;
