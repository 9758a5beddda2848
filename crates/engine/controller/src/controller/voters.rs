//! Queries and changes the voters of this controller's quorum.

use std::time::Duration;

use model::{ApiError, BrokerId, ErrorCode, Uuid};

use super::Controller;
use crate::commands::change_node_state;
use crate::configured_voters::VoterMismatch;
use crate::limits::check_node_lists;
use crate::node::Node;
use crate::quorum::BoxFuture;
use crate::raft::RaftNode;
use crate::voters::{Voter, kraft_version};

/// Default timeout of a single voter change.
const CHANGE_MAX: Duration = Duration::from_secs(10);

impl Controller {
    /// Returns the voters known to this node, sorted by id.
    #[must_use]
    pub fn voters(&self) -> Vec<Voter> {
        self.node.voters()
    }

    /// The level of `kraft.version`: 1 if the voters can change.
    #[must_use]
    pub fn kraft_version(&self) -> i16 {
        kraft_version(&self.voters())
    }

    /// Returns the host and port of another controller, if known.
    #[must_use]
    pub fn address_of(&self, id: BrokerId) -> Option<(String, u16)> {
        match &self.node {
            Node::Voter(node) => node.address_of(id),
            Node::Observer(observer) => observer.address_of(id, &self.options.quorum.listener_name),
        }
    }

    /// Like [`Self::address_of`], for a caller on the named listener, which need not be the one that this node uses.
    #[must_use]
    pub fn address_on(&self, id: BrokerId, listener_name: &str) -> Option<(String, u16)> {
        if listener_name == &*self.options.quorum.listener_name {
            return self.address_of(id);
        }
        let voters = self.voters();
        let listed =
            voters.iter().find(|voter| voter.id == id).and_then(|voter| voter.address(listener_name));
        listed.map(|(host, port)| (host.to_owned(), port)).or_else(|| self.address_of(id))
    }

    /// Describes this controller as a voter, even if it is not one. Returns `None` for a broker.
    #[must_use]
    pub fn as_voter(&self) -> Option<Voter> {
        self.node.voter().map(RaftNode::as_voter)
    }

    /// Makes a controller a voter.
    ///
    /// # Errors
    /// DUPLICATE_VOTER, INVALID_REQUEST (also for a decommissioned node), UNSUPPORTED_VERSION with `kraft.version` 0; REQUEST_TIMED_OUT when it cannot be
    /// reached or does not catch up.
    pub fn add_voter(&self, new: Voter, timeout: Duration) -> BoxFuture<'_, Result<(), ApiError>> {
        Box::pin(async move {
            check_node_lists(&[new.listeners.len()])?;
            let (node, id) = (self.active()?, new.id);
            change_node_state::check_new_voter(&self.image(), &new)?;
            let reuses_id = self.image().is_leaving(id);
            node.add_voter(new, timeout).await?;
            if reuses_id {
                self.urgent_command(|image| change_node_state::forget_decommission(image, id)).await?;
            }
            Ok(())
        })
    }

    /// Removes a voter. If it is this controller, another one takes over and the result is NOT_CONTROLLER;
    /// the caller should retry there.
    ///
    /// # Errors
    /// VOTER_NOT_FOUND, also for the last voter; INVALID_REQUEST, UNSUPPORTED_VERSION, REQUEST_TIMED_OUT.
    pub fn remove_voter(&self, id: BrokerId, directory_id: Uuid) -> BoxFuture<'_, Result<(), ApiError>> {
        Box::pin(async move { self.active()?.remove_voter(id, directory_id, CHANGE_MAX).await })
    }

    /// Updates a voter's listeners. `supported` is the range of `kraft.version` that it supports.
    ///
    /// # Errors
    /// VOTER_NOT_FOUND, INVALID_REQUEST, UNSUPPORTED_VERSION, REQUEST_TIMED_OUT.
    pub fn update_voter(&self, changed: Voter, supported: (i16, i16)) -> BoxFuture<'_, Result<(), ApiError>> {
        Box::pin(async move {
            check_node_lists(&[changed.listeners.len()])?;
            self.active()?.update_voter(changed, supported, CHANGE_MAX).await
        })
    }

    /// Forgets a controller that is not a voter.
    ///
    /// # Errors
    /// INVALID_REQUEST for a voter, CONTROLLER_ID_NOT_REGISTERED, REQUEST_TIMED_OUT.
    pub fn unregister_controller(&self, id: BrokerId) -> BoxFuture<'_, Result<(), ApiError>> {
        Box::pin(async move { self.active()?.unregister(id, CHANGE_MAX).await })
    }

    /// Returns how this controller's `controller.quorum.voters` differs from the voters, if it does.
    #[must_use]
    pub fn voter_mismatch(&self) -> Option<VoterMismatch> {
        self.node.voter()?.voter_mismatch()
    }

    /// Returns the number of committed entries that this controller, as the only voter, found missing from its log at startup.
    /// Nothing repairs such a loss, so it is reported for a day.
    #[must_use]
    pub fn lost_metadata_entries(&self) -> u64 {
        const REPORTED_MS: i64 = 24 * 60 * 60 * 1_000;
        let is_recent = (self.options.monotonic_clock)().ms_since(self.started_at) < REPORTED_MS;
        self.node.voter().filter(|_| is_recent).map_or(0, |node| node.lost_entries)
    }

    pub(super) fn raise_kraft_version(&self) -> BoxFuture<'_, Result<(), ApiError>> {
        Box::pin(async move { self.active()?.raise_kraft_version(CHANGE_MAX).await })
    }

    fn active(&self) -> Result<&RaftNode, ApiError> {
        let node = self.node.voter().filter(|_| self.is_active());
        node.ok_or_else(|| ErrorCode::NotController.into())
    }

    /// Records a controller address that was reported to this observer. It applies until the log provides
    /// one.
    pub fn record_reported_controller(&self, id: BrokerId, host: String, port: u16) {
        if let Node::Observer(observer) = &self.node {
            observer.meet(id, host, port);
        }
    }
}
