//! The persisted state of a streams group member.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::task::AssignedTasks;

/// A member, stored in the group under its id.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::group) struct Member {
    pub(in crate::group) info: MemberInfo,
    pub(in crate::group) current: Current,
}

/// The metadata that a member reported: a StreamsGroupMemberMetadata record.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::group) struct MemberInfo {
    pub(in crate::group) instance_id: Option<Arc<str>>,
    pub(in crate::group) rack_id: Option<Arc<str>>,
    pub(in crate::group) client_id: Arc<str>,
    pub(in crate::group) client_host: Arc<str>,
    pub(in crate::group) rebalance_timeout_ms: i32,
    /// Epoch of the topology that the member runs.
    pub(in crate::group) topology_epoch: i32,
    /// Members of one process share a state directory, so no two of them may hold the same task at once.
    pub(in crate::group) process_id: Arc<str>,
    /// The process's endpoint for interactive queries.
    pub(in crate::group) endpoint: Option<Endpoint>,
    pub(in crate::group) client_tags: BTreeMap<Arc<str>, Arc<str>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::group) struct Endpoint {
    pub(in crate::group) host: Arc<str>,
    pub(in crate::group) port: u16,
}

impl Default for MemberInfo {
    fn default() -> Self {
        Self {
            instance_id: None,
            rack_id: None,
            client_id: Arc::default(),
            client_host: Arc::default(),
            rebalance_timeout_ms: -1,
            topology_epoch: -1,
            process_id: Arc::default(),
            endpoint: None,
            client_tags: BTreeMap::new(),
        }
    }
}

/// A member's progress towards the target assignment: a StreamsGroupCurrentMemberAssignment record.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::group) struct Current {
    /// The member epoch. 0 means not yet joined; −2 means a static member that has left temporarily.
    pub(in crate::group) epoch: i32,
    pub(in crate::group) previous_epoch: i32,
    pub(in crate::group) state: MemberState,
    pub(in crate::group) assigned: AssignedTasks,
    /// Tasks that the member must revoke and has not yet confirmed as revoked.
    pub(in crate::group) revoking: AssignedTasks,
}

/// See the diagram in [`crate::group::consumer`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::group) enum MemberState {
    #[default]
    Stable,
    UnrevokedTasks,
    UnreleasedTasks,
    /// A state written by a newer version.
    Unknown,
}

impl MemberState {
    pub(super) fn from_code(code: i8) -> Self {
        match code {
            1 => Self::Stable,
            2 => Self::UnrevokedTasks,
            3 => Self::UnreleasedTasks,
            _ => Self::Unknown,
        }
    }

    pub(super) fn code(self) -> i8 {
        match self {
            Self::Stable => 1,
            Self::UnrevokedTasks => 2,
            Self::UnreleasedTasks => 3,
            Self::Unknown => 127,
        }
    }
}

impl Member {
    /// Returns whether the member has fully converged on the target assignment of this epoch.
    pub(super) fn is_reconciled_to(&self, target_epoch: i32) -> bool {
        self.current.state == MemberState::Stable && self.current.epoch == target_epoch
    }
}
