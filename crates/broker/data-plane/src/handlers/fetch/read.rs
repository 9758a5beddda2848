//! Locates one partition's records for a fetch, and builds its part of the response.

use bytes::Bytes;
use model::{BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Millis, Offset, clamp};
use protocol::messages::fetch::{AbortedTransaction, EpochEndOffset, LeaderIdAndEpoch, PartitionData};
use protocol::{Records, UnknownTags};
use replication::{
    ConsumerView, FetchIsolation, Partition, PartitionError, PartitionRead, ReadRequest, ReplicaState,
};
use storage::AbortedTxn;

use crate::fetch_session::{FetchOutcome, FetchParams};

#[derive(Clone, Copy)]
pub(super) struct Limits {
    pub(super) max_bytes: usize,
    pub(super) isolation: FetchIsolation,
    /// The follower's broker id and epoch; `None` for a consumer.
    pub(super) replica: Option<(BrokerId, BrokerEpoch)>,
    /// Whether the reader is a consumer that can fetch from followers.
    pub(super) may_follow: bool,
    /// `None` for a reader that gets the batches as they are stored.
    pub(super) view: Option<ConsumerView>,
}

/// The space that earlier partitions have left in a response.
#[derive(Clone, Copy, Default)]
pub(super) struct Room {
    pub(super) bytes: usize,
    /// Whether the response has no records yet.
    pub(super) is_first: bool,
    /// Bytes that the response already has for throttled replicas.
    pub(super) throttled_bytes: usize,
}

pub(super) enum ReadOutcome {
    Read(PartitionRead),
    Failed {
        error: ErrorCode,
        /// Set for UNKNOWN_SERVER_ERROR.
        reason: Option<String>,
        leader: LeaderIdAndEpoch,
        log_start_offset: Offset,
    },
}

pub(super) fn locate_one(
    partition: &Partition,
    params: FetchParams,
    sent_end: Option<Offset>,
    room: Room,
    limits: Limits,
    now: Millis,
) -> ReadOutcome {
    let request = ReadRequest {
        offset: params.fetch_offset,
        last_wanted: None,
        max_bytes: clamp::limit(params.max_bytes).min(room.bytes),
        min_one_batch: room.is_first,
        isolation: limits.isolation,
        current_leader_epoch: epoch(params.current_leader_epoch),
        last_fetched_epoch: epoch(params.last_fetched_epoch),
    };
    let locate = |request| match limits.may_follow {
        true => partition.locate_local(request, now),
        false => partition.locate(request, now),
    };
    let read = match (limits.replica, limits.view) {
        (None, Some(view)) => view.locate(request, locate),
        (None, None) => locate(request),
        (Some((id, broker_epoch)), _) => {
            let replica = ReplicaState {
                id,
                broker_epoch,
                log_start_offset: params.log_start_offset,
                durable_end: params.durable_end,
            };
            partition.locate_unsent(replica, request, sent_end, room.throttled_bytes, now)
        }
    };
    match read {
        Ok(read) => ReadOutcome::Read(read),
        Err(error) => {
            let mut failed = ReadOutcome::of_error(&error);
            if let (Some(_), PartitionError::OffsetOutOfRange { log_start_offset: start, .. }) =
                (limits.replica, &error)
                && let ReadOutcome::Failed { log_start_offset, .. } = &mut failed
            {
                // Tell the follower where to restart its log.
                *log_start_offset = *start;
            }
            let current = match error {
                PartitionError::NotLeader { leader_id, leader_epoch } => Some((leader_id, leader_epoch)),
                PartitionError::FencedLeaderEpoch { .. } => Some(partition.leader()),
                _ => None,
            };
            if let (ReadOutcome::Failed { leader, .. }, Some((id, epoch))) = (&mut failed, current) {
                leader.leader_id = id.map_or(-1, |id| id.0);
                leader.leader_epoch = epoch.0;
            }
            failed
        }
    }
}

/// Converts a leader epoch. In this request, any negative value means none.
fn epoch(number: i32) -> LeaderEpoch {
    if number < 0 { LeaderEpoch::NONE } else { LeaderEpoch(number) }
}

impl ReadOutcome {
    pub(super) fn failed(error: ErrorCode) -> Self {
        Self::Failed {
            error,
            reason: None,
            leader: LeaderIdAndEpoch::default(),
            log_start_offset: Offset::NONE,
        }
    }

    pub(super) fn of_error(cause: &PartitionError) -> Self {
        let error = cause.error_code();
        let reason = (error == ErrorCode::UnknownServerError).then(|| cause.to_string());
        Self::Failed { error, reason, leader: LeaderIdAndEpoch::default(), log_start_offset: Offset::NONE }
    }

    pub(super) fn is_in_sync(&self) -> bool {
        matches!(self, Self::Read(read) if read.is_in_sync)
    }

    /// Returns the facts that the session needs to decide whether the partition goes into the response.
    pub(super) fn outcome(&self) -> FetchOutcome {
        let (error, read) = match self {
            Self::Failed { error, .. } => (*error, None),
            Self::Read(read) => (ErrorCode::None, Some(read)),
        };
        FetchOutcome {
            error,
            has_records: read.is_some_and(|read| read.slice.is_some()),
            has_more: read.is_some_and(|read| read.has_more),
            has_diverging_epoch: read.is_some_and(|read| read.diverging_epoch.is_some()),
            has_preferred_replica: read.is_some_and(|read| read.preferred_read_replica.is_some()),
            high_watermark: read.map_or(Offset::NONE, |read| read.high_watermark),
            is_stable: read.is_some_and(|read| !read.is_remote && read.throttled.is_none()),
            last_stable_offset: read.map_or(Offset::NONE, |read| read.last_stable_offset),
            log_start_offset: read.map_or(Offset::NONE, |read| read.log_start_offset),
        }
    }

    /// Builds the partition's entry, with a place for `bytes` of records.
    pub(super) fn to_data(
        &self,
        partition_index: i32,
        isolation: FetchIsolation,
        bytes: usize,
    ) -> PartitionData {
        let read = match self {
            Self::Read(read) => read,
            Self::Failed { error, leader, log_start_offset, .. } => {
                let was_not_requested = matches!(
                    error,
                    ErrorCode::TopicAuthorizationFailed
                        | ErrorCode::UnknownTopicOrPartition
                        | ErrorCode::UnknownTopicId
                        | ErrorCode::UnknownServerError
                );
                return PartitionData {
                    partition_index,
                    error_code: error.code(),
                    high_watermark: -1,
                    log_start_offset: log_start_offset.0,
                    current_leader: leader.clone(),
                    // As in Kafka: null if the log was accessed, empty if it was not.
                    aborted_transactions: was_not_requested.then(Vec::new),
                    records: Records::Bytes(Bytes::new()),
                    ..PartitionData::default()
                };
            }
        };
        let diverging_epoch = read.diverging_epoch.map(|(epoch, end_offset)| EpochEndOffset {
            epoch: epoch.0,
            end_offset: end_offset.0,
            unknown_tags: UnknownTags::default(),
        });
        PartitionData {
            partition_index,
            high_watermark: read.high_watermark.0,
            last_stable_offset: read.last_stable_offset.0,
            log_start_offset: read.log_start_offset.0,
            diverging_epoch: diverging_epoch.unwrap_or_default(),
            preferred_read_replica: read.preferred_read_replica.map_or(-1, |id| id.0),
            // Null for readers that also see aborted records.
            aborted_transactions: (isolation == FetchIsolation::TxnCommitted)
                .then(|| read.aborted_transactions.iter().map(aborted_transaction).collect()),
            records: if bytes > 0 { Records::Elsewhere(bytes) } else { Records::Bytes(Bytes::new()) },
            ..PartitionData::default()
        }
    }
}

fn aborted_transaction(aborted: &AbortedTxn) -> AbortedTransaction {
    AbortedTransaction {
        producer_id: aborted.producer_id.0,
        first_offset: aborted.first_offset.0,
        unknown_tags: UnknownTags::default(),
    }
}
