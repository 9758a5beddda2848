//! Holds back the first members of a mirrored group until the group has left the source cluster.

use std::fmt::Debug;

use coordinator::group::{GroupRequest, GroupSnapshot};

/// The member epoch with which a member joins.
const JOIN_EPOCH: i32 = 0;

/// Decides when a group may have members in this cluster. Mirroring implements it.
pub trait Handover: Debug + Send + Sync {
    /// Returns whether there is any mirror.
    fn is_active(&self) -> bool;
    /// Returns whether the first member of the group must wait. `local` is the group as this coordinator knows it.
    fn must_wait(&self, group_id: &str, local: Option<&GroupSnapshot>) -> bool;
}

pub(crate) fn is_join(request: &GroupRequest) -> bool {
    match request {
        GroupRequest::JoinGroup { .. } => true,
        GroupRequest::ConsumerGroupHeartbeat { request, .. } => request.member_epoch == JOIN_EPOCH,
        GroupRequest::StreamsGroupHeartbeat { request, .. } => request.member_epoch == JOIN_EPOCH,
        GroupRequest::ShareGroupHeartbeat { request, .. } => request.member_epoch == JOIN_EPOCH,
        _ => false,
    }
}
