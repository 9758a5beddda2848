//! Legitimate offset gaps in a log that was replicated from a compacted one.
//!
//! After a power loss, recovery cannot distinguish a gap after the recovery point from lost records, and
//! truncates the log there. Records after a gap are therefore not durable, even if synced, until the
//! checkpointed recovery point has passed the gap too.
//!
//! ```text
//! │ batches │ gap │ batches │ gap │ a batch │ batches │
//!           ▲ from                          ▲ to
//! ```

use model::Offset;
use model::batch::BatchHeader;

use crate::error::StorageError;
use crate::segment::Segment;

/// The range of a log that contains gaps not yet covered by the checkpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PendingGaps {
    pub(crate) from: Offset,
    pub(crate) to: Offset,
}

impl PendingGaps {
    /// Records a gap if `batch` starts after `end`, the previous log end offset.
    pub(crate) fn add(gaps: &mut Option<Self>, end: Offset, batch: &BatchHeader) {
        if batch.base_offset > end {
            Self::extend(gaps, end, batch.next_offset());
        }
    }

    fn extend(gaps: &mut Option<Self>, from: Offset, to: Offset) {
        *gaps = Some(Self { from: gaps.map_or(from, |gaps| gaps.from), to });
    }

    /// Finds the gaps above `recovery_point` by reading the batch headers from there on.
    pub(crate) fn find(segments: &[Segment], recovery_point: Offset) -> Result<Option<Self>, StorageError> {
        let first =
            segments.partition_point(|segment| segment.base_offset <= recovery_point).saturating_sub(1);
        let segments = segments.get(first..).unwrap_or_default();
        let mut end = segments.first().map_or(recovery_point, |first| first.base_offset.max(recovery_point));
        let mut gaps = None;
        for segment in segments {
            let Some(start) = segment.find(end)? else {
                // A roll after a gap, killed before its first batch was written.
                if segment.base_offset > end {
                    Self::extend(&mut gaps, end, segment.base_offset);
                    end = segment.base_offset;
                }
                continue;
            };
            let (file, path) = (segment.file()?, segment.path());
            let mut scan = segment.scan(&*file, &path, start.position, segment.size);
            while let Some((_, header)) = scan.next()? {
                Self::add(&mut gaps, end, &header);
                end = header.next_offset();
            }
        }
        Ok(gaps)
    }
}
