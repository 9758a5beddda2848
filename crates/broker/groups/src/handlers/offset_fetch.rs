//! OffsetFetch, versions 1 to 10.
//!
//! - Version 2: a null topic list requests all of the group's offsets; a group-level error.
//! - Version 5 (KIP-320): leader epochs.
//! - Version 7 (KIP-447): the client can require stable offsets, and so wait for open transactions.
//! - Version 8 (KIP-709): multiple groups.
//! - Version 9 (KIP-848): the member id and epoch.
//! - Version 10 (KIP-848): topic ids.
//!
//! A nonexistent topic has no offset, which is not an error. An unknown topic id is an error, and comes last
//! in the response. An offset is shown only while the topic with its id is live: that of a deleted topic is kept
//! for an undelete. An empty group id is valid.

mod versions;

use std::collections::HashMap;
use std::ops::RangeInclusive;

use coordinator::group::{FetchOffsets, FetchedOffset, GroupRequest, GroupResponse};
use coordinator::runtime::Submitted;
use metadata::MetadataImage;
use model::{ErrorCode, LeaderEpoch, Offset, Uuid};
use network::connection::Reply;
use node::responses::entries::{Repeats, truncate_topic_name};
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics, OffsetFetchResponseGroup,
    OffsetFetchResponsePartitions, OffsetFetchResponseTopics,
};
use protocol::{Decoder, Str};
use security::acl::ResourceType;

use crate::Context;
use crate::replies::{self, Outcome};

pub(super) const VERSIONS: RangeInclusive<i16> = 1..=10;
const TOPIC_IDS_SINCE: i16 = 10;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: OffsetFetchRequest = context.decode(input)?;
    let (version, image) = (context.api_version, context.node.image());
    let requires_stable = request.require_stable;
    let requested = limit_repeats(versions::groups(version, request)).into_iter();
    let requested: Vec<GroupQuery> =
        requested.map(|group| GroupQuery::new(&context, group, &image)).collect();
    let submit = |requested: &GroupQuery| {
        if !context.may(ResourceType::Group, &requested.group_id) {
            return Submitted::Done(Err(ErrorCode::GroupAuthorizationFailed));
        }
        let fetch = FetchOffsets {
            group_id: requested.group_id.clone(),
            member: requested.member.clone(),
            partitions: requested.partitions(),
            requires_stable,
        };
        context.service.coordinator.submit(&requested.group_id, GroupRequest::FetchOffsets(fetch))
    };
    let submitted = requested.iter().map(submit).collect();
    let client = context.clone();
    Ok(replies::answer_all(context, submitted, move |outcomes| {
        let groups = requested.into_iter().zip(outcomes);
        let answers = groups.map(|(requested, outcome)| requested.answer(outcome, &client, &image));
        versions::response(version, answers.collect())
    }))
}

/// Drops the partitions, and the entries for a whole group, that the request repeats too often. A committed offset has up to
/// `offset.metadata.max.bytes` of metadata, which each repetition would copy.
fn limit_repeats(mut groups: Vec<OffsetFetchRequestGroup>) -> Vec<OffsetFetchRequestGroup> {
    let mut whole_groups = Repeats::default();
    let mut seen: HashMap<Str, HashMap<(Str, Uuid), Repeats<i32>>> = HashMap::new();
    groups.retain_mut(|group| {
        let Some(topics) = &mut group.topics else { return whole_groups.admit(group.group_id.clone()) };
        let seen = seen.entry(group.group_id.clone()).or_default();
        for topic in topics {
            let seen = seen.entry((topic.name.clone(), topic.topic_id)).or_default();
            seen.retain(&mut topic.partition_indexes);
        }
        true
    });
    groups
}

/// The request for one group.
struct GroupQuery {
    group_id: Str,
    member: Option<(Str, i32)>,
    /// `None` means all topics. Names are filled in for topics requested by id.
    topics: Option<Vec<OffsetFetchRequestTopics>>,
    /// Topics with an unknown id, or that the client is not authorized for.
    refused: Vec<(OffsetFetchRequestTopics, ErrorCode)>,
}

impl GroupQuery {
    fn new(context: &Context, group: OffsetFetchRequestGroup, image: &MetadataImage) -> Self {
        let (has_ids, epoch) = (context.api_version >= TOPIC_IDS_SINCE, group.member_epoch);
        let mut refused = Vec::new();
        let topics = group.topics.map(|topics| {
            let named = topics.into_iter().filter_map(|mut topic| {
                if has_ids {
                    match image.topic_by_id(topic.topic_id) {
                        Some(found) => topic.name = Str::from(&*found.name),
                        None => {
                            refused.push((topic, ErrorCode::UnknownTopicId));
                            return None;
                        }
                    }
                }
                if !context.may(ResourceType::Topic, &topic.name) {
                    refused.push((topic, ErrorCode::TopicAuthorizationFailed));
                    return None;
                }
                Some(topic)
            });
            named.collect()
        });
        let member = group.member_id.map(|id| (id, epoch));
        Self { group_id: group.group_id, member, topics, refused }
    }

    fn partitions(&self) -> Option<Vec<(Str, i32)>> {
        let mut partitions = Vec::new();
        for topic in self.topics.as_ref()? {
            let name = Str::from(truncate_topic_name(&topic.name));
            partitions.extend(topic.partition_indexes.iter().map(|index| (name.clone(), *index)));
        }
        Some(partitions)
    }

    fn answer(self, outcome: Outcome, client: &Context, image: &MetadataImage) -> OffsetFetchResponseGroup {
        let fetched = match outcome {
            Ok(GroupResponse::FetchOffsets(fetched)) => fetched,
            Ok(other) => Err(replies::unexpected(&other)),
            Err(error) => Err(error),
        };
        let (topics, error) = match (fetched, &self.topics) {
            (Err(error), _) => return self.failed(error),
            (Ok(fetched), Some(requested)) => (in_request_order(requested, fetched, image), ErrorCode::None),
            (Ok(fetched), None) => {
                let mut topics = by_topic(fetched, image);
                topics.retain(|topic| client.may(ResourceType::Topic, &topic.name));
                (topics, ErrorCode::None)
            }
        };
        let refused = self.refused.iter().map(|(topic, error)| refused(topic, *error));
        OffsetFetchResponseGroup {
            group_id: self.group_id,
            topics: topics.into_iter().chain(refused).collect(),
            error_code: error.code(),
            ..OffsetFetchResponseGroup::default()
        }
    }

    /// Builds the result for a group error. It is also set on each requested partition, where the oldest
    /// version expects it.
    fn failed(self, error: ErrorCode) -> OffsetFetchResponseGroup {
        let topics = self.topics.iter().flatten().chain(self.refused.iter().map(|(topic, _)| topic));
        OffsetFetchResponseGroup {
            group_id: self.group_id,
            topics: topics.map(|topic| refused(topic, error)).collect(),
            error_code: error.code(),
            ..OffsetFetchResponseGroup::default()
        }
    }
}

/// Groups the offsets by the request's topics. The coordinator returns them in request order.
fn in_request_order(
    requested: &[OffsetFetchRequestTopics],
    fetched: Vec<FetchedOffset>,
    image: &MetadataImage,
) -> Vec<OffsetFetchResponseTopics> {
    let mut fetched = fetched.into_iter();
    let topics = requested.iter().map(|topic| OffsetFetchResponseTopics {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions: fetched
            .by_ref()
            .take(topic.partition_indexes.len())
            .map(|offset| {
                partition(if live_topic_id(&offset, image).is_some() { offset } else { none(offset) })
            })
            .collect(),
        ..OffsetFetchResponseTopics::default()
    });
    topics.collect()
}

/// Returns the id of the offset's topic, or `None` if that topic is deleted. An offset that an old Kafka release stored has no id.
fn live_topic_id(fetched: &FetchedOffset, image: &MetadataImage) -> Option<Uuid> {
    let id = image.topic(&fetched.topic)?.id;
    (fetched.topic_id.is_zero() || fetched.topic_id == id).then_some(id)
}

/// Returns the result for a partition without a committed offset.
fn none(fetched: FetchedOffset) -> FetchedOffset {
    FetchedOffset {
        offset: Offset::NONE,
        leader_epoch: LeaderEpoch::NONE,
        metadata: Str::default(),
        ..fetched
    }
}

/// Groups all of a group's offsets, which arrive sorted by topic. Deleted topics are omitted, or Kafka's tools would fail.
fn by_topic(fetched: Vec<FetchedOffset>, image: &MetadataImage) -> Vec<OffsetFetchResponseTopics> {
    let mut topics: Vec<OffsetFetchResponseTopics> = Vec::new();
    for offset in fetched {
        let Some(topic_id) = live_topic_id(&offset, image) else { continue };
        if topics.last().is_none_or(|topic| topic.name != offset.topic) {
            topics.push(OffsetFetchResponseTopics {
                name: offset.topic.clone(),
                topic_id,
                ..OffsetFetchResponseTopics::default()
            });
        }
        if let Some(topic) = topics.last_mut() {
            topic.partitions.push(partition(offset));
        }
    }
    topics
}

fn partition(fetched: FetchedOffset) -> OffsetFetchResponsePartitions {
    OffsetFetchResponsePartitions {
        partition_index: fetched.partition,
        committed_offset: fetched.offset.0,
        committed_leader_epoch: fetched.leader_epoch.0,
        metadata: Some(fetched.metadata),
        error_code: fetched.error.code(),
        ..OffsetFetchResponsePartitions::default()
    }
}

fn refused(topic: &OffsetFetchRequestTopics, error: ErrorCode) -> OffsetFetchResponseTopics {
    let partitions = topic.partition_indexes.iter().map(|index| OffsetFetchResponsePartitions {
        partition_index: *index,
        committed_offset: -1,
        committed_leader_epoch: -1,
        error_code: error.code(),
        ..OffsetFetchResponsePartitions::default()
    });
    OffsetFetchResponseTopics {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions: partitions.collect(),
        ..OffsetFetchResponseTopics::default()
    }
}

#[cfg(test)]
mod tests {
    use protocol::records::metadata::topic_record::TopicRecord;

    use super::*;

    #[test]
    fn an_offset_is_shown_only_for_the_live_topic_of_its_id() {
        let (mut image, live) = (MetadataImage::default(), Uuid::from_u128(1));
        image
            .apply(
                &[TopicRecord { name: "orders".into(), topic_id: live, ..Default::default() }.into()],
                Offset(0),
            )
            .unwrap();
        let shown = |name: &str, topic_id| {
            let topic = OffsetFetchRequestTopics {
                name: name.into(),
                partition_indexes: vec![0],
                ..Default::default()
            };
            let fetched = || {
                vec![FetchedOffset {
                    topic: name.into(),
                    topic_id,
                    partition: 0,
                    offset: Offset(7),
                    leader_epoch: LeaderEpoch(3),
                    metadata: "x".into(),
                    error: ErrorCode::None,
                }]
            };
            let partition = in_request_order(&[topic], fetched(), &image).remove(0).partitions.remove(0);
            let listed = by_topic(fetched(), &image).len();
            (
                partition.committed_offset,
                partition.committed_leader_epoch,
                partition.metadata.unwrap().len(),
                listed,
            )
        };
        assert_eq!(shown("orders", live), (7, 3, 1, 1));
        assert_eq!(shown("orders", Uuid::ZERO), (7, 3, 1, 1), "stored by Kafka");
        assert_eq!(shown("orders", Uuid::from_u128(2)), (-1, -1, 0, 0), "recreated");
        assert_eq!(shown("retired", Uuid::from_u128(2)), (-1, -1, 0, 0), "deleted");
    }
}
