//! Undeletes a deleted topic, and waits until its partitions are served.

use std::time::Duration;

use protocol::deleted_topics::DeletedTopic;

use super::{deleted_topics, topic_by_id};
use crate::{ClientError, Cluster, Partition, Topics};

/// Number of polls for leaders. A broker checks for the files within a second or two.
const LEADER_POLLS_MAX: u32 = 60;
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The result of [`restore`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Restoration {
    /// The topic is back. No running broker has the files of the `leaderless` partitions.
    Restored { leaderless: Vec<i32> },
    /// No running broker has any of its files, so the topic was deleted again.
    FilesGone,
}

/// Undeletes a topic with its records, configuration and group offsets.
///
/// # Errors
/// The controller refuses or does not respond.
pub async fn restore(cluster: &Cluster, topic: &DeletedTopic) -> Result<Restoration, ClientError> {
    deleted_topics::bring_back(cluster, topic, false).await?;
    let leaderless = await_leaders(cluster, &topic.name).await?;
    if leaderless.is_empty() || usize::try_from(topic.partitions) != Ok(leaderless.len()) {
        return Ok(Restoration::Restored { leaderless });
    }
    // Nothing was undeleted, so do not leave an empty topic behind.
    topic_by_id::delete(cluster, &[(&*topic.name, topic.topic_id)]).await?;
    Ok(Restoration::FilesGone)
}

/// Waits a limited time for leaders and returns the partitions that still have none.
async fn await_leaders(cluster: &Cluster, name: &str) -> Result<Vec<i32>, ClientError> {
    let mut leaderless = Vec::new();
    for _ in 0..LEADER_POLLS_MAX {
        let metadata = cluster.metadata(Topics::Named(&[name])).await?;
        let partitions = metadata.topics.first().map_or_default(|topic| &topic.partitions[..]);
        let is_leaderless = |partition: &&Partition| partition.leader.is_none();
        leaderless = partitions.iter().filter(is_leaderless).map(|partition| partition.index).collect();
        if leaderless.is_empty() && !partitions.is_empty() {
            break;
        }
        tokio::time::sleep(LEADER_POLL_INTERVAL).await;
    }
    Ok(leaderless)
}
