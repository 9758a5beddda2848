//! AlterShareGroupOffsets, version 0 (KIP-932): sets the start offsets of a share group that has no members.
//! The group need not exist yet.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use groups::replies;
use metadata::{MetadataImage, TopicImage};
use model::{ApiError, ErrorCode, Offset, Uuid};
use node::responses::entries::is_group_id_affordable;
use protocol::Str;
use protocol::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestTopic, AlterShareGroupOffsetsResponse,
    AlterShareGroupOffsetsResponsePartition, AlterShareGroupOffsetsResponseTopic,
};
use security::acl::ResourceType;

use crate::Context;
use crate::share_group_states::Outcomes;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

pub(super) async fn handle(
    context: Context,
    request: AlterShareGroupOffsetsRequest,
) -> AlterShareGroupOffsetsResponse {
    if !replies::serves_share_groups(&context) {
        return failed(ErrorCode::UnsupportedVersion.into());
    }
    if request.group_id.is_empty() {
        return failed(ErrorCode::InvalidGroupId.into());
    }
    if !is_group_id_affordable(
        &request.group_id,
        request.topics.iter().map(|topic| topic.partitions.len()).sum(),
    ) {
        return failed(ApiError::new(
            ErrorCode::InvalidRequest,
            "Too many partitions for a group id of this length.",
        ));
    }
    let image = context.node.image();
    let may = |topic: &Str| context.may(ResourceType::Topic, topic);
    let (topics, denied) = request.topics.into_iter().partition::<Vec<_>, _>(|topic| may(&topic.topic_name));
    let outcomes = match context.service.alter_start_offsets(request.group_id, offsets(&image, &topics)).await
    {
        Ok(outcomes) => outcomes,
        Err(error) => return failed(error),
    };
    let unknown = || {
        let message = "This server does not host this topic-partition.";
        Err(ApiError::new(ErrorCode::UnknownTopicOrPartition, message))
    };
    let refused = || Err(ErrorCode::TopicAuthorizationFailed.into());
    let done = topics.into_iter().map(|topic| {
        let topic_id = image.topic(&topic.topic_name).map_or_default(|known| known.id);
        answered(topic, topic_id, &outcomes, &unknown)
    });
    // An id would reveal that the topic exists.
    let denied = denied.into_iter().map(|topic| answered(topic, Uuid::ZERO, &Outcomes::new(), &refused));
    AlterShareGroupOffsetsResponse {
        responses: done.chain(denied).collect(),
        ..AlterShareGroupOffsetsResponse::default()
    }
}

/// Returns the requested offsets of the partitions that exist.
fn offsets(
    image: &MetadataImage,
    topics: &[AlterShareGroupOffsetsRequestTopic],
) -> BTreeMap<Uuid, BTreeMap<i32, Offset>> {
    let mut offsets: BTreeMap<Uuid, BTreeMap<i32, Offset>> = BTreeMap::new();
    for topic in topics {
        let Some(known) = image.topic(&topic.topic_name) else { continue };
        for partition in topic.partitions.iter().filter(|of| has_partition(known, of.partition_index)) {
            let topic_entry = offsets.entry(known.id).or_default();
            topic_entry.insert(partition.partition_index, Offset(partition.start_offset));
        }
    }
    offsets
}

fn has_partition(topic: &TopicImage, partition: i32) -> bool {
    usize::try_from(partition).is_ok_and(|partition| partition < topic.partitions.len())
}

fn answered(
    topic: AlterShareGroupOffsetsRequestTopic,
    topic_id: Uuid,
    outcomes: &Outcomes<()>,
    otherwise: &dyn Fn() -> Result<(), ApiError>,
) -> AlterShareGroupOffsetsResponseTopic {
    let partitions = topic.partitions.iter().map(|partition| {
        let outcome = outcomes.get(&(topic_id, partition.partition_index)).cloned().unwrap_or_else(otherwise);
        let (error_code, error_message) = match outcome {
            Ok(()) => (ErrorCode::None, None),
            Err(ApiError { code, message }) => (code, message.map(Str::from)),
        };
        AlterShareGroupOffsetsResponsePartition {
            partition_index: partition.partition_index,
            error_code: error_code.code(),
            error_message,
            ..AlterShareGroupOffsetsResponsePartition::default()
        }
    });
    AlterShareGroupOffsetsResponseTopic {
        partitions: partitions.collect(),
        topic_name: topic.topic_name,
        topic_id,
        ..AlterShareGroupOffsetsResponseTopic::default()
    }
}

fn failed(error: ApiError) -> AlterShareGroupOffsetsResponse {
    AlterShareGroupOffsetsResponse {
        error_code: error.code.code(),
        error_message: error.message.map(Str::from),
        ..AlterShareGroupOffsetsResponse::default()
    }
}
