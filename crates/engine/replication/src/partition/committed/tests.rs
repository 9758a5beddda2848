use std::time::Duration;

use metadata::PartitionImage;
use model::{BatchBuilder, BrokerId, TopicPartition};
use storage::log::LogConfig;
use storage::sim_fs::SimFs;
use storage::validate::{ValidationRules, validate};

use super::*;
use crate::testing::{NOW, TOPIC_ID, host, log_manager};

fn ids(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}

/// Returns a partition state whose leader is the first member of `isr`. Both of its epochs are `epoch`.
fn image(replicas: &[i32], isr: &[i32], epoch: i32) -> PartitionImage {
    PartitionImage {
        replicas: ids(replicas),
        isr: ids(isr),
        leader: Some(BrokerId(isr[0])),
        leader_epoch: LeaderEpoch(epoch),
        partition_epoch: epoch,
        ..PartitionImage::default()
    }
}

/// Creates the replica of broker 1, with `min.insync.replicas=2`.
fn partition(image: PartitionImage) -> Arc<Partition> {
    let config = LogConfig {
        min_insync_replicas: metadata::MinIsr::Fixed(2),
        flush_messages: i64::MAX,
        ..LogConfig::default()
    };
    let host = host(log_manager(&SimFs::new()), &config);
    Partition::new(TopicPartition::new("orders", 0), TOPIC_ID, host, Arc::new(image), Arc::new(config.into()))
}

fn append(partition: &Partition) -> Result<(LeaderEpoch, Offset), PartitionError> {
    let mut batch = BatchBuilder::new();
    batch.push(NOW.0, None, Some(b"value"), &[]);
    let valid = validate(&batch.build(), &ValidationRules::of(&LogConfig::default(), true), NOW).unwrap();
    let info = partition.append_as_leader(&valid, true, NOW)?;
    Ok((info.leader_epoch, Offset(info.last_offset.0 + 1)))
}

async fn wait(partition: &Partition, appended: (LeaderEpoch, Offset)) -> Result<(), PartitionError> {
    partition.wait_while_leading(appended, Instant::now() + Duration::from_secs(1)).await
}

#[tokio::test(start_paused = true)]
async fn a_write_is_acknowledged_if_the_same_broker_leads_the_next_epoch() {
    let partition = partition(image(&[1, 2], &[1, 2], 0));
    let appended = append(&partition).unwrap();
    assert!(matches!(wait(&partition, appended).await, Err(PartitionError::TimedOut)));
    partition.follow(&Arc::new(image(&[1], &[1], 1)));
    wait(&partition, appended).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_write_is_not_acknowledged_if_another_broker_may_have_led_in_between() {
    let partition = partition(image(&[1, 2], &[1, 2], 0));
    let appended = append(&partition).unwrap();
    partition.follow(&Arc::new(image(&[1], &[1], 2)));
    assert!(partition.is_committed(appended.1));
    assert!(matches!(wait(&partition, appended).await, Err(PartitionError::NotLeader { .. })));
}

#[test]
fn a_former_leader_does_not_confirm_the_offsets_that_it_appended() {
    let partition = partition(image(&[1, 2], &[1, 2], 0));
    let (_, end) = append(&partition).unwrap();
    partition.follow(&Arc::new(image(&[1], &[1], 1)));
    assert!(partition.is_committed(end));
    partition.follow(&Arc::new(image(&[1, 2], &[2], 2)));
    assert!(!partition.is_committed(end), "its high watermark now follows another log");
}

#[tokio::test(start_paused = true)]
async fn a_new_replica_counts_towards_the_minimum_isr_only_once_its_move_has_ended() {
    let partition = partition(image(&[1], &[1], 0));
    wait(&partition, append(&partition).unwrap()).await.unwrap();

    let moving = PartitionImage { adding: ids(&[2]), partition_epoch: 1, ..image(&[1, 2], &[1], 0) };
    partition.follow(&Arc::new(moving));
    wait(&partition, append(&partition).unwrap()).await.unwrap();

    partition.follow(&Arc::new(PartitionImage { partition_epoch: 3, ..image(&[1, 2], &[1], 0) }));
    assert!(matches!(append(&partition), Err(PartitionError::NotEnoughReplicas)));
}
