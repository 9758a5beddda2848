//! Classic Heartbeat in a consumer group. The response can only signal that the member has to rejoin.

use model::ErrorCode;

use crate::group::consumer::group::HardState;
use crate::group::consumer::member::{Member, MemberState};
use crate::group::request::Membership;

impl HardState {
    /// # Errors
    /// The member is unknown, or has to rejoin (REBALANCE_IN_PROGRESS).
    pub(in crate::group) fn heartbeat_classic(&self, who: &Membership) -> Result<(), ErrorCode> {
        let (member_id, member, _) = self.classic_member(&who.member_id, who.group_instance_id.as_deref())?;
        if who.generation_or_member_epoch != member.current.epoch {
            return Err(ErrorCode::IllegalGeneration);
        }
        let has_to_join = member.current.epoch < self.epoch.epoch
            || match member.current.state {
                MemberState::UnrevokedPartitions => true,
                MemberState::UnreleasedPartitions => !self.is_waiting_for_others(&member_id, &member),
                MemberState::Stable | MemberState::Unknown => false,
            };
        if has_to_join { Err(ErrorCode::RebalanceInProgress) } else { Ok(()) }
    }

    /// Returns whether another member still owns a partition of this member's target assignment.
    fn is_waiting_for_others(&self, member_id: &str, member: &Member) -> bool {
        let target = self.target.of(member_id);
        target.into_iter().flat_map(|target| target.iter()).any(|(topic_id, partitions)| {
            partitions.iter().any(|partition| {
                !member.current.assigned.contains(*topic_id, *partition)
                    && self.is_taken((*topic_id, *partition), member_id)
            })
        })
    }
}
