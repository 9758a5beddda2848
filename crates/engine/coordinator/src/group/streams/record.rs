//! The records of a streams group, in Kafka 4.4's format. Each record is one change to the group; `None` is a
//! tombstone.

mod values;

use std::collections::BTreeMap;
use std::sync::Arc;

use model::Millis;

use super::member::{Current, MemberInfo};
use super::task::Tasks;
use super::topology::Topology;
use crate::group::modern::record::record_types;

record_types! {
    keyed by group {
        17 => Epoch(GroupEpoch): values::epoch, values::epoch_value;
        20 => TargetEpoch((i32, Millis)): values::target_epoch, values::target_epoch_value;
        23 => Topology(Arc<Topology>): values::topology, values::topology_value;
    }
    keyed by member {
        19 => Member(MemberInfo): values::info, values::info_value;
        21 => Target(Arc<Tasks>): values::target, values::target_value;
        22 => Current(Current): values::current, values::current_value;
    }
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
