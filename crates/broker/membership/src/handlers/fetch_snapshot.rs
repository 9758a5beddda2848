//! FetchSnapshot, versions 0 and 1 (KIP-630), on controller listeners: returns a metadata snapshot in chunks,
//! to observers that Fetch has referred to it.
//!
//! As in Kafka, only the active controller responds, and chunks need not end at batch boundaries. A leader
//! epoch of −1 is accepted as unknown, whereas Kafka rejects it.

use std::ops::RangeInclusive;

use controller::{Controller, FetchSnapshotError, SnapshotId};
use model::{BrokerId, ErrorCode, LeaderEpoch, Offset, clamp};
use node::context::RequestContext;
use protocol::Records;
use protocol::messages::fetch_snapshot::{
    FetchSnapshotRequest, FetchSnapshotResponse, LeaderIdAndEpoch, RequestPartitionSnapshot,
    ResponsePartitionSnapshot, ResponseSnapshotId, ResponseTopicSnapshot,
};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=1;

const TOPIC: &str = "__cluster_metadata";
/// Size limit of one response.
const BYTES_MAX: usize = 8 << 20;

pub(super) fn handle(context: &RequestContext, request: FetchSnapshotRequest) -> FetchSnapshotResponse {
    let controller = &context.node.controller;
    if request.cluster_id.as_deref().is_some_and(|id| *id != **controller.image().cluster_id()) {
        return refused(ErrorCode::InconsistentClusterId);
    }
    let [topic] = &*request.topics else { return refused(ErrorCode::InvalidRequest) };
    let [requested] = &*topic.partitions else { return refused(ErrorCode::InvalidRequest) };
    let bytes_max = clamp::limit(request.max_bytes).min(BYTES_MAX);
    let read = if &*topic.name == TOPIC && requested.partition == 0 {
        check_epoch(controller, requested.current_leader_epoch)
            .and_then(|()| read(controller, requested, bytes_max))
    } else {
        Err(ErrorCode::UnknownTopicOrPartition)
    };
    let partition = read.unwrap_or_else(|code| ResponsePartitionSnapshot {
        error_code: code.code(),
        unaligned_records: Records::Bytes(bytes::Bytes::new()),
        ..ResponsePartitionSnapshot::default()
    });
    let partition = ResponsePartitionSnapshot {
        index: requested.partition,
        current_leader: leader(controller.leader()),
        ..partition
    };
    let topic = ResponseTopicSnapshot {
        name: topic.name.clone(),
        partitions: vec![partition],
        ..ResponseTopicSnapshot::default()
    };
    FetchSnapshotResponse { topics: vec![topic], ..FetchSnapshotResponse::default() }
}

fn check_epoch(controller: &Controller, requested: i32) -> Result<(), ErrorCode> {
    let Some((_, LeaderEpoch(current))) = controller.leader() else {
        return Err(ErrorCode::NotLeaderOrFollower);
    };
    match requested {
        _ if requested < 0 || requested == current => Ok(()),
        _ if requested < current => Err(ErrorCode::FencedLeaderEpoch),
        _ => Err(ErrorCode::UnknownLeaderEpoch),
    }
}

fn read(
    controller: &Controller,
    requested: &RequestPartitionSnapshot,
    bytes_max: usize,
) -> Result<ResponsePartitionSnapshot, ErrorCode> {
    let id = SnapshotId {
        end_offset: Offset(requested.snapshot_id.end_offset),
        epoch: LeaderEpoch(requested.snapshot_id.epoch),
    };
    let piece =
        controller.fetch_snapshot(id, requested.position, bytes_max).map_err(|refusal| match refusal {
            FetchSnapshotError::NotActive => ErrorCode::NotLeaderOrFollower,
            FetchSnapshotError::NotFound => ErrorCode::SnapshotNotFound,
            FetchSnapshotError::PositionOutOfRange => ErrorCode::PositionOutOfRange,
            FetchSnapshotError::Unreadable(error) => {
                tracing::error!(?id, %error, "failed to read the metadata snapshot");
                ErrorCode::KafkaStorageError
            }
        })?;
    Ok(ResponsePartitionSnapshot {
        snapshot_id: ResponseSnapshotId {
            end_offset: id.end_offset.0,
            epoch: id.epoch.0,
            ..ResponseSnapshotId::default()
        },
        size: clamp::size_i64(piece.size_bytes),
        position: requested.position,
        unaligned_records: Records::Bytes(piece.bytes),
        ..ResponsePartitionSnapshot::default()
    })
}

fn leader(known: Option<(BrokerId, LeaderEpoch)>) -> LeaderIdAndEpoch {
    known.map_or_else(LeaderIdAndEpoch::default, |(id, epoch)| LeaderIdAndEpoch {
        leader_id: id.0,
        leader_epoch: epoch.0,
        ..LeaderIdAndEpoch::default()
    })
}

fn refused(code: ErrorCode) -> FetchSnapshotResponse {
    FetchSnapshotResponse { error_code: code.code(), ..FetchSnapshotResponse::default() }
}
