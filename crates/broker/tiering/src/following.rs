//! Determines which local segments a follower may delete because they are in remote storage, and keeps those readable.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::Uuid;
use network::file_work;
use node::topics::REMOTE_LOG_METADATA;
use node::{Node, clock};
use remote_store::RemoteSegment;
use replication::Partition;

use crate::leading::copied_up_to;
use crate::position::Replayed;
use crate::{Tiering, id_of, key_of, ms_ago, tiered_partitions};

impl Tiering {
    /// Runs forever, in a separate task, because it waits for other brokers and must not delay the leader
    /// tasks.
    pub(super) async fn follow_copies(self: Arc<Self>) {
        loop {
            let Some(node) = self.node.upgrade() else { return };
            self.note_copies(&node).await;
            drop(node);
            tokio::time::sleep(self.interval).await;
        }
    }

    async fn note_copies(&self, node: &Node) {
        // A store that this broker has not verified may be a directory local to the leader.
        let Some(store_id) = self.store.id() else { return };
        let image = node.image();
        let Some(topic) = image.topic(REMOTE_LOG_METADATA) else { return };
        let count = topic.partition_count();
        let mut followed = tiered_partitions(node);
        followed.retain(|partition| partition.followed_leader().is_some());
        let index_of = |partition: &Partition| id_of(partition).metadata_partition(count);
        let indexes: BTreeSet<i32> = followed.iter().map(|partition| index_of(partition)).collect();
        if indexes.is_empty() {
            return;
        }
        // Catch up first: a record that is not yet replayed may say that a copy was deleted.
        let caught_up = self.catch_up_with(node, topic, &indexes).await;
        for partition in followed {
            match caught_up.get(&index_of(&partition)) {
                Some(Ok(replayed)) => {
                    self.note_copied(&partition, store_id, *replayed);
                    self.restore_epochs(partition).await;
                }
                Some(Err(error)) => {
                    tracing::debug!(partition = %partition.id(), %error, "failed to determine which segments are uploaded; will retry");
                }
                None => {}
            }
        }
    }

    /// Restores lost leader epochs, without which this follower cannot serve remote records.
    async fn restore_epochs(&self, partition: Arc<Partition>) {
        let Some((offsets, first)) = partition.records_without_epoch() else { return };
        let restored = match self.earlier_epochs(&partition, offsets, Some(first)).await {
            Ok(Some(earlier)) => file_work::run(move || partition.restore_epochs(first, &earlier))
                .await
                .map_err(|error| error.to_string()),
            Ok(None) => Ok(()),
            Err(error) => Err(error.to_string()),
        };
        if let Err(error) = restored {
            tracing::debug!(error, "failed to restore a follower's leader epochs; will retry");
        }
    }

    /// Updates the partition's copied offset. A copy counts only some time after it finished, because until
    /// then another leader may treat it as unfinished.
    fn note_copied(&self, partition: &Partition, store_id: Uuid, replayed: Replayed) {
        let Some((start, epochs)) = partition.local_start() else { return };
        let log = self.remote_state.log(key_of(partition), &epochs);
        let now = clock::now();
        let counts = |segment: &RemoteSegment| {
            segment.store_id() == Some(store_id)
                && ms_ago(now, segment.event_timestamp) > self.foreign_copy_grace_ms
        };
        let copied_up_to = copied_up_to(&log, start, counts);
        if self.position.is_still_valid(replayed) {
            partition.set_copied_up_to(copied_up_to);
        }
    }
}
