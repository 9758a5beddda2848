//! The one place to which damage in a directory is reported: suspicions until the scrubber has examined them, and what was found.

use std::collections::BTreeMap;
use std::fmt::Display;

use model::{Offset, TopicPartition};

use super::LogDir;

/// Further suspicions are dropped. They arise again with the next read or scrub.
const SUSPECTS_MAX: usize = 1024;

pub(crate) type Suspects = BTreeMap<(TopicPartition, Offset), Suspicion>;

/// The reason to examine an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Suspicion {
    /// Readers keep returning to it, as they do after a wrong checksum in their response, which had this many bytes.
    Reread(usize),
    /// Its segment has failed a check.
    Invalid,
    /// A read of its segment has failed. If the batches are intact, the index is not.
    ReadFailed,
}

/// The damage that this process has found in a directory, whether or not it is repaired.
#[derive(Clone, Debug, Default)]
pub struct FoundDamage {
    pub count: u64,
    /// A description of the latest.
    pub latest: String,
}

impl LogDir {
    /// Logs damage together with its `remedy`, and keeps it for the health checks.
    pub fn note_damage(&self, damage: &dyn Display, remedy: &str) {
        tracing::error!(log_dir = %self.path.display(), "found damage: {damage}; {remedy}");
        self.count_damage(damage);
    }

    /// Like [`Self::note_damage`], for damage that is logged already.
    pub(crate) fn count_damage(&self, damage: &dyn Display) {
        let mut found = self.found_damage.lock();
        *found = FoundDamage { count: found.count + 1, latest: damage.to_string() };
    }

    #[must_use]
    pub fn found_damage(&self) -> FoundDamage {
        self.found_damage.lock().clone()
    }

    pub(crate) fn suspect(&self, partition: &TopicPartition, offset: Offset, suspicion: Suspicion) {
        let mut suspects = self.suspects.lock();
        let max = if matches!(suspicion, Suspicion::Reread(_)) { SUSPECTS_MAX / 16 } else { SUSPECTS_MAX };
        if suspects.len() < max {
            let known = suspects.entry((partition.clone(), offset)).or_insert(suspicion);
            if !matches!(suspicion, Suspicion::Reread(_)) && *known != Suspicion::ReadFailed {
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
