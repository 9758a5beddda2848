//! Moves leadership away from a controller that the rest of the cluster cannot connect to.
//!
//! The leader opens the connections over which it replicates, so Raft keeps it in office when only its own port is blocked. It would then
//! receive no heartbeats and fence healthy brokers. Two kinds of reports prevent that:
//!
//! - Each voter probes the leader's port, and flags its responses while that fails. The leader resigns when a majority does so.
//! - A broker that cannot reach the leader asks the other controllers, which redirect it. Before the leader fences most brokers, it asks
//!   the voters whom they have redirected, and hands over to the one that has heard from the most.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use futures_util::future::join_all;
use model::BrokerId;
use openraft::alias::InstantOf;
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::{Instant as _, RaftMetrics};
use parking_lot::Mutex;
use protocol::UnknownTags;
use protocol::tags;
use tokio::time::{Instant, sleep, timeout};

use super::RaftNode;
use crate::fencing::SilentMajority;
use crate::raft::ConnectFailure;
use crate::raft::network::Peer;
use crate::raft::types::{Meta, ReplicaKey, Vote};

const REDIRECTED_EXPIRY: Duration = Duration::from_secs(30);
const REDIRECTED_MAX: usize = 10_000;

/// The time at which each broker last asked this node for metadata although it was not the active controller.
pub(super) type Redirected = Mutex<BTreeMap<BrokerId, Instant>>;

impl RaftNode {
    /// Runs until the node stops.
    pub(super) async fn monitor_reachability(self) {
        let interval = self.network.options.heartbeat_interval();
        let mut changes = self.raft.server_metrics();
        let mut probed: Option<(Vote, Peer)> = None;
        loop {
            if !self.is_only_voter() {
                sleep(interval).await;
            } else if changes.changed().await.is_err() {
                return;
            }
            let vote = self.raft.server_metrics().borrow_watched().vote;
            probed.take_if(|(leader, _)| *leader != vote);
            if self.raft.is_leader() {
                self.resign_if_unreachable().await;
            } else if vote.committed && self.leader().is_some() {
                let (_, peer) =
                    probed.get_or_insert_with(|| (vote, self.network.peer(vote.leader_id.voted_for)));
                // The second attempt uses a new connection, in case only the old one was silent.
                let is_reachable =
                    responds(peer).await || timeout(interval * 5, responds(peer)).await == Ok(true);
                *self.network.contact.unreachable_leader.lock() = (!is_reachable).then_some(vote);
                sleep(interval).await;
            } else {
                *self.network.contact.unreachable_leader.lock() = None;
            }
        }
    }

    pub(crate) fn connect_failures(&self) -> BTreeMap<BrokerId, ConnectFailure> {
        self.network.contact.connect_failures.lasting()
    }

    /// Returns whether a majority of the voters acknowledges this leader in a round of messages that begins now.
    pub(crate) async fn reaches_majority(&self) -> bool {
        let began = InstantOf::<Meta>::now();
        let is_acknowledged = |metrics: &RaftMetrics<Meta>| {
            let is_alone = metrics.membership_config.voter_ids().count() == 1;
            is_alone || metrics.last_quorum_acked.is_some_and(|at| at.into_inner() >= began)
        };
        let acknowledged = self.raft.wait(Some(self.network.options.request_timeout));
        self.raft.is_leader()
            && self.raft.trigger().heartbeat().await.is_ok()
            && acknowledged.metrics(is_acknowledged, "a majority responds").await.is_ok()
    }

    pub(in crate::raft) fn cannot_reach_leader(&self) -> bool {
        let unreachable = *self.network.contact.unreachable_leader.lock();
        unreachable.is_some_and(|vote| vote == self.raft.server_metrics().borrow_watched().vote)
    }

    /// Fewer voters than a majority could not elect a successor without connecting to this node.
    async fn resign_if_unreachable(&self) {
        let voters: BTreeSet<ReplicaKey> = self.raft.voter_ids().collect();
        let mut cut_off = self.network.contact.unreachable_from.lock().clone();
        cut_off.retain(|key| voters.contains(key) && self.is_alive(*key));
        if cut_off.len() > voters.len() / 2 && self.term().is_ok() {
            tracing::warn!(
                voters = ?cut_off.iter().map(|key| key.id.0).collect::<Vec<_>>(),
                "resigning as the active controller: a majority of the voters cannot connect to this controller's listener"
            );
            self.resign().await;
        }
    }

    pub(crate) fn note_redirected(&self, broker: BrokerId) {
        let mut redirected = self.redirected.lock();
        if redirected.len() < REDIRECTED_MAX || redirected.contains_key(&broker) {
            redirected.insert(broker, Instant::now());
        }
    }

    /// Adds the recently redirected brokers to the tags of a `HelloAnswer`.
    pub(in crate::raft) fn report_redirected(&self, tags: &mut UnknownTags) {
        let mut redirected = self.redirected.lock();
        redirected.retain(|_, at| at.elapsed() < REDIRECTED_EXPIRY);
        let age_ms = |at: &Instant| u32::try_from(at.elapsed().as_millis()).unwrap_or(u32::MAX);
        if !redirected.is_empty() {
            tags.set(tags::REDIRECTED, &redirected.iter().map(|(id, at)| (*id, age_ms(at))).collect());
        }
    }

    /// Hands leadership over if the other voters have heard from most of the silent brokers during their silence. Returns whether
    /// they have.
    pub(crate) async fn yield_to_witness(&self, silent: &SilentMajority) -> bool {
        let voters = self.raft.voter_ids().filter(|voter| *voter != self.key() && self.is_alive(*voter));
        let asked = voters.map(|voter| async move { (voter, self.heard_by(voter, silent).await) });
        let witnesses = join_all(asked).await;
        let heard: BTreeSet<BrokerId> = witnesses.iter().flat_map(|(_, heard)| heard).copied().collect();
        let best = witnesses.iter().max_by_key(|(_, heard)| heard.len());
        let Some((best, _)) = best.filter(|_| heard.len() > silent.brokers.len() / 2) else { return false };
        tracing::warn!(
            brokers = ?heard,
            "resigning as the active controller: most brokers reach other controllers, but not this one"
        );
        self.transfer_leadership(*best).await;
        true
    }

    async fn heard_by(&self, voter: ReplicaKey, silent: &SilentMajority) -> Vec<BrokerId> {
        let Ok(answer) = self.network.peer(voter).hello().await else { return Vec::new() };
        let entries = answer.unknown_tags.read(tags::REDIRECTED).unwrap_or_default();
        let heard = entries.into_iter().filter_map(|(id, age_ms)| {
            let age = Duration::from_millis(age_ms.into());
            (age < silent.silence && silent.brokers.contains(&id)).then_some(id)
        });
        heard.collect()
    }
}

/// A rejection is a response too.
async fn responds(peer: &Peer) -> bool {
    peer.hello().await.err().is_none_or(|error| error.kind() == io::ErrorKind::PermissionDenied)
}
