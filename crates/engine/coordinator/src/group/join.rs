//! The JoinGroup input shared by classic and consumer groups.

use protocol::messages::join_group::JoinGroupRequest;

use super::ClientContext;
use crate::shard::Ticket;

/// A JoinGroup request with the capabilities that its version implies.
#[derive(Debug)]
pub(in crate::group) struct Join {
    pub(in crate::group) ticket: Ticket,
    pub(in crate::group) client: ClientContext,
    pub(in crate::group) request: JoinGroupRequest,
    pub(in crate::group) requires_known_member_id: bool,
    pub(in crate::group) supports_skipping_assignment: bool,
}

impl Join {
    pub(in crate::group) fn rebalance_timeout_ms(&self) -> i32 {
        // Version 0 has only a session timeout.
        let timeout_ms = self.request.rebalance_timeout_ms;
        if timeout_ms < 0 { self.request.session_timeout_ms } else { timeout_ms }
    }
}
