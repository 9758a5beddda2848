//! The records of a consumer group, in Kafka 4.4's format. Each record is one change to the group; `None` is
//! a tombstone.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use model::{Millis, Uuid};
use protocol::UnknownTags;
use protocol::records::group::consumer_group_current_member_assignment as current;
use protocol::records::group::consumer_group_member_metadata as metadata;
use protocol::records::group::consumer_group_metadata::ConsumerGroupMetadataValue;
use protocol::records::group::consumer_group_regular_expression::ConsumerGroupRegularExpressionValue;
use protocol::records::group::consumer_group_target_assignment_member as target;
use protocol::records::group::consumer_group_target_assignment_metadata::ConsumerGroupTargetAssignmentMetadataValue as TargetEpochValue;

use super::member::{ClassicMember, Current, MemberInfo, MemberState, Subscription};
use super::pattern::Matched;
use crate::group::assignor::Partitions;
use crate::group::modern::record::{record_types, shared, text};
use crate::group::modern::{GroupEpoch, Owned};

record_types! {
    keyed by group {
        3 => Epoch(GroupEpoch): epoch, epoch_value;
        6 => TargetEpoch((i32, Millis)): target_epoch, target_epoch_value;
    }
    keyed by member {
        5 => Member(MemberInfo): info, info_value;
        7 => Target(Arc<Partitions>): target, target_value;
        8 => Current(Current): current, current_value;
        // A regular expression takes the place of the member id.
        16 => Pattern(Arc<Matched>): matched, matched_value;
    }
}

fn epoch(value: &ConsumerGroupMetadataValue) -> GroupEpoch {
    GroupEpoch { epoch: value.epoch, metadata_hash: value.metadata_hash }
}

fn epoch_value(&GroupEpoch { epoch, metadata_hash }: &GroupEpoch) -> ConsumerGroupMetadataValue {
    ConsumerGroupMetadataValue { epoch, metadata_hash, unknown_tags: UnknownTags::default() }
}

fn target_epoch(value: &TargetEpochValue) -> (i32, Millis) {
    (value.assignment_epoch, Millis(value.assignment_timestamp))
}

fn target_epoch_value(&(assignment_epoch, computed_at): &(i32, Millis)) -> TargetEpochValue {
    TargetEpochValue { assignment_epoch, assignment_timestamp: computed_at.0, ..Default::default() }
}

fn info(value: &metadata::ConsumerGroupMemberMetadataValue) -> MemberInfo {
    let classic = value.classic_member_metadata.as_ref().map(|classic| {
        let protocols = classic.supported_protocols.iter();
        let protocols =
            protocols.map(|protocol| (shared(&protocol.name), Bytes::copy_from_slice(&protocol.metadata)));
        Arc::new(ClassicMember {
            session_timeout_ms: classic.session_timeout_ms,
            protocols: protocols.collect(),
        })
    });
    let pattern = value.subscribed_topic_regex.as_ref().filter(|pattern| !pattern.is_empty()).map(shared);
    MemberInfo {
        instance_id: value.instance_id.as_ref().map(shared),
        rack_id: value.rack_id.as_ref().map(shared),
        client_id: shared(&value.client_id),
        client_host: shared(&value.client_host),
        subscription: Arc::new(Subscription {
            topics: value.subscribed_topic_names.iter().map(shared).collect(),
            pattern,
        }),
        rebalance_timeout_ms: value.rebalance_timeout_ms,
        server_assignor: value.server_assignor.as_ref().map(shared),
        classic: classic.filter(|classic| !classic.protocols.is_empty()),
    }
}

fn info_value(info: &MemberInfo) -> metadata::ConsumerGroupMemberMetadataValue {
    let classic = info.classic.as_ref().map(|classic| {
        let protocols = classic.protocols.iter().map(|(name, metadata)| metadata::ClassicProtocol {
            name: text(name),
            metadata: metadata.clone(),
            unknown_tags: UnknownTags::default(),
        });
        Box::new(metadata::ClassicMemberMetadata {
            session_timeout_ms: classic.session_timeout_ms,
            supported_protocols: protocols.collect(),
            unknown_tags: UnknownTags::default(),
        })
    });
    metadata::ConsumerGroupMemberMetadataValue {
        instance_id: info.instance_id.as_ref().map(text),
        rack_id: info.rack_id.as_ref().map(text),
        client_id: text(&info.client_id),
        client_host: text(&info.client_host),
        subscribed_topic_names: info.subscription.topics.iter().map(text).collect(),
        subscribed_topic_regex: Some(info.subscription.pattern.as_ref().map_or_default(text)),
        rebalance_timeout_ms: info.rebalance_timeout_ms,
        server_assignor: info.server_assignor.as_ref().map(text),
        classic_member_metadata: classic,
        unknown_tags: UnknownTags::default(),
    }
}

fn target(value: &target::ConsumerGroupTargetAssignmentMemberValue) -> Arc<Partitions> {
    let topics = value.topic_partitions.iter().filter(|topic| !topic.partitions.is_empty());
    Arc::new(topics.map(|topic| (topic.topic_id, topic.partitions.iter().copied().collect())).collect())
}

fn target_value(partitions: &Partitions) -> target::ConsumerGroupTargetAssignmentMemberValue {
    let topic = |(topic_id, partitions): (&Uuid, &BTreeSet<i32>)| target::TopicPartition {
        topic_id: *topic_id,
        partitions: partitions.iter().copied().collect(),
        unknown_tags: UnknownTags::default(),
    };
    target::ConsumerGroupTargetAssignmentMemberValue {
        topic_partitions: partitions.iter().map(topic).collect(),
        unknown_tags: UnknownTags::default(),
    }
}

fn current(value: &current::ConsumerGroupCurrentMemberAssignmentValue) -> Current {
    let owned = |topics: &[current::TopicPartitions]| {
        let mut owned = Owned::default();
        for topic in topics {
            let epochs = topic.assignment_epochs.as_deref().unwrap_or_default();
            for (idx, partition) in topic.partitions.iter().enumerate() {
                // Records from before 4.3 have no assignment epochs. The member's epoch is the safe default.
                let epoch = epochs.get(idx).copied().unwrap_or(value.member_epoch);
                owned.insert(topic.topic_id, *partition, epoch);
            }
        }
        owned
    };
    Current {
        epoch: value.member_epoch,
        previous_epoch: value.previous_member_epoch,
        state: MemberState::from_code(value.state),
        assigned: owned(&value.assigned_partitions),
        revoking: owned(&value.partitions_pending_revocation),
    }
}

fn current_value(current: &Current) -> current::ConsumerGroupCurrentMemberAssignmentValue {
    let topics = |owned: &Owned| {
        let topics = owned.topics().map(|(topic_id, partitions)| current::TopicPartitions {
            topic_id,
            partitions: partitions.keys().copied().collect(),
            assignment_epochs: Some(partitions.values().copied().collect()),
            unknown_tags: UnknownTags::default(),
        });
        topics.collect()
    };
    current::ConsumerGroupCurrentMemberAssignmentValue {
        member_epoch: current.epoch,
        previous_member_epoch: current.previous_epoch,
        state: current.state.code(),
        assigned_partitions: topics(&current.assigned),
        partitions_pending_revocation: topics(&current.revoking),
        unknown_tags: UnknownTags::default(),
    }
}

fn matched(value: &ConsumerGroupRegularExpressionValue) -> Arc<Matched> {
    let topics = value.topics.iter().map(shared).collect();
    Arc::new(Matched { topics, version: value.version, matched_at: Millis(value.timestamp) })
}

fn matched_value(matched: &Matched) -> ConsumerGroupRegularExpressionValue {
    ConsumerGroupRegularExpressionValue {
        topics: matched.topics.iter().map(text).collect(),
        version: matched.version,
        timestamp: matched.matched_at.0,
        unknown_tags: UnknownTags::default(),
    }
}
