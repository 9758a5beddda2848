//! Tests that what a partition reports about its log start offset survives a power cut.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use metadata::PartitionImage;
use model::{BatchBuilder, BrokerId, LeaderEpoch, Offset, TopicPartition};
use storage::log::{CopiedBatches, LogConfig};
use storage::sim_fs::SimFs;

use crate::fetcher::{
    Answer, EndpointError, Fetched, Fetcher, LeaderEndpoint, Mailbox, PartitionFetch, PartitionKey,
};
use crate::partition::{LeaderOffsets, Partition};
use crate::testing::{NOW, TOPIC_ID, host, log_manager};

fn config() -> LogConfig {
    LogConfig { flush_messages: 1, ..LogConfig::default() }
}

/// Returns broker 1's replica. Broker 1 is the only replica if it leads.
fn replica(fs: &SimFs, leader: i32) -> Arc<Partition> {
    let replicas: Vec<_> = (1..=leader).map(BrokerId).collect();
    let (isr, leader) = (replicas.clone(), Some(BrokerId(leader)));
    let image = Arc::new(PartitionImage { replicas, isr, leader, ..PartitionImage::default() });
    let (id, host) = (TopicPartition::new("orders", 0), host(log_manager(fs), &config()));
    let partition = Partition::new(id, TOPIC_ID, Arc::clone(&host), image, Arc::new(config().into()));
    partition.open_local(NOW).unwrap();
    host.log_manager.write_checkpoints();
    partition
}

/// Returns a batch of three records.
fn batch(base_offset: i64) -> Bytes {
    let mut batch =
        BatchBuilder::new().with_base_offset(Offset(base_offset)).with_leader_epoch(LeaderEpoch(0));
    for _ in 0..3 {
        batch.push(NOW.0, None, Some(b"value"), &[]);
    }
    batch.build()
}

/// Asserts that the log starts at `start` and reaches `end` after any power cut.
fn assert_durable(fs: &SimFs, start: Offset, end: Offset) {
    for seed in 0..20 {
        let id = TopicPartition::new("orders", 0);
        let log = log_manager(&fs.crash(seed)).get_or_create(&id, TOPIC_ID, config(), NOW).unwrap();
        let log = log.lock().unwrap();
        assert!(log.log_start_offset() == start && log.log_end_offset() >= end, "{start}..{end}: {log:?}");
    }
}

/// A leader that checks each fetch position against the follower's disk, and stops the fetcher once each response has led to one.
struct Checking<'a> {
    fs: SimFs,
    mailbox: Arc<Mailbox>,
    answers: VecDeque<Answer>,
    reported: &'a mut Vec<(i64, i64)>,
}

impl LeaderEndpoint for Checking<'_> {
    async fn fetch(
        &mut self,
        changed: Vec<PartitionFetch>,
        _: Vec<(PartitionKey, Arc<str>)>,
        interrupted: impl Future<Output = ()> + Send,
    ) -> Result<Option<Vec<Fetched>>, EndpointError> {
        if changed.is_empty() {
            tokio::time::timeout(Duration::from_secs(120), interrupted)
                .await
                .expect("the log start is stored");
            return Ok(Some(Vec::new()));
        }
        for PartitionFetch { position, .. } in changed {
            assert_durable(&self.fs, position.log_start_offset, position.durable_end);
            self.reported.push((position.log_start_offset.0, position.durable_end.0));
        }
        if self.answers.is_empty() {
            self.mailbox.stop();
        }
        let answer = self.answers.pop_front();
        Ok(Some(answer.into_iter().map(|answer| Fetched { key: (TOPIC_ID, 0), answer }).collect()))
    }
}

#[tokio::test]
async fn follower_reports_only_offsets_that_survive_a_power_cut() {
    let (fs, mailbox, mut reported) = (SimFs::new(), Arc::new(Mailbox::default()), Vec::new());
    let follower = replica(&fs, 2);
    let records = |records, start| {
        let offsets = LeaderOffsets { high_watermark: Offset(start), log_start_offset: Offset(start) };
        Answer::Records { records, offsets }
    };
    let answers = VecDeque::from([
        Answer::OutOfRange { log_start_offset: Offset(100) },
        records(batch(100), 100),
        records(batch(103), 100),
        records(Bytes::new(), 104),
    ]);
    mailbox.follow(&follower, LeaderEpoch(0));
    let leader = Checking { fs, mailbox: Arc::clone(&mailbox), answers, reported: &mut reported };
    Fetcher::new(leader, mailbox, || NOW, Duration::from_secs(1)).run().await;
    assert_eq!(reported, [(0, 0), (100, 100), (100, 103), (100, 106), (104, 106)]);
}

#[tokio::test]
async fn import_and_deletion_are_acknowledged_only_once_they_survive_a_power_cut() {
    let fs = SimFs::new();
    let leader = replica(&fs, 1);
    leader.append_copies(&CopiedBatches::check(batch(100), Offset(100)).unwrap(), NOW).unwrap();
    let deadline = tokio::time::Instant::now() + Duration::from_secs(120);
    leader.wait_for_high_watermark(Offset(103), deadline).await.unwrap();
    assert_durable(&fs, Offset(100), Offset(103));

    leader.delete_records(Some(Offset(101)), NOW).unwrap();
    assert_eq!(leader.low_watermark(), Some(Offset(100)));
    Partition::store_log_starts([&leader]).unwrap();
    assert_eq!(leader.low_watermark(), Some(Offset(101)));
    assert_durable(&fs, Offset(101), Offset(103));
}
