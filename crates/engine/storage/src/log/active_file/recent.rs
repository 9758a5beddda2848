//! The positions of a log's latest batches.

use std::collections::VecDeque;

use model::Offset;

/// The latest batches of the active segment, so that reads at the end of the log need no file access. Each
/// entry is the previous batch's end offset and this batch's position. An offset in a gap between two batches
/// resolves to the later one.
#[derive(Debug, Default)]
pub(crate) struct RecentBatches(VecDeque<(Offset, u64)>);

const RECENT_MAX: usize = 64;

impl RecentBatches {
    pub(super) fn push(&mut self, from: Offset, position: u64) {
        if self.0.len() == RECENT_MAX {
            self.0.pop_front();
        }
        self.0.push_back((from, position));
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }

    /// Returns the batch that holds or follows `offset`, or `None` if that is not a recent batch.
    pub(crate) fn holding(&self, offset: Offset) -> Option<(Offset, u64)> {
        let behind = self.0.partition_point(|(from, _)| *from <= offset);
        self.0.get(behind.checked_sub(1)?).copied()
    }

    /// Returns the position of the last batch.
    pub(crate) fn last_position(&self) -> Option<u64> {
        self.0.back().map(|(_, position)| *position)
    }

    /// Returns whether the batch at `position` is a recent one.
    pub(crate) fn reach(&self, position: u64) -> bool {
        self.0.front().is_some_and(|(_, first)| *first <= position)
    }

    /// Returns the last batch that begins at or before `position`.
    pub(crate) fn before(&self, position: u64) -> Option<(Offset, u64)> {
        let behind = self.0.partition_point(|(_, start)| *start <= position);
        self.0.get(behind.checked_sub(1)?).copied()
    }

    /// Returns the batch after the one at `position`.
    pub(crate) fn after(&self, position: u64) -> Option<(Offset, u64)> {
        self.0.get(self.0.partition_point(|(_, start)| *start <= position)).copied()
    }
}
