//! Maps endpoints to partitions, so that an application can find the process that holds the state for a key.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use metadata::MetadataImage;
use protocol::Str;
use protocol::messages::streams_group_heartbeat::{EndpointToPartitions, ResponseEndpoint, TopicPartition};

use super::group::HardState;
use super::task::Task;
use super::topology::{Configured, ConfiguredSubtopology};

/// One entry for each member that has an endpoint.
pub(super) fn partitions_by_endpoint(
    group: &HardState,
    configured: &Configured,
    image: &MetadataImage,
) -> Vec<EndpointToPartitions> {
    let none = BTreeMap::new();
    let subtopologies = configured.subtopologies.as_ref().unwrap_or(&none);
    let of_member = |(_, member): (_, &Arc<super::member::Member>)| {
        let endpoint = member.info.endpoint.as_ref()?;
        let assigned = &member.current.assigned;
        let copies = assigned.standby.union(&assigned.warmup);
        Some(EndpointToPartitions {
            user_endpoint: ResponseEndpoint {
                host: Str::from(&*endpoint.host),
                port: endpoint.port,
                ..ResponseEndpoint::default()
            },
            active_partitions: partitions(assigned.active.keys(), subtopologies, image),
            standby_partitions: partitions(copies, subtopologies, image),
            ..EndpointToPartitions::default()
        })
    };
    group.members().filter_map(of_member).collect()
}

/// Returns the input partitions of the tasks.
fn partitions<'a>(
    tasks: impl Iterator<Item = &'a Task>,
    subtopologies: &BTreeMap<Arc<str>, ConfiguredSubtopology>,
    image: &MetadataImage,
) -> Vec<TopicPartition> {
    let mut partitions: BTreeMap<&str, BTreeSet<i32>> = BTreeMap::new();
    for task in tasks {
        let Some(subtopology) = subtopologies.get(&task.subtopology) else { continue };
        let made = subtopology.repartition_source_topics.iter().map(|topic| &topic.name);
        for topic in subtopology.source_topics.iter().chain(made) {
            // A subtopology's topics may have different partition counts.
            if image.topic(topic).is_some_and(|topic| topic.partition(task.partition).is_some()) {
                partitions.entry(topic).or_default().insert(task.partition);
            }
        }
    }
    let topic = |(topic, partitions): (&str, BTreeSet<i32>)| TopicPartition {
        topic: Str::from(topic),
        partitions: partitions.into_iter().collect(),
        ..TopicPartition::default()
    };
    partitions.into_iter().map(topic).collect()
}
