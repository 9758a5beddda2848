//! How much of a log is durable, and how much the syncs in progress may add.

use std::sync::atomic::{AtomicI64, Ordering};

use model::Offset;

use crate::flush_target::TailId;

/// One sync of each kind can be in progress.
#[derive(Clone, Copy, Debug)]
pub(super) enum SyncKind {
    /// A sync that requests wait for.
    Direct,
    Background,
}

#[derive(Debug)]
pub(super) struct Durability {
    /// Everything below is durable in the log's own files.
    recovery_point: Offset,
    /// Everything below is durable, if only in the journal.
    end: Offset,
    /// For each kind of sync, an upper bound on the offset that the one in progress may report as durable. Lowered by a truncation,
    /// or by a late transaction index entry, after the sync began.
    ceilings: [AtomicI64; 2],
    /// The number of truncations, which identifies outdated tails. If the log is truncated to 100 while a tail with 100
    /// to 109 is being journaled, that write does not make the new records at those offsets durable.
    truncations: u64,
}

impl Durability {
    pub(super) fn synced_up_to(recovery_point: Offset) -> Self {
        let ceilings = [i64::MAX; 2].map(AtomicI64::new);
        Self { recovery_point, end: recovery_point, ceilings, truncations: 0 }
    }

    pub(super) fn recovery_point(&self) -> Offset {
        self.recovery_point
    }

    pub(super) fn end(&self) -> Offset {
        self.end
    }

    pub(super) fn truncations(&self) -> u64 {
        self.truncations
    }

    pub(super) fn begin_sync(&self, kind: SyncKind) {
        self.ceilings[kind as usize].store(i64::MAX, Ordering::Relaxed);
    }

    /// Returns whether the sync in progress still covers all that it began with.
    pub(super) fn is_undisturbed(&self, kind: SyncKind) -> bool {
        self.ceilings[kind as usize].load(Ordering::Relaxed) == i64::MAX
    }

    /// Records the end of a sync that began with the records below `up_to`. Returns the end of those that it has made durable.
    pub(super) fn end_sync(&mut self, kind: SyncKind, up_to: Offset) -> Offset {
        let up_to = up_to.min(Offset(self.ceilings[kind as usize].load(Ordering::Relaxed)));
        self.end = self.end.max(up_to);
        up_to
    }

    /// Keeps the syncs in progress from counting the records from `offset` on.
    pub(super) fn limit_syncs(&mut self, offset: Offset) {
        self.ceilings
            .iter_mut()
            .map(AtomicI64::get_mut)
            .for_each(|ceiling| *ceiling = offset.0.min(*ceiling));
    }

    pub(super) fn raise_recovery_point(&mut self, offset: Offset) {
        self.recovery_point = self.recovery_point.max(offset);
        self.end = self.end.max(offset);
    }

    /// Records that a tail is durable in the journal. Returns false if that does not make its records durable: the log was truncated
    /// meanwhile, or the tail before it was not written.
    pub(super) fn mark_journaled(&mut self, tail: TailId) -> bool {
        let is_valid = tail.truncations == self.truncations && tail.from <= self.end;
        if is_valid {
            self.end = self.end.max(tail.up_to);
        }
        is_valid
    }

    pub(super) fn truncate_to(&mut self, end: Offset) {
        self.recovery_point = self.recovery_point.min(end);
        self.end = self.end.min(end);
        self.truncations += 1;
        self.limit_syncs(end);
    }

    /// Handles a restart of the log, which is then empty.
    pub(super) fn restart_at(&mut self, offset: Offset) {
        let ceilings = [offset.0; 2].map(AtomicI64::new);
        *self = Self { ceilings, truncations: self.truncations + 1, ..Self::synced_up_to(offset) };
    }

    pub(super) fn check(&self, log_end_offset: Offset) {
        assert!(
            self.recovery_point <= self.end && self.end <= log_end_offset,
            "{self:?}, end {log_end_offset}"
        );
    }
}
