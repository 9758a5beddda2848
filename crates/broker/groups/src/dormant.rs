//! Tells the shards where the logs of their dormant offsets start, so that those below the start can expire.

use std::sync::Arc;

use config::keys;
use coordinator::group::{GroupRequest, GroupResponse, LogStarts};
use coordinator::runtime::Submitted;

use crate::Groups;

/// Never returns.
pub(crate) async fn expire_periodically(groups: Arc<Groups>) {
    let interval = groups.node.config.get_duration(keys::OFFSETS_RETENTION_CHECK_INTERVAL_MS);
    loop {
        tokio::time::sleep(interval).await;
        for shard in groups.coordinator.shards.runtime.partitions() {
            expire(&groups, shard).await;
            tokio::task::yield_now().await;
        }
    }
}

async fn expire(groups: &Groups, shard: i32) {
    let listed = groups.coordinator.submit_to(shard, GroupRequest::DormantPartitions);
    let Submitted::Done(Ok(GroupResponse::DormantPartitions(partitions))) = listed else { return };
    if partitions.is_empty() {
        return;
    }
    // A topic that is created again meanwhile gets the id of its predecessor here, whose offsets are obsolete anyway.
    let image = groups.node.image();
    let ranges = groups.node.end_offsets.ranges(partitions.into_iter().collect()).await;
    let starts = ranges.into_iter().filter_map(|(id, range)| {
        let topic_id = image.topic(&id.topic)?.id;
        Some((id, (topic_id, range.ok()?.start)))
    });
    drop(groups.coordinator.submit_to(shard, GroupRequest::ExpireOffsets(starts.collect::<LogStarts>())));
}
