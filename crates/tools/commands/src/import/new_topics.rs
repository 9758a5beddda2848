//! Picks up topics and partitions that are created in the source during follow mode.

use std::collections::BTreeMap;

use client::Topic;

use super::records::Copier;
use super::topics::{self, PreparedTopic};
use super::{Import, copy_positions};
use crate::ui::Failure;

/// Creates them in the new cluster and begins to copy them.
///
/// # Errors
/// Fails if a cluster does not respond, in which case it is unknown whether there are new ones.
pub(super) async fn start_new_topics(
    import: &Import<'_>,
    ready: &mut Vec<PreparedTopic>,
    copier: &mut Copier,
) -> Result<(), Failure> {
    let mut partitions: BTreeMap<&str, usize> = BTreeMap::new();
    for (topic, _) in copier.copy_positions.keys() {
        *partitions.entry(topic).or_default() += 1;
    }
    let should_commit = |topic: &Topic| {
        let known = partitions.get(&*topic.name).copied().unwrap_or_default();
        known < topic.partitions.len() && !copier.failed.contains(&*topic.name)
    };
    // A topic that is still being created waits for the next scan.
    let has_leaders = |topic: &Topic| topic.partitions.iter().all(|partition| partition.leader.is_some());
    let grown: Vec<Topic> = topics::choose(import).await?.into_iter().filter(should_commit).collect();
    let grown: Vec<Topic> = grown.into_iter().filter(has_leaders).collect();
    if grown.is_empty() {
        return Ok(());
    }
    for topic in &grown {
        // The cached metadata has leaders only for the topic's old partitions.
        import.from.await_partitions(&topic.name, topic.partitions.len()).await?;
    }
    let mut started_topics = Vec::new();
    for (name, topic) in topics::prepare(import, &grown).await? {
        match topic {
            Ok(topic) => started_topics.push(topic),
            Err(failure) => copier.fail(&name.into(), failure),
        }
    }
    let keys = copy_positions::partitions(&started_topics)
        .filter(|key| !copier.copy_positions.contains_key(key))
        .collect();
    for (key, position) in copy_positions::find(import, keys).await? {
        match position {
            Ok(position) => copier.add(&key, position),
            Err(failure) => copier.fail(&key.0, failure),
        }
    }
    topics::record_sources(import, &started_topics, &copier.failed).await;
    copier.fill().await;
    for topic in started_topics {
        match ready.iter_mut().find(|known| known.name == topic.name) {
            Some(known) => known.partitions = topic.partitions,
            None => ready.push(topic),
        }
    }
    Ok(())
}
