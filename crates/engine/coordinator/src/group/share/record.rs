//! The records of a share group, in Kafka 4.4's format. Each record is one change to the group; `None` is a
//! tombstone.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use model::{Millis, Uuid};
use protocol::records::group::share_group_current_member_assignment as current;
use protocol::records::group::share_group_member_metadata as metadata;
use protocol::records::group::share_group_metadata::{ShareGroupMetadataKey, ShareGroupMetadataValue};
use protocol::records::group::share_group_state_partition_metadata as states;
use protocol::records::group::share_group_target_assignment_member as target;
use protocol::records::group::share_group_target_assignment_metadata::{
    ShareGroupTargetAssignmentMetadataKey, ShareGroupTargetAssignmentMetadataValue,
};
use protocol::{Message, Str, UnknownTags};

use super::member::{Current, MemberInfo};
use super::states::{States, TopicStates, Topics};
use crate::group::assignor::Partitions;
use crate::group::modern::record::{record, shared, text};
use crate::group::modern::{GroupChange, GroupEpoch};
use crate::record_codec::decode_value;
use crate::shard::CoordinatorRecord;

const MEMBER_METADATA: i16 = 10;
const METADATA: i16 = 11;
const TARGET_METADATA: i16 = 12;
const TARGET_MEMBER: i16 = 13;
const CURRENT_ASSIGNMENT: i16 = 14;
const STATE_PARTITIONS: i16 = 15;

/// Kafka's `MemberState.STABLE`, the only state of a share group member.
const STABLE: i8 = 0;

/// The change that one record makes.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::group) enum Change {
    Epoch(Option<GroupEpoch>),
    Member(Arc<str>, Option<MemberInfo>),
    TargetEpoch(Option<(i32, Millis)>),
    Target(Arc<str>, Option<Arc<Partitions>>),
    Current(Arc<str>, Option<Current>),
    States(Option<Arc<States>>),
}

impl GroupChange for Change {
    fn is_tombstone(&self) -> bool {
        match self {
            Self::Epoch(value) => value.is_none(),
            Self::Member(_, value) => value.is_none(),
            Self::TargetEpoch(value) => value.is_none(),
            Self::Target(_, value) => value.is_none(),
            Self::Current(_, value) => value.is_none(),
            Self::States(value) => value.is_none(),
        }
    }

    fn is_end(&self) -> bool {
        matches!(self, Self::Epoch(None))
    }
}

impl Change {
    /// Decodes a record into its group id and change. Returns `None` for other record types and malformed
    /// records.
    pub(in crate::group) fn decode(kind: i16, key: Bytes, value: Option<&[u8]>) -> Option<(Str, Self)> {
        Some(match kind {
            METADATA => {
                let key = ShareGroupMetadataKey::from_bytes(key, 0).ok()?;
                let value: Option<ShareGroupMetadataValue> = decode_value(value)?;
                let epoch = |value: ShareGroupMetadataValue| GroupEpoch {
                    epoch: value.epoch,
                    metadata_hash: value.metadata_hash,
                };
                (key.group_id, Self::Epoch(value.map(epoch)))
            }
            MEMBER_METADATA => {
                let key = metadata::ShareGroupMemberMetadataKey::from_bytes(key, 0).ok()?;
                let value: Option<metadata::ShareGroupMemberMetadataValue> = decode_value(value)?;
                (key.group_id, Self::Member(shared(&key.member_id), value.as_ref().map(info)))
            }
            TARGET_METADATA => {
                let key = ShareGroupTargetAssignmentMetadataKey::from_bytes(key, 0).ok()?;
                let value: Option<ShareGroupTargetAssignmentMetadataValue> = decode_value(value)?;
                let epoch = value.map(|value| (value.assignment_epoch, Millis(value.assignment_timestamp)));
                (key.group_id, Self::TargetEpoch(epoch))
            }
            TARGET_MEMBER => {
                let key = target::ShareGroupTargetAssignmentMemberKey::from_bytes(key, 0).ok()?;
                let value: Option<target::ShareGroupTargetAssignmentMemberValue> = decode_value(value)?;
                let topic = |topic: target::TopicPartition| (topic.topic_id, topic.partitions);
                let partitions = value.map(|value| partitions(value.topic_partitions.into_iter().map(topic)));
                (key.group_id, Self::Target(shared(&key.member_id), partitions))
            }
            CURRENT_ASSIGNMENT => {
                let key = current::ShareGroupCurrentMemberAssignmentKey::from_bytes(key, 0).ok()?;
                let value: Option<current::ShareGroupCurrentMemberAssignmentValue> = decode_value(value)?;
                (key.group_id, Self::Current(shared(&key.member_id), value.map(assignment)))
            }
            STATE_PARTITIONS => {
                let key = states::ShareGroupStatePartitionMetadataKey::from_bytes(key, 0).ok()?;
                let value: Option<states::ShareGroupStatePartitionMetadataValue> = decode_value(value)?;
                (key.group_id, Self::States(value.map(|value| Arc::new(of_topics(&value)))))
            }
            _ => return None,
        })
    }

    pub(in crate::group) fn encode(&self, group_id: &str) -> CoordinatorRecord {
        let group_id = Str::from(group_id);
        let unknown_tags = UnknownTags::default();
        match self {
            Self::Epoch(epoch) => {
                let value = epoch.map(|GroupEpoch { epoch, metadata_hash }| ShareGroupMetadataValue {
                    epoch,
                    metadata_hash,
                    unknown_tags: UnknownTags::default(),
                });
                record(METADATA, &ShareGroupMetadataKey { group_id, unknown_tags }, value)
            }
            Self::Member(member_id, info) => {
                let member_id = text(member_id);
                let key = metadata::ShareGroupMemberMetadataKey { group_id, member_id, unknown_tags };
                record(MEMBER_METADATA, &key, info.as_ref().map(info_value))
            }
            Self::TargetEpoch(epoch) => {
                let value = epoch.map(|(epoch, computed_at)| ShareGroupTargetAssignmentMetadataValue {
                    assignment_epoch: epoch,
                    assignment_timestamp: computed_at.0,
                    unknown_tags: UnknownTags::default(),
                });
                let key = ShareGroupTargetAssignmentMetadataKey { group_id, unknown_tags };
                record(TARGET_METADATA, &key, value)
            }
            Self::Target(member_id, partitions) => {
                let member_id = text(member_id);
                let key = target::ShareGroupTargetAssignmentMemberKey { group_id, member_id, unknown_tags };
                record(TARGET_MEMBER, &key, partitions.as_deref().map(target_value))
            }
            Self::Current(member_id, assignment) => {
                let member_id = text(member_id);
                let key = current::ShareGroupCurrentMemberAssignmentKey { group_id, member_id, unknown_tags };
                record(CURRENT_ASSIGNMENT, &key, assignment.as_ref().map(current_value))
            }
            Self::States(states) => {
                let key = states::ShareGroupStatePartitionMetadataKey { group_id, unknown_tags };
                record(STATE_PARTITIONS, &key, states.as_deref().map(states_value))
            }
        }
    }
}

fn partitions(topics: impl Iterator<Item = (Uuid, Vec<i32>)>) -> Arc<Partitions> {
    let topics = topics.filter(|(_, partitions)| !partitions.is_empty());
    Arc::new(topics.map(|(topic_id, partitions)| (topic_id, partitions.into_iter().collect())).collect())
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

fn assignment(value: current::ShareGroupCurrentMemberAssignmentValue) -> Current {
    let topic = |topic: current::TopicPartitions| (topic.topic_id, topic.partitions);
    Current {
        epoch: value.member_epoch,
        previous_epoch: value.previous_member_epoch,
        assigned: partitions(value.assigned_partitions.into_iter().map(topic)),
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

fn of_topics(value: &states::ShareGroupStatePartitionMetadataValue) -> States {
    let topics = |topics: &[states::TopicPartitionsInfo]| -> Topics {
        let topic = |topic: &states::TopicPartitionsInfo| {
            let partitions = topic.partitions.iter().copied().collect();
            (topic.topic_id, TopicStates { name: shared(&topic.topic_name), partitions })
        };
        topics.iter().map(topic).collect()
    };
    let deleting = value.deleting_topics.iter().map(|topic| (topic.topic_id, shared(&topic.topic_name)));
    States {
        initializing: topics(&value.initializing_topics),
        initialized: topics(&value.initialized_topics),
        deleting: deleting.collect(),
    }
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
