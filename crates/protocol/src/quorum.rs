//! Ottla's private protocol between controllers. It uses Kafka's framing on a controller listener and is
//! never advertised in ApiVersions.
//!
//! [`QuorumRequest`] is an envelope that names the sender and the recipient. Its `kind` selects which of the
//! messages below is in its body.

use bytes::Bytes;
use model::Uuid;
use protocol_derive::Wire;

use crate::request::Request;
use crate::wire::{Str, UnknownTags};

/// The API key of [`QuorumRequest`], far above the keys that Kafka uses.
pub const QUORUM_API_KEY: i16 = 20_000;

/// Values of [`QuorumRequest::kind`].
pub mod kind {
    pub const HELLO: i8 = 0;
    pub const VOTE: i8 = 1;
    pub const PRE_VOTE: i8 = 2;
    pub const APPEND: i8 = 3;
    pub const SNAPSHOT: i8 = 4;
    pub const TRANSFER_LEADER: i8 = 5;
    pub const REPLACE_LEADER: i8 = 6;
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20000, versions = "0", flexible = "0+")]
pub struct QuorumRequest {
    /// Cluster ID of the sender.
    #[kafka(versions = "0+")]
    pub cluster_id: Str,
    /// Node ID of the sender.
    #[kafka(versions = "0+")]
    pub from_id: i32,
    #[kafka(versions = "0+")]
    pub from_directory: Uuid,
    /// Node ID of the intended recipient. A hello ignores `to_directory`, and may use -1 to address any
    /// controller.
    #[kafka(versions = "0+")]
    pub to_id: i32,
    #[kafka(versions = "0+")]
    pub to_directory: Uuid,
    /// Message type of `body`.
    #[kafka(versions = "0+")]
    pub kind: i8,
    #[kafka(versions = "0+")]
    pub body: Bytes,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20000, versions = "0", flexible = "0+")]
pub struct QuorumResponse {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    #[kafka(versions = "0+")]
    pub body: Bytes,
    pub unknown_tags: UnknownTags,
}

impl Request for QuorumRequest {
    type Response = QuorumResponse;
}

/// Sent by a controller without a leader to announce its listeners. If the leader did not know the sender, it
/// starts replicating the log to it.
#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct Hello {
    #[kafka(versions = "0+")]
    pub listeners: Vec<Listener>,
    pub unknown_tags: UnknownTags,
}

/// Response to a hello: identifies the responder and its leader.
#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct HelloAnswer {
    #[kafka(versions = "0+")]
    pub id: i32,
    #[kafka(versions = "0+")]
    pub directory_id: Uuid,
    #[kafka(versions = "0+")]
    pub listeners: Vec<Listener>,
    /// Whether the responder knows a voter set, which means that the quorum exists.
    #[kafka(versions = "0+")]
    pub is_initialized: bool,
    /// -1 if the responder knows no leader.
    #[kafka(versions = "0+", default = -1)]
    pub leader_id: i32,
    #[kafka(versions = "0+")]
    pub leader_directory: Uuid,
    #[kafka(versions = "0+")]
    pub leader_listeners: Vec<Listener>,
    pub unknown_tags: UnknownTags,
}

/// A network endpoint of a controller.
#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Listener {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub host: Str,
    #[kafka(versions = "0+")]
    pub port: u16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct Vote {
    #[kafka(versions = "0+")]
    pub term: i64,
    #[kafka(versions = "0+")]
    pub voted_for_id: i32,
    #[kafka(versions = "0+")]
    pub voted_for_directory: Uuid,
    /// Whether the candidate has won the election.
    #[kafka(versions = "0+")]
    pub committed: bool,
    pub unknown_tags: UnknownTags,
}

/// Term and index of a log entry; both are -1 for none.
#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct LogId {
    #[kafka(versions = "0+", default = -1)]
    pub term: i64,
    #[kafka(versions = "0+", default = -1)]
    pub index: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct VoteRequest {
    #[kafka(versions = "0+")]
    pub vote: Vote,
    #[kafka(versions = "0+")]
    pub last_log_id: LogId,
    #[kafka(versions = "0+")]
    pub leadership_transfer: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct VoteResponse {
    #[kafka(versions = "0+")]
    pub vote: Vote,
    #[kafka(versions = "0+")]
    pub vote_granted: bool,
    #[kafka(versions = "0+")]
    pub last_log_id: LogId,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct AppendRequest {
    #[kafka(versions = "0+")]
    pub vote: Vote,
    #[kafka(versions = "0+")]
    pub prev_log_id: LogId,
    #[kafka(versions = "0+")]
    pub leader_commit: LogId,
    /// One record batch per entry, in the log's on-disk format.
    #[kafka(versions = "0+")]
    pub entries: Bytes,
    pub unknown_tags: UnknownTags,
}

/// Values of [`AppendResponse::result`].
pub mod append_result {
    pub const SUCCESS: i8 = 0;
    /// Entries were accepted only up to `log_id`.
    pub const PARTIAL: i8 = 1;
    pub const CONFLICT: i8 = 2;
    /// The receiver has a higher vote, returned in `vote`.
    pub const HIGHER_VOTE: i8 = 3;
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct AppendResponse {
    #[kafka(versions = "0+")]
    pub result: i8,
    #[kafka(versions = "0+")]
    pub log_id: LogId,
    #[kafka(versions = "0+")]
    pub vote: Vote,
    pub unknown_tags: UnknownTags,
}

/// One chunk of a snapshot. The receiver buffers a sender's chunks until the last one arrives.
#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct SnapshotRequest {
    #[kafka(versions = "0+")]
    pub vote: Vote,
    #[kafka(versions = "0+")]
    pub last_log_id: LogId,
    #[kafka(versions = "0+")]
    pub position: i64,
    #[kafka(versions = "0+")]
    pub is_last: bool,
    #[kafka(versions = "0+")]
    pub bytes: Bytes,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct SnapshotResponse {
    #[kafka(versions = "0+")]
    pub vote: Vote,
    pub unknown_tags: UnknownTags,
}

/// Body of two kinds of request. With `TRANSFER_LEADER`, the leader asks the receiver to take over. With
/// `REPLACE_LEADER`, a voter that considers the leader dead proposes to take over, and the receiver refuses
/// unless it also considers the leader dead.
#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct TransferLeaderRequest {
    #[kafka(versions = "0+")]
    pub from_leader: Vote,
    #[kafka(versions = "0+")]
    pub last_log_id: LogId,
    pub unknown_tags: UnknownTags,
}
