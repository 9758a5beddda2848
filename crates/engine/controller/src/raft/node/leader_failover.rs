//! Replaces the leader as soon as its process is gone, long before its silence would time out.
//!
//! ```text
//! its replication connection closes ─▶ suspected until it is heard from ─▶ its host refuses a connection: gone
//!   ─▶ the other voters are asked ─▶ a majority agrees, and would follow ─▶ election
//! ```
//!
//! One voter's view proves little: if the others still hear from the leader, it stays. A host that does not
//! respond at all is left to `controller.quorum.fetch.timeout.ms`. Of two voters that find the leader gone,
//! only one may start an election: the one with the longer log or, on a tie, the lower id. They therefore
//! never split the vote.

use std::cmp::Reverse;
use std::io;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use model::BrokerId;
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::raft::TransferLeaderRequest;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::RaftNode;
use crate::raft::types::{LogId, Meta, ReplicaKey, Vote};

/// Number of times that a suspected leader is checked, because the other voters may notice a little later.
const CHECKS_MAX: usize = 40;
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// Tracks a leader that is suspected to be gone.
#[derive(Debug, Default)]
pub(in crate::raft) struct LeaderFailover {
    suspect: Mutex<Option<Suspect>>,
    suspected: Notify,
}

#[derive(Clone, Copy, Debug)]
struct Suspect {
    /// The vote with which the suspect leads.
    vote: Vote,
    /// Number of messages received from the leader before its connection closed.
    heard: u64,
}

impl RaftNode {
    /// Marks controller `id` as suspect after the connection over which it replicated to this node has
    /// closed.
    pub(crate) fn suspect_leader(&self, id: BrokerId) {
        let vote = self.raft.server_metrics().borrow_watched().vote;
        let leader = vote.leader_id.voted_for;
        if vote.committed && leader.id == id && leader != self.key() {
            let heard = self.heard.load(Ordering::Relaxed);
            *self.leader_failover.suspect.lock() = Some(Suspect { vote, heard });
            self.leader_failover.suspected.notify_one();
        }
    }

    /// Runs for the node's lifetime.
    pub(in crate::raft) async fn run_leader_failover(self) {
        loop {
            self.leader_failover.suspected.notified().await;
            for _ in 0..CHECKS_MAX {
                let Some(leader) = self.suspected_leader() else { break };
                if let Err(error) = self.maybe_replace(leader).await {
                    tracing::debug!(%error, "not starting an election yet");
                }
                tokio::time::sleep(CHECK_INTERVAL).await;
            }
        }
    }

    /// Returns the leader's vote if nothing has been received from it since it became suspect.
    fn suspected_leader(&self) -> Option<Vote> {
        let suspect = (*self.leader_failover.suspect.lock())?;
        let is_silent = self.heard.load(Ordering::Relaxed) == suspect.heard;
        let leads = self.raft.server_metrics().borrow_watched().vote == suspect.vote;
        (is_silent && leads).then_some(suspect.vote)
    }

    /// Starts an election if the leader is gone and a majority of the voters agrees.
    pub(in crate::raft) async fn maybe_replace(&self, leader: Vote) -> io::Result<()> {
        let me = self.key();
        let voters: Vec<ReplicaKey> = self.raft.voter_ids().collect();
        if !voters.contains(&me) || !self.may_campaign() || !self.is_gone(leader).await {
            return Ok(());
        }
        let request = TransferLeaderRequest::new(leader, me, self.last_log_id());
        let others = voters.iter().filter(|voter| **voter != me && **voter != leader.leader_id.voted_for);
        let mut answers: FuturesUnordered<_> = others
            .map(|voter| {
                let peer = self.network.peer(*voter);
                let request = &request;
                async move { peer.would_follow(request).await }
            })
            .collect();
        let mut followers = 0;
        while followers < voters.len() / 2 {
            match answers.next().await {
                Some(answer) => followers += usize::from(answer.is_ok()),
                None => return Err(io::Error::other("too few voters confirm that the leader is down")),
            }
        }
        drop(answers);
        tracing::info!(leader = %leader.leader_id.voted_for, "the active controller is down; starting an election");
        let stood = self.raft.handle_transfer_leader(request).await.map_err(io::Error::other)?;
        stood.map_err(io::Error::other)
    }

    /// Returns whether this voter also finds the leader gone and lets the sender replace it.
    pub(in crate::raft) async fn would_follow(&self, request: &TransferLeaderRequest<Meta>) -> bool {
        let rank = |last: Option<LogId>, key: ReplicaKey| (last, Reverse(key));
        let sender = rank(request.last_log_id().copied(), *request.to_node_id());
        sender > rank(self.last_log_id(), self.key()) && self.is_gone(*request.from_leader()).await
    }

    async fn is_gone(&self, leader: Vote) -> bool {
        let is_suspected = || self.suspected_leader() == Some(leader);
        let Some((host, port)) = self.network.address(leader.leader_id.voted_for) else { return false };
        is_suspected() && self.network.options.transport.is_refused(&host, port).await && is_suspected()
    }

    pub(super) fn last_log_id(&self) -> Option<LogId> {
        self.raft.data_metrics().borrow_watched().last_log
    }
}
