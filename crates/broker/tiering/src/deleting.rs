//! Deletes segments from remote storage, including those of topics that were deleted or had remote storage
//! disabled.
//!
//! The leader of a `__remote_log_metadata` partition deletes the leftovers that the partition describes. That
//! broker knows all the segments, whichever broker led the topic and whether or not that one still exists.
//!
//! A deleted topic keeps its segments for as long as it can be undeleted. A topic that the cluster metadata merely lacks keeps them for
//! good, because that metadata may be older than the topic: `orphans.rs` reports them.

use std::collections::BTreeMap;
use std::sync::Arc;

use config::{Config, DynamicBrokerConfigs, TopicConfig, keys};
use metadata::{ConfigImage, ConfigResource, MetadataImage};
use model::{BrokerId, Uuid};
use node::newest_image::newest_image;
use node::topics::REMOTE_LOG_METADATA;
use node::{Node, clock};
use remote_store::{
    PartitionDeleteState, RemoteEvent, RemotePartition, RemoteSegment, SegmentState, SegmentUpdate,
    TopicIdPartition,
};

use crate::Tiering;
use crate::failure::{Failed, Failure};

impl Tiering {
    pub(super) async fn delete(
        &self,
        node: &Node,
        id: &TopicIdPartition,
        segments: &[Arc<RemoteSegment>],
    ) -> Result<(), Failure> {
        // Mark all segments first, so that none still counts as a copy once objects are deleted.
        for segment in segments.iter().filter(|it| it.state != SegmentState::DeleteStarted) {
            self.update(node, id, segment.id, SegmentState::DeleteStarted).await?;
        }
        for segment in segments {
            self.delete_one(node, id, segment).await?;
        }
        Ok(())
    }

    async fn delete_one(
        &self,
        node: &Node,
        id: &TopicIdPartition,
        segment: &RemoteSegment,
    ) -> Result<(), Failure> {
        self.delete_objects(id, segment).await?;
        self.update(node, id, segment.id, SegmentState::DeleteFinished).await?;
        tracing::debug!(partition = %id, start_offset = %segment.start_offset, "segment deleted from remote storage");
        Ok(())
    }

    async fn delete_objects(&self, id: &TopicIdPartition, segment: &RemoteSegment) -> Result<(), Failure> {
        self.counters.delete_requests.add(1);
        let deleted = self.store.delete(id, segment).await;
        Ok(deleted.inspect_err(|_| self.counters.delete_errors.add(1))?)
    }

    /// Writes a segment's new state and waits until this broker has replayed it.
    pub(super) async fn update(
        &self,
        node: &Node,
        id: &TopicIdPartition,
        segment_id: Uuid,
        state: SegmentState,
    ) -> Result<(), Failure> {
        let update = SegmentUpdate {
            segment_id,
            state,
            broker_id: node.node_id,
            event_timestamp: clock::now(),
            custom_metadata: None,
        };
        self.write(&node.config, id, RemoteEvent::Update(update)).await?;
        let topic_exists = move |remote_state: &RemotePartition| match state {
            SegmentState::DeleteFinished => !remote_state.is_known(segment_id),
            _ => remote_state.segment(segment_id).is_some_and(|it| it.state == state),
        };
        if self.remote_state.wait_until((id.topic_id, id.partition), topic_exists).await {
            Ok(())
        } else {
            Err(Failure::NotReplayed)
        }
    }

    /// Runs forever, in a separate task, because deletions can be slow and must not delay other work.
    pub(super) async fn run_deleted_topic_cleanup(self: Arc<Self>) {
        loop {
            let Some(node) = self.node.upgrade() else { return };
            if self.may_write(&node) {
                self.delete_leftovers_of_topics(&node).await;
            }
            drop(node);
            tokio::time::sleep(self.interval).await;
        }
    }

    async fn delete_leftovers_of_topics(&self, node: &Arc<Node>) {
        let image = node.image();
        let is_responsible = |id: &TopicIdPartition| leader_of(&image, id) == Some(node.node_id);
        let mut failures = BTreeMap::new();
        for id in self.remote_state.partitions().into_iter().filter(is_responsible) {
            let deleted = if !topic_exists(&image, id.topic_id) && self.is_deletion_proven(node, &id) {
                self.delete_partition(node, &id).await
            } else if is_remote_storage_disabled(&node.config, &image, &id) {
                self.delete_for_disabled_topic(node, &id).await
            } else {
                continue;
            };
            if let Err(error) = deleted {
                tracing::warn!(partition = %id, %error, "failed to delete a topic's remote segments; will retry");
                let name = id.to_string();
                let failed = Failed::after(self.failed_leftovers.lock().get(&name), &error);
                failures.insert(name, failed);
            }
        }
        *self.failed_leftovers.lock() = failures;
    }

    /// Returns whether the metadata records the topic's deletion, or a broker has started to delete the partition.
    pub(super) fn is_deletion_proven(&self, node: &Node, id: &TopicIdPartition) -> bool {
        node.image().purged_topics().contains(&id.topic, id.topic_id)
            || self
                .remote_state
                .with((id.topic_id, id.partition), |remote_state| remote_state.deletion().is_some())
    }

    /// Of a topic that lives. Its leader may not count on anything that goes here:
    ///
    /// - Remote storage cannot be re-enabled until all known segments are deleted (`reenabling.rs`). The
    ///   segments listed here were recorded before the topic was seen to be disabled, so they are old ones.
    /// - If it is re-enabled anyway, through a controller that cannot check, this stops before its next step.
    ///   A segment marked for deletion no longer counts as a copy, and the leader finishes deleting it. This
    ///   also holds after a crash, because no object is deleted until all segments are marked.
    async fn delete_for_disabled_topic(&self, node: &Node, id: &TopicIdPartition) -> Result<(), Failure> {
        self.catch_up(node, id).await?;
        let segments =
            self.remote_state.with((id.topic_id, id.partition), |remote_state| remote_state.segments());
        for segment in segments.iter().filter(|it| it.state != SegmentState::DeleteStarted) {
            if !is_remote_storage_disabled(&node.config, &*newest_image(node).await?, id) {
                return Ok(());
            }
            self.update(node, id, segment.id, SegmentState::DeleteStarted).await?;
        }
        for segment in &segments {
            if !is_remote_storage_disabled(&node.config, &*newest_image(node).await?, id) {
                return Ok(());
            }
            self.delete_one(node, id, segment).await?;
        }
        Ok(())
    }

    async fn delete_partition(&self, node: &Node, id: &TopicIdPartition) -> Result<(), Failure> {
        let event = |state| RemoteEvent::PartitionDelete {
            state,
            broker_id: node.node_id,
            event_timestamp: clock::now(),
        };
        if topic_exists(&*newest_image(node).await?, id.topic_id) {
            return Ok(());
        }
        self.catch_up(node, id).await?;
        // A store that keeps refusing must not add a record for every attempt.
        let state = self.remote_state.with((id.topic_id, id.partition), RemotePartition::deletion);
        if state != Some(PartitionDeleteState::Started) {
            self.write(&node.config, id, event(PartitionDeleteState::Started)).await?;
        }
        for segment in
            self.remote_state.with((id.topic_id, id.partition), |remote_state| remote_state.segments())
        {
            self.delete_objects(id, &segment).await?;
        }
        self.write(&node.config, id, event(PartitionDeleteState::Finished)).await?;
        tracing::info!(partition = %id, "deleted topic removed from remote storage");
        Ok(())
    }
}

/// Whether the topic lives, or was deleted and can come back.
pub(super) fn topic_exists(image: &MetadataImage, topic_id: Uuid) -> bool {
    image.topic_by_id(topic_id).is_some() || image.deleted_topic(topic_id).is_some()
}

/// Returns the leader of the `__remote_log_metadata` partition that describes `id`.
pub(super) fn leader_of(image: &MetadataImage, id: &TopicIdPartition) -> Option<BrokerId> {
    let topic = image.topic(REMOTE_LOG_METADATA)?;
    let count = topic.partition_count();
    topic.partition(id.metadata_partition(count))?.leader
}

/// Returns whether the topic exists and has remote storage disabled with `remote.log.delete.on.disable`.
fn is_remote_storage_disabled(config: &Config, image: &MetadataImage, id: &TopicIdPartition) -> bool {
    let Some(topic) = image.topic_by_id(id.topic_id) else { return false };
    let none = ConfigImage::default();
    let overrides = image.configs(&ConfigResource::topic(&*topic.name)).unwrap_or(&none);
    let dynamic = DynamicBrokerConfigs::default();
    let config = TopicConfig::new(config, &dynamic, overrides);
    !config.boolean(keys::topic::REMOTE_STORAGE_ENABLE)
        && config.boolean(keys::topic::REMOTE_LOG_DELETE_ON_DISABLE)
}
