//! StreamsGroupDescribe, and ListGroups.

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::MetadataImage;
use protocol::messages::streams_group_describe::{
    Assignment, DescribedGroup, Endpoint, KeyValue, Member as DescribedMember, Subtopology, TaskIds,
    TaskOffset, TopicInfo, Topology as DescribedTopology,
};
use protocol::records::group::streams_group_topology as record;
use protocol::{Str, UnknownTags};

use super::assignor::STICKY;
use super::group::HardState;
use super::member::Member;
use super::soft::{Offsets, SoftState};
use super::task::{Task, lists};
use super::topology::{Configured, ConfiguredSubtopology, Topology};
use crate::group::request::InternalTopic;

impl HardState {
    pub(in crate::group) fn describe_group(&self, soft: &SoftState, image: &MetadataImage) -> DescribedGroup {
        let members = self.members().map(|(member_id, member)| {
            let target = self.target.members.get(member_id);
            let target = target.map(|target| assignment(&target.active, &target.standby, &target.warmup));
            DescribedMember {
                member_id: Str::from(&**member_id),
                target_assignment: target.unwrap_or_default(),
                ..described(member, &soft.offsets_of(member_id))
            }
        });
        DescribedGroup {
            group_id: Str::from(&*self.group_id),
            group_state: Str::from_static(self.state().name()),
            group_epoch: self.epoch.epoch,
            assignment_epoch: self.target.epoch,
            topology: self.topology.as_ref().map(|topology| Box::new(described_topology(topology, image))),
            members: members.collect(),
            assignor_name: Some(Str::from_static(STICKY)),
            ..DescribedGroup::default()
        }
    }
}

fn described(member: &Member, offsets: &Offsets) -> DescribedMember {
    let info = &member.info;
    // A member runs a task until it has confirmed the revocation.
    let mut held = member.current.assigned.tasks();
    let revoking = member.current.revoking.tasks();
    held.active.extend(revoking.active);
    held.standby.extend(revoking.standby);
    held.warmup.extend(revoking.warmup);
    let endpoint = info.endpoint.as_ref().map(|endpoint| {
        Box::new(Endpoint { host: Str::from(&*endpoint.host), port: endpoint.port, ..Endpoint::default() })
    });
    DescribedMember {
        member_epoch: member.current.epoch,
        instance_id: info.instance_id.as_deref().map(Str::from),
        rack_id: info.rack_id.as_deref().map(Str::from),
        client_id: Str::from(&*info.client_id),
        client_host: Str::from(&*info.client_host),
        topology_epoch: info.topology_epoch,
        process_id: Str::from(&*info.process_id),
        user_endpoint: endpoint,
        client_tags: info.client_tags.iter().map(key_value).collect(),
        task_offsets: offsets.current.iter().map(task_offset).collect(),
        task_end_offsets: offsets.end.iter().map(task_offset).collect(),
        assignment: assignment(&held.active, &held.standby, &held.warmup),
        ..DescribedMember::default()
    }
}

fn assignment<'a>(
    active: impl IntoIterator<Item = &'a Task>,
    standby: impl IntoIterator<Item = &'a Task>,
    warmup: impl IntoIterator<Item = &'a Task>,
) -> Assignment {
    let ids = |subtopology_id, partitions| TaskIds { subtopology_id, partitions, ..TaskIds::default() };
    Assignment {
        active_tasks: lists(active, ids),
        standby_tasks: lists(standby, ids),
        warmup_tasks: lists(warmup, ids),
        ..Assignment::default()
    }
}

fn task_offset((task, offset): (&Task, &i64)) -> TaskOffset {
    TaskOffset {
        subtopology_id: Str::from(&*task.subtopology),
        partition: task.partition,
        offset: *offset,
        ..TaskOffset::default()
    }
}

fn key_value((key, value): (&Arc<str>, &Arc<str>)) -> KeyValue {
    KeyValue { key: Str::from(&**key), value: Str::from(&**value), ..KeyValue::default() }
}

/// Describes a topology with its actual partition counts or, if its topics are not ready, as the first member
/// sent it.
fn described_topology(topology: &Topology, image: &MetadataImage) -> DescribedTopology {
    let configured = Configured::new(topology, image).ok().filter(Configured::is_ready);
    let subtopologies = match configured.and_then(|configured| configured.subtopologies) {
        Some(subtopologies) => subtopologies.iter().map(configured_subtopology).collect(),
        None => {
            let by_id: BTreeMap<&str, &record::Subtopology> =
                topology.0.subtopologies.iter().map(|of| (&*of.subtopology_id, of)).collect();
            by_id.into_values().map(subtopology).collect()
        }
    };
    DescribedTopology {
        epoch: topology.epoch(),
        subtopologies: Some(subtopologies),
        unknown_tags: UnknownTags::default(),
    }
}

fn configured_subtopology((id, subtopology): (&Arc<str>, &ConfiguredSubtopology)) -> Subtopology {
    let topic = |topic: &InternalTopic| TopicInfo {
        name: Str::from(&*topic.name),
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        topic_configs: topic.configs.iter().map(|(key, value)| key_value((key, value))).collect(),
        ..TopicInfo::default()
    };
    Subtopology {
        subtopology_id: Str::from(&**id),
        source_topics: subtopology.source_topics.iter().map(|topic| Str::from(&**topic)).collect(),
        repartition_sink_topics: subtopology
            .repartition_sink_topics
            .iter()
            .map(|topic| Str::from(&**topic))
            .collect(),
        state_changelog_topics: subtopology.state_changelog_topics.iter().map(topic).collect(),
        repartition_source_topics: subtopology.repartition_source_topics.iter().map(topic).collect(),
        ..Subtopology::default()
    }
}

fn subtopology(subtopology: &record::Subtopology) -> Subtopology {
    let sorted = |topics: &[Str]| {
        let mut topics = topics.to_vec();
        topics.sort();
        topics
    };
    let topic = |topic: &record::TopicInfo| {
        let config = |config: &record::TopicConfig| KeyValue {
            key: config.key.clone(),
            value: config.value.clone(),
            ..KeyValue::default()
        };
        TopicInfo {
            name: topic.name.clone(),
            partitions: topic.partitions,
            replication_factor: topic.replication_factor,
            topic_configs: topic.topic_configs.iter().map(config).collect(),
            ..TopicInfo::default()
        }
    };
    let internal = |topics: &[record::TopicInfo]| {
        let mut topics: Vec<TopicInfo> = topics.iter().map(topic).collect();
        topics.sort_by(|a, b| a.name.cmp(&b.name));
        topics
    };
    Subtopology {
        subtopology_id: subtopology.subtopology_id.clone(),
        source_topics: sorted(&subtopology.source_topics),
        repartition_sink_topics: sorted(&subtopology.repartition_sink_topics),
        state_changelog_topics: internal(&subtopology.state_changelog_topics),
        repartition_source_topics: internal(&subtopology.repartition_source_topics),
        ..Subtopology::default()
    }
}
