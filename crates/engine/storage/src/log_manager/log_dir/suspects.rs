//! Places in a directory's logs that may be damaged, until the scrubber has examined them.

use std::collections::BTreeMap;

use model::{Offset, TopicPartition};

use super::LogDir;

/// Further suspicions are dropped. They arise again with the next read or scrub.
const SUSPECTS_MAX: usize = 1024;

pub(crate) type Suspects = BTreeMap<(TopicPartition, Offset), Suspicion>;

/// The reason to examine an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Suspicion {
    /// Readers keep returning to it, as they do after a wrong checksum.
    Reread,
    /// Its segment has failed a check.
    Invalid,
    /// A read of its segment has failed. If the batches are intact, the index is not.
    ReadFailed,
}

impl LogDir {
    pub(crate) fn suspect(&self, partition: &TopicPartition, offset: Offset, suspicion: Suspicion) {
        let mut suspects = self.suspects.lock();
        let max = if suspicion == Suspicion::Reread { SUSPECTS_MAX / 16 } else { SUSPECTS_MAX };
        if suspects.len() < max {
            let known = suspects.entry((partition.clone(), offset)).or_insert(suspicion);
            if suspicion != Suspicion::Reread {
                *known = suspicion;
            }
        }
    }

    #[must_use]
    pub fn has_suspects(&self) -> bool {
        !self.suspects.lock().is_empty()
    }

    pub(crate) fn take_suspects(&self) -> Suspects {
        std::mem::take(&mut *self.suspects.lock())
    }
}
