//! Handles requests from other voters.

use std::io;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use model::{BrokerId, ErrorCode, Offset};
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::raft::AppendEntriesRequest;
use protocol::Message as _;
use protocol::quorum::{
    Hello, HelloAnswer, Listener, QuorumRequest, QuorumResponse, SnapshotRequest, SnapshotResponse, kind,
};
use protocol::tags;
use supervisor::Task;

use super::RaftNode;
use super::entry_batch::term;
use super::members::voter;
use super::messages::{
    AppendRange, AppendResponse, OnWire, listeners_from_wire, listeners_to_wire, transfer_from_wire,
    vote_from_wire, vote_request_from_wire, vote_to_wire,
};
use super::types::{Meta, ReplicaKey, VoterInfo};

/// The reason why a message is rejected.
struct Refused(ErrorCode, String);

impl RaftNode {
    /// Handles a message from another voter.
    pub(crate) async fn handle(&self, request: QuorumRequest) -> QuorumResponse {
        let is_own_cluster = *request.cluster_id == *self.network.cluster_id;
        // openraft logs an error if it stops while a caller waits for it.
        let answer = tokio::select! {
            biased;
            () = self.shutdown.cancelled() => Err(failed("the controller is shutting down")),
            answer = self.answer(request) => answer,
        };
        let mut response = match answer {
            Ok(body) => QuorumResponse { body, ..QuorumResponse::default() },
            Err(Refused(code, message)) => {
                tracing::debug!(%message, "rejected a quorum request");
                QuorumResponse {
                    error_code: code.code(),
                    error_message: Some(message.into()),
                    ..QuorumResponse::default()
                }
            }
        };
        if is_own_cluster {
            self.network.generation.stamp(&mut response.unknown_tags);
            if self.cannot_reach_leader() {
                response.unknown_tags.mark(tags::LEADER_UNREACHABLE);
            }
        }
        response
    }

    /// Receives a chunk of a snapshot, and installs the snapshot once it is complete.
    ///
    /// # Errors
    /// The chunk does not follow the previous ones.
    async fn receive_snapshot_chunk(&self, body: Bytes) -> io::Result<Bytes> {
        let piece = SnapshotRequest::from_bytes(body, 0).map_err(io::Error::other)?;
        let vote = vote_from_wire(&piece.vote)?;
        self.note_leader_message(vote);
        let own = self.raft.metrics().borrow_watched().vote;
        let mut answer = vote;
        if own > vote {
            answer = own;
        } else if let Some(snapshot) = self.incoming.take(&self.network.cluster_id, &piece)? {
            let installed = self.raft.install_full_snapshot(vote, snapshot).await;
            answer = installed.map_err(io::Error::other)?.vote;
        }
        let answer = SnapshotResponse { vote: vote_to_wire(&answer)?, ..Default::default() };
        answer.to_bytes(0).map_err(io::Error::other)
    }

    async fn answer(&self, request: QuorumRequest) -> Result<Bytes, Refused> {
        self.check(&request)?;
        let from = ReplicaKey { id: BrokerId(request.from_id), directory_id: request.from_directory };
        let QuorumRequest { kind, body, unknown_tags, .. } = request;
        let is_sender_isolated = unknown_tags.has(tags::ISOLATED);
        let may_be_deposed = is_sender_isolated || unknown_tags.has(tags::LEASE_EXPIRED);
        if matches!(kind, kind::APPEND | kind::SNAPSHOT) && may_be_deposed && !self.knows_latest_term() {
            let message = format!(
                "controller {} was restored from a copy, and waits for a leader with a majority or for all voters",
                self.key().id
            );
            return Err(Refused(ErrorCode::UnknownLeaderEpoch, message));
        }
        let answered = match kind {
            kind::HELLO => self.hello(from, body).await?,
            kind::VOTE | kind::PRE_VOTE => {
                let own = self.raft.metrics().borrow_watched().vote;
                let request = vote_request_from_wire(body, own).map_err(malformed)?;
                let may_grant = self.may_vote_for(request.last_log_id);
                let answer = if kind == kind::VOTE && may_grant {
                    self.raft.vote(request).await
                } else {
                    self.raft.pre_vote(request).await
                };
                let mut answer = answer.map_err(failed)?;
                answer.vote_granted &= may_grant;
                answer.to_wire()
            }
            kind::APPEND => {
                let request = AppendEntriesRequest::<Meta>::from_wire(body).map_err(malformed)?;
                if !is_sender_isolated {
                    self.note_leader_message(request.vote);
                }
                self.append_entries(request).await?.to_wire()
            }
            kind::SNAPSHOT => self.receive_snapshot_chunk(body).await,
            kind::TRANSFER_LEADER => {
                let request = transfer_from_wire(body, self.key()).map_err(malformed)?;
                let transferred = self.raft.handle_transfer_leader(request).await.map_err(failed)?;
                transferred.map(|()| Bytes::new()).map_err(|error| io::Error::other(error.to_string()))
            }
            kind::REPLACE_LEADER => {
                let request = transfer_from_wire(body, from).map_err(malformed)?;
                if !self.would_follow(&request).await {
                    let message = format!("controller {from} may not replace the current leader");
                    return Err(Refused(ErrorCode::ElectionNotNeeded, message));
                }
                Ok(Bytes::new())
            }
            other => {
                return Err(Refused(
                    ErrorCode::UnsupportedVersion,
                    format!("unknown quorum request kind {other}"),
                ));
            }
        };
        answered.map_err(failed)
    }

    async fn append_entries(&self, request: AppendEntriesRequest<Meta>) -> Result<AppendResponse, Refused> {
        // A new leader may not know all earlier commits until it commits in its own term.
        let commit = request.leader_commit.filter(|id| term(id) == request.vote.leader_id.term);
        let range = AppendRange::of(&request);
        let answer =
            AppendResponse::from_result(&self.raft.append_entries(request).await.map_err(failed)?, range);
        if !matches!(answer, AppendResponse::HigherVote(_)) {
            self.heard.fetch_add(1, Ordering::Relaxed);
            if let Some(index) = commit.and_then(|id| i64::try_from(id.index()).ok()) {
                self.first_commit.get_or_init(|| Offset(index));
            }
        }
        if matches!(answer, AppendResponse::Success) && commit.is_some() && range.last >= commit {
            self.regain_vote();
        }
        Ok(answer)
    }

    fn check(&self, request: &QuorumRequest) -> Result<(), Refused> {
        let own = &*self.network.cluster_id;
        if *request.cluster_id != *own {
            let (from, other) = (request.from_id, &request.cluster_id);
            let message = format!(
                "controller {from} belongs to cluster {other}, and this one to {own}: either the \
                 controller.quorum.voters or controller.quorum.bootstrap.servers of one of them points at another \
                 cluster, or the newer node was formatted with the wrong cluster id; in that case reformat only that \
                 node, with the id of the running cluster"
            );
            tracing::warn!("{message}");
            return Err(Refused(ErrorCode::InconsistentClusterId, message));
        }
        let same_generation = self.network.generation.check(request.from_id, &request.unknown_tags);
        same_generation.map_err(|message| Refused(ErrorCode::FencedLeaderEpoch, message))?;
        let me = self.key();
        let from = ReplicaKey { id: BrokerId(request.from_id), directory_id: request.from_directory };
        if from.id == me.id && from != me {
            return Err(self.same_id(from, me.directory_id));
        }
        let meant = ReplicaKey { id: BrokerId(request.to_id), directory_id: request.to_directory };
        let is_anybody = request.kind == kind::HELLO && (meant.id == me.id || meant.id.0 < 0);
        if meant != me && !is_anybody {
            let message = format!(
                "the request is for controller {meant}, but this is controller {me}{}",
                if meant.id == me.id {
                    ": its directory id differs, so it is not a voter until it is added"
                } else {
                    ""
                }
            );
            return Err(Refused(ErrorCode::InvalidVoterKey, message));
        }
        Ok(())
    }

    fn same_id(&self, other: ReplicaKey, known: model::Uuid) -> Refused {
        let message = format!(
            "two controllers run with node.id {}, one with directory {known} and one with {}: give the newer one \
             a unique node.id",
            other.id, other.directory_id
        );
        tracing::warn!("{message}");
        Refused(ErrorCode::InvalidVoterKey, message)
    }

    /// Handles the hello in which a controller without a leader reports its address. The leader adds it as a
    /// learner.
    async fn hello(&self, from: ReplicaKey, body: Bytes) -> Result<io::Result<Bytes>, Refused> {
        let hello = Hello::from_bytes(body, 0).map_err(|error| malformed(io::Error::other(error)))?;
        let other = voter(from, Some(&VoterInfo::at(listeners_from_wire(&hello.listeners))));
        self.network.addresses.record_self_reported(&other);
        self.network.contact.connect_failures.note_hello(from.id);
        if self.raft.is_leader() && from != self.key() {
            if let Some(alive) = self.alive_with_id_of(from) {
                return Err(self.same_id(from, alive.directory_id));
            }
            self.admit(other);
        }
        let is_initialized = self.is_initialized().await.map_err(failed)?;
        let leader = self.raft.metrics().borrow_watched().current_leader;
        let leader = leader.filter(|_| !self.is_isolated());
        let leader_listeners = |leader: ReplicaKey| {
            let (host, port) = self.network.address(leader)?;
            let name = (&*self.network.options.listener_name).into();
            let own = Listener { name, host: host.into(), port, ..Listener::default() };
            // The caller may use another listener than this node.
            let mut others = self
                .voter_set()
                .into_iter()
                .find(|voter| voter.id == leader.id)
                .map_or_default(|it| it.listeners);
            others.retain(|listener| *listener.name != *own.name);
            Some([vec![own], listeners_to_wire(&others)].concat())
        };
        let mut answer = HelloAnswer {
            id: self.key().id.0,
            directory_id: self.key().directory_id,
            listeners: listeners_to_wire(&self.network.options.listeners),
            is_initialized,
            leader_id: leader.map_or(-1, |leader| leader.id.0),
            leader_directory: leader.map_or_default(|leader| leader.directory_id),
            leader_listeners: leader.and_then(leader_listeners).unwrap_or_default(),
            ..HelloAnswer::default()
        };
        self.report_configured_voters(&mut answer.unknown_tags);
        self.report_features(&mut answer.unknown_tags);
        self.report_if_learner(&mut answer.unknown_tags);
        self.report_redirected(&mut answer.unknown_tags);
        Ok(answer.to_bytes(0).map_err(io::Error::other))
    }

    /// Returns whether this node has a log or has voted. It avoids a query if it can, because openraft logs an error for one that
    /// meets a stop.
    pub(super) async fn is_initialized(&self) -> io::Result<bool> {
        if self.raft.metrics().borrow_watched().last_log_index.is_some() {
            return Ok(true);
        }
        // It logs one for a cancelled query too, and a request is cancelled when its connection closes.
        let raft = self.raft.clone();
        let query = Task::isolated("raft-query").spawn(async move { raft.is_initialized().await });
        query.await?.map_err(io::Error::other)
    }
}

#[allow(clippy::needless_pass_by_value, reason = "passed to map_err")]
fn malformed(error: io::Error) -> Refused {
    Refused(ErrorCode::InvalidRequest, error.to_string())
}

fn failed(error: impl std::fmt::Display) -> Refused {
    Refused(ErrorCode::UnknownServerError, error.to_string())
}
