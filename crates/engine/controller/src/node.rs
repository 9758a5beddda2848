//! This node's role in the metadata quorum: a controller or an observer.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use metadata::MetadataRecord;
use model::{ApiError, BrokerId, ErrorCode, LeaderEpoch, Offset};
use parking_lot::Mutex;
use protocol::quorum::{QuorumRequest, QuorumResponse};

use crate::raft::{RaftError, RaftNode, generation_of};
use crate::voters::Voter;

/// Clones refer to the same node.
#[derive(Clone, Debug)]
pub(crate) enum Node {
    Voter(Arc<RaftNode>),
    Observer(Observer),
}

/// A node that fetches the committed log and does not vote. It knows only what is reported to it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Observer {
    leader: Arc<Mutex<Option<(BrokerId, LeaderEpoch)>>>,
    voters: Arc<Mutex<Vec<Voter>>>,
    /// Controller addresses that were reported before the log provided them.
    met: Arc<Mutex<BTreeMap<BrokerId, (String, u16)>>>,
    /// The quorum's generation when this node first met a leader.
    generation: Arc<OnceLock<i32>>,
    /// Set when the quorum has been recovered since then.
    superseded: Arc<OnceLock<()>>,
}

impl Observer {
    /// Sets the voters from the log.
    pub(crate) fn learn(&self, voters: Vec<Voter>) {
        *self.voters.lock() = voters;
    }

    pub(crate) fn meet(&self, id: BrokerId, host: String, port: u16) {
        self.met.lock().insert(id, (host, port));
    }

    /// Returns a controller's address, using `listener_name` to choose if the log has several.
    pub(crate) fn address_of(&self, id: BrokerId, listener_name: &str) -> Option<(String, u16)> {
        let voters = self.voters.lock();
        let from_log =
            voters.iter().find(|voter| voter.id == id).and_then(|voter| voter.address(listener_name));
        from_log.map(|(host, port)| (host.to_owned(), port)).or_else(|| self.met.lock().get(&id).cloned())
    }

    /// Records the leader, unless it belongs to another generation of the quorum than this node's metadata.
    pub(crate) fn record_leader(&self, leader: Option<(BrokerId, LeaderEpoch)>) {
        *self.leader.lock() = leader.filter(|(_, epoch)| {
            let theirs = generation_of(*epoch);
            let own = *self.generation.get_or_init(|| theirs);
            if theirs > own {
                self.superseded.get_or_init(|| ());
            }
            theirs == own
        });
    }

    /// Returns why this node must restart. Its image may be ahead of the recovered one: applying the difference would delete the topics
    /// that the recovery lost, whereas a start keeps their logs as strays.
    pub(crate) fn failure(&self) -> Option<String> {
        let reason =
            "the metadata quorum was recovered while this broker was running; start the broker again";
        self.superseded.get().map(|()| reason.to_owned())
    }
}

impl Node {
    pub(crate) fn voter(&self) -> Option<&RaftNode> {
        match self {
            Self::Voter(node) => Some(node),
            Self::Observer(_) => None,
        }
    }

    /// See [`RaftNode::term`].
    pub(crate) fn term(&self) -> Result<LeaderEpoch, RaftError> {
        match self {
            Self::Voter(node) => node.term(),
            Self::Observer(_) => Err(RaftError::NotController),
        }
    }

    /// See [`RaftNode::failure`].
    pub(crate) fn failure(&self) -> Option<String> {
        match self {
            Self::Voter(node) => node.failure(),
            Self::Observer(observer) => observer.failure(),
        }
    }

    /// Runs `work`, or fails with NOT_CONTROLLER when this node resigns first. Records that were already appended may still commit.
    pub(crate) async fn while_in_contact<T>(
        &self,
        work: impl Future<Output = Result<T, ApiError>>,
    ) -> Result<T, ApiError> {
        let Self::Voter(node) = self else { return work.await };
        tokio::select! {
            biased;
            done = work => done,
            () = node.isolated() => Err(ErrorCode::NotController.into()),
        }
    }

    /// See [`RaftNode::append`].
    pub(crate) async fn append(
        &self,
        records: &[MetadataRecord],
        term: LeaderEpoch,
    ) -> Result<Offset, RaftError> {
        match self {
            Self::Voter(node) => node.append(records, term).await,
            Self::Observer(_) => Err(RaftError::NotController),
        }
    }

    /// See [`RaftNode::next_offset`].
    pub(crate) fn next_offset(&self) -> Offset {
        match self {
            Self::Voter(node) => node.next_offset(),
            Self::Observer(_) => Offset(0),
        }
    }

    pub(crate) fn leader(&self) -> Option<(BrokerId, LeaderEpoch)> {
        match self {
            Self::Voter(node) => node.leader(),
            Self::Observer(observer) => *observer.leader.lock(),
        }
    }

    /// Returns the voters known to this node.
    pub(crate) fn voters(&self) -> Vec<Voter> {
        match self {
            Self::Voter(node) => node.voter_set(),
            Self::Observer(observer) => observer.voters.lock().clone(),
        }
    }

    pub(crate) async fn handle(&self, request: QuorumRequest) -> QuorumResponse {
        match self {
            Self::Voter(node) => node.handle(request).await,
            Self::Observer(_) => QuorumResponse {
                error_code: ErrorCode::InvalidVoterKey.code(),
                error_message: Some("This node is not a controller.".into()),
                ..QuorumResponse::default()
            },
        }
    }
}
