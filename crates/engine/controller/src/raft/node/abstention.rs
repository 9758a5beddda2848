//! Withholds the vote of a controller that starts from a copy of its directory.
//!
//! The copy may lack entries and votes that the node has acknowledged. Its vote could then elect a leader without committed entries,
//! and its acknowledgements could give a deposed leader a majority.
//!
//! ```text
//! None ── every other voter has reported its term and log ──▶ Above(longest log) ── has that log itself ──▶ Full
//!   └──────────────── a leader has sent everything that is committed ──┴───────────────────────────────────▶ Full
//! ```
//!
//! Whatever this node helped to commit or elect is also known to another voter, but only all of them together are sure to include that
//! one. If every voter is a copy, the longest log wins.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use futures_util::future::join_all;
use model::BrokerId;
use openraft::raft::{VoteRequest, VoteResponse};
use protocol::UnknownTags;
use protocol::tags;

use super::RaftNode;
use crate::raft::types::{LogId, Meta, ReplicaKey, Vote};

const SURVEY_INTERVAL: Duration = Duration::from_millis(200);
/// The missing voters are logged after a few seconds, and then about once a minute.
const WARN_AFTER_ROUNDS: u32 = 10;
const WARN_EVERY_ROUNDS: u32 = 300;

/// How far this node can rely on its own log and vote.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Trust {
    /// It does not vote, and follows only a leader that has a majority without it.
    None,
    /// It votes only for a candidate whose log reaches this entry.
    Above(LogId),
    Full,
}

impl RaftNode {
    pub(super) fn may_campaign(&self) -> bool {
        *self.trust.borrow() == Trust::Full
    }

    /// Returns whether this node may vote for a candidate whose log ends at `last`. Raft's own rules apply as well.
    pub(in crate::raft) fn may_vote_for(&self, last: Option<LogId>) -> bool {
        match *self.trust.borrow() {
            Trust::None => false,
            Trust::Above(longest) => last >= Some(longest),
            Trust::Full => true,
        }
    }

    /// Returns whether this node would recognize a deposed leader by its term.
    pub(in crate::raft) fn knows_latest_term(&self) -> bool {
        *self.trust.borrow() != Trust::None
    }

    /// Ends the abstention. The log must hold every committed entry, durably.
    pub(in crate::raft) fn regain_vote(&self) {
        if self.trust.send_if_modified(|trust| std::mem::replace(trust, Trust::Full) != Trust::Full) {
            tracing::info!("the restored metadata log has caught up; this controller votes again");
        }
    }

    /// Waits until this node votes like any other.
    pub(crate) async fn vote_regained(&self) {
        // The sender lives as long as `self`.
        drop(self.trust.subscribe().wait_for(|trust| *trust == Trust::Full).await);
    }

    pub(in crate::raft) fn report_if_learner(&self, tags: &mut UnknownTags) {
        if !self.raft.voter_ids().any(|voter| voter == self.key()) {
            tags.mark(tags::LEARNER);
        }
    }

    /// Surveys the other voters until all have responded, or a leader has caught this node up.
    pub(super) async fn survey_voters(&self) {
        let mut round = 0;
        while !self.knows_latest_term() {
            round = (round + 1) % WARN_EVERY_ROUNDS;
            if let Err(error) = self.survey().await
                && round == WARN_AFTER_ROUNDS
            {
                tracing::warn!(
                    %error,
                    "the metadata log is a copy, so this controller does not vote until a leader has caught it up or all voters are \
                     running. If a voter is lost for good, see docs/quorum.md"
                );
            }
            tokio::time::sleep(SURVEY_INTERVAL).await;
        }
    }

    async fn survey(&self) -> io::Result<()> {
        let mut voters: BTreeMap<BrokerId, _> =
            self.raft.voter_ids().map(|key| (key.id, self.network.address(key))).collect();
        if voters.is_empty() {
            // The copy is older than the quorum.
            let configured = self.network.options.static_voters().iter();
            voters.extend(configured.map(|(id, host, port)| (*id, Some((host.clone(), *port)))));
        }
        if voters.is_empty() {
            return Err(io::Error::other("the voters are unknown"));
        }
        voters.remove(&self.key().id);
        let asked = voters.into_iter().map(|(id, address)| async move {
            let report = self.ask_voter(id, address).await;
            report.map_err(|error| io::Error::other(format!("failed to reach voter {id}: {error}")))
        });
        let reports = join_all(asked).await.into_iter().collect::<io::Result<Vec<_>>>()?;
        let term = reports.iter().flatten().map(|report| report.vote.leader_id.term).max().unwrap_or(0);
        let longest = reports.iter().flatten().filter_map(|report| report.last_log_id).max();
        // This node may have voted in any term up to that one. A vote for no real candidate closes them all.
        if self.log.vote_term().unwrap_or(0) < term {
            let request =
                VoteRequest::new(Vote::new(term, ReplicaKey::default()), longest.max(self.last_log_id()));
            if self.raft.vote(request).await.map_err(io::Error::other)?.vote.leader_id.term < term {
                return Err(io::Error::other("failed to raise the term while a leader's lease lasts"));
            }
        }
        match longest.filter(|longest| Some(*longest) > self.last_log_id()) {
            Some(longest) => {
                self.trust.send_modify(|trust| {
                    if *trust == Trust::None {
                        *trust = Trust::Above(longest);
                    }
                });
            }
            None => self.regain_vote(),
        }
        Ok(())
    }

    /// Returns `None` if the voter's disk has been replaced by one that does not vote yet. That node cannot be elected, so waiting for
    /// a candidate with its log would never end.
    async fn ask_voter(
        &self,
        id: BrokerId,
        address: Option<(String, u16)>,
    ) -> io::Result<Option<VoteResponse<Meta>>> {
        let peer = self.network.peer_at(address.ok_or_else(|| io::Error::other("its address is unknown"))?);
        let hello = peer.hello().await?;
        if hello.id != id.0 {
            return Err(io::Error::other(format!("its address leads to controller {}", hello.id)));
        }
        let key = ReplicaKey { id, directory_id: hello.directory_id };
        if hello.unknown_tags.has(tags::LEARNER) && !self.raft.voter_ids().any(|voter| voter == key) {
            return Ok(None);
        }
        peer.vote_and_log(key).await.map(Some)
    }
}
