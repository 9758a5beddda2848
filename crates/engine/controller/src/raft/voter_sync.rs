//! Keeps the voter set in line with `controller.quorum.voters`. The leader applies what `configured_voters` decides; every controller
//! logs a difference that persists.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use model::{ApiError, BrokerId};
use openraft::async_runtime::watch::WatchReceiver as _;
use protocol::UnknownTags;
use protocol::tags;

use super::RaftNode;
use super::network::Peer;
use super::types::ReplicaKey;
use crate::configured_voters::{QuorumView, VoterChange, VoterMismatch};
use crate::voters::kraft_version;

const INTERVAL: Duration = Duration::from_millis(500);
const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);
/// A difference is logged after 5 seconds, and then every 5 minutes.
const WARN_AFTER_ROUNDS: u32 = 10;
const WARN_EVERY_ROUNDS: u32 = 600;

impl RaftNode {
    /// Returns how this node's `controller.quorum.voters` differs from the voters.
    pub(crate) fn voter_mismatch(&self) -> Option<VoterMismatch> {
        let voters = self.voter_set();
        let ids = voters.iter().map(|voter| voter.id).collect();
        VoterMismatch::of(&self.configured_voters(), &ids, kraft_version(&voters) > 0)
    }

    pub(super) fn configured_voters(&self) -> BTreeSet<BrokerId> {
        self.network.options.static_voters().iter().map(|(id, ..)| *id).collect()
    }

    /// Adds this node's list to the tags of a `HelloAnswer`.
    pub(super) fn report_configured_voters(&self, tags: &mut UnknownTags) {
        let ids: Vec<BrokerId> = self.configured_voters().iter().copied().collect();
        if !ids.is_empty() {
            tags.set(tags::CONFIGURED_VOTERS, &ids);
        }
    }

    /// Runs until the node stops.
    pub(super) async fn sync_voters(self) {
        let configured = self.configured_voters();
        let mut changes = self.raft.server_metrics();
        let (mut peers, mut mismatched_rounds) = (BTreeMap::new(), 0);
        loop {
            // A single node must not wake up while it is idle.
            if configured.len() > 1 || (configured.len() == 1 && !self.is_only_voter()) {
                tokio::time::sleep(INTERVAL).await;
            } else if changes.changed().await.is_err() {
                return;
            }
            if !configured.is_empty()
                && self.term().is_ok()
                && let Err(error) = self.apply_next_change(&mut peers).await
            {
                tracing::info!(%error, "failed to change the voters; retrying");
            }
            let Some(mismatch) = self.voter_mismatch() else {
                mismatched_rounds = 0;
                continue;
            };
            mismatched_rounds = (mismatched_rounds + 1) % WARN_EVERY_ROUNDS;
            if mismatched_rounds == WARN_AFTER_ROUNDS {
                tracing::warn!("{mismatch}");
            }
        }
    }

    async fn apply_next_change(&self, peers: &mut BTreeMap<ReplicaKey, Peer>) -> Result<(), ApiError> {
        let voters: Vec<ReplicaKey> = self.raft.voter_ids().collect();
        let is_running = |key: &ReplicaKey| *key == self.key() || self.is_alive(*key);
        let running: Vec<ReplicaKey> = voters.iter().copied().filter(is_running).collect();
        let learners: BTreeMap<BrokerId, ReplicaKey> = self
            .raft
            .learner_ids()
            .filter(|key| is_running(key) && running.iter().all(|voter| voter.id != key.id))
            .map(|key| (key.id, key))
            .collect();
        let mut view = QuorumView {
            voters: voters.iter().map(|key| key.id).collect(),
            learners: learners.keys().copied().collect(),
            lists: BTreeMap::from([(self.key().id, Some(self.configured_voters()))]),
            is_dynamic: kraft_version(&self.voter_set()) > 0,
        };
        peers.retain(|key, _| running.contains(key));
        for key in running.into_iter().filter(|key| *key != self.key()) {
            let peer = peers.entry(key).or_insert_with(|| self.network.peer(key));
            // A running voter that does not answer might disagree: wait for the next round.
            let Ok(answer) = peer.hello().await else { return Ok(()) };
            view.lists
                .insert(key.id, answer.unknown_tags.read(tags::CONFIGURED_VOTERS).map(BTreeSet::from_iter));
        }
        match view.next_change() {
            Some(VoterChange::Promote(id)) => {
                let Some(learner) = learners.get(&id) else { return Ok(()) };
                self.promote(*learner, CHANGE_TIMEOUT).await
            }
            Some(VoterChange::Remove(id)) => {
                let Some(voter) = voters.iter().find(|key| key.id == id) else { return Ok(()) };
                self.remove_unlisted(*voter, CHANGE_TIMEOUT).await
            }
            None => Ok(()),
        }
    }
}
