//! A range of a segment that does not hold the batches that were written to it.

use std::ops::Range;

use model::Offset;

/// Damaged batches of one segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    pub from: Offset,
    /// Exclusive.
    pub to: Offset,
    pub reason: String,
    /// A repair has found no intact copy, so readers should not retry.
    pub has_no_copy: bool,
    /// The bytes are gone, because a file was cut or removed.
    pub is_missing: bool,
    /// The disk failed to read some of the bytes. They may be intact, and readable later.
    pub(crate) is_unreadable: bool,
    /// The base offset of the segment.
    pub segment: Offset,
    pub(crate) positions: Range<u64>,
}

impl Damage {
    /// Describes batches that should be at `position`, where the segment has other ones or ends.
    pub(crate) fn missing(
        segment: Offset,
        Range { start: from, end: to }: Range<Offset>,
        position: u64,
    ) -> Self {
        Self {
            from,
            to,
            reason: "the batches are missing".to_owned(),
            has_no_copy: false,
            is_unreadable: false,
            is_missing: true,
            segment,
            positions: position..position,
        }
    }
}
