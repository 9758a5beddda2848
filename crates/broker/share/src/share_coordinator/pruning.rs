//! Prunes `__share_group_state`: deletes all records before the oldest snapshot that is still needed.

use std::collections::HashMap;
use std::sync::Arc;

use coordinator::share::{ShareRequest, ShareResponse};
use model::{ErrorCode, Offset};
use network::file_work;
use node::clock;
use node::topics::SHARE_GROUP_STATE;
use tokio::time::sleep;

use super::ShareCoordinator;

impl ShareCoordinator {
    /// Prunes every `share.coordinator.state.topic.prune.interval.ms`, and never returns. Followers pick up
    /// the new log start offset themselves.
    pub async fn run_pruning(self: Arc<Self>) {
        let mut pruned: HashMap<i32, Offset> = HashMap::new();
        loop {
            sleep(self.prune_interval).await;
            for partition in self.shards.runtime.partitions() {
                let requested = self.shards.submit(partition, ShareRequest::RedundantOffset);
                let Ok(ShareResponse::RedundantOffset(Some(offset))) =
                    requested.outcome(self.write_timeout_ms).await
                else {
                    continue;
                };
                if pruned.get(&partition) == Some(&offset) {
                    continue;
                }
                match self.prune(partition, offset).await {
                    Ok(()) => drop(pruned.insert(partition, offset)),
                    Err(error) => {
                        tracing::warn!(topic = SHARE_GROUP_STATE, partition, offset = offset.0, %error, "failed to prune share group state");
                    }
                }
            }
        }
    }

    async fn prune(&self, partition: i32, before: Offset) -> Result<(), ErrorCode> {
        let topic = self.shards.replicas.topic(SHARE_GROUP_STATE);
        let local = topic.and_then(|topic| topic.partition(partition));
        let local = local.ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let deleted = file_work::run(move || local.delete_records(Some(before), clock::now())).await;
        deleted.map(drop).map_err(|error| error.error_code())
    }
}
