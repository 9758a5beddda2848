//! The topology of a streams group: its subtopologies and the topics that they read and write. The first
//! member supplies it.

mod configured;
mod partition_counts;
mod refusal;

use std::collections::BTreeSet;
use std::collections::HashMap;
use std::sync::Arc;

use model::{ApiError, ErrorCode};
use protocol::messages::streams_group_heartbeat as heartbeat;
use protocol::records::group::streams_group_topology as record;
use protocol::{Str, UnknownTags};

pub(in crate::group) use self::configured::{Configured, ConfiguredSubtopology};

/// A topology in its record format.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::group) struct Topology(pub(super) record::StreamsGroupTopologyValue);

/// Maximum number of topics and copartition groups in a topology. Its record must fit into a batch, and it is
/// traversed several times.
const NAMES_MAX: usize = 10_000;

impl Topology {
    /// # Errors
    /// STREAMS_INVALID_TOPOLOGY if the topology is too large or refers to topics that it does not have.
    pub(super) fn of_request(topology: &heartbeat::Topology) -> Result<Self, ApiError> {
        let names = |subtopology: &heartbeat::Subtopology| {
            1 + subtopology.source_topics.len()
                + subtopology.state_changelog_topics.len()
                + subtopology.repartition_sink_topics.len()
                + subtopology.repartition_source_topics.len()
                + subtopology.copartition_groups.len()
        };
        if topology.subtopologies.iter().map(names).sum::<usize>() > NAMES_MAX {
            return Err(invalid(format!("The topology names more than {NAMES_MAX} topics.")));
        }
        let subtopologies = topology.subtopologies.iter().map(subtopology).collect::<Result<_, _>>()?;
        Ok(Self(record::StreamsGroupTopologyValue {
            epoch: topology.epoch,
            subtopologies,
            unknown_tags: UnknownTags::default(),
        }))
    }

    pub(in crate::group) fn epoch(&self) -> i32 {
        self.0.epoch
    }

    /// Compares two topologies, ignoring the order of subtopologies and of copartitioned topics. Kafka Streams
    /// can order those differently in two instances of one application (KAFKA-21302).
    pub(super) fn is_same(&self, other: &Self) -> bool {
        let sorted = |topology: &Self| {
            let mut subtopologies = topology.0.subtopologies.clone();
            subtopologies.sort_by(|a, b| a.subtopology_id.cmp(&b.subtopology_id));
            for subtopology in &mut subtopologies {
                sort_copartition_groups(&mut subtopology.copartition_groups);
            }
            subtopologies
        };
        self.epoch() == other.epoch() && sorted(self) == sorted(other)
    }

    /// Returns the topics that the subtopologies read, including repartition topics.
    pub(in crate::group) fn source_topics(&self) -> impl Iterator<Item = &Str> {
        self.0.subtopologies.iter().flat_map(sources)
    }

    /// Returns all topics that must exist.
    pub(super) fn required_topics(&self) -> BTreeSet<Arc<str>> {
        let changelogs =
            self.0.subtopologies.iter().flat_map(|subtopology| &subtopology.state_changelog_topics);
        self.source_topics()
            .chain(changelogs.map(|topic| &topic.name))
            .map(|topic| Arc::from(&**topic))
            .collect()
    }

    /// Maps each source topic to the id of the first subtopology that reads it.
    pub(super) fn readers(&self) -> HashMap<&Str, &Str> {
        let mut readers = HashMap::new();
        for subtopology in &self.0.subtopologies {
            for topic in sources(subtopology) {
                readers.entry(topic).or_insert(&subtopology.subtopology_id);
            }
        }
        readers
    }
}

fn sort_copartition_groups(groups: &mut [record::CopartitionGroup]) {
    for group in &mut *groups {
        group.source_topics.sort_unstable();
        group.repartition_source_topics.sort_unstable();
    }
    groups.sort_by(|a, b| {
        (&a.source_topics, &a.repartition_source_topics)
            .cmp(&(&b.source_topics, &b.repartition_source_topics))
    });
}

/// Returns the topics that a subtopology reads.
fn sources(subtopology: &record::Subtopology) -> impl Iterator<Item = &Str> {
    let repartition = subtopology.repartition_source_topics.iter().map(|topic| &topic.name);
    subtopology.source_topics.iter().chain(repartition)
}

pub(super) fn invalid(message: impl Into<String>) -> ApiError {
    ApiError::new(ErrorCode::StreamsInvalidTopology, message.into())
}

fn subtopology(subtopology: &heartbeat::Subtopology) -> Result<record::Subtopology, ApiError> {
    let id = &subtopology.subtopology_id;
    let is_within = |indexes: &[i16], length: usize| {
        indexes.iter().all(|idx| usize::try_from(*idx).is_ok_and(|idx| idx < length))
    };
    let copartition_groups = subtopology.copartition_groups.iter().map(|group| {
        if !is_within(&group.source_topics, subtopology.source_topics.len())
            || !is_within(&group.repartition_source_topics, subtopology.repartition_source_topics.len())
        {
            return Err(invalid(format!(
                "A copartition group of subtopology {id} has topics that it does not read."
            )));
        }
        Ok(record::CopartitionGroup {
            source_topics: group.source_topics.clone(),
            source_topic_regex: group.source_topic_regex.clone(),
            repartition_source_topics: group.repartition_source_topics.clone(),
            unknown_tags: UnknownTags::default(),
        })
    });
    Ok(record::Subtopology {
        subtopology_id: id.clone(),
        source_topics: subtopology.source_topics.clone(),
        source_topic_regex: subtopology.source_topic_regex.clone(),
        state_changelog_topics: subtopology.state_changelog_topics.iter().map(topic).collect(),
        repartition_sink_topics: subtopology.repartition_sink_topics.clone(),
        repartition_source_topics: subtopology.repartition_source_topics.iter().map(topic).collect(),
        copartition_groups: copartition_groups.collect::<Result<_, _>>()?,
        unknown_tags: UnknownTags::default(),
    })
}

fn topic(topic: &heartbeat::TopicInfo) -> record::TopicInfo {
    let config = |config: &heartbeat::KeyValue| record::TopicConfig {
        key: config.key.clone(),
        value: config.value.clone(),
        unknown_tags: UnknownTags::default(),
    };
    record::TopicInfo {
        name: topic.name.clone(),
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        topic_configs: topic.topic_configs.iter().map(config).collect(),
        unknown_tags: UnknownTags::default(),
    }
}
