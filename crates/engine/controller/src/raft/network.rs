//! Sends openraft's requests to the other voters as messages of the transport.

use std::future::Future;
use std::io;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use model::{BrokerId, ErrorCode, Uuid};
use openraft::alias::{VoteOf, WatchReceiverOf};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse,
    VoteRequest, VoteResponse,
};
use openraft::{OptionalSend, RaftMetrics};
use parking_lot::Mutex;
use protocol::Message as _;
use protocol::quorum::{Hello, HelloAnswer, QuorumRequest, kind};
use protocol::tags;

use super::activity::Contact;
use super::addresses::Addresses;
use super::generation::Generation;
use super::heartbeats::Heartbeats;
use super::messages::{AppendRange, OnWire, listeners_to_wire, transfer_to_wire, vote_request_to_wire};
use super::snapshot::{Chunk, ImageSnapshot, StateSnapshot, answer_from_wire, pieces};
use super::types::{Meta, ReplicaKey, Vote, VoterInfo};
use crate::quorum::{QuorumConnection, QuorumOptions};

/// Time allowed for a voter to write a snapshot that it has received.
const INSTALL_TIMEOUT: Duration = Duration::from_secs(60);
/// Short because the query is repeated soon, so an unresponsive voter should not be waited for.
const OPINION_TIMEOUT: Duration = Duration::from_millis(250);

/// Creates connections to other controllers.
#[derive(Clone)]
pub(super) struct Network {
    pub(super) me: ReplicaKey,
    pub(super) cluster_id: Arc<str>,
    pub(super) options: Arc<QuorumOptions>,
    pub(super) addresses: Addresses,
    pub(super) generation: Arc<Generation>,
    pub(super) contact: Arc<Contact>,
    /// Never read. openraft logs an error if its metrics have no receiver, as when a stop cancels the start and drops every handle.
    pub(super) metrics: Arc<OnceLock<WatchReceiverOf<Meta, RaftMetrics<Meta>>>>,
}

impl std::fmt::Debug for Network {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Network").field("me", &self.me).finish_non_exhaustive()
    }
}

impl RaftNetworkFactory<Meta> for Network {
    type Network = Client;

    async fn new_client(&mut self, target: ReplicaKey, info: &VoterInfo) -> Client {
        self.addresses.record_uncommitted(target, info);
        Client { peer: Arc::new(self.peer(target)), heartbeats: None }
    }

    async fn new_heartbeat_client(&mut self, target: ReplicaKey, info: &VoterInfo) -> Client {
        let heartbeats = Some(Heartbeats::new(self.options.heartbeat_interval()));
        Client { heartbeats, ..self.new_client(target, info).await }
    }
}

impl Network {
    pub(super) fn peer(&self, to: ReplicaKey) -> Peer {
        Peer { network: self.clone(), to, host_port: None, open: Mutex::default(), refusal: Mutex::default() }
    }

    /// Returns a client for whichever controller listens at `host_port`.
    pub(super) fn peer_at(&self, host_port: (String, u16)) -> Peer {
        let to = ReplicaKey { id: BrokerId(-1), directory_id: Uuid::ZERO };
        Peer { host_port: Some(host_port), ..self.peer(to) }
    }

    pub(super) fn address(&self, of: ReplicaKey) -> Option<(String, u16)> {
        self.addresses.of(of, &self.options.listener_name, self.options.static_voters())
    }
}

/// The [`Peer`] of one of openraft's tasks.
pub(super) struct Client {
    peer: Arc<Peer>,
    /// Present if the task sends nothing but heartbeats.
    heartbeats: Option<Heartbeats>,
}

/// A client for one controller.
pub(super) struct Peer {
    network: Network,
    to: ReplicaKey,
    /// A fixed address. `None` follows the controller's current address.
    host_port: Option<(String, u16)>,
    open: Mutex<Option<Open>>,
    /// The reason for the last rejection, so that it is logged only once.
    refusal: Mutex<String>,
}

struct Open {
    host_port: (String, u16),
    connection: Arc<dyn QuorumConnection>,
}

impl Peer {
    /// Returns a connection to the controller's current address, reconnecting if that has changed.
    fn connection(&self) -> io::Result<Arc<dyn QuorumConnection>> {
        let host_port = self.host_port.clone().or_else(|| self.network.address(self.to));
        let host_port = host_port
            .ok_or_else(|| io::Error::other(format!("no known address for controller {}", self.to.id)))?;
        let mut open = self.open.lock();
        if let Some(open) = open.as_ref().filter(|open| open.host_port == host_port) {
            return Ok(Arc::clone(&open.connection));
        }
        let connection = self.network.options.transport.connect(&host_port.0, host_port.1);
        *open = Some(Open { host_port, connection: Arc::clone(&connection) });
        Ok(connection)
    }

    async fn exchange(&self, kind: i8, body: Bytes) -> io::Result<Bytes> {
        self.exchange_within(kind, body, self.network.options.request_timeout).await
    }

    async fn exchange_within(&self, kind: i8, body: Bytes, timeout: Duration) -> io::Result<Bytes> {
        let Network { me, cluster_id, generation, contact, .. } = &self.network;
        let refused = |message: String| io::Error::new(io::ErrorKind::PermissionDenied, message);
        if let Some(reason) = generation.superseded() {
            return Err(refused(reason.to_owned()));
        }
        let mut request = QuorumRequest {
            cluster_id: (&**cluster_id).into(),
            from_id: me.id.0,
            from_directory: me.directory_id,
            to_id: self.to.id.0,
            to_directory: self.to.directory_id,
            kind,
            body,
            ..QuorumRequest::default()
        };
        generation.stamp(&mut request.unknown_tags);
        if contact.has_expired() {
            request.unknown_tags.mark(tags::ISOLATED);
        }
        if contact.may_be_deposed(self.network.options.heartbeat_interval() * 10) {
            request.unknown_tags.mark(tags::LEASE_EXPIRED);
        }
        let sent = self.connection()?.send(request, timeout).await;
        match &sent {
            _ if self.to.id.0 < 0 => {}
            Ok(_) => contact.connect_failures.note_response(self.to.id),
            Err(error) => contact.connect_failures.note_failure(self.to.id, &error.0),
        }
        let response = sent.map_err(io::Error::other)?;
        generation.check(self.to.id.0, &response.unknown_tags).map_err(refused)?;
        if response.error_code != ErrorCode::None.code() {
            let message = response.error_message.as_deref().unwrap_or_default();
            return Err(refused(message.to_owned()));
        }
        if kind == kind::APPEND {
            let mut unreachable_from = contact.unreachable_from.lock();
            if response.unknown_tags.has(tags::LEADER_UNREACHABLE) {
                unreachable_from.insert(self.to);
            } else {
                unreachable_from.remove(&self.to);
            }
        }
        Ok(response.body)
    }

    async fn ask<S: OnWire>(&self, kind: i8, body: Bytes) -> io::Result<S> {
        let answer = self.exchange(kind, body).await;
        if let Err(error) = &answer
            && error.kind() == io::ErrorKind::PermissionDenied
        {
            let reason = error.to_string();
            let mut last_logged = self.refusal.lock();
            if *last_logged != reason {
                tracing::warn!(controller = %self.to.id, "refused: {reason}");
                *last_logged = reason;
            }
        }
        S::from_wire(answer?)
    }

    async fn ask_for_vote(&self, kind: i8, request: &VoteRequest<Meta>) -> io::Result<VoteResponse<Meta>> {
        self.ask(kind, vote_request_to_wire(request)?).await
    }

    /// Sends a snapshot. Returns once it is installed, or as soon as the voter reports a higher vote.
    async fn send_snapshot(
        &self,
        vote: &Vote,
        snapshot: &StateSnapshot,
    ) -> io::Result<SnapshotResponse<Meta>> {
        let request_timeout = self.network.options.request_timeout;
        for piece in pieces(vote, snapshot)? {
            let Chunk { body, is_last } = piece?;
            let timeout = if is_last { INSTALL_TIMEOUT.max(request_timeout) } else { request_timeout };
            let answer = answer_from_wire(self.exchange_within(kind::SNAPSHOT, body, timeout).await?)?;
            if is_last || answer.vote > *vote {
                return Ok(answer);
            }
        }
        Err(io::Error::other("the snapshot has no final chunk"))
    }

    /// Asks whether the voter also considers the leader in the request gone, and would follow this node.
    /// Returns an error if not.
    pub(super) async fn would_follow(&self, request: &TransferLeaderRequest<Meta>) -> io::Result<()> {
        let body = transfer_to_wire(request)?;
        self.exchange_within(kind::REPLACE_LEADER, body, OPINION_TIMEOUT).await.map(drop)
    }

    /// Returns the vote and the last entry of controller `key`, which has answered a hello at this peer's address. They are part of the
    /// response to any pre-vote, which changes nothing.
    pub(super) async fn vote_and_log(self, key: ReplicaKey) -> io::Result<VoteResponse<Meta>> {
        let request = VoteRequest::<Meta>::new(Vote::new(0, self.network.me), None);
        Self { to: key, ..self }.ask_for_vote(kind::PRE_VOTE, &request).await
    }

    /// Sends this node's address to the controller, which responds with its identity and its leader. A
    /// `PermissionDenied` error carries the reason why it rejects this node.
    pub(super) async fn hello(&self) -> io::Result<HelloAnswer> {
        let listeners = listeners_to_wire(&self.network.options.listeners);
        let hello = Hello { listeners, ..Hello::default() }.to_bytes(0).map_err(io::Error::other)?;
        let body = self.exchange(kind::HELLO, hello).await?;
        HelloAnswer::from_bytes(body, 0).map_err(io::Error::other)
    }
}

#[allow(clippy::needless_pass_by_value, reason = "passed to map_err")]
fn unreachable(error: io::Error) -> RPCError<Meta> {
    RPCError::Unreachable(Unreachable::new(&error))
}

impl RaftNetworkV2<Meta> for Client {
    type SnapshotData = ImageSnapshot;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Meta>,
        _: RPCOption,
    ) -> Result<AppendResult<Meta>, RPCError<Meta>> {
        // The follower responds only after flushing, so the heartbeat interval is not a suitable timeout.
        let (peer, range) = (Arc::clone(&self.peer), AppendRange::of(&request));
        let exchange = async move { peer.ask(kind::APPEND, request.to_wire()?).await };
        let response = match &mut self.heartbeats {
            Some(heartbeats) => heartbeats.send(range.previous, exchange).await,
            None => exchange.await,
        };
        response.and_then(|response| response.into_result(range)).map_err(unreachable)
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Meta>,
        _: RPCOption,
    ) -> Result<VoteResponse<Meta>, RPCError<Meta>> {
        self.peer.ask_for_vote(kind::VOTE, &request).await.map_err(unreachable)
    }

    /// Overrides openraft's default, which grants every pre-vote.
    async fn pre_vote(
        &mut self,
        request: VoteRequest<Meta>,
        _: RPCOption,
    ) -> Result<VoteResponse<Meta>, RPCError<Meta>> {
        self.peer.ask_for_vote(kind::PRE_VOTE, &request).await.map_err(unreachable)
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Meta>,
        snapshot: StateSnapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Meta>, StreamingError<Meta>> {
        let failed = |error: io::Error| StreamingError::Unreachable(Unreachable::new(&error));
        tokio::select! {
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = self.peer.send_snapshot(&vote, &snapshot) => sent.map_err(failed),
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Meta>,
        _: RPCOption,
    ) -> Result<TransferLeaderResponse<Meta>, RPCError<Meta>> {
        // openraft notifies every voter, but each receiver of this message starts an election, which would split the vote.
        if *request.to_node_id() != self.peer.to {
            return Ok(Ok(()));
        }
        let body = transfer_to_wire(&request).map_err(unreachable)?;
        let sent = self.peer.exchange(kind::TRANSFER_LEADER, body).await;
        sent.map(|_| Ok(())).map_err(unreachable)
    }
}
