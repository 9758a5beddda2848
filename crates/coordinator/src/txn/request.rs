//! What the transaction shard is asked and answers. Requests are version-neutral: what depends on the version of an API
//! was turned into a named flag by the handler.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{ErrorCode, Millis, ProducerEpoch, ProducerId, TopicPartition};
use protocol::Str;

use super::{TransactionState, TransactionVersion};

/// Who writes.
pub type Producer = (ProducerId, ProducerEpoch);

#[derive(Clone, Debug, PartialEq)]
pub enum TxnRequest {
    InitProducerId(InitProducerId),
    AddPartitions {
        transactional_id: Str,
        producer: Producer,
        partitions: Vec<TopicPartition>,
        client_version: TransactionVersion,
    },
    /// Whether the partitions are part of the transaction; nothing changes.
    VerifyPartitions {
        transactional_id: Str,
        producer: Producer,
        partitions: Vec<TopicPartition>,
    },
    EndTransaction {
        transactional_id: Str,
        producer: Producer,
        is_commit: bool,
        client_version: TransactionVersion,
    },
    Describe {
        transactional_id: Str,
    },
    List(ListFilter),
    /// What metrics show.
    Summary,
    /// Answered as soon as there are transactions whose markers are to be written. One asks at a time: another one who
    /// waits is answered with nothing.
    NextMarkers,
    /// The markers of `Markers` are committed in every partition that there still is.
    MarkersWritten(MarkersId),
}

#[derive(Clone, Debug, PartialEq)]
pub struct InitProducerId {
    pub transactional_id: Str,
    pub timeout_ms: i32,
    /// KIP-360: who the producer has been so far.
    pub expected: Option<Producer>,
}

/// Everything that is given must fit.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ListFilter {
    pub states: Option<Vec<TransactionState>>,
    pub producer_ids: Arc<BTreeSet<ProducerId>>,
    /// Only transactions that began longer ago than this.
    pub longer_than_ms: Option<i64>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum TxnResponse {
    InitProducerId(Result<Producer, ErrorCode>),
    AddPartitions(ErrorCode),
    /// One code for each partition of the request, in its order.
    VerifyPartitions(Vec<ErrorCode>),
    /// Who the producer is from now on.
    EndTransaction(Result<Producer, ErrorCode>),
    Describe(Result<DescribedTransaction, ErrorCode>),
    List(Vec<ListedTransaction>),
    Summary(TxnSummary),
    NextMarkers(Vec<Markers>),
    MarkersWritten,
    /// A new producer id is needed, and there is none at hand: ask again when there is.
    OutOfProducerIds,
}

/// The transactions of one shard, or of all of a broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TxnSummary {
    pub transactional_ids: usize,
    /// When the oldest open transaction began.
    pub oldest: Option<Millis>,
    /// Transactions that took too long, since the shard was loaded.
    pub timeouts: u64,
}

#[derive(Clone, Debug, PartialEq)]
pub struct DescribedTransaction {
    pub state: TransactionState,
    pub producer: Producer,
    pub timeout_ms: i32,
    pub started_at: Option<Millis>,
    pub partitions: Vec<TopicPartition>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct ListedTransaction {
    pub transactional_id: Arc<str>,
    pub producer_id: ProducerId,
    pub state: TransactionState,
}

/// A decided transaction, and the partitions that must learn of it.
#[derive(Clone, Debug, PartialEq)]
pub struct Markers {
    pub id: MarkersId,
    pub producer: Producer,
    pub is_commit: bool,
    pub coordinator_epoch: i32,
    pub client_version: TransactionVersion,
    pub partitions: Vec<TopicPartition>,
}

/// What markers are acknowledged with. Another shard of the same partition does not know it, nor does another
/// transaction of the same producer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MarkersId {
    pub transactional_id: Arc<str>,
    pub(super) coordinator_epoch: i32,
    pub(super) number: u64,
}
