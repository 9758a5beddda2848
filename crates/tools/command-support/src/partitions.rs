//! Chooses the partitions of a topic that a command acts on.

use client::Topic;
use model::clamp;

use crate::common::Session;
use crate::ui::Failure;

/// Returns the requested partition numbers if the topic has them, or all of them.
pub fn select_partitions(topic: &Topic, requested: Option<&[i32]>) -> Result<Vec<i32>, Failure> {
    let count = clamp::count_i32(topic.partitions.len());
    if let Some(missing) = requested.into_iter().flatten().find(|index| **index >= count) {
        return Err(Failure::usage(format!(
            "topic {} has no partition {missing}: it has {count}",
            topic.name
        )));
    }
    let all = || topic.partitions.iter().map(|partition| partition.index).collect();
    Ok(requested.map_or_else(all, <[i32]>::to_vec))
}

/// Returns the requested partitions of a topic, or all of them.
pub async fn partitions(
    session: &Session,
    topic: &str,
    requested: Option<&[i32]>,
) -> Result<Vec<(String, i32)>, Failure> {
    let indexes = select_partitions(&*session.cluster.topic(topic).await?, requested)?;
    Ok(indexes.into_iter().map(|index| (topic.to_owned(), index)).collect())
}
