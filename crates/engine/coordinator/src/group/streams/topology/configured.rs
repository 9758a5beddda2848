//! A topology resolved against the cluster: whether its topics exist, how many tasks it has, and which
//! internal topics must be created.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use metadata::MetadataImage;
use model::{ApiError, ErrorCode};
use protocol::records::group::streams_group_topology::{Subtopology, TopicInfo};

use super::Topology;
use super::partition_counts::PartitionCounts;
use super::refusal::{Problem, Refusal};
use crate::group::request::InternalTopic;
use crate::group::streams::java_order::hash_order;
use crate::group::streams::status::Status;
use crate::group::streams::task::Task;

/// More tasks could never be assigned, because an assignment is one record of limited size.
const TASKS_MAX: i64 = 100_000;

#[derive(Clone, Debug, PartialEq)]
pub(in crate::group) struct Configured {
    /// Subtopologies by id. `None` if source topics are missing or their partition counts do not match.
    pub(in crate::group) subtopologies: Option<BTreeMap<Arc<str>, ConfiguredSubtopology>>,
    /// Internal topics that must be created.
    pub(in crate::group) missing: Vec<InternalTopic>,
    /// The reason why the topology cannot run yet.
    pub(in crate::group) problem: Option<Problem>,
}

#[derive(Clone, Debug, PartialEq)]
pub(in crate::group) struct ConfiguredSubtopology {
    pub(in crate::group) tasks: i32,
    pub(in crate::group) source_topics: BTreeSet<Arc<str>>,
    pub(in crate::group) repartition_source_topics: Vec<InternalTopic>,
    pub(in crate::group) repartition_sink_topics: BTreeSet<Arc<str>>,
    pub(in crate::group) state_changelog_topics: Vec<InternalTopic>,
}

impl Configured {
    /// # Errors
    /// STREAMS_INVALID_TOPOLOGY
    pub(in crate::group) fn new(topology: &Topology, image: &MetadataImage) -> Result<Self, ApiError> {
        match Self::configure(topology, image) {
            Ok(configured) => Ok(configured),
            Err(Refusal::Topics(problem)) => {
                Ok(Self { subtopologies: None, missing: Vec::new(), problem: Some(problem) })
            }
            Err(Refusal::Topology(error)) => Err(error),
        }
    }

    /// Returns whether members can run the topology.
    pub(in crate::group) fn is_ready(&self) -> bool {
        self.problem.is_none()
    }

    pub(in crate::group) fn has(&self, task: &Task) -> bool {
        let subtopology = self.subtopologies.as_ref().and_then(|all| all.get(&task.subtopology));
        subtopology.is_some_and(|subtopology| (0..subtopology.tasks).contains(&task.partition))
    }

    fn configure(topology: &Topology, image: &MetadataImage) -> Result<Self, Refusal> {
        let subtopologies = &topology.0.subtopologies;
        let subtopologies = hash_order(subtopologies.iter().map(|of| (&*of.subtopology_id, of)), 16, false);
        let external = subtopologies.iter().flat_map(|subtopology| &subtopology.source_topics);
        let absent: BTreeSet<&str> =
            external.map(|topic| &**topic).filter(|topic| image.topic(topic).is_none()).collect();
        if !absent.is_empty() {
            let detail = format!("Source topics {} are missing.", summary(&absent));
            return Err(Refusal::topics(Status::MissingSourceTopics, detail));
        }
        let counts = PartitionCounts::decide(&subtopologies, image)?;
        let configured = subtopologies
            .into_iter()
            .map(|subtopology| (Arc::from(&*subtopology.subtopology_id), configured(subtopology, &counts)));
        let configured: BTreeMap<Arc<str>, ConfiguredSubtopology> = configured.collect();
        let tasks: i64 = configured.values().map(|subtopology| i64::from(subtopology.tasks)).sum();
        if tasks > TASKS_MAX {
            let message = format!("The topology has {tasks} tasks; a group can have {TASKS_MAX}.");
            return Err(ApiError::new(ErrorCode::StreamsInvalidTopology, message).into());
        }
        let missing = missing(&configured, image)?;
        let problem = (!missing.is_empty()).then(|| Problem {
            status: Status::MissingInternalTopics,
            detail: format!(
                "Internal topics are missing: {}",
                summary(&missing.iter().map(|topic| &*topic.name).collect())
            ),
        });
        Ok(Self { subtopologies: Some(configured), missing, problem })
    }
}

fn configured(subtopology: &Subtopology, counts: &PartitionCounts<'_>) -> ConfiguredSubtopology {
    let internal = |topics: &[TopicInfo]| {
        let topics = topics.iter().map(|topic| InternalTopic {
            name: Arc::from(&*topic.name),
            partitions: match topic.partitions {
                0 => counts.decided(&topic.name).unwrap_or(0),
                partitions => partitions,
            },
            replication_factor: topic.replication_factor,
            configs: topic
                .topic_configs
                .iter()
                .map(|config| (Arc::from(&*config.key), Arc::from(&*config.value)))
                .collect(),
        });
        let mut topics: Vec<InternalTopic> = topics.collect();
        topics.sort_by(|a, b| a.name.cmp(&b.name));
        topics
    };
    ConfiguredSubtopology {
        tasks: counts.widest_source(subtopology).unwrap_or(0),
        source_topics: subtopology.source_topics.iter().map(|topic| Arc::from(&**topic)).collect(),
        repartition_source_topics: internal(&subtopology.repartition_source_topics),
        repartition_sink_topics: subtopology
            .repartition_sink_topics
            .iter()
            .map(|topic| Arc::from(&**topic))
            .collect(),
        state_changelog_topics: internal(&subtopology.state_changelog_topics),
    }
}

/// Returns the missing internal topics, sorted by name. An existing topic must have the required partition
/// count.
fn missing(
    subtopologies: &BTreeMap<Arc<str>, ConfiguredSubtopology>,
    image: &MetadataImage,
) -> Result<Vec<InternalTopic>, Refusal> {
    let internal = subtopologies.values().flat_map(|subtopology| {
        subtopology.repartition_source_topics.iter().chain(&subtopology.state_changelog_topics)
    });
    let internal: BTreeMap<&str, &InternalTopic> = internal.map(|topic| (&*topic.name, topic)).collect();
    let mut missing = Vec::new();
    for (name, topic) in internal {
        let Some(existing) = image.topic(name) else {
            missing.push(topic.clone());
            continue;
        };
        let (expected, found) = (topic.partitions, existing.partitions.len());
        if usize::try_from(expected) != Ok(found) {
            let detail = format!(
                "Existing topic {name} has different number of partitions: expected {expected}, found {found}"
            );
            return Err(Refusal::topics(Status::IncorrectlyPartitionedTopics, detail));
        }
    }
    Ok(missing)
}

/// Formats the first few topic names for a message.
fn summary(topics: &BTreeSet<&str>) -> String {
    const SHOWN: usize = 3;
    let first: Vec<&str> = topics.iter().copied().take(SHOWN).collect();
    let more = topics.len().saturating_sub(SHOWN);
    let rest = if more > 0 { format!(" and {more} additional topics") } else { String::new() };
    first.join(", ") + &rest
}
