//! Fetch of `__cluster_metadata-0` on controller listeners, with which broker-only nodes follow the metadata
//! log.
//!
//! Only committed records are returned, so observers never have to truncate. A controller that is not active
//! returns NOT_LEADER_OR_FOLLOWER and names the active one. An observer that starts from scratch, or requests
//! records that are no longer in the log, is referred to a snapshot: see `fetch_snapshot.rs`.

use std::ops::RangeInclusive;
use std::time::Duration;

use controller::{Controller, FetchedMetadata};
use model::{BrokerId, ErrorCode, LeaderEpoch, Offset, Uuid, clamp};
use node::context::RequestContext;
use protocol::Records;
use protocol::messages::fetch::{
    FetchRequest, FetchResponse, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData,
    SnapshotId,
};

pub(super) const VERSIONS: RangeInclusive<i16> = 4..=18;
const TOPIC: &str = "__cluster_metadata";
/// Version 13 adds topic ids, and version 15 moves the replica id into its own structure.
const TOPIC_IDS_SINCE: i16 = 13;
const REPLICA_STATE_SINCE: i16 = 15;
/// Size limit of one response.
const BYTES_MAX: usize = 8 << 20;
const WAIT_MAX: Duration = Duration::from_secs(5);

pub(super) async fn handle(context: RequestContext, request: FetchRequest) -> FetchResponse {
    let controller = &context.node.controller;
    let image = controller.image();
    if request.cluster_id.as_deref().is_some_and(|id| *id != **image.cluster_id()) {
        return refused(ErrorCode::InconsistentClusterId);
    }
    let with_ids = context.api_version >= TOPIC_IDS_SINCE;
    let [topic] = &*request.topics else { return refused(ErrorCode::InvalidRequest) };
    let is_ours = if with_ids { topic.topic_id == Uuid::METADATA_TOPIC_ID } else { &*topic.topic == TOPIC };
    let [requested] = &*topic.partitions else { return refused(ErrorCode::InvalidRequest) };
    let partition = if is_ours && requested.partition == 0 {
        let old = context.api_version < REPLICA_STATE_SINCE;
        let id = BrokerId(if old { request.replica_id } else { request.replica_state.replica_id });
        let observer = (id, requested.replica_directory_id);
        let wait = clamp::timeout(request.max_wait_ms).min(WAIT_MAX);
        let from = Offset(requested.fetch_offset);
        // An observer that is caught up waits for the next entry.
        drop(tokio::time::timeout(wait, controller.applied(from)).await);
        let bytes_max = clamp::limit(requested.partition_max_bytes).min(BYTES_MAX);
        read(controller, observer, from, bytes_max)
    } else {
        failed(ErrorCode::UnknownTopicOrPartition, controller)
    };
    let topic = FetchableTopicResponse {
        topic: if with_ids { protocol::Str::default() } else { TOPIC.into() },
        topic_id: topic.topic_id,
        partitions: vec![partition],
        ..FetchableTopicResponse::default()
    };
    let node_endpoints = leader_endpoint(controller, &context.listener_name).into_iter().collect();
    FetchResponse { responses: vec![topic], node_endpoints, ..FetchResponse::default() }
}

fn read(
    controller: &Controller,
    observer: (BrokerId, Uuid),
    from: Offset,
    bytes_max: usize,
) -> PartitionData {
    match controller.fetch_metadata(observer, from, bytes_max) {
        Ok(Some(FetchedMetadata { batches, high_watermark, log_start_offset, snapshot })) => PartitionData {
            high_watermark: high_watermark.0,
            last_stable_offset: high_watermark.0,
            log_start_offset: log_start_offset.0,
            snapshot_id: snapshot.map_or_else(SnapshotId::default, |id| SnapshotId {
                end_offset: id.end_offset.0,
                epoch: id.epoch.0,
                ..SnapshotId::default()
            }),
            current_leader: leader(controller.leader()),
            aborted_transactions: None,
            records: Records::Bytes(batches),
            ..PartitionData::default()
        },
        Ok(None) => failed(ErrorCode::NotLeaderOrFollower, controller),
        Err(error) => {
            tracing::debug!(observer = %observer.0, %from, %error, "failed to read the metadata log");
            failed(ErrorCode::OffsetOutOfRange, controller)
        }
    }
}

fn failed(code: ErrorCode, controller: &Controller) -> PartitionData {
    PartitionData {
        error_code: code.code(),
        high_watermark: -1,
        current_leader: leader(controller.leader()),
        aborted_transactions: None,
        records: Records::Bytes(bytes::Bytes::new()),
        ..PartitionData::default()
    }
}

fn leader(known: Option<(BrokerId, LeaderEpoch)>) -> LeaderIdAndEpoch {
    known.map_or_else(LeaderIdAndEpoch::default, |(id, epoch)| LeaderIdAndEpoch {
        leader_id: id.0,
        leader_epoch: epoch.0,
        ..LeaderIdAndEpoch::default()
    })
}

/// Returns the leader's address, which the observer may not have read from the log yet.
fn leader_endpoint(controller: &Controller, listener_name: &str) -> Option<NodeEndpoint> {
    let (leader, _) = controller.leader()?;
    let (host, port) = controller.address_on(leader, listener_name)?;
    Some(NodeEndpoint { node_id: leader.0, host: host.into(), port: port.into(), ..NodeEndpoint::default() })
}

fn refused(code: ErrorCode) -> FetchResponse {
    FetchResponse { error_code: code.code(), ..FetchResponse::default() }
}
