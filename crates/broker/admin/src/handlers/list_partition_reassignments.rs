//! ListPartitionReassignments, version 0 (KIP-455): lists the reassignments in progress.

use std::collections::HashSet;
use std::ops::RangeInclusive;

use indexmap::IndexMap;
use metadata::{PartitionImage, TopicImage};
use model::BrokerId;
use node::context::RequestContext;
use protocol::Str;
use protocol::messages::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse, OngoingPartitionReassignment,
    OngoingTopicReassignment,
};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

pub(super) fn handle(
    context: &RequestContext,
    request: ListPartitionReassignmentsRequest,
) -> ListPartitionReassignmentsResponse {
    let image = context.node.image();
    let topics: Vec<OngoingTopicReassignment> = match request.topics {
        None => image.topics().filter_map(|topic| ongoing(topic, |_| true)).collect(),
        Some(topics) => {
            let mut requested: IndexMap<Str, HashSet<i32>> = IndexMap::new();
            for topic in topics {
                requested.entry(topic.name).or_default().extend(topic.partition_indexes);
            }
            let ongoing = |(name, indexes): (&Str, &HashSet<i32>)| {
                ongoing(image.topic(name)?, |index| indexes.contains(&index))
            };
            requested.iter().filter_map(ongoing).collect()
        }
    };
    ListPartitionReassignmentsResponse {
        error_message: None,
        topics,
        ..ListPartitionReassignmentsResponse::default()
    }
}

fn ongoing(topic: &TopicImage, is_requested: impl Fn(i32) -> bool) -> Option<OngoingTopicReassignment> {
    let partitions: Vec<_> = (0..)
        .zip(&topic.partitions)
        .filter(|(index, _)| is_requested(*index))
        .filter(|(_, partition)| partition.is_moving())
        .map(|(index, partition)| describe(index, partition))
        .collect();
    let name = Str::from(&*topic.name);
    (!partitions.is_empty()).then(|| OngoingTopicReassignment {
        name,
        partitions,
        ..OngoingTopicReassignment::default()
    })
}

fn describe(partition_index: i32, partition: &PartitionImage) -> OngoingPartitionReassignment {
    let ids = |ids: &[BrokerId]| ids.iter().map(|id| id.0).collect();
    OngoingPartitionReassignment {
        partition_index,
        replicas: ids(&partition.replicas),
        adding_replicas: ids(&partition.adding),
        removing_replicas: ids(&partition.removing),
        ..OngoingPartitionReassignment::default()
    }
}
