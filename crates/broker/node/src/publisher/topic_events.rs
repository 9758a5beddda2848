//! Logs the creation and deletion of topics. Every node logs them as it applies the metadata. See `docs/logging.md`.

use metadata::{MetadataDelta, MetadataImage};

/// The log rate-limits INFO lines whose target ends in `::events`.
const TARGET: &str = "server::events";

/// Logs the topics that `delta` creates, undeletes or deletes. It leads from the image `before` to the image `after`.
pub(super) fn log(before: &MetadataImage, after: &MetadataImage, delta: &MetadataDelta) {
    for deleted in &delta.topics_deleted {
        let (topic, topic_id, partitions) = (&*deleted.name, deleted.id, deleted.partitions.len());
        let restorable = after.deleted_topic(topic_id).is_some();
        tracing::info!(target: TARGET, topic, %topic_id, partitions, restorable, "topic deleted");
    }
    for created in &delta.topics_created {
        let (topic, topic_id, partitions) = (&*created.name, created.id, created.partitions.len());
        if before.deleted_topic(topic_id).is_some() {
            tracing::info!(target: TARGET, topic, %topic_id, partitions, "topic restored");
        } else {
            let replication_factor = created.partition(0).map_or(0, |first| first.replicas.len());
            tracing::info!(target: TARGET, topic, %topic_id, partitions, replication_factor, "topic created");
        }
    }
}
