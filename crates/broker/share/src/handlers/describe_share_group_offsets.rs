//! DescribeShareGroupOffsets, versions 0 and 1 (KIP-932): returns the start offsets of share groups in their
//! partitions.
//!
//! Version 1 (KIP-1226) adds the lag: the number of records whose delivery is not complete, and that the log still has. A partition
//! without state has start offset −1 and no error. On request, each partition also has the offset of its oldest unfinished job.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};

use coordinator::share::StateSummary;
use futures_util::{StreamExt, stream};
use groups::replies;
use model::{ErrorCode, Offset, TopicPartition, Uuid};
use node::responses::entries::{Repeats, is_group_id_affordable};
use protocol::messages::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsResponse, DescribeShareGroupOffsetsResponseGroup,
    DescribeShareGroupOffsetsResponsePartition, DescribeShareGroupOffsetsResponseTopic,
};
use protocol::{Str, UnknownTags, tags};
use security::acl::ResourceType;

use crate::Context;
use crate::positions::{first_unfinished, position};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=1;

const UNKNOWN: i64 = -1;
/// Number of a request's groups that are described concurrently.
const CONCURRENCY_MAX: usize = 16;

type Partitions = BTreeMap<Uuid, BTreeSet<i32>>;

pub(super) async fn handle(
    context: Context,
    mut request: DescribeShareGroupOffsetsRequest,
) -> DescribeShareGroupOffsetsResponse {
    // An entry without topics lists every partition of the group.
    let mut listed = Repeats::default();
    request.groups.retain(|group| group.topics.is_some() || listed.admit(group.group_id.clone()));
    let is_served = replies::serves_share_groups(&context);
    let wants_oldest = request.unknown_tags.has(tags::FIRST_UNFINISHED);
    let groups = request.groups.into_iter().map(|group| {
        let context = context.clone();
        async move {
            if !is_served {
                failed(group.group_id, ErrorCode::UnsupportedVersion)
            } else if context.may(ResourceType::Group, &group.group_id) {
                describe(&context, group, wants_oldest).await
            } else {
                failed(group.group_id, ErrorCode::GroupAuthorizationFailed)
            }
        }
    });
    let groups = stream::iter(groups).buffered(CONCURRENCY_MAX).collect().await;
    DescribeShareGroupOffsetsResponse { groups, ..DescribeShareGroupOffsetsResponse::default() }
}

async fn describe(
    context: &Context,
    group: DescribeShareGroupOffsetsRequestGroup,
    wants_oldest: bool,
) -> DescribeShareGroupOffsetsResponseGroup {
    let requested = group.topics.iter().flatten().map(|topic| topic.partitions.len()).sum();
    if !is_group_id_affordable(&group.group_id, requested) {
        return failed(group.group_id, ErrorCode::InvalidRequest);
    }
    let service = &context.service;
    let image = service.node.image();
    let mut topics = Vec::new();
    let partitions = match group.topics {
        None => match service.initialized_partitions(&group.group_id).await {
            Ok(mut partitions) => {
                partitions.retain(|topic_id, _| {
                    let topic = image.topic_by_id(*topic_id);
                    topic.is_some_and(|topic| context.may(ResourceType::Topic, &topic.name))
                });
                partitions
            }
            Err(error) => return failed(group.group_id, error),
        },
        Some(requested_topics) => {
            let mut partitions = Partitions::new();
            for topic in requested_topics {
                if !context.may(ResourceType::Topic, &topic.topic_name) {
                    topics.push(denied(topic.topic_name, topic.partitions));
                    continue;
                }
                match image.topic(&topic.topic_name) {
                    Some(known) => {
                        let exists = |partition: &i32| known.partition(*partition).is_some();
                        let (present, absent) = topic.partitions.into_iter().partition::<Vec<_>, _>(exists);
                        partitions.entry(known.id).or_default().extend(present);
                        if !absent.is_empty() {
                            topics.push(unknown(topic.topic_name, absent));
                        }
                    }
                    None => topics.push(unknown(topic.topic_name, topic.partitions)),
                }
            }
            partitions
        }
    };
    let summaries = service.share_state_summaries(&group.group_id, &partitions).await;
    let name = |topic_id| image.topic_by_id(topic_id).map(|topic| topic.name.clone());
    let with_lag = summaries.iter().filter(|(_, summary)| summary.as_ref().is_ok_and(has_lag));
    let with_lag = with_lag.filter_map(|((topic_id, partition), _)| {
        Some(TopicPartition { topic: name(*topic_id)?, partition: *partition })
    });
    let logs = service.node.end_offsets.ranges(with_lag.collect()).await;
    let mut described: BTreeMap<Uuid, DescribeShareGroupOffsetsResponseTopic> = BTreeMap::new();
    for ((topic_id, partition), summary) in summaries {
        // Skip deleted topics.
        let Some(topic) = name(topic_id) else { continue };
        let topic_entry =
            described.entry(topic_id).or_insert_with(|| DescribeShareGroupOffsetsResponseTopic {
                topic_name: Str::from(&*topic),
                topic_id,
                ..DescribeShareGroupOffsetsResponseTopic::default()
            });
        let log = logs.get(&TopicPartition { topic, partition }).cloned();
        topic_entry.partitions.push(described_partition(partition, summary.ok(), log, wants_oldest));
    }
    let topics = described.into_values().chain(topics).collect();
    DescribeShareGroupOffsetsResponseGroup {
        group_id: group.group_id,
        topics,
        ..DescribeShareGroupOffsetsResponseGroup::default()
    }
}

fn has_lag(summary: &StateSummary) -> bool {
    summary.start_offset.is_some() && summary.delivery_complete_count >= 0
}

fn described_partition(
    partition_index: i32,
    summary: Option<StateSummary>,
    log: Option<Result<Range<Offset>, ErrorCode>>,
    wants_oldest: bool,
) -> DescribeShareGroupOffsetsResponsePartition {
    let start_offset = summary.and_then(|summary| summary.start_offset);
    let oldest = summary.as_ref().and_then(first_unfinished).filter(|_| wants_oldest);
    let described = DescribeShareGroupOffsetsResponsePartition {
        partition_index,
        start_offset: start_offset.map_or(UNKNOWN, |offset| offset.0),
        leader_epoch: summary.map_or(0, |summary| summary.leader_epoch.0),
        lag: UNKNOWN,
        unknown_tags: oldest.map_or_default(|offset| UnknownTags::of(tags::FIRST_UNFINISHED, &offset)),
        ..DescribeShareGroupOffsetsResponsePartition::default()
    };
    let (Some(position), Some(log)) = (summary.as_ref().and_then(position), log) else { return described };
    match log {
        Ok(log) => {
            let lag = (log.end.0 - position.max(log.start).0).max(0);
            DescribeShareGroupOffsetsResponsePartition { lag, ..described }
        }
        Err(error) => DescribeShareGroupOffsetsResponsePartition {
            partition_index,
            error_code: error.code(),
            ..DescribeShareGroupOffsetsResponsePartition::default()
        },
    }
}

fn denied(topic_name: Str, partitions: Vec<i32>) -> DescribeShareGroupOffsetsResponseTopic {
    let mut topic = unknown(topic_name, partitions);
    topic.partitions.iter_mut().for_each(|of| of.error_code = ErrorCode::TopicAuthorizationFailed.code());
    topic
}

fn unknown(topic_name: Str, partitions: Vec<i32>) -> DescribeShareGroupOffsetsResponseTopic {
    let partitions =
        partitions.into_iter().map(|partition| described_partition(partition, None, None, false));
    DescribeShareGroupOffsetsResponseTopic {
        topic_name,
        partitions: partitions.collect(),
        ..DescribeShareGroupOffsetsResponseTopic::default()
    }
}

fn failed(group_id: Str, error: ErrorCode) -> DescribeShareGroupOffsetsResponseGroup {
    DescribeShareGroupOffsetsResponseGroup {
        group_id,
        error_code: error.code(),
        ..DescribeShareGroupOffsetsResponseGroup::default()
    }
}
