//! Lists the objects in the store, and removes those that an operator has chosen.

use model::Millis;

use super::names::segment_of;
use super::{RemoteStore, StoredObject};
use crate::error::RemoteError;
use crate::topic_id_partition::TopicIdPartition;

/// An object of a segment, as the store lists it.
#[derive(Clone, Debug)]
pub struct ListedObject {
    pub segment: StoredObject,
    pub size_bytes: u64,
    pub written: Millis,
    path: object_store::path::Path,
}

impl RemoteStore {
    /// Returns the partitions that have objects in the store.
    ///
    /// # Errors
    /// The store is unavailable.
    pub async fn partitions(&self) -> Result<Vec<TopicIdPartition>, RemoteError> {
        let mut partitions = Vec::new();
        for topic in self.topics().await? {
            let names = self.inner.objects.folders_in(&self.inner.folder_of_topic(&topic)).await?;
            let indexes = names.iter().filter_map(|name| name.parse().ok());
            partitions
                .extend(indexes.map(|index| TopicIdPartition::new(topic.topic_id, &*topic.topic, index)));
        }
        Ok(partitions)
    }

    /// Lists the segment objects of a partition.
    ///
    /// An upload is recorded in `__remote_log_metadata` before it starts. So an object is unknown to the cluster if the metadata
    /// that is read *after* this call does not mention it.
    ///
    /// # Errors
    /// The store is unavailable.
    pub async fn objects(&self, partition: &TopicIdPartition) -> Result<Vec<ListedObject>, RemoteError> {
        self.check().await?;
        let listed = self.inner.objects.list(&self.inner.folder_of(partition), |_| true).await?;
        let objects = listed.into_iter().filter_map(|meta| {
            let (start_offset, segment_id) = segment_of(&meta.location)?;
            Some(ListedObject {
                segment: StoredObject { segment_id, start_offset },
                size_bytes: meta.size,
                written: Millis(meta.last_modified.timestamp_millis()),
                path: meta.location,
            })
        });
        Ok(objects.collect())
    }

    /// Deletes objects that [`Self::objects`] returned.
    ///
    /// # Errors
    /// The store is unavailable or read-only. Some of the objects may have been deleted.
    pub async fn remove_objects(&self, objects: &[ListedObject]) -> Result<(), RemoteError> {
        self.recheck().await?;
        for object in objects {
            self.inner.objects.delete(&object.path).await?;
        }
        Ok(())
    }
}
