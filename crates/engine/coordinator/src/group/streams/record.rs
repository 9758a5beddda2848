//! The records of a streams group, in Kafka 4.4's format. Each record is one change to the group; `None` is a
//! tombstone.

mod values;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use model::Millis;
use protocol::Str;
use protocol::records::group::streams_group_topology::StreamsGroupTopologyValue;

use super::member::{Current, MemberInfo};
use super::task::Tasks;
use super::topology::Topology;
use crate::group::modern::GroupChange;
use crate::group::modern::record::{decode_group, decode_member, group_record, member_record};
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
        match kind {
            METADATA => decode_group(key, value, values::epoch, Self::Epoch),
            MEMBER_METADATA => decode_member(key, value, values::info, Self::Member),
            TARGET_METADATA => decode_group(key, value, values::target_epoch, Self::TargetEpoch),
            TARGET_MEMBER => decode_member(key, value, values::target, Self::Target),
            CURRENT_ASSIGNMENT => decode_member(key, value, values::current, Self::Current),
            TOPOLOGY => {
                let topology = |value: &StreamsGroupTopologyValue| Arc::new(Topology(value.clone()));
                decode_group(key, value, topology, Self::Topology)
            }
            _ => None,
        }
    }

    pub(in crate::group) fn encode(&self, group_id: &str) -> CoordinatorRecord {
        match self {
            Self::Epoch(epoch) => group_record(METADATA, group_id, epoch.as_ref().map(values::epoch_value)),
            Self::Member(id, info) => {
                member_record(MEMBER_METADATA, group_id, id, info.as_ref().map(values::info_value))
            }
            Self::TargetEpoch(epoch) => {
                group_record(TARGET_METADATA, group_id, epoch.map(values::target_epoch_value))
            }
            Self::Target(id, target) => {
                member_record(TARGET_MEMBER, group_id, id, target.as_deref().map(values::target_value))
            }
            Self::Current(id, current) => {
                member_record(CURRENT_ASSIGNMENT, group_id, id, current.as_ref().map(values::current_value))
            }
            Self::Topology(topology) => {
                group_record(TOPOLOGY, group_id, topology.as_ref().map(|topology| topology.0.clone()))
            }
        }
    }
}
