//! Advances the log start offset past records that are deleted for good, whether local or remote.

use std::sync::Arc;

use metadata::MetadataImage;
use model::{BrokerId, LeaderEpoch, Offset};
use network::file_work;
use node::newest_image::newest_image;
use node::{Node, clock};
use remote_store::TopicIdPartition;
use replication::{Partition, TopicConfigs as _};
use storage::log::LogConfig;

use crate::failure::Failure;

/// Returns whether this broker still leads the partition in this epoch, and the topic's `retention.*`
/// settings still match `config`. Checks with the controller, because an isolated broker may have stale
/// leadership or settings.
pub(super) async fn may_expire(
    node: &Node,
    id: &TopicIdPartition,
    epoch: LeaderEpoch,
    config: &LogConfig,
) -> Result<bool, Failure> {
    let image = newest_image(node).await?;
    let is_led_here = is_led_by(&image, id, (node.node_id, epoch));
    Ok(is_led_here && has_same_retention(&node.live.log_config(&id.topic), config))
}

/// Returns the offset before which retention may delete records now, which is less than `wanted` while a table or failed jobs need them.
pub(super) async fn releasable(
    node: &Node,
    partition: &Arc<Partition>,
    epoch: LeaderEpoch,
    wanted: Offset,
) -> Result<Offset, Failure> {
    let wanted =
        node.job_holds.held_from(&node.image(), partition.id()).map_or(wanted, |held| held.min(wanted));
    let (partition, now) = (Arc::clone(partition), clock::now());
    Ok(file_work::run(move || partition.with_log(epoch, now, |log, _| Ok(log.releasable(wanted, now))))
        .await?)
}

/// Raises the log start offset to `to` and waits until that is durable. Earlier records can then be deleted.
pub(super) async fn raise(partition: &Arc<Partition>, to: Offset) -> Result<(), Failure> {
    let partition = Arc::clone(partition);
    let raise = move || {
        partition.delete_records(Some(to), clock::now())?;
        partition.store_offsets()
    };
    Ok(file_work::run(raise).await?)
}

fn is_led_by(image: &MetadataImage, id: &TopicIdPartition, (leader, epoch): (BrokerId, LeaderEpoch)) -> bool {
    let partition = image.topic_by_id(id.topic_id).and_then(|topic| topic.partition(id.partition));
    partition.is_some_and(|it| (it.leader, it.leader_epoch) == (Some(leader), epoch))
}

/// Returns whether both configurations have the same retention.
fn has_same_retention(one: &LogConfig, other: &LogConfig) -> bool {
    let limits = |config: &LogConfig| {
        let LogConfig { retention_ms, retention_bytes, cleanup_policy, .. } = config;
        (*retention_ms, *retention_bytes, cleanup_policy.delete, config.tiered.is_some())
    };
    limits(one) == limits(other)
}

#[cfg(test)]
mod tests {
    use metadata::MetadataRecord;
    use model::Uuid;
    use protocol::records::metadata::partition_record::PartitionRecord;
    use protocol::records::metadata::topic_record::TopicRecord;
    use storage::log::CleanupPolicy;

    use super::*;

    const TOPIC: Uuid = Uuid::from_u128(77);

    #[test]
    fn only_the_leader_of_the_deciding_epoch_deletes() {
        let partition = PartitionRecord {
            topic_id: TOPIC,
            partition_id: 0,
            replicas: vec![1, 2],
            isr: vec![1, 2],
            directories: vec![Uuid::UNASSIGNED_DIR; 2],
            leader: 1,
            leader_epoch: 5,
            ..PartitionRecord::default()
        };
        let topic = TopicRecord { name: "t".into(), topic_id: TOPIC, ..TopicRecord::default() };
        let mut image = MetadataImage::default();
        image.apply(&[MetadataRecord::from(topic), partition.into()], Offset(1)).unwrap();
        let is_led = |topic_id, broker, epoch| {
            let id = TopicIdPartition::new(topic_id, Arc::from("t"), 0);
            is_led_by(&image, &id, (BrokerId(broker), LeaderEpoch(epoch)))
        };
        assert!(is_led(TOPIC, 1, 5));
        assert!(!is_led(TOPIC, 1, 4) && !is_led(TOPIC, 2, 5));
        assert!(!is_led(Uuid::from_u128(78), 1, 5), "another topic of that name");
    }

    #[test]
    fn concurrent_retention_change_prevents_deletion() {
        let before = LogConfig { retention_ms: 10, ..LogConfig::default() };
        assert!(has_same_retention(&LogConfig { segment_bytes: 5, ..before.clone() }, &before));
        let nothing = CleanupPolicy { compact: false, delete: false };
        for now in [
            LogConfig { retention_ms: -1, ..before.clone() },
            LogConfig { retention_bytes: 5, ..before.clone() },
            LogConfig { cleanup_policy: nothing, ..before.clone() },
        ] {
            assert!(!has_same_retention(&now, &before), "{now:?}");
        }
    }
}
