//! Conversions between record values and the group's in-memory types.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::Millis;
use protocol::records::group::streams_group_current_member_assignment as current;
use protocol::records::group::streams_group_member_metadata as metadata;
use protocol::records::group::streams_group_metadata::{LastAssignmentConfig, StreamsGroupMetadataValue};
use protocol::records::group::streams_group_target_assignment_member as target;
use protocol::records::group::streams_group_target_assignment_metadata::StreamsGroupTargetAssignmentMetadataValue as TargetEpochValue;
use protocol::records::group::streams_group_topology::StreamsGroupTopologyValue;
use protocol::{Str, UnknownTags};

use super::{DescriptionEpochs, GroupEpoch};
use crate::group::modern::record::{shared, text};
use crate::group::streams::member::{Current, Endpoint, MemberInfo, MemberState};
use crate::group::streams::task::{AssignedTasks, Task, TaskSet, Tasks, lists, tasks};
use crate::group::streams::topology::Topology;

pub(super) fn epoch(value: &StreamsGroupMetadataValue) -> GroupEpoch {
    let configs = value.last_assignment_configs.iter().flatten();
    GroupEpoch {
        epoch: value.epoch,
        metadata_hash: value.metadata_hash,
        validated_topology_epoch: value.validated_topology_epoch,
        assignment_configs: configs.map(|config| (shared(&config.key), shared(&config.value))).collect(),
        descriptions: DescriptionEpochs {
            stored: value.stored_description_topology_epoch,
            failed: value.failed_description_topology_epoch,
        },
    }
}

pub(super) fn epoch_value(epoch: &GroupEpoch) -> StreamsGroupMetadataValue {
    let configs = epoch.assignment_configs.iter().map(|(key, value)| LastAssignmentConfig {
        key: text(key),
        value: text(value),
        unknown_tags: UnknownTags::default(),
    });
    StreamsGroupMetadataValue {
        epoch: epoch.epoch,
        metadata_hash: epoch.metadata_hash,
        validated_topology_epoch: epoch.validated_topology_epoch,
        last_assignment_configs: Some(configs.collect()),
        stored_description_topology_epoch: epoch.descriptions.stored,
        failed_description_topology_epoch: epoch.descriptions.failed,
        unknown_tags: UnknownTags::default(),
    }
}

pub(super) fn target_epoch(value: &TargetEpochValue) -> (i32, Millis) {
    (value.assignment_epoch, Millis(value.assignment_timestamp))
}

pub(super) fn target_epoch_value(&(assignment_epoch, computed_at): &(i32, Millis)) -> TargetEpochValue {
    TargetEpochValue { assignment_epoch, assignment_timestamp: computed_at.0, ..Default::default() }
}

pub(super) fn info(value: &metadata::StreamsGroupMemberMetadataValue) -> MemberInfo {
    let endpoint = value.user_endpoint.as_ref();
    MemberInfo {
        instance_id: value.instance_id.as_ref().map(shared),
        rack_id: value.rack_id.as_ref().map(shared),
        client_id: shared(&value.client_id),
        client_host: shared(&value.client_host),
        rebalance_timeout_ms: value.rebalance_timeout_ms,
        topology_epoch: value.topology_epoch,
        process_id: shared(&value.process_id),
        endpoint: endpoint.map(|endpoint| Endpoint { host: shared(&endpoint.host), port: endpoint.port }),
        client_tags: value.client_tags.iter().map(|tag| (shared(&tag.key), shared(&tag.value))).collect(),
    }
}

pub(super) fn info_value(info: &MemberInfo) -> metadata::StreamsGroupMemberMetadataValue {
    let endpoint = info.endpoint.as_ref().map(|endpoint| {
        let (host, port) = (text(&endpoint.host), endpoint.port);
        Box::new(metadata::Endpoint { host, port, unknown_tags: UnknownTags::default() })
    });
    let tag = |(key, value): (&Arc<str>, &Arc<str>)| metadata::KeyValue {
        key: text(key),
        value: text(value),
        unknown_tags: UnknownTags::default(),
    };
    metadata::StreamsGroupMemberMetadataValue {
        instance_id: info.instance_id.as_ref().map(text),
        rack_id: info.rack_id.as_ref().map(text),
        client_id: text(&info.client_id),
        client_host: text(&info.client_host),
        rebalance_timeout_ms: info.rebalance_timeout_ms,
        topology_epoch: info.topology_epoch,
        process_id: text(&info.process_id),
        user_endpoint: endpoint,
        client_tags: info.client_tags.iter().map(tag).collect(),
        unknown_tags: UnknownTags::default(),
    }
}

pub(super) fn target(value: &target::StreamsGroupTargetAssignmentMemberValue) -> Arc<Tasks> {
    let of = |ids: &[target::TaskIds]| tasks(ids.iter().map(|ids| (&ids.subtopology_id, &ids.partitions)));
    Arc::new(Tasks {
        active: of(&value.active_tasks),
        standby: of(&value.standby_tasks),
        warmup: of(&value.warmup_tasks),
    })
}

pub(super) fn target_value(tasks: &Tasks) -> target::StreamsGroupTargetAssignmentMemberValue {
    let ids = |tasks: &TaskSet| {
        lists(tasks, |subtopology_id, partitions| target::TaskIds {
            subtopology_id,
            partitions,
            unknown_tags: UnknownTags::default(),
        })
    };
    target::StreamsGroupTargetAssignmentMemberValue {
        active_tasks: ids(&tasks.active),
        standby_tasks: ids(&tasks.standby),
        warmup_tasks: ids(&tasks.warmup),
        unknown_tags: UnknownTags::default(),
    }
}

pub(super) fn current(value: &current::StreamsGroupCurrentMemberAssignmentValue) -> Current {
    let of = |ids: &[current::TaskIds]| tasks(ids.iter().map(|ids| (&ids.subtopology_id, &ids.partitions)));
    // If a record has no assignment epochs, the member's epoch is the safe default.
    let active = |ids: &[current::TaskIds]| with_epochs(ids, value.member_epoch);
    Current {
        epoch: value.member_epoch,
        previous_epoch: value.previous_member_epoch,
        state: MemberState::from_code(value.state),
        assigned: AssignedTasks {
            active: active(&value.active_tasks),
            standby: of(&value.standby_tasks),
            warmup: of(&value.warmup_tasks),
        },
        revoking: AssignedTasks {
            active: active(&value.active_tasks_pending_revocation),
            standby: of(&value.standby_tasks_pending_revocation),
            warmup: of(&value.warmup_tasks_pending_revocation),
        },
    }
}

fn with_epochs(ids: &[current::TaskIds], default_epoch: i32) -> BTreeMap<Task, i32> {
    let mut held = BTreeMap::new();
    for ids in ids {
        let subtopology: Arc<str> = shared(&ids.subtopology_id);
        let epochs = ids.assignment_epochs.as_deref().unwrap_or_default();
        let epochs = if epochs.len() == ids.partitions.len() { epochs } else { &[] };
        for (idx, partition) in ids.partitions.iter().enumerate() {
            let task = Task { subtopology: Arc::clone(&subtopology), partition: *partition };
            held.insert(task, epochs.get(idx).copied().unwrap_or(default_epoch));
        }
    }
    held
}

pub(super) fn current_value(current: &Current) -> current::StreamsGroupCurrentMemberAssignmentValue {
    let ids = |subtopology_id: Str, partitions: Vec<i32>, epochs: Vec<i32>| current::TaskIds {
        subtopology_id,
        partitions,
        assignment_epochs: Some(epochs),
        unknown_tags: UnknownTags::default(),
    };
    let copies =
        |tasks: &TaskSet| lists(tasks, |subtopology, partitions| ids(subtopology, partitions, Vec::new()));
    let active = |held: &BTreeMap<Task, i32>| {
        let mut epochs = held.values().copied();
        lists(held.keys(), |subtopology, partitions| (subtopology, partitions))
            .into_iter()
            .map(|(id, partitions)| {
                let epochs = epochs.by_ref().take(partitions.len()).collect();
                ids(id, partitions, epochs)
            })
            .collect()
    };
    current::StreamsGroupCurrentMemberAssignmentValue {
        member_epoch: current.epoch,
        previous_member_epoch: current.previous_epoch,
        state: current.state.code(),
        active_tasks: active(&current.assigned.active),
        standby_tasks: copies(&current.assigned.standby),
        warmup_tasks: copies(&current.assigned.warmup),
        active_tasks_pending_revocation: active(&current.revoking.active),
        standby_tasks_pending_revocation: copies(&current.revoking.standby),
        warmup_tasks_pending_revocation: copies(&current.revoking.warmup),
        unknown_tags: UnknownTags::default(),
    }
}

pub(super) fn topology(value: &StreamsGroupTopologyValue) -> Arc<Topology> {
    Arc::new(Topology(value.clone()))
}

pub(super) fn topology_value(topology: &Topology) -> StreamsGroupTopologyValue {
    topology.0.clone()
}
