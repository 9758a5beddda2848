//! The consumer payloads embedded in the classic protocol: a version, followed by a subscription or an
//! assignment.

use std::sync::Arc;

use bytes::Bytes;
use metadata::MetadataImage;
use protocol::records::data::consumer_protocol_assignment::{ConsumerProtocolAssignment, TopicPartition};
use protocol::records::data::consumer_protocol_subscription::ConsumerProtocolSubscription;
use protocol::{Decoder, Encoder, Message, Str, UnknownTags};

use crate::group::assignor::Partitions;
use crate::group::consumer::member::Subscription;
use crate::group::modern::Owned;

const NEWEST_VERSION: i16 = 3;

/// A classic consumer's subscription and owned partitions.
#[derive(Debug, Default, PartialEq)]
pub(in crate::group) struct Subscribed {
    pub(in crate::group) subscription: Subscription,
    pub(in crate::group) rack_id: Option<Arc<str>>,
    pub(in crate::group) owned: Partitions,
}

/// Parses a subscription. Returns `None` if the bytes are not consumer metadata.
pub(in crate::group) fn subscription(metadata: &Bytes, image: &MetadataImage) -> Option<Subscribed> {
    let value: ConsumerProtocolSubscription = read(metadata)?;
    let mut owned = Partitions::new();
    for topic in &value.owned_partitions {
        if let Some(found) = image.topic(&topic.topic) {
            owned.entry(found.id).or_default().extend(&topic.partitions);
        }
    }
    let rack_id = value.rack_id.filter(|rack_id| !rack_id.is_empty());
    Some(Subscribed {
        subscription: Subscription {
            topics: value.topics.iter().map(|topic| Arc::from(&**topic)).collect(),
            pattern: None,
        },
        rack_id: rack_id.map(|rack_id| Arc::from(&*rack_id)),
        owned,
    })
}

/// The assignment that a leader gave a classic consumer.
#[derive(Debug, Default, PartialEq)]
pub(in crate::group) struct Assigned {
    pub(in crate::group) partitions: Partitions,
    /// Whether the assignment also carries data for a client-side assignor.
    pub(in crate::group) has_user_data: bool,
}

/// Parses an assignment. Returns `None` if the bytes are not a consumer assignment.
pub(in crate::group) fn assignment(assignment: &Bytes, image: &MetadataImage) -> Option<Assigned> {
    if assignment.is_empty() {
        // The member has joined but has no assignment yet.
        return Some(Assigned::default());
    }
    let value: ConsumerProtocolAssignment = read(assignment)?;
    let mut partitions = Partitions::new();
    for topic in value.assigned_partitions {
        if let Some(found) = image.topic(&topic.topic) {
            partitions.entry(found.id).or_default().extend(topic.partitions);
        }
    }
    partitions.retain(|_, partitions| !partitions.is_empty());
    Some(Assigned { partitions, has_user_data: value.user_data.is_some_and(|data| !data.is_empty()) })
}

/// Encodes an assignment in the version of the member's own `metadata`. Deleted topics are omitted.
pub(in crate::group) fn encode_assignment(owned: &Owned, metadata: &Bytes, image: &MetadataImage) -> Bytes {
    let version = version(metadata).unwrap_or(0).clamp(0, NEWEST_VERSION);
    let topics = owned.topics().filter_map(|(topic_id, partitions)| {
        Some(TopicPartition {
            topic: Str::from(&*image.topic_by_id(topic_id)?.name),
            partitions: partitions.keys().copied().collect(),
            unknown_tags: UnknownTags::default(),
        })
    });
    let value = ConsumerProtocolAssignment {
        assigned_partitions: topics.collect(),
        user_data: None,
        unknown_tags: UnknownTags::default(),
    };
    let mut out = Encoder::default();
    out.put(&version.to_be_bytes());
    if let Err(error) = value.write(&mut out, version) {
        unreachable!("failed to encode an assignment: {error}");
    }
    out.into_bytes()
}

fn version(bytes: &Bytes) -> Option<i16> {
    Some(i16::from_be_bytes(*bytes.first_chunk()?))
}

/// Decodes a versioned payload. Newer versions only append fields, so they are read as the newest known one.
pub(in crate::group) fn read<M: Message>(bytes: &Bytes) -> Option<M> {
    let version = version(bytes).filter(|version| *version >= 0)?;
    let mut input = Decoder::new(bytes.slice(size_of::<i16>()..));
    M::read(&mut input, version.min(NEWEST_VERSION)).ok()
}
