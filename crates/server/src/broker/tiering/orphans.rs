//! The daily scan for orphans in remote storage. A broker that was cut off can finish an upload after its successor has deleted the segment.
//!
//! An object is removed only if `__remote_log_metadata` records its upload as started and then deleted. Objects that the metadata does not
//! mention are reported and kept: this node may be a restored backup, and they may be the live cluster's data.

use std::sync::Arc;
use std::time::Duration;

use model::Millis;
use parking_lot::Mutex;
use remote::{StoredObject, TopicIdPartition};

use super::deleting::leader_of;
use super::failure::Failure;
use super::{Tiering, id_of, tiered_partitions};
use crate::broker::Broker;
use crate::clock;

const FIRST_SCAN_DELAY: Duration = Duration::from_secs(10 * 60);
const SCAN_INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);
/// Younger objects are ignored. No upload takes this long.
const GRACE_MS: i64 = 24 * 60 * 60 * 1000;

impl Tiering {
    /// Scans once a day, forever.
    pub(super) async fn look_after_orphans(self: Arc<Self>) {
        tokio::time::sleep(FIRST_SCAN_DELAY).await;
        loop {
            let Some(broker) = self.broker.upgrade() else { return };
            let led =
                tiered_partitions(&broker).into_iter().filter(|it| it.leader().0 == Some(broker.node_id));
            let mut partitions: Vec<TopicIdPartition> = led.map(|partition| id_of(&partition)).collect();
            match self.partitions_of_deleted_topics(&broker).await {
                Ok(deleted) => partitions.extend(deleted),
                Err(error) => tracing::warn!(%error, "failed to list the topics in remote storage"),
            }
            for id in partitions {
                if let Err(error) = self.remove_orphans(&broker, &id).await {
                    tracing::warn!(partition = %id, %error, "failed to scan remote storage for orphans");
                }
            }
            drop(broker);
            tokio::time::sleep(SCAN_INTERVAL).await;
        }
    }

    async fn remove_orphans(&self, broker: &Broker, id: &TopicIdPartition) -> Result<(), Failure> {
        let replayed = self.catch_up(broker, id).await?;
        let unknown = Mutex::new(Vec::new());
        let is_orphan = |object: &StoredObject| {
            let (is_known, is_abandoned) = self.known.with((id.topic_id, id.partition), |known| {
                (known.is_known(object.segment_id), known.is_abandoned(object.segment_id))
            });
            // While the metadata log is being replayed from its start, every segment looks unknown.
            if !is_known && !is_abandoned && self.position.has_still(replayed) {
                unknown.lock().push(object.start_offset);
            }
            is_abandoned
        };
        let written_before = Millis(clock::now().0.saturating_sub(GRACE_MS));
        let removed = self.store.remove_orphans(id, is_orphan, written_before).await?;
        if removed.objects > 0 {
            let (objects, bytes) = (removed.objects, removed.bytes);
            tracing::info!(partition = %id, objects, bytes, "removed abandoned uploads from remote storage");
        }
        let unknown = unknown.into_inner();
        if let (Some(first), Some(last)) = (unknown.iter().min(), unknown.iter().max()) {
            tracing::warn!(
                partition = %id,
                objects = unknown.len(),
                first_start_offset = %first,
                last_start_offset = %last,
                "remote storage has segments that __remote_log_metadata does not mention, and they are kept; check whether another cluster uses the same prefix"
            );
        }
        Ok(())
    }

    /// Returns the partitions of deleted topics that still have objects, and whose metadata partition this broker leads.
    async fn partitions_of_deleted_topics(&self, broker: &Broker) -> Result<Vec<TopicIdPartition>, Failure> {
        let (stored, image) = (self.store.topics().await?, broker.image());
        let deleted = stored.iter().filter(|topic| image.topic_by_id(topic.topic_id).is_none());
        let partitions = deleted.flat_map(|topic| self.known.partitions_of(topic.topic_id));
        Ok(partitions.filter(|id| leader_of(&image, id) == Some(broker.node_id)).collect())
    }
}
