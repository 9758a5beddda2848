//! The persisted state of a consumer group member.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;

use crate::group::modern::Owned;

/// A member, stored in the group under its id.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::group) struct Member {
    pub(in crate::group) info: MemberInfo,
    pub(in crate::group) current: Current,
}

/// The metadata that a member reported: a ConsumerGroupMemberMetadata record.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::group) struct MemberInfo {
    pub(in crate::group) instance_id: Option<Arc<str>>,
    pub(in crate::group) rack_id: Option<Arc<str>>,
    pub(in crate::group) client_id: Arc<str>,
    pub(in crate::group) client_host: Arc<str>,
    pub(in crate::group) subscription: Arc<Subscription>,
    pub(in crate::group) rebalance_timeout_ms: i32,
    pub(in crate::group) server_assignor: Option<Arc<str>>,
    /// Set if the member uses the classic protocol.
    pub(in crate::group) classic: Option<Arc<ClassicMember>>,
}

/// A member's subscribed topic names and pattern.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::group) struct Subscription {
    pub(in crate::group) topics: BTreeSet<Arc<str>>,
    /// In RE2's syntax; never empty.
    pub(in crate::group) pattern: Option<Arc<str>>,
}

/// The JoinGroup fields other than the subscription.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::group) struct ClassicMember {
    pub(in crate::group) session_timeout_ms: i32,
    /// Supported protocols in order of preference. Never empty.
    pub(in crate::group) protocols: Vec<(Arc<str>, Bytes)>,
}

/// A member's progress towards the target assignment: a ConsumerGroupCurrentMemberAssignment record.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::group) struct Current {
    /// The member epoch. 0 means not yet joined; −2 means a static member that has left temporarily.
    pub(in crate::group) epoch: i32,
    pub(in crate::group) previous_epoch: i32,
    pub(in crate::group) state: MemberState,
    pub(in crate::group) assigned: Owned,
    /// Partitions that the member must revoke and has not yet confirmed as revoked.
    pub(in crate::group) revoking: Owned,
}

/// See the diagram in [`super`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::group) enum MemberState {
    #[default]
    Stable,
    UnrevokedPartitions,
    UnreleasedPartitions,
    /// A state written by a newer version.
    Unknown,
}

impl MemberState {
    pub(super) fn from_code(code: i8) -> Self {
        match code {
            0 => Self::Stable,
            1 => Self::UnrevokedPartitions,
            2 => Self::UnreleasedPartitions,
            _ => Self::Unknown,
        }
    }

    pub(super) fn code(self) -> i8 {
        match self {
            Self::Stable => 0,
            Self::UnrevokedPartitions => 1,
            Self::UnreleasedPartitions => 2,
            Self::Unknown => 127,
        }
    }
}

impl Member {
    pub(super) fn is_classic(&self) -> bool {
        self.info.classic.is_some()
    }

    /// Returns whether the member has fully converged on the target assignment of this epoch.
    pub(super) fn is_reconciled_to(&self, target_epoch: i32) -> bool {
        self.current.state == MemberState::Stable && self.current.epoch == target_epoch
    }
}
