//! The delivery state of the records from the start offset on, in batches.

use std::collections::BTreeMap;

use model::Offset;

/// A record's delivery state, numbered as on the wire and in the log. The acquired state is never persisted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DeliveryState {
    Available = 0,
    Acknowledged = 2,
    /// Being written to the dead-letter queue.
    Archiving = 3,
    Archived = 4,
}

impl DeliveryState {
    /// Returns `None` if `id` is not a persisted state.
    #[must_use]
    pub fn from_id(id: i8) -> Option<Self> {
        [Self::Available, Self::Acknowledged, Self::Archiving, Self::Archived]
            .into_iter()
            .find(|s| s.id() == id)
    }

    #[must_use]
    pub fn id(self) -> i8 {
        self as i8
    }
}

/// A range of records with the same state and delivery count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateBatch {
    pub first_offset: Offset,
    /// Inclusive.
    pub last_offset: Offset,
    pub state: DeliveryState,
    pub delivery_count: i16,
}

/// The precedence of overlapping batches: the higher delivery count wins, then the later state.
type Precedence = (i16, DeliveryState);

/// Merges newer batches over older ones. The result is sorted, has no overlaps and nothing before
/// `start_offset`, and equal adjacent batches are joined.
#[must_use]
pub fn combine(batches: impl IntoIterator<Item = StateBatch>, start_offset: Offset) -> Vec<StateBatch> {
    // Sweep-line events: +1 at the offset where a batch begins, -1 at the offset after its end.
    let mut changes: BTreeMap<Offset, Vec<(Precedence, i32)>> = BTreeMap::new();
    for batch in batches {
        let first_offset = batch.first_offset.max(start_offset);
        if batch.last_offset < first_offset || batch.last_offset.0 == i64::MAX {
            continue;
        }
        let knowledge = (batch.delivery_count, batch.state);
        changes.entry(first_offset).or_default().push((knowledge, 1));
        changes.entry(Offset(batch.last_offset.0 + 1)).or_default().push((knowledge, -1));
    }
    let mut combined: Vec<StateBatch> = Vec::new();
    let mut open: BTreeMap<Precedence, i32> = BTreeMap::new();
    let mut from = start_offset;
    for (offset, changes) in changes {
        if let Some(((delivery_count, state), _)) = open.last_key_value() {
            let last_offset = Offset(offset.0 - 1);
            match combined.last_mut() {
                Some(last)
                    if (last.last_offset.0 + 1, last.state, last.delivery_count)
                        == (from.0, *state, *delivery_count) =>
                {
                    last.last_offset = last_offset;
                }
                _ => combined.push(StateBatch {
                    first_offset: from,
                    last_offset,
                    state: *state,
                    delivery_count: *delivery_count,
                }),
            }
        }
        for (knowledge, change) in changes {
            let count = open.entry(knowledge).or_default();
            *count += change;
            if *count == 0 {
                open.remove(&knowledge);
            }
        }
        from = offset;
    }
    combined
}
