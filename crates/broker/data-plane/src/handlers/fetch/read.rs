//! Reads one partition for a fetch, and builds its part of the response.

use bytes::Bytes;
use model::{BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Millis, Offset, clamp};
use protocol::messages::fetch::{AbortedTransaction, EpochEndOffset, LeaderIdAndEpoch, PartitionData};
use protocol::{Records, UnknownTags};
use replication::{FetchIsolation, Partition, PartitionError, PartitionRead, ReadRequest, ReplicaState};
use storage::AbortedTxn;
use storage::log::LogSlice;

use crate::fetch_session::{FetchOutcome, FetchParams};

#[derive(Clone, Copy)]
pub(super) struct Limits {
    pub(super) max_bytes: usize,
    pub(super) isolation: FetchIsolation,
    /// The follower's broker id and epoch; `None` for a consumer.
    pub(super) replica: Option<(BrokerId, BrokerEpoch)>,
    /// Whether the reader is a consumer that can fetch from followers.
    pub(super) may_follow: bool,
}

pub(super) enum ReadOutcome {
    Read(PartitionRead),
    Failed { error: ErrorCode, leader: LeaderIdAndEpoch, log_start_offset: Offset },
}

pub(super) fn read_one(
    partition: &Partition,
    params: FetchParams,
    (left, is_first): (usize, bool),
    limits: Limits,
    now: Millis,
) -> ReadOutcome {
    let request = ReadRequest {
        offset: params.fetch_offset,
        max_bytes: clamp::limit(params.max_bytes).min(left),
        min_one_batch: is_first,
        isolation: limits.isolation,
        current_leader_epoch: epoch(params.current_leader_epoch),
        last_fetched_epoch: epoch(params.last_fetched_epoch),
    };
    let read = match limits.replica {
        None if limits.may_follow => partition.read_local(request, now),
        None => partition.read(request, now),
        Some((id, broker_epoch)) => {
            let replica = ReplicaState {
                id,
                broker_epoch,
                log_start_offset: params.log_start_offset,
                durable_end: params.durable_end,
            };
            partition.read_for_replica(replica, request, now)
        }
    };
    match read {
        Ok(read) => ReadOutcome::Read(read),
        Err(error) => {
            let mut failed = ReadOutcome::failed(error.error_code());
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
        Self::Failed { error, leader: LeaderIdAndEpoch::default(), log_start_offset: Offset::NONE }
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

    pub(super) fn into_data(
        self,
        partition_index: i32,
        isolation: FetchIsolation,
    ) -> (PartitionData, Option<LogSlice>) {
        let read = match self {
            Self::Read(read) => read,
            Self::Failed { error, leader, log_start_offset } => {
                let was_not_requested = matches!(
                    error,
                    ErrorCode::TopicAuthorizationFailed
                        | ErrorCode::UnknownTopicOrPartition
                        | ErrorCode::UnknownTopicId
                        | ErrorCode::UnknownServerError
                );
                let data = PartitionData {
                    partition_index,
                    error_code: error.code(),
                    high_watermark: -1,
                    log_start_offset: log_start_offset.0,
                    current_leader: leader,
                    // As in Kafka: null if the log was accessed, empty if it was not.
                    aborted_transactions: was_not_requested.then(Vec::new),
                    records: Records::Bytes(Bytes::new()),
                    ..PartitionData::default()
                };
                return (data, None);
            }
        };
        let diverging_epoch = read.diverging_epoch.map(|(epoch, end_offset)| EpochEndOffset {
            epoch: epoch.0,
            end_offset: end_offset.0,
            unknown_tags: UnknownTags::default(),
        });
        let data = PartitionData {
            partition_index,
            high_watermark: read.high_watermark.0,
            last_stable_offset: read.last_stable_offset.0,
            log_start_offset: read.log_start_offset.0,
            diverging_epoch: diverging_epoch.unwrap_or_default(),
            preferred_read_replica: read.preferred_read_replica.map_or(-1, |id| id.0),
            // Null for readers that also see aborted records.
            aborted_transactions: (isolation == FetchIsolation::TxnCommitted)
                .then(|| read.aborted_transactions.iter().map(aborted_transaction).collect()),
            records: match &read.slice {
                Some(slice) => Records::Elsewhere(slice.len()),
                None => Records::Bytes(Bytes::new()),
            },
            ..PartitionData::default()
        };
        (data, read.slice)
    }
}

fn aborted_transaction(aborted: &AbortedTxn) -> AbortedTransaction {
    AbortedTransaction {
        producer_id: aborted.producer_id.0,
        first_offset: aborted.first_offset.0,
        unknown_tags: UnknownTags::default(),
    }
}
