//! Collects the changes of records for one state write.

use std::ops::Range;

use model::Offset;

use super::effect::{ArchiveCause, Redeemed};
use super::run::{Run, Settled};
use crate::share::{Edit, EditKind, FailureCause, StateBatch};

#[derive(Debug, Default)]
pub(super) struct Changes {
    pub(super) batches: Vec<StateBatch>,
    /// The batches of redriven records. Their state is stored through `edits`.
    pub(super) redriven: Vec<StateBatch>,
    pub(super) edits: Vec<Edit>,
    pub(super) receipts: Vec<Redeemed>,
}

impl Changes {
    pub(super) fn is_empty(&self) -> bool {
        self.batches.is_empty() && self.edits.is_empty()
    }

    /// Adds the next state of `run`, which has the offsets in `range`.
    pub(super) fn add(&mut self, range: &Range<i64>, run: &Run, next: Settled) {
        let Run { delivery_count, is_redriven, .. } = *run;
        let state = next.into();
        let batches = if is_redriven { &mut self.redriven } else { &mut self.batches };
        let last_offset = Offset(range.end - 1);
        match batches.last_mut() {
            Some(last)
                if (last.last_offset.0 + 1, last.state, last.delivery_count)
                    == (range.start, state, delivery_count) =>
            {
                last.last_offset = last_offset;
            }
            _ => batches.push(StateBatch {
                first_offset: Offset(range.start),
                last_offset,
                state,
                delivery_count,
            }),
        }
        let kind = match next {
            Settled::Archiving(cause) | Settled::Archived(cause) => EditKind::Failed(cause.into()),
            _ if !is_redriven => return,
            Settled::Available { .. } => EditKind::Redriven { delivery_count },
            Settled::Acknowledged | Settled::Gap => EditKind::Finished,
        };
        self.edit(range.clone(), kind);
    }

    pub(super) fn edit(&mut self, offsets: Range<i64>, kind: EditKind) {
        match self.edits.last_mut() {
            Some(last) if (last.offsets.end, last.kind) == (offsets.start, kind) => {
                last.offsets.end = offsets.end;
            }
            _ => self.edits.push(Edit { offsets, kind }),
        }
    }
}

impl From<ArchiveCause> for FailureCause {
    fn from(cause: ArchiveCause) -> Self {
        match cause {
            ArchiveCause::Rejected => Self::Rejected,
            ArchiveCause::DeliveryCountExceeded => Self::DeliveryLimit,
            ArchiveCause::Expired => Self::Expired,
        }
    }
}
