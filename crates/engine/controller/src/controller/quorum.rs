//! This controller's role in the quorum.

use std::collections::BTreeMap;

use model::{BrokerId, LeaderEpoch, Millis, Offset, Uuid};
use protocol::quorum::{QuorumRequest, QuorumResponse};

use super::Controller;
use crate::quorum::BoxFuture;
use crate::raft::{ConnectFailure, RaftNode, VoterProgress};

/// The data that DescribeQuorum returns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumDescription {
    pub leader_id: BrokerId,
    pub leader_epoch: LeaderEpoch,
    /// The exclusive end offset of the entries that are committed and applied to the image.
    pub high_watermark: Offset,
    pub log_end_offset: Offset,
    pub voters: Vec<ReplicaProgress>,
    /// Nodes that follow the log but are not voters.
    pub observers: Vec<ReplicaProgress>,
    pub connect_failures: BTreeMap<BrokerId, ConnectFailure>,
}

/// The progress of a replica of the metadata log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaProgress {
    pub id: BrokerId,
    /// Zero when it is not known.
    pub directory_id: Uuid,
    /// −1 when it is not known.
    pub log_end_offset: Offset,
    /// −1 when it is not known.
    pub last_fetch: Millis,
    /// −1 when it is not known.
    pub last_caught_up: Millis,
}

impl Controller {
    /// Describes the quorum as its leader sees it. Returns `None` if this node is not the leader, or may have been replaced: brokers
    /// take the high watermark as proof that their metadata is current.
    #[must_use]
    pub fn describe_quorum(&self) -> Option<QuorumDescription> {
        let leader_epoch = self.node.term().ok()?;
        let node = self.node.voter().filter(|node| !node.may_be_replaced())?;
        let high_watermark = Offset(self.published.image().offset().0 + 1);
        let leader = ReplicaProgress {
            id: self.options.node_id,
            directory_id: self.options.directory_id,
            // The image may be ahead of the end offset that the log reports.
            log_end_offset: node.next_offset().max(high_watermark),
            last_fetch: (self.options.clock)(),
            last_caught_up: (self.options.clock)(),
        };
        let (voters, followers): (Vec<_>, Vec<_>) =
            node.members().into_iter().partition(|member| member.is_voter);
        let of = |member: VoterProgress| {
            if member.id == leader.id && member.directory_id == leader.directory_id {
                leader
            } else {
                progress(member, high_watermark, leader.last_fetch)
            }
        };
        let mut observers = self.observers.alive((self.options.monotonic_clock)());
        observers.extend(followers.into_iter().map(of));
        observers.sort_by_key(|observer| observer.id);
        Some(QuorumDescription {
            leader_id: leader.id,
            leader_epoch,
            high_watermark,
            log_end_offset: leader.log_end_offset,
            voters: voters.into_iter().map(of).collect(),
            observers,
            connect_failures: node.connect_failures(),
        })
    }

    /// Returns whether this controller is active, and a majority of the voters responds to it now.
    pub fn reaches_majority(&self) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let Some(node) = self.node.voter() else { return false };
            node.reaches_majority().await
        })
    }

    /// Returns the end offset of this node's metadata log, or `None` if it is not a controller.
    #[must_use]
    pub fn log_end_offset(&self) -> Option<Offset> {
        self.node.voter().map(RaftNode::next_offset)
    }

    /// Returns whether this node is the only voter.
    #[must_use]
    pub fn is_alone(&self) -> bool {
        self.node.voter().is_some_and(RaftNode::is_only_voter)
    }

    /// Returns whether this controller's image has everything that the quorum had committed when it started.
    #[must_use]
    pub fn has_caught_up(&self) -> bool {
        let first_commit = self.node.voter().and_then(|node| node.first_commit.get());
        first_commit.is_some_and(|offset| self.published.applied_offset() >= *offset) || self.is_active()
    }

    /// Waits until a controller that started from a copy can be trusted with a vote again. Returns at once on any other node.
    pub fn vote_regained(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Some(node) = self.node.voter() {
                node.vote_regained().await;
            }
        })
    }

    /// Returns the last known active controller and its epoch, which may be out of date.
    #[must_use]
    pub fn leader(&self) -> Option<(BrokerId, LeaderEpoch)> {
        self.node.leader()
    }

    /// Transfers leadership to another controller, if this one is active and there are others.
    pub fn resign(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if self.is_active()
                && !self.is_alone()
                && let Some(node) = self.node.voter()
            {
                node.resign().await;
            }
        })
    }

    /// Handles a request from another controller.
    pub fn handle_quorum_request(&self, request: QuorumRequest) -> BoxFuture<'_, QuorumResponse> {
        Box::pin(self.node.handle(request))
    }

    /// Reports that the connection over which controller `id` replicated the metadata log to this node has
    /// closed, so that controller may be down.
    pub fn suspect_leader(&self, id: BrokerId) {
        if let Some(node) = self.node.voter() {
            node.suspect_leader(id);
        }
    }

    /// Publishes the full current state, and every change from now on.
    pub fn go_live(&self) {
        self.published.go_live();
    }

    /// Waits until everything up to `offset` is in this node's image.
    pub async fn applied(&self, offset: Offset) {
        self.published.applied(offset).await;
    }
}

fn progress(voter: VoterProgress, high_watermark: Offset, now: Millis) -> ReplicaProgress {
    let unknown = Millis(-1);
    let last_fetch = voter.acked_ago_ms.map_or(unknown, |ago| Millis(now.0.saturating_sub(ago)));
    let log_end_offset = voter.next_offset.unwrap_or(Offset(-1));
    let last_caught_up = if log_end_offset >= high_watermark { last_fetch } else { unknown };
    ReplicaProgress {
        id: voter.id,
        directory_id: voter.directory_id,
        log_end_offset,
        last_fetch,
        last_caught_up,
    }
}
