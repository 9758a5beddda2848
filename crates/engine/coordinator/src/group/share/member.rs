//! The persisted state of a share group member.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::group::assignor::Partitions;

/// A member, stored in the group under its id.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::group) struct Member {
    pub(in crate::group) info: MemberInfo,
    pub(in crate::group) current: Current,
}

/// The metadata that a member reported: a ShareGroupMemberMetadata record.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::group) struct MemberInfo {
    pub(in crate::group) rack_id: Option<Arc<str>>,
    pub(in crate::group) client_id: Arc<str>,
    pub(in crate::group) client_host: Arc<str>,
    /// The subscribed topic names.
    pub(in crate::group) topics: Arc<BTreeSet<Arc<str>>>,
}

/// A member's epoch and assignment: a ShareGroupCurrentMemberAssignment record.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::group) struct Current {
    /// The member epoch. 0 means not yet joined.
    pub(in crate::group) epoch: i32,
    pub(in crate::group) previous_epoch: i32,
    pub(in crate::group) assigned: Arc<Partitions>,
}
