//! Finds and removes orphaned objects, left by uploads that were in progress when a broker died and by
//! deleted topics.

use model::Millis;
use object_store::ObjectMeta;

use super::names::{segment_of, topic_of};
use super::{RemoteStore, Removed, StoredObject, StoredTopic};
use crate::error::RemoteError;
use crate::topic_id_partition::TopicIdPartition;

impl RemoteStore {
    /// Removes the partition's objects that were written before `written_before` and for which `is_orphan` holds. `is_orphan` needs proof, such
    /// as [`crate::RemotePartition::is_abandoned`]. `written_before` must leave more time than any upload takes.
    ///
    /// # Errors
    /// Some orphans may remain.
    pub async fn remove_orphans(
        &self,
        partition: &TopicIdPartition,
        is_orphan: impl Fn(&StoredObject) -> bool + Send + Sync,
        written_before: Millis,
    ) -> Result<Removed, RemoteError> {
        let folder = &self.inner.folder_of(partition);
        // Check every time: another store may be mounted there by now, and its objects are not orphans.
        self.recheck().await?;
        let filter = |meta: &ObjectMeta| {
            let written = Millis(meta.last_modified.timestamp_millis());
            let object = segment_of(&meta.location)
                .map(|(start_offset, segment_id)| StoredObject { segment_id, start_offset });
            written < written_before && object.is_some_and(|object| is_orphan(&object))
        };
        self.inner.objects.remove_unfinished(folder, written_before).await;
        let mut removed = Removed::default();
        for object in self.inner.objects.list(folder, filter).await? {
            self.inner.objects.delete(&object.location).await?;
            removed.objects += 1;
            removed.bytes += object.size;
        }
        Ok(removed)
    }

    /// Returns the topics that have objects in the store.
    ///
    /// # Errors
    /// The store is unavailable.
    pub async fn topics(&self) -> Result<Vec<StoredTopic>, RemoteError> {
        self.check().await?;
        Ok(self
            .inner
            .objects
            .folders_in(&self.inner.objects.path([]))
            .await?
            .iter()
            .filter_map(|folder| topic_of(folder))
            .collect())
    }
}
