//! AssignReplicasToDirs, version 0 (KIP-858): a broker reports the log directories of its replicas. Served on
//! controller listeners.

use std::ops::RangeInclusive;

use controller::DirectoryAssignment;
use model::{ApiError, BrokerEpoch, BrokerId, ErrorCode};
use network::connection::Reply;
use node::context::RequestContext;
use protocol::Decoder;
use protocol::messages::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, RequestDirectoryData, RequestTopicData,
    ResponseDirectoryData, ResponsePartitionData, ResponseTopicData,
};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

pub(super) fn handle(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, assign)
}

async fn assign(
    context: RequestContext,
    request: AssignReplicasToDirsRequest,
) -> AssignReplicasToDirsResponse {
    let node = (BrokerId(request.broker_id), BrokerEpoch(request.broker_epoch));
    let assigned = match check_epoch(&context, node) {
        Ok(()) => {
            let assignments: Vec<DirectoryAssignment> =
                request.directories.iter().flat_map(assignments).collect();
            context.node.controller.assign_replicas_to_dirs(node.0, &assignments).await
        }
        Err(error) => Err(error),
    };
    match assigned {
        Ok(()) => AssignReplicasToDirsResponse {
            directories: request.directories.iter().map(|directory| known(&context, directory)).collect(),
            ..AssignReplicasToDirsResponse::default()
        },
        Err(error) => AssignReplicasToDirsResponse { error_code: error.code.code(), ..Default::default() },
    }
}

fn check_epoch(context: &RequestContext, (id, epoch): (BrokerId, BrokerEpoch)) -> Result<(), ApiError> {
    let image = context.node.controller.image();
    let is_current = image.broker(id).is_some_and(|broker| broker.epoch == epoch);
    if is_current { Ok(()) } else { Err(ErrorCode::StaleBrokerEpoch.into()) }
}

fn assignments(directory: &RequestDirectoryData) -> Vec<DirectoryAssignment> {
    let for_topic = |topic: &RequestTopicData| {
        let topic_id = topic.topic_id;
        let partitions = topic.partitions.iter().map(move |partition| DirectoryAssignment {
            topic_id,
            partition: partition.partition_index,
            directory: directory.id,
        });
        partitions.collect::<Vec<_>>()
    };
    directory.topics.iter().flat_map(for_topic).collect()
}

/// Builds a directory's results, according to which partitions the controller currently knows.
fn known(context: &RequestContext, directory: &RequestDirectoryData) -> ResponseDirectoryData {
    let image = context.node.controller.image();
    let topics = directory.topics.iter().map(|requested| {
        let topic = image.topic_by_id(requested.topic_id);
        let partitions = requested.partitions.iter().map(|partition| {
            let exists = topic.is_some_and(|topic| topic.partition(partition.partition_index).is_some());
            let error = match (topic, exists) {
                (_, true) => ErrorCode::None,
                (Some(_), false) => ErrorCode::UnknownTopicOrPartition,
                (None, false) => ErrorCode::UnknownTopicId,
            };
            ResponsePartitionData {
                partition_index: partition.partition_index,
                error_code: error.code(),
                ..ResponsePartitionData::default()
            }
        });
        ResponseTopicData {
            topic_id: requested.topic_id,
            partitions: partitions.collect(),
            ..ResponseTopicData::default()
        }
    });
    ResponseDirectoryData { id: directory.id, topics: topics.collect(), ..ResponseDirectoryData::default() }
}
