//! The records of `__share_group_state`, as Kafka 4.4 writes them.
//!
//! A snapshot (key type 0) holds the full state, and an update (key type 1) the changes since. A snapshot
//! without a value removes the share partition.

use std::sync::Arc;

use model::{LeaderEpoch, Millis, Offset};
use protocol::records::share::share_snapshot::{self, ShareSnapshotKey, ShareSnapshotValue};
use protocol::records::share::share_update::{self, ShareUpdateKey, ShareUpdateValue};
use protocol::{Message, Str, UnknownTags, tags};

use super::state::Update;
use super::{DeliveryState, Edits, FailedJobs, SharePartitionKey, ShareState, StateBatch};
use crate::record_codec::{encode, split_number};
use crate::shard::CoordinatorRecord;

const SNAPSHOT: i16 = 0;
const UPDATE: i16 = 1;

#[derive(Debug, PartialEq)]
pub(super) enum ShareRecord {
    Snapshot(SharePartitionKey, Option<ShareState>),
    Update(SharePartitionKey, Update),
}

/// Decodes a record. Returns `None` for other record types and malformed records.
pub(super) fn decode(key: &[u8], value: Option<&[u8]>) -> Option<ShareRecord> {
    let (kind, key) = split_number(key)?;
    match kind {
        SNAPSHOT => {
            let key = ShareSnapshotKey::from_bytes(key, 0).ok()?;
            let state = match value {
                Some(value) => Some(state(&decode_value(value)?)?),
                None => None,
            };
            Some(ShareRecord::Snapshot(partition_key(&key.group_id, key.topic_id, key.partition), state))
        }
        UPDATE => {
            let key = ShareUpdateKey::from_bytes(key, 0).ok()?;
            let update = update(&decode_value(value?)?)?;
            Some(ShareRecord::Update(partition_key(&key.group_id, key.topic_id, key.partition), update))
        }
        _ => None,
    }
}

fn decode_value<M: Message>(value: &[u8]) -> Option<M> {
    let (version, value) = split_number(value)?;
    M::from_bytes(value, version).ok()
}

fn partition_key(group_id: &str, topic_id: model::Uuid, partition: i32) -> SharePartitionKey {
    SharePartitionKey { group_id: Arc::from(group_id), topic_id, partition }
}

fn state(value: &ShareSnapshotValue) -> Option<ShareState> {
    let batches = value.state_batches.iter().map(|batch| {
        state_batch((batch.first_offset, batch.last_offset), batch.delivery_state, batch.delivery_count)
    });
    let failed_jobs = value.unknown_tags.read(tags::FAILED_JOBS);
    Some(ShareState {
        snapshot_epoch: value.snapshot_epoch,
        state_epoch: value.state_epoch,
        leader_epoch: LeaderEpoch(value.leader_epoch),
        start_offset: start_offset(value.start_offset),
        delivery_complete_count: value.delivery_complete_count,
        batches: batches.collect::<Option<_>>()?,
        failed_jobs: Arc::new(failed_jobs.and_then(|bytes| FailedJobs::decode(&bytes)).unwrap_or_default()),
        created_at: Millis(value.create_timestamp),
        written_at: Millis(value.write_timestamp),
    })
}

fn update(value: &ShareUpdateValue) -> Option<Update> {
    let batches = value.state_batches.iter().map(|batch| {
        state_batch((batch.first_offset, batch.last_offset), batch.delivery_state, batch.delivery_count)
    });
    Some(Update {
        snapshot_epoch: value.snapshot_epoch,
        leader_epoch: LeaderEpoch(value.leader_epoch),
        start_offset: start_offset(value.start_offset),
        delivery_complete_count: value.delivery_complete_count,
        batches: batches.collect::<Option<_>>()?,
        edits: value.unknown_tags.read(tags::FAILED_JOB_EDITS).and_then(|bytes| Edits::decode(&bytes)),
    })
}

fn state_batch((first, last): (i64, i64), state: i8, delivery_count: i16) -> Option<StateBatch> {
    let state = DeliveryState::from_id(state)?;
    Some(StateBatch { first_offset: Offset(first), last_offset: Offset(last), state, delivery_count })
}

fn start_offset(offset: i64) -> Option<Offset> {
    Some(Offset(offset)).filter(|offset| *offset != Offset::NONE)
}

pub(super) fn snapshot(key: &SharePartitionKey, state: &ShareState) -> CoordinatorRecord {
    let batches = state.batches.iter().map(|batch| share_snapshot::StateBatch {
        first_offset: batch.first_offset.0,
        last_offset: batch.last_offset.0,
        delivery_state: batch.state.id(),
        delivery_count: batch.delivery_count,
        ..share_snapshot::StateBatch::default()
    });
    let failed_jobs = Some(&*state.failed_jobs).filter(|jobs| **jobs != FailedJobs::default());
    let value = ShareSnapshotValue {
        snapshot_epoch: state.snapshot_epoch,
        state_epoch: state.state_epoch,
        leader_epoch: state.leader_epoch.0,
        start_offset: state.start_offset.unwrap_or(Offset::NONE).0,
        delivery_complete_count: state.delivery_complete_count,
        create_timestamp: state.created_at.0,
        write_timestamp: state.written_at.0,
        state_batches: batches.collect(),
        unknown_tags: failed_jobs.map_or_default(|jobs| UnknownTags::of(tags::FAILED_JOBS, &jobs.encode())),
    };
    CoordinatorRecord { value: Some(encode(0, &value, 0)), ..tombstone(key) }
}

pub(super) fn tombstone(key: &SharePartitionKey) -> CoordinatorRecord {
    let key = ShareSnapshotKey {
        group_id: Str::from(&*key.group_id),
        topic_id: key.topic_id,
        partition: key.partition,
        ..ShareSnapshotKey::default()
    };
    CoordinatorRecord { key: encode(SNAPSHOT, &key, 0), value: None }
}

pub(super) fn update_record(key: &SharePartitionKey, update: &Update) -> CoordinatorRecord {
    let batches = update.batches.iter().map(|batch| share_update::StateBatch {
        first_offset: batch.first_offset.0,
        last_offset: batch.last_offset.0,
        delivery_state: batch.state.id(),
        delivery_count: batch.delivery_count,
        ..share_update::StateBatch::default()
    });
    let edits = update.edits.as_ref().map(Edits::encode);
    let value = ShareUpdateValue {
        snapshot_epoch: update.snapshot_epoch,
        leader_epoch: update.leader_epoch.0,
        start_offset: update.start_offset.unwrap_or(Offset::NONE).0,
        delivery_complete_count: update.delivery_complete_count,
        state_batches: batches.collect(),
        unknown_tags: edits.map_or_default(|edits| UnknownTags::of(tags::FAILED_JOB_EDITS, &edits)),
    };
    let key = ShareUpdateKey {
        group_id: Str::from(&*key.group_id),
        topic_id: key.topic_id,
        partition: key.partition,
        ..ShareUpdateKey::default()
    };
    CoordinatorRecord { key: encode(UPDATE, &key, 0), value: Some(encode(0, &value, 0)) }
}
