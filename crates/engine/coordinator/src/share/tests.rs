//! Tests of the shard of `__share_group_state`.

mod batches;
mod epochs;
mod failed;
mod histories;
mod snapshots;
mod world;

use model::{ErrorCode, LeaderEpoch, Offset, Uuid};

use super::{DeliveryState, SharePartitionKey, ShareRequest, ShareResponse, StateBatch, WriteState};
use world::World;

const TOPIC: Uuid = Uuid::from_u128(7);

fn key(partition: i32) -> SharePartitionKey {
    SharePartitionKey { group_id: "g".into(), topic_id: TOPIC, partition }
}

/// Records from `first` to `last`, inclusive.
fn batch(first: i64, last: i64, state: DeliveryState, delivery_count: i16) -> StateBatch {
    StateBatch { first_offset: Offset(first), last_offset: Offset(last), state, delivery_count }
}

fn initialize(partition: i32, state_epoch: i32, start_offset: i64) -> ShareRequest {
    ShareRequest::Initialize { key: key(partition), state_epoch, start_offset: Some(Offset(start_offset)) }
}

fn read(partition: i32, leader_epoch: i32) -> ShareRequest {
    ShareRequest::Read { key: key(partition), leader_epoch: LeaderEpoch(leader_epoch), load_id: None }
}

/// A write with the epochs that a share partition begins with.
fn write(partition: i32, start_offset: i64, batches: Vec<StateBatch>) -> ShareRequest {
    let write = WriteState {
        state_epoch: 0,
        leader_epoch: LeaderEpoch(0),
        start_offset: Some(Offset(start_offset)),
        delivery_complete_count: 0,
        batches,
        edits: None,
    };
    ShareRequest::Write { key: key(partition), write }
}

/// Returns a response's error code, or `None` on success.
fn error(response: ShareResponse) -> Option<ErrorCode> {
    let error = match response {
        ShareResponse::Done(done) => done.err(),
        ShareResponse::Read(read) => read.err(),
        ShareResponse::ReadSummary(summary) => summary.err(),
        ShareResponse::ReadFailed(_) | ShareResponse::ListFailed(_) | ShareResponse::RedundantOffset(_) => {
            None
        }
    };
    error.map(|error| error.code)
}
