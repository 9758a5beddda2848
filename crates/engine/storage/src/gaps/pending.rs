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

    pub(crate) fn extend(gaps: &mut Option<Self>, from: Offset, to: Offset) {
        *gaps = Some(Self { from: gaps.map_or(from, |gaps| gaps.from), to });
    }
}
