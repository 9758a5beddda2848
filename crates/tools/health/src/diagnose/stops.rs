//! Folds a member's partitions into the finding about the one that stopped first, so that no record is blamed in the others.

use std::collections::HashMap;

use diagnosis::progress::{Group, Partition};

pub(super) struct Stops<'a> {
    /// The group's partitions without the folded ones.
    pub(super) partitions: Vec<Partition>,
    /// By owner, the partition that stopped first and the number that are folded into it.
    firsts: HashMap<Option<usize>, (&'a Partition, usize)>,
}

impl<'a> Stops<'a> {
    pub(super) fn new(group: &'a Group) -> Self {
        let firsts = group.partitions.iter().filter(|it| it.has_stopped_first && it.owner.is_some());
        let mut firsts: HashMap<_, _> = firsts.map(|it| (it.owner, (it, 0))).collect();
        let mut partitions = group.partitions.clone();
        partitions.retain(|it| {
            let Some((first, later)) = firsts.get_mut(&it.owner) else { return true };
            // Evidence that is more telling or more certain deserves a finding of its own.
            let is_folded =
                !it.has_stopped_first && it.cause >= first.cause && (it.is_note || !first.is_note);
            *later += usize::from(is_folded);
            !is_folded
        });
        Self { partitions, firsts }
    }

    /// Returns the number of partitions that are folded into this one.
    pub(super) fn later(&self, partition: &Partition) -> usize {
        self.firsts
            .get(&partition.owner)
            .filter(|_| partition.has_stopped_first)
            .map_or(0, |(_, later)| *later)
    }

    /// Returns whether another partition of the same owner stopped first.
    pub(super) fn has_earlier(&self, partition: &Partition) -> bool {
        !partition.has_stopped_first && self.firsts.contains_key(&partition.owner)
    }
}
