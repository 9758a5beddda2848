//! The facts about a log by which damage to its other files is recognized. Kafka's formats have no checksum for those files, and do not
//! tell a gap that compaction left from a lost segment.

use std::fmt;
use std::ops::Range;

use model::{Offset, Uuid};

use crate::checkpoint::Word;
use crate::epoch_cache::LeaderEpochCache;
use crate::error::StorageError;
use crate::gaps::GapLimits;
use crate::segment::Segment;

/// Stored with the log's checkpointed offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Summary {
    pub(crate) topic_id: Uuid,
    /// See [`GapLimits`]. Each limit is durable before a gap below it is.
    pub(crate) contiguous_from: Offset,
    /// `None` in format 5.
    pub(crate) segments_adjoin_from: Option<Offset>,
    /// `None` if the log has no durable records, or a transaction index could not be read.
    pub(crate) digest: Option<Digest>,
}

impl Summary {
    pub(crate) fn gap_limits(self) -> GapLimits {
        let Self { contiguous_from, segments_adjoin_from, .. } = self;
        GapLimits {
            contiguous_from,
            segments_adjoin_from: segments_adjoin_from.map_or(contiguous_from, |it| it.min(contiguous_from)),
        }
    }

    /// Parses the words that [`fmt::Display`] writes. Format 5 has fewer of them.
    pub(crate) fn parse(words: &[&str]) -> Option<Self> {
        let offset = |index: usize| words.get(index)?.parse().ok().map(Offset);
        let digest =
            || Some(Digest { start: offset(2)?, end: offset(3)?, hash: words.get(4)?.parse().ok()? });
        Some(Self {
            topic_id: words.first()?.parse().ok()?,
            contiguous_from: offset(1)?,
            segments_adjoin_from: offset(5),
            digest: digest(),
        })
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { topic_id, contiguous_from, segments_adjoin_from, digest } = *self;
        let [from, to, segments_adjoin_from] =
            [digest.map(|it| it.start), digest.map(|it| it.end), segments_adjoin_from].map(Word);
        write!(
            f,
            "{topic_id} {contiguous_from} {from} {to} {} {segments_adjoin_from}",
            Word(digest.map(|it| it.hash))
        )
    }
}

/// A hash of the leader epochs and aborted transactions of a log's durable records. Both can be rebuilt from the batches, so an outdated
/// digest only costs time. A truncation or deletion first stores a digest of the records that remain, so that no crash leaves them unverified.
/// Compaction keeps the previous digest until it has replaced a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Digest {
    /// The local log start offset.
    pub(crate) start: Offset,
    pub(crate) end: Offset,
    pub(crate) hash: u64,
}

impl Digest {
    /// `aborts` is the result of [`hash_aborts`], from the segment that holds `start` on.
    pub(crate) fn new(Range { start, end }: Range<Offset>, epochs: &LeaderEpochCache, aborts: u64) -> Self {
        let first = epochs.epoch_for_offset(start).filter(|_| start < end).map(|epoch| (epoch, start));
        let later = epochs.entries().iter().filter(|it| start < it.start_offset && it.start_offset < end);
        let epochs = first.into_iter().chain(later.map(|it| (it.epoch, it.start_offset)));
        let hash =
            epochs.map(|(epoch, from)| hash(&[epoch.0.into(), from.0])).fold(aborts, u64::wrapping_add);
        Self { start, end, hash }
    }

    /// Returns whether this describes `epochs` and the transaction indexes of `segments`, or `None` after a disk error.
    pub(crate) fn matches(self, segments: &[Segment], epochs: &LeaderEpochCache) -> Option<bool> {
        let first = segments.iter().rfind(|it| it.base_offset <= self.start);
        match hash_aborts(segments, first.map_or(self.start, |it| it.base_offset)..self.end) {
            Ok(aborts) => Some(Self::new(self.start..self.end, epochs, aborts) == self),
            Err(error) => matches!(error, StorageError::Corrupt { .. }).then_some(false),
        }
    }
}

/// Returns a hash of the transaction index entries whose markers lie at `offsets`. Those of adjacent ranges add up.
pub(crate) fn hash_aborts(segments: &[Segment], offsets: Range<Offset>) -> Result<u64, StorageError> {
    let first = segments.partition_point(|segment| segment.base_offset <= offsets.start).saturating_sub(1);
    let (mut sum, mut entries) = (0u64, Vec::new());
    for segment in segments.iter().skip(first) {
        if offsets.start <= segment.base_offset {
            entries = segment.txn_index.load()?;
        } else {
            segment.txn_index.find(offsets.start, Offset(i64::MAX), &mut entries)?;
        }
        for it in entries.drain(..).filter(|it| it.last_offset < offsets.end) {
            sum = sum.wrapping_add(hash(&[
                it.producer_id.0,
                it.first_offset.0,
                it.last_offset.0,
                it.last_stable_offset.0,
            ]));
        }
    }
    Ok(sum)
}

fn hash(numbers: &[i64]) -> u64 {
    numbers.iter().fold(0, |crc, number| crc32c::crc32c_append(crc, &number.to_le_bytes())).into()
}
