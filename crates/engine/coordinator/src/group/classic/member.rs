//! A member of a classic group.

use std::collections::HashSet;
use std::sync::Arc;

use bytes::Bytes;
use protocol::Str;
use protocol::messages::describe_groups::DescribedGroupMember;
use protocol::messages::join_group::JoinGroupRequestProtocol;

use crate::group::timers::Deadline;
use crate::shard::Ticket;

/// A member, stored in the group under its id. All data is copied out of the request frames.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::group) struct Member {
    pub(in crate::group) group_instance_id: Option<Arc<str>>,
    pub(in crate::group) client_id: Box<str>,
    pub(in crate::group) client_host: Arc<str>,
    pub(in crate::group) rebalance_timeout_ms: i32,
    pub(in crate::group) session_timeout_ms: i32,
    /// Supported protocols in order of preference, without duplicates. This is soft state: a record holds
    /// only the group's selected protocol.
    pub(in crate::group) protocols: Box<[Protocol]>,
    pub(in crate::group) assignment: Bytes,
    pub(in crate::group) waits_for: Waiting,
    /// Whether the member has yet to receive a JoinGroup response. Until then it cannot know its id and sends
    /// no heartbeats.
    pub(in crate::group) is_new: bool,
    /// Whether the member has received the current generation but not yet sent its SyncGroup.
    pub(in crate::group) is_sync_pending: bool,
    pub(in crate::group) session: Deadline,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::group) struct Protocol {
    pub(in crate::group) name: Arc<str>,
    pub(in crate::group) metadata: Bytes,
}

/// The member's request that is waiting for a response, if any.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::group) enum Waiting {
    Nothing,
    Join(Ticket),
    Sync(Ticket),
}

impl Member {
    pub(super) fn is_awaiting_join(&self) -> bool {
        matches!(self.waits_for, Waiting::Join(_))
    }

    pub(super) fn is_static(&self) -> bool {
        self.group_instance_id.is_some()
    }

    /// Returns whether the member is exempt from session expiry. A member that waits for a response cannot
    /// send heartbeats. New members are not exempt, because they may have failed unnoticed.
    pub(super) fn has_satisfied_heartbeat(&self) -> bool {
        !self.is_new && self.waits_for != Waiting::Nothing
    }

    /// Returns whether `protocols` equal the protocols and metadata that the member sent before.
    pub(super) fn matches(&self, protocols: &[JoinGroupRequestProtocol]) -> bool {
        self.protocols.len() == protocols.len()
            && self
                .protocols
                .iter()
                .zip(protocols)
                .all(|(ours, theirs)| *ours.name == *theirs.name && ours.metadata == theirs.metadata)
    }

    /// Returns the member's metadata for a protocol, or empty bytes if it does not support it.
    pub(in crate::group) fn metadata(&self, protocol_name: Option<&str>) -> Bytes {
        self.protocols
            .iter()
            .find(|protocol| Some(&*protocol.name) == protocol_name)
            .map_or_default(|protocol| protocol.metadata.clone())
    }

    /// Returns the member's preferred protocol among those that `is_candidate` accepts.
    pub(super) fn vote(&self, is_candidate: impl Fn(&str) -> bool) -> Option<&str> {
        self.protocols.iter().map(|protocol| &*protocol.name).find(|name| is_candidate(name))
    }

    pub(super) fn describe(&self, member_id: &str) -> DescribedGroupMember {
        DescribedGroupMember {
            member_id: Str::from(member_id),
            group_instance_id: self.group_instance_id.as_deref().map(Str::from),
            client_id: Str::from(&*self.client_id),
            client_host: Str::from(&*self.client_host),
            ..DescribedGroupMember::default()
        }
    }
}

/// Copies protocols, keeping only the first of each name.
pub(super) fn copy_protocols(protocols: &[JoinGroupRequestProtocol]) -> Box<[Protocol]> {
    let mut seen = HashSet::with_capacity(protocols.len());
    protocols
        .iter()
        .filter(|protocol| seen.insert(&*protocol.name))
        .map(|protocol| Protocol {
            name: Arc::from(&*protocol.name),
            metadata: Bytes::copy_from_slice(&protocol.metadata),
        })
        .collect()
}
