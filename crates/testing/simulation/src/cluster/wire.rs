//! The messages between nodes and clients.

use bytes::Bytes;
use controller::{
    BrokerHeartbeat, BrokerRegistration, DirectoryAssignment, HeartbeatReply, IsrChange, IsrChanged,
};
use coordinator::group::GroupRequest;
use coordinator::share::{ShareRequest, ShareResponse};
use coordinator::txn::{Markers, MarkersId, TxnRequest, TxnResponse};
use model::{ApiError, BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Offset, TopicPartition, Uuid};
use replication::fetcher::Answer;
use replication::follower::FetchPosition;

use super::sharers::SharerRequest;

pub(super) type PartitionKey = (Uuid, i32);

/// The recipient of a produce response, and the attempt that it answers.
#[derive(Clone, Copy, Debug)]
pub(super) enum Reply {
    Stream { stream: usize, sequence: i32, attempt: u32 },
    Transactor { client: usize, transaction: u32, partition: i32, attempt: u32 },
}

/// The sender of a request to a transaction coordinator.
#[derive(Clone, Copy, Debug)]
pub(super) enum Asker {
    Client {
        client: usize,
        number: u64,
    },
    /// A partition's leader, on behalf of a producer.
    Leader {
        number: u64,
    },
}

/// The sender of a request to a share coordinator.
#[derive(Clone, Copy, Debug)]
pub(super) enum StateAsker {
    /// The group's coordinator.
    Group,
    /// The leader of a partition that the group reads.
    Leader,
}

#[derive(Clone, Debug)]
pub(super) enum Message {
    Register(BrokerRegistration),
    Registered(Result<BrokerEpoch, ApiError>),
    Heartbeat(BrokerHeartbeat),
    HeartbeatReply(Result<HeartbeatReply, ApiError>),
    /// The directories in which the broker has placed its replicas. There is no response.
    LogPlacement {
        broker: BrokerId,
        assignments: Vec<DirectoryAssignment>,
    },
    AlterPartition {
        number: u64,
        broker: (BrokerId, BrokerEpoch),
        changes: Vec<IsrChange>,
    },
    Altered {
        number: u64,
        results: Result<Vec<Result<IsrChanged, ApiError>>, ApiError>,
    },
    Fetch {
        number: u64,
        key: PartitionKey,
        broker: (BrokerId, BrokerEpoch),
        position: FetchPosition,
    },
    Fetched {
        number: u64,
        key: PartitionKey,
        leader_epoch: LeaderEpoch,
        answer: Answer,
    },
    Produce {
        key: PartitionKey,
        batch: Bytes,
        to: Reply,
    },
    /// A request for a partition of `__transaction_state`.
    Coordinate {
        partition: i32,
        request: Box<TxnRequest>,
        asker: Asker,
    },
    Coordinated {
        number: u64,
        answer: Result<TxnResponse, ErrorCode>,
    },
    /// A request for a partition of `__consumer_offsets`.
    AskGroup {
        partition: i32,
        request: Box<GroupRequest>,
        client: usize,
        number: u64,
    },
    AskShareState {
        request: Box<ShareRequest>,
        asker: StateAsker,
        number: u64,
    },
    ShareStateAnswer {
        number: u64,
        answer: Result<ShareResponse, ErrorCode>,
    },
    /// A share group member's request for a partition of the topic that it reads.
    Share {
        partition: i32,
        asks: SharerRequest,
        client: usize,
        number: u64,
    },
    Mark {
        id: TopicPartition,
        markers: Box<Markers>,
    },
    Marked {
        id: TopicPartition,
        markers: MarkersId,
        is_done: bool,
    },
}

/// The response to a producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Produced {
    At(Offset),
    OutOfOrder,
    /// Another producer instance now owns the transactional ID.
    Fenced,
    /// The request may be retried.
    Failed,
}
