//! The daily scan for orphans in remote storage. A broker that was cut off can finish an upload after its successor has deleted the segment.
//!
//! An object is removed only if `__remote_log_metadata` records its upload as started and then deleted. Objects of unknown segments or
//! topics are counted and kept: this node may be a restored backup, and they may be the live cluster's data. `ottla remote delete-unknown`
//! removes them.
//!
//! Each partition is scanned by the broker that leads its partition of `__remote_log_metadata`.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use model::Millis;
use node::topics::REMOTE_LOG_METADATA;
use node::{Node, clock};
use remote_store::{StoredObject, TopicIdPartition};

use crate::Tiering;
use crate::deleting::{leader_of, topic_exists};
use crate::failure::Failure;

// Delays in multiples of `remote.log.manager.task.interval.ms`, 30 seconds by default.
/// Before the first scan: ten minutes.
const FIRST_DELAY: u32 = 20;
/// After a scan that failed or found unknown objects: an hour.
const RECHECK_DELAY: u32 = 120;
/// Otherwise: a day.
const DELAY: u32 = 2_880;
/// Younger objects are not removed. No upload takes this long.
const GRACE_MS: i64 = 24 * 60 * 60 * 1000;

impl Tiering {
    /// Returns the number of unknown objects that this broker's last scan found.
    #[must_use]
    pub fn unknown_objects(&self) -> u64 {
        self.unknown_objects.load(Ordering::Relaxed)
    }

    /// Scans periodically, forever.
    pub(super) async fn run_orphan_scans(self: Arc<Self>) {
        let mut delay = FIRST_DELAY;
        loop {
            tokio::time::sleep(self.interval.saturating_mul(delay)).await;
            let Some(node) = self.node.upgrade() else { return };
            if self.store.id().is_none() || node.image().topic(REMOTE_LOG_METADATA).is_none() {
                continue;
            }
            delay = match self.scan(&node).await {
                Ok(unknown) => {
                    self.unknown_objects.store(unknown, Ordering::Relaxed);
                    if unknown == 0 { DELAY } else { RECHECK_DELAY }
                }
                Err(error) => {
                    tracing::warn!(%error, "failed to scan remote storage for orphans");
                    RECHECK_DELAY
                }
            };
        }
    }

    /// Returns the number of unknown objects.
    async fn scan(&self, node: &Node) -> Result<u64, Failure> {
        let mut unknown = 0;
        for id in self.store.partitions().await? {
            if leader_of(&node.image(), &id) != Some(node.node_id) {
                continue;
            }
            unknown += self.report_unknown(node, &id).await?;
            // A refused delete must not hide the unknown objects of other partitions.
            if self.may_write(node)
                && let Err(error) = self.remove_abandoned(&id).await
            {
                tracing::warn!(partition = %id, %error, "failed to remove abandoned uploads from remote storage");
            }
        }
        Ok(unknown)
    }

    async fn report_unknown(&self, node: &Node, id: &TopicIdPartition) -> Result<u64, Failure> {
        let key = (id.topic_id, id.partition);
        // Segments that are deleted or uploaded during the listing are known before or after it.
        self.catch_up(node, id).await?;
        let before = self.remote_state.with(key, Clone::clone);
        let mut objects = self.store.objects(id).await?;
        let replayed = self.catch_up(node, id).await?;
        let has_topic = topic_exists(&node.image(), id.topic_id) || self.is_deletion_proven(node, id);
        self.remote_state.with(key, |after| {
            let is_recorded = |id| before.is_known(id) || after.is_known(id) || after.is_abandoned(id);
            objects.retain(|object| !has_topic || !is_recorded(object.segment.segment_id));
        });
        // While the metadata log is being replayed from its start, every segment looks unknown.
        if !self.position.is_still_valid(replayed) {
            return Err(Failure::Forgotten);
        }
        let start_offsets = objects.iter().map(|object| object.segment.start_offset);
        if let Some((first, last)) = start_offsets.clone().min().zip(start_offsets.max()) {
            tracing::warn!(
                partition = %id,
                objects = objects.len(),
                first_start_offset = %first,
                last_start_offset = %last,
                "remote storage has segments that this cluster does not know, and they are kept; check whether another cluster uses \
                 the same prefix, and see `ottla remote list-unknown`"
            );
        }
        Ok(objects.len() as u64)
    }

    async fn remove_abandoned(&self, id: &TopicIdPartition) -> Result<(), Failure> {
        let is_abandoned = |object: &StoredObject| {
            self.remote_state.with((id.topic_id, id.partition), |remote_state| {
                remote_state.is_abandoned(object.segment_id)
            })
        };
        let written_before = Millis(clock::now().0.saturating_sub(GRACE_MS));
        let removed = self.store.remove_orphans(id, is_abandoned, written_before).await?;
        if removed.objects > 0 {
            let (objects, bytes) = (removed.objects, removed.bytes);
            tracing::info!(partition = %id, objects, bytes, "removed abandoned uploads from remote storage");
        }
        Ok(())
    }
}
