//! The failed jobs of a share partition, which Kafka's state forgets once the start offset has passed them.
//!
//! ```text
//!          rejected, delivery limit, expired             redrive              accepted
//! in flight ───────────────────────────────▶ failed ─────────────────▶ redriven ─────────▶ finished
//!                                             │  ▲                        │
//!                          forgotten ◀────────┘  └────────────────────────┘ fails again, or is deleted
//! ```
//!
//! To Kafka's state, failed and redriven jobs are archived, so a redrive moves neither its start offset nor a batch backwards.
//!
//! Unlike that state, this one depends on the order of its [`Edits`], and a request can be repeated or overtaken. So each load by the
//! partition's leader has an id, and numbers its edits. Those of an earlier load or with a lower number are refused.

mod encoding;

use std::ops::Range;

use model::Millis;

use super::OffsetRanges;

/// The most ranges of a share partition. A range takes about 70 bytes in memory, and six in a snapshot.
pub const FAILED_RANGES_MAX: usize = 65_536;
/// The ranges of failed jobs that a share partition may always have.
pub(super) const FAILED_RANGES_MIN: usize = 1_024;
/// Adjacent failures share a range if their times are in the same period of this length.
const PERIOD_MS: i64 = 60_000;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FailedJobs {
    pub failed: OffsetRanges<Failure>,
    /// The jobs that were made available again and are not finished.
    pub redriven: OffsetRanges<Redriven>,
    /// The log start offset, when it last passed one of the jobs.
    pub deleted_before: i64,
    /// The id of the latest load by the partition's leader, or 0.
    pub load_id: u64,
    /// The id of the load before it, or 0.
    pub previous_load_id: u64,
    /// The number of the latest load's last edits.
    sequence: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Failure {
    pub cause: FailureCause,
    /// The time of the range's latest failure.
    pub at: Millis,
}

/// Numbered as in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureCause {
    Rejected = 0,
    DeliveryLimit = 1,
    Expired = 2,
    /// The causes are no longer known. If ranges were joined, this one includes the finished jobs between them.
    Mixed = 3,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Redriven {
    /// The failed deliveries since the redrive.
    pub delivery_count: i16,
    /// The time of the redrive, or of the latest failed delivery.
    pub at: Millis,
}

/// The changes of one write. Without any, they record a load.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Edits {
    pub load_id: u64,
    pub sequence: u64,
    pub at: Millis,
    /// Applied in order.
    pub list: Vec<Edit>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Edit {
    pub offsets: Range<i64>,
    pub kind: EditKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EditKind {
    Failed(FailureCause),
    Redriven {
        delivery_count: i16,
    },
    /// Removes the redriven jobs.
    Finished,
    /// Removes the failed jobs.
    Forgotten,
    /// The log starts after these offsets, so redriven jobs among them have failed after all.
    Deleted,
}

impl FailedJobs {
    /// Returns whether no job is listed.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.failed.is_empty() && self.redriven.is_empty()
    }

    /// Returns whether `edits` come from the latest load, and no later ones have overtaken them. Repeating the last ones is harmless.
    pub(super) fn accepts(&self, edits: &Edits) -> bool {
        self.load_id == 0 || (edits.load_id == self.load_id && edits.sequence >= self.sequence)
    }

    pub(crate) fn apply(&mut self, edits: &Edits) {
        if edits.load_id != self.load_id {
            self.previous_load_id = std::mem::replace(&mut self.load_id, edits.load_id);
        }
        self.sequence = edits.sequence;
        let at = edits.at;
        for Edit { offsets, kind } in edits.list.iter().cloned() {
            match kind {
                EditKind::Failed(cause) => {
                    self.redriven.remove(offsets.clone());
                    self.failed.insert(offsets, Failure { cause, at }, Failure::join);
                }
                EditKind::Redriven { delivery_count } => {
                    self.failed.remove(offsets.clone());
                    self.redriven.insert(offsets, Redriven { delivery_count, at }, Redriven::join);
                }
                EditKind::Finished => self.redriven.remove(offsets),
                EditKind::Forgotten => self.failed.remove(offsets),
                EditKind::Deleted => {
                    self.deleted_before = self.deleted_before.max(offsets.end);
                    self.cancel_redrive(offsets);
                }
            }
        }
    }

    fn cancel_redrive(&mut self, offsets: Range<i64>) {
        for (range, Redriven { at, .. }) in self.redriven.within(offsets.clone()) {
            self.failed.insert(range, Failure { cause: FailureCause::Mixed, at }, Failure::join);
        }
        self.redriven.remove(offsets);
    }

    /// Returns the jobs that remain after the group was moved to `start_offset`. The later ones will be delivered anyway.
    pub(super) fn after_seek(&self, start_offset: i64) -> Self {
        Self {
            failed: self.failed.within(0..start_offset).collect(),
            redriven: self.redriven.within(0..start_offset).collect(),
            deleted_before: self.deleted_before.min(start_offset),
            ..Self::default()
        }
    }

    /// Returns the most ranges of failed jobs, if failed and redriven ones may have `ranges_max` together.
    pub(super) fn room(&self, ranges_max: usize) -> usize {
        ranges_max.saturating_sub(self.redriven.len()).max(FAILED_RANGES_MIN)
    }

    /// Joins ranges of failed jobs until `count` remain: first those that are deleted, then the closest. No job is forgotten.
    pub(super) fn shrink_to(&mut self, count: usize) {
        let ranges: Vec<_> = self.failed.iter().collect();
        let gap_before = |index: &usize| {
            let range = &ranges[*index].0;
            if range.end <= self.deleted_before { -1 } else { range.start - ranges[*index - 1].0.end }
        };
        let mut joined: Vec<usize> = (1..ranges.len()).collect();
        joined.sort_by_key(gap_before);
        joined.truncate(ranges.len().saturating_sub(count));
        joined.sort_unstable();
        let mut kept: Vec<(Range<i64>, Failure)> = Vec::with_capacity(count);
        for (index, (range, failure)) in ranges.into_iter().enumerate() {
            let Some((last, common)) = kept.last_mut().filter(|_| joined.binary_search(&index).is_ok())
            else {
                kept.push((range, failure));
                continue;
            };
            if last.end < range.start || common.cause != failure.cause {
                common.cause = FailureCause::Mixed;
            }
            common.at = common.at.max(failure.at);
            last.end = range.end;
        }
        self.failed = kept.into_iter().collect();
    }
}

impl Failure {
    fn join(self, other: Self) -> Option<Self> {
        let is_alike = self.cause == other.cause && self.at.0 / PERIOD_MS == other.at.0 / PERIOD_MS;
        is_alike.then_some(Self { at: self.at.max(other.at), ..self })
    }
}

impl Redriven {
    fn join(self, other: Self) -> Option<Self> {
        (self.delivery_count == other.delivery_count).then_some(Self { at: self.at.max(other.at), ..self })
    }
}
