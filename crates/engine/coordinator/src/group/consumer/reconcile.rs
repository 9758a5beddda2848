//! Reconciles a member with the target assignment. The member revokes partitions first, then receives those
//! that other members have released.

use model::Uuid;

use super::member::{Current, MemberState};
use crate::group::assignor::Partitions;
use crate::group::modern::Owned;

/// The input for reconciling one member: its target and the state it reported.
pub(super) struct Reconciliation<'a> {
    pub(super) target_epoch: i32,
    pub(super) target: &'a Partitions,
    /// The partitions that the member owns, if it reported them.
    pub(super) owned: Option<&'a Partitions>,
    /// Whether the member still subscribes to a topic. The target assignment may be out of date.
    pub(super) is_subscribed: &'a dyn Fn(Uuid) -> bool,
    /// Whether another member owns a partition.
    pub(super) is_taken: &'a dyn Fn(Uuid, i32) -> bool,
}

impl Current {
    /// Returns the member's next state, which is unchanged if it has to wait or has reached the target.
    pub(super) fn reconcile(&self, to: &Reconciliation<'_>) -> Self {
        match self.state {
            MemberState::Stable if self.epoch == to.target_epoch => self.without_unsubscribed(to),
            MemberState::UnrevokedPartitions if to.still_owns(&self.revoking) => {
                self.without_unsubscribed(to)
            }
            _ => self.advance(to),
        }
    }

    /// Removes the partitions of unsubscribed topics without waiting for the next target assignment.
    fn without_unsubscribed(&self, to: &Reconciliation<'_>) -> Self {
        let (assigned, given_up) = self.assigned.split(|topic_id, _| (to.is_subscribed)(topic_id));
        if given_up.is_empty() {
            return self.clone();
        }
        let mut revoking = self.revoking.clone();
        revoking.extend(&given_up);
        if to.still_owns(&revoking) {
            let state = MemberState::UnrevokedPartitions;
            return Self { state, assigned, revoking, ..*self };
        }
        Self { assigned, ..self.clone() }
    }

    fn advance(&self, to: &Reconciliation<'_>) -> Self {
        let is_target = |topic_id: Uuid, partition: i32| {
            let partitions = to.target.get(&topic_id);
            partitions.is_some_and(|partitions| partitions.contains(&partition))
                && (to.is_subscribed)(topic_id)
        };
        let (mut assigned, revoking) = self.assigned.split(is_target);
        if !revoking.is_empty() && to.still_owns(&revoking) {
            let state = MemberState::UnrevokedPartitions;
            return Self { state, assigned, revoking, ..*self };
        }
        let mut state = MemberState::Stable;
        for (topic_id, partitions) in to.target.iter().filter(|(topic_id, _)| (to.is_subscribed)(**topic_id))
        {
            for &partition in partitions {
                if assigned.contains(*topic_id, partition) {
                    continue;
                }
                if (to.is_taken)(*topic_id, partition) {
                    state = MemberState::UnreleasedPartitions;
                } else {
                    assigned.insert(*topic_id, partition, to.target_epoch);
                }
            }
        }
        // Until the epoch changes again, a member that missed a response may send the previous epoch.
        let previous_epoch = if self.epoch == to.target_epoch { self.previous_epoch } else { self.epoch };
        let epoch = to.target_epoch;
        Self { epoch, previous_epoch, state, assigned, revoking: Owned::default() }
    }
}

impl Reconciliation<'_> {
    /// Returns whether the member may still own any of `partitions`. A member that did not report its
    /// partitions is assumed to.
    fn still_owns(&self, partitions: &Owned) -> bool {
        self.owned.is_none_or(|owned| partitions.has_any_of(owned))
    }
}
