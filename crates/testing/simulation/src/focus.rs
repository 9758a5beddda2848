//! Selects a seed's workloads and faults. With only a few of each, a run is short and they interact more often.

use std::ops::RangeInclusive;

use crate::random::{one_in, pick};

/// The feature whose workloads and faults a run has for certain. It has few others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Focus {
    /// None: all workloads are likely.
    Mixed,
    /// Faults come one at a time and last long, and writes must resume in time.
    Availability,
    /// Partitions move while brokers are down.
    Reassignments,
    Deletions,
    Compaction,
    Undelete,
    /// Two topics take turns under one name.
    ReusedName,
    Metadata,
    LossyElections,
    /// Records commit from the page cache, as in Kafka, and at most one node at a time loses its power.
    Unsynced,
}

use Focus::*;

/// The ids of the brokers, and of the controllers.
pub(crate) type Layout = (RangeInclusive<i32>, RangeInclusive<i32>);

const SINGLE: Layout = (1..=1, 1..=1);
const THREE: Layout = (1..=3, 1..=3);
const FOUR: Layout = (1..=4, 1..=3);
const THREE_AND_CONTROLLER: Layout = (1..=3, 4..=4);
const FOUR_AND_CONTROLLER: Layout = (1..=4, 5..=5);
const FIVE: Layout = (1..=4, 3..=5);
const MOSTLY_APART: Layout = (1..=3, 3..=5);
const ANY: &[Layout] = &[THREE, THREE, THREE, FOUR, THREE_AND_CONTROLLER, FIVE];

/// Consecutive seeds take these in turn, so that even a short search covers all.
const ROTA: [(Focus, &[Layout]); 22] = [
    (Mixed, ANY),
    (Availability, &[THREE]),
    (Compaction, &[THREE_AND_CONTROLLER, FOUR_AND_CONTROLLER]),
    (Undelete, &[SINGLE]),
    (Unsynced, &[THREE, THREE_AND_CONTROLLER, FOUR]),
    (LossyElections, &[THREE_AND_CONTROLLER, THREE_AND_CONTROLLER, THREE_AND_CONTROLLER, THREE]),
    (Availability, &[MOSTLY_APART, MOSTLY_APART, FIVE]),
    (Deletions, ANY),
    (Mixed, &[SINGLE]),
    (ReusedName, &[THREE, THREE_AND_CONTROLLER]),
    (Metadata, &[THREE, THREE, THREE, FIVE]),
    (Availability, &[THREE, THREE_AND_CONTROLLER, FOUR]),
    (Compaction, ANY),
    (Deletions, &[SINGLE]),
    (Undelete, ANY),
    (Reassignments, &[FOUR_AND_CONTROLLER]),
    (ReusedName, &[SINGLE]),
    (Deletions, &[THREE, THREE_AND_CONTROLLER]),
    (Unsynced, &[THREE, THREE_AND_CONTROLLER]),
    (Undelete, &[THREE, THREE_AND_CONTROLLER]),
    (ReusedName, &[SINGLE, SINGLE, THREE_AND_CONTROLLER]),
    (Metadata, &[THREE]),
];

impl Focus {
    pub(crate) fn of(seed: u64) -> (Self, Layout) {
        let (focus, layouts) = ROTA[(seed % ROTA.len() as u64) as usize];
        (focus, pick(layouts))
    }

    /// Returns `true` in one of `count` mixed runs, and less often in the others.
    pub(crate) fn allows_one_in(self, count: u32) -> bool {
        one_in(match self {
            Mixed => count,
            Availability | Reassignments => 16 * count,
            _ => 8 * count,
        })
    }

    /// Returns whether the run expects each change in the cluster to have a cause that it knows.
    pub(crate) fn is_orderly(self) -> bool {
        matches!(self, Availability | Reassignments | Unsynced)
    }
}
