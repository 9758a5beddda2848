//! The outcomes of records, and their totals.

use std::ops::Range;
use std::sync::Arc;

use super::run::{Settled, State};
use super::{ArchiveCause, SharePartition};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    pub offsets: Range<i64>,
    pub fate: Fate,
}

/// All but [`Fate::TimedOut`] are final.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fate {
    Accepted,
    /// A member has found no record at these offsets.
    Gap,
    DeadLettered(ArchiveCause),
    /// The group has no dead-letter topic.
    Discarded(ArchiveCause),
    /// The dead letters could not be written.
    LetterDropped(ArchiveCause),
    /// The log's start has passed them. Offsets that were never read may also be transaction markers or gaps.
    Deleted,
    /// The lock of this member has expired.
    TimedOut(Arc<str>),
}

impl Fate {
    pub(super) fn of(settled: Settled) -> Option<Self> {
        match settled {
            Settled::Acknowledged => Some(Self::Accepted),
            Settled::Archived(cause) => Some(Self::Discarded(cause)),
            Settled::Gap => Some(Self::Gap),
            Settled::Available { .. } | Settled::Archiving(_) => None,
        }
    }
}

/// The numbers of one share partition's records, by their fate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    pub accepted: u64,
    pub dead_lettered: u64,
    /// Includes those whose letter was dropped.
    pub discarded: u64,
    /// Those of the dead-lettered and discarded ones that were too old.
    pub expired: u64,
    pub deleted: u64,
    pub timed_out: u64,
    /// The end of the deleted offsets that are counted. A deletion is not stored, so a reloaded share partition reports it again.
    pub deleted_end: i64,
}

impl Tally {
    pub fn add(&mut self, Outcome { offsets, fate }: &Outcome) {
        let count = offsets.end.abs_diff(offsets.start);
        match fate {
            Fate::Accepted => self.accepted += count,
            Fate::Gap => {}
            Fate::DeadLettered(_) => self.dead_lettered += count,
            Fate::Discarded(_) | Fate::LetterDropped(_) => self.discarded += count,
            Fate::Deleted => {
                self.deleted += (offsets.end - offsets.start.max(self.deleted_end)).max(0).unsigned_abs();
                self.deleted_end = self.deleted_end.max(offsets.end);
            }
            Fate::TimedOut(_) => self.timed_out += count,
        }
        if let Fate::DeadLettered(cause) | Fate::Discarded(cause) | Fate::LetterDropped(cause) = fate
            && *cause == ArchiveCause::Expired
        {
            self.expired += count;
        }
    }
}

impl SharePartition {
    /// Returns the outcomes since the last call, in order.
    pub fn take_outcomes(&mut self) -> std::vec::Drain<'_, Outcome> {
        self.outcomes.drain(..)
    }

    /// Records the fate of the unfinished records before the log's start.
    pub(super) fn record_deletion(&mut self, log_start: i64) {
        let end = self.window.end();
        for (offsets, run) in self.window.within(self.window.start()..log_start.min(end)) {
            let fate = match run.state {
                State::Done => continue,
                State::Settling { next, .. } => Fate::of(next).unwrap_or(Fate::Deleted),
                _ => Fate::Deleted,
            };
            self.outcomes.push(Outcome { offsets, fate });
        }
        self.outcomes
            .extend((end < log_start).then_some(Outcome { offsets: end..log_start, fate: Fate::Deleted }));
    }
}
