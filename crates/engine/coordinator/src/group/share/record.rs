//! The records of a share group, in Kafka 4.4's format. Each record is one change to the group; `None` is a
//! tombstone.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{Millis, Uuid};
use protocol::UnknownTags;
use protocol::records::group::share_group_current_member_assignment as current;
use protocol::records::group::share_group_member_metadata as metadata;
use protocol::records::group::share_group_metadata::ShareGroupMetadataValue;
use protocol::records::group::share_group_state_partition_metadata as states;
use protocol::records::group::share_group_target_assignment_member as target;
use protocol::records::group::share_group_target_assignment_metadata::ShareGroupTargetAssignmentMetadataValue as TargetEpochValue;

use super::member::{Current, MemberInfo};
use super::states::{States, TopicStates, Topics};
use crate::group::assignor::Partitions;
use crate::group::modern::GroupEpoch;
use crate::group::modern::record::{record_types, shared, text};

/// Kafka's `MemberState.STABLE`, the only state of a share group member.
const STABLE: i8 = 0;

record_types! {
    keyed by group {
        11 => Epoch(GroupEpoch): epoch, epoch_value;
        12 => TargetEpoch((i32, Millis)): target_epoch, target_epoch_value;
        15 => States(Arc<States>): states, states_value;
    }
    keyed by member {
        10 => Member(MemberInfo): info, info_value;
        13 => Target(Arc<Partitions>): target, target_value;
        14 => Current(Current): current, current_value;
    }
}

fn epoch(value: &ShareGroupMetadataValue) -> GroupEpoch {
    GroupEpoch { epoch: value.epoch, metadata_hash: value.metadata_hash }
}

fn epoch_value(&GroupEpoch { epoch, metadata_hash }: &GroupEpoch) -> ShareGroupMetadataValue {
    ShareGroupMetadataValue { epoch, metadata_hash, unknown_tags: UnknownTags::default() }
}

fn target_epoch(value: &TargetEpochValue) -> (i32, Millis) {
    (value.assignment_epoch, Millis(value.assignment_timestamp))
}

fn target_epoch_value(&(assignment_epoch, computed_at): &(i32, Millis)) -> TargetEpochValue {
    TargetEpochValue { assignment_epoch, assignment_timestamp: computed_at.0, ..Default::default() }
}

fn info(value: &metadata::ShareGroupMemberMetadataValue) -> MemberInfo {
    MemberInfo {
        rack_id: value.rack_id.as_ref().map(shared),
        client_id: shared(&value.client_id),
        client_host: shared(&value.client_host),
        topics: Arc::new(value.subscribed_topic_names.iter().map(shared).collect()),
    }
}

fn info_value(info: &MemberInfo) -> metadata::ShareGroupMemberMetadataValue {
    metadata::ShareGroupMemberMetadataValue {
        rack_id: info.rack_id.as_ref().map(text),
        client_id: text(&info.client_id),
        client_host: text(&info.client_host),
        subscribed_topic_names: info.topics.iter().map(text).collect(),
        unknown_tags: UnknownTags::default(),
    }
}

fn partitions<'a>(topics: impl Iterator<Item = (Uuid, &'a Vec<i32>)>) -> Arc<Partitions> {
    let topics = topics.filter(|(_, partitions)| !partitions.is_empty());
    Arc::new(topics.map(|(topic_id, partitions)| (topic_id, partitions.iter().copied().collect())).collect())
}

fn target(value: &target::ShareGroupTargetAssignmentMemberValue) -> Arc<Partitions> {
    partitions(value.topic_partitions.iter().map(|topic| (topic.topic_id, &topic.partitions)))
}

fn target_value(partitions: &Partitions) -> target::ShareGroupTargetAssignmentMemberValue {
    let topic = |(topic_id, partitions): (&Uuid, &BTreeSet<i32>)| target::TopicPartition {
        topic_id: *topic_id,
        partitions: partitions.iter().copied().collect(),
        unknown_tags: UnknownTags::default(),
    };
    target::ShareGroupTargetAssignmentMemberValue {
        topic_partitions: partitions.iter().map(topic).collect(),
        unknown_tags: UnknownTags::default(),
    }
}

fn current(value: &current::ShareGroupCurrentMemberAssignmentValue) -> Current {
    Current {
        epoch: value.member_epoch,
        previous_epoch: value.previous_member_epoch,
        assigned: partitions(
            value.assigned_partitions.iter().map(|topic| (topic.topic_id, &topic.partitions)),
        ),
    }
}

fn current_value(current: &Current) -> current::ShareGroupCurrentMemberAssignmentValue {
    let topic = |(topic_id, partitions): (&Uuid, &BTreeSet<i32>)| current::TopicPartitions {
        topic_id: *topic_id,
        partitions: partitions.iter().copied().collect(),
        unknown_tags: UnknownTags::default(),
    };
    current::ShareGroupCurrentMemberAssignmentValue {
        member_epoch: current.epoch,
        previous_member_epoch: current.previous_epoch,
        state: STABLE,
        assigned_partitions: current.assigned.iter().map(topic).collect(),
        unknown_tags: UnknownTags::default(),
    }
}

fn states(value: &states::ShareGroupStatePartitionMetadataValue) -> Arc<States> {
    let topics = |topics: &[states::TopicPartitionsInfo]| -> Topics {
        let topic = |topic: &states::TopicPartitionsInfo| {
            let partitions = topic.partitions.iter().copied().collect();
            (topic.topic_id, TopicStates { name: shared(&topic.topic_name), partitions })
        };
        topics.iter().map(topic).collect()
    };
    let deleting = value.deleting_topics.iter().map(|topic| (topic.topic_id, shared(&topic.topic_name)));
    Arc::new(States {
        initializing: topics(&value.initializing_topics),
        initialized: topics(&value.initialized_topics),
        deleting: deleting.collect(),
    })
}

fn states_value(states: &States) -> states::ShareGroupStatePartitionMetadataValue {
    let topics = |topics: &Topics| {
        let topic = |(topic_id, of): (&Uuid, &TopicStates)| states::TopicPartitionsInfo {
            topic_id: *topic_id,
            topic_name: text(&of.name),
            partitions: of.partitions.iter().copied().collect(),
            unknown_tags: UnknownTags::default(),
        };
        topics.iter().map(topic).collect()
    };
    let deleting = states.deleting.iter().map(|(topic_id, name)| states::TopicInfo {
        topic_id: *topic_id,
        topic_name: text(name),
        unknown_tags: UnknownTags::default(),
    });
    states::ShareGroupStatePartitionMetadataValue {
        initializing_topics: topics(&states.initializing),
        initialized_topics: topics(&states.initialized),
        deleting_topics: deleting.collect(),
        unknown_tags: UnknownTags::default(),
    }
}
