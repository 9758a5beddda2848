//! The target assignment of a group.

use std::sync::Arc;

use model::Millis;
use rpds::RedBlackTreeMapSync;

use super::epoch::FIRST_EPOCH;
use crate::group::assignor::Partitions;

/// The partitions that members should eventually own. Cheap to clone.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::group) struct Target {
    /// The group epoch for which the assignment was computed.
    pub(in crate::group) epoch: i32,
    /// When the assignment was computed. 0 means that the next one need not wait for the assignment interval.
    pub(in crate::group) computed_at: Millis,
    members: RedBlackTreeMapSync<Arc<str>, Arc<Partitions>>,
}

impl Default for Target {
    fn default() -> Self {
        Self { epoch: FIRST_EPOCH, computed_at: Millis(0), members: RedBlackTreeMapSync::default() }
    }
}

impl Target {
    pub(in crate::group) fn of(&self, member_id: &str) -> Option<&Arc<Partitions>> {
        self.members.get(member_id)
    }

    /// Returns whether a group at this epoch should be reassigned now. The interval avoids one assignment per
    /// member when members join in quick succession.
    pub(in crate::group) fn is_due(&self, group_epoch: i32, interval_ms: i32, now: Millis) -> bool {
        // The timestamp may come from a previous leader of the shard. Do not wait if its clock was ahead.
        let is_early = (0..i64::from(interval_ms)).contains(&now.0.saturating_sub(self.computed_at.0));
        group_epoch > self.epoch && (self.computed_at == Millis(0) || !is_early)
    }

    pub(in crate::group) fn set(&mut self, member_id: &Arc<str>, partitions: Option<&Arc<Partitions>>) {
        if let Some(partitions) = partitions {
            self.members.insert_mut(Arc::clone(member_id), Arc::clone(partitions));
        } else {
            self.members.remove_mut(member_id);
        }
    }

    pub(in crate::group) fn member_ids(&self) -> impl Iterator<Item = &Arc<str>> {
        self.members.keys()
    }
}
