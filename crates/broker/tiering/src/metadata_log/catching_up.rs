//! Waits for this broker to replay `__remote_log_metadata` to its end, before a decision is based on it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use metadata::TopicImage;
use model::{ApiError, TopicPartition};
use node::Node;
use node::topics::REMOTE_LOG_METADATA;
use remote_store::TopicIdPartition;
use tokio::time::Instant;

use super::{count_of, leader_of};
use crate::Tiering;
use crate::end_offset_batcher::Ends;
use crate::position::Replayed;

/// Timeout for reaching the end of the topic.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);

impl Tiering {
    /// Waits until all records written so far about the partition have been replayed here.
    pub(crate) async fn catch_up(&self, node: &Node, id: &TopicIdPartition) -> Result<Replayed, ApiError> {
        let image = node.image();
        let Some(topic) = image.topic(REMOTE_LOG_METADATA) else {
            return Ok(Replayed::NOTHING);
        };
        let index = id.metadata_partition(count_of(topic));
        self.position.follow(index);
        let (leader, epoch) = leader_of(topic, index);
        let end = self.end_offset_batcher.end(leader, index, |indexes| ends(node, topic, indexes)).await?;
        self.position.reached(index, (end, epoch), Instant::now() + CATCH_UP_TIMEOUT).await
    }

    /// Like [`Tiering::catch_up`], for several partitions of the metadata topic.
    pub(crate) async fn catch_up_with(
        &self,
        node: &Node,
        topic: &TopicImage,
        indexes: &BTreeSet<i32>,
    ) -> BTreeMap<i32, Result<Replayed, ApiError>> {
        let ends = ends(node, topic, indexes.clone()).await;
        let deadline = Instant::now() + CATCH_UP_TIMEOUT;
        let mut caught_up = BTreeMap::new();
        for (index, end) in ends {
            let replayed = match end {
                Ok(end) => self.position.reached(index, (end, leader_of(topic, index).1), deadline).await,
                Err(error) => Err(error.into()),
            };
            caught_up.insert(index, replayed);
        }
        caught_up
    }
}

async fn ends(node: &Node, topic: &TopicImage, indexes: BTreeSet<i32>) -> Ends {
    let partition = |index| TopicPartition { topic: Arc::clone(&topic.name), partition: index };
    let ends = node.end_offsets.get(indexes.into_iter().map(partition).collect()).await;
    ends.into_iter().map(|(id, end)| (id.partition, end)).collect()
}
