//! The records of a streams group, in Kafka 4.4's format. Each record is one change to the group; `None` is a
//! tombstone.

mod values;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use model::Millis;
use protocol::records::group::streams_group_current_member_assignment as current;
use protocol::records::group::streams_group_member_metadata as metadata;
use protocol::records::group::streams_group_metadata::{StreamsGroupMetadataKey, StreamsGroupMetadataValue};
use protocol::records::group::streams_group_target_assignment_member as target;
use protocol::records::group::streams_group_target_assignment_metadata::{
    StreamsGroupTargetAssignmentMetadataKey, StreamsGroupTargetAssignmentMetadataValue,
};
use protocol::records::group::streams_group_topology::StreamsGroupTopologyKey;
use protocol::{Message, Str, UnknownTags};

use super::member::{Current, MemberInfo};
use super::task::Tasks;
use super::topology::Topology;
use crate::group::modern::GroupChange;
use crate::group::modern::record::{record, shared, text};
use crate::record_codec::decode_value;
use crate::shard::CoordinatorRecord;

const METADATA: i16 = 17;
const MEMBER_METADATA: i16 = 19;
const TARGET_METADATA: i16 = 20;
const TARGET_MEMBER: i16 = 21;
const CURRENT_ASSIGNMENT: i16 = 22;
const TOPOLOGY: i16 = 23;

/// The change that one record makes.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::group) enum Change {
    Epoch(Option<GroupEpoch>),
    Member(Arc<str>, Option<MemberInfo>),
    TargetEpoch(Option<(i32, Millis)>),
    Target(Arc<str>, Option<Arc<Tasks>>),
    Current(Arc<str>, Option<Current>),
    Topology(Option<Arc<Topology>>),
}

/// The group epoch, which increases whenever the assignment has to change.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::group) struct GroupEpoch {
    pub(in crate::group) epoch: i32,
    pub(in crate::group) metadata_hash: i64,
    /// Epoch of the topology whose topics were found to exist and meet its requirements, or −1 if they did
    /// not.
    pub(in crate::group) validated_topology_epoch: i32,
    /// The settings used for the last assignment, under Kafka's names.
    pub(in crate::group) assignment_configs: BTreeMap<Arc<str>, Arc<str>>,
    /// State of Kafka's topology description plugin. Ottla has no such plugin, but preserves the values for a
    /// broker that does.
    pub(in crate::group) descriptions: DescriptionEpochs,
}

/// The topology epochs whose description a plugin stored or rejected; −1 for none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::group) struct DescriptionEpochs {
    pub(in crate::group) stored: i32,
    pub(in crate::group) failed: i32,
}

impl Default for GroupEpoch {
    /// As in Kafka, streams groups start at epoch 1, so that a member waiting for the first assignment has an
    /// epoch and need not rejoin.
    fn default() -> Self {
        Self {
            epoch: 1,
            metadata_hash: 0,
            validated_topology_epoch: -1,
            assignment_configs: BTreeMap::new(),
            descriptions: DescriptionEpochs { stored: -1, failed: -1 },
        }
    }
}

impl GroupChange for Change {
    fn is_tombstone(&self) -> bool {
        match self {
            Self::Epoch(value) => value.is_none(),
            Self::Member(_, value) => value.is_none(),
            Self::TargetEpoch(value) => value.is_none(),
            Self::Target(_, value) => value.is_none(),
            Self::Current(_, value) => value.is_none(),
            Self::Topology(value) => value.is_none(),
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
                let key = StreamsGroupMetadataKey::from_bytes(key, 0).ok()?;
                let value: Option<StreamsGroupMetadataValue> = decode_value(value)?;
                (key.group_id, Self::Epoch(value.as_ref().map(values::epoch)))
            }
            MEMBER_METADATA => {
                let key = metadata::StreamsGroupMemberMetadataKey::from_bytes(key, 0).ok()?;
                let value: Option<metadata::StreamsGroupMemberMetadataValue> = decode_value(value)?;
                (key.group_id, Self::Member(shared(&key.member_id), value.as_ref().map(values::info)))
            }
            TARGET_METADATA => {
                let key = StreamsGroupTargetAssignmentMetadataKey::from_bytes(key, 0).ok()?;
                let value: Option<StreamsGroupTargetAssignmentMetadataValue> = decode_value(value)?;
                let epoch = value.map(|value| (value.assignment_epoch, Millis(value.assignment_timestamp)));
                (key.group_id, Self::TargetEpoch(epoch))
            }
            TARGET_MEMBER => {
                let key = target::StreamsGroupTargetAssignmentMemberKey::from_bytes(key, 0).ok()?;
                let value: Option<target::StreamsGroupTargetAssignmentMemberValue> = decode_value(value)?;
                let tasks = value.map(|value| Arc::new(values::target(&value)));
                (key.group_id, Self::Target(shared(&key.member_id), tasks))
            }
            CURRENT_ASSIGNMENT => {
                let key = current::StreamsGroupCurrentMemberAssignmentKey::from_bytes(key, 0).ok()?;
                let value: Option<current::StreamsGroupCurrentMemberAssignmentValue> = decode_value(value)?;
                (key.group_id, Self::Current(shared(&key.member_id), value.as_ref().map(values::current)))
            }
            TOPOLOGY => {
                let key = StreamsGroupTopologyKey::from_bytes(key, 0).ok()?;
                let topology = decode_value(value)?.map(|value| Arc::new(Topology(value)));
                (key.group_id, Self::Topology(topology))
            }
            _ => return None,
        })
    }

    pub(in crate::group) fn encode(&self, group_id: &str) -> CoordinatorRecord {
        let (group_id, unknown_tags) = (Str::from(group_id), UnknownTags::default());
        match self {
            Self::Epoch(epoch) => {
                let key = StreamsGroupMetadataKey { group_id, unknown_tags };
                record(METADATA, &key, epoch.as_ref().map(values::epoch_value))
            }
            Self::Member(member_id, info) => {
                let key = metadata::StreamsGroupMemberMetadataKey {
                    group_id,
                    member_id: text(member_id),
                    unknown_tags,
                };
                record(MEMBER_METADATA, &key, info.as_ref().map(values::info_value))
            }
            Self::TargetEpoch(epoch) => {
                let key = StreamsGroupTargetAssignmentMetadataKey { group_id, unknown_tags };
                let value = epoch.map(|(epoch, computed_at)| StreamsGroupTargetAssignmentMetadataValue {
                    assignment_epoch: epoch,
                    assignment_timestamp: computed_at.0,
                    unknown_tags: UnknownTags::default(),
                });
                record(TARGET_METADATA, &key, value)
            }
            Self::Target(member_id, tasks) => {
                let key = target::StreamsGroupTargetAssignmentMemberKey {
                    group_id,
                    member_id: text(member_id),
                    unknown_tags,
                };
                record(TARGET_MEMBER, &key, tasks.as_deref().map(values::target_value))
            }
            Self::Current(member_id, current) => {
                let key = current::StreamsGroupCurrentMemberAssignmentKey {
                    group_id,
                    member_id: text(member_id),
                    unknown_tags,
                };
                record(CURRENT_ASSIGNMENT, &key, current.as_ref().map(values::current_value))
            }
            Self::Topology(topology) => {
                let key = StreamsGroupTopologyKey { group_id, unknown_tags };
                record(TOPOLOGY, &key, topology.as_ref().map(|topology| topology.0.clone()))
            }
        }
    }
}
