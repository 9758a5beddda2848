//! The leader's side of pipelined fetches, and of a throttled move in simulated time.

use std::sync::Arc;
use std::time::Duration;

use metadata::{MoveTerms, PartitionImage};
use model::{BatchBuilder, TopicPartition};
use storage::log::LogConfig;
use storage::sim_fs::SimFs;
use storage::validate::{ValidationRules, validate};
use tokio::time::{Instant, sleep};

use super::*;
use crate::testing::{NOW, TOPIC_ID, host, log_manager};

const RATE: usize = 20_000;
const FOLLOWER: BrokerId = BrokerId(2);

/// Returns a leader whose log takes more than ten seconds to move.
fn leader() -> Arc<Partition> {
    leader_with(&[])
}

fn leader_with(in_sync_followers: &[BrokerId]) -> Arc<Partition> {
    let (config, me) = (LogConfig { flush_messages: i64::MAX, ..LogConfig::default() }, BrokerId(1));
    let image = PartitionImage {
        replicas: vec![me, FOLLOWER],
        adding: vec![FOLLOWER],
        isr: [&[me], in_sync_followers].concat(),
        leader: Some(me),
        move_terms: MoveTerms { bytes_per_second: i64::try_from(RATE).unwrap(), ..MoveTerms::default() },
        ..Default::default()
    };
    let mut batch = BatchBuilder::new();
    batch.push(NOW.0, None, Some(&[7; RATE / 20]), &[]);
    let batch = validate(&batch.build(), &ValidationRules::of(&config, true), NOW).unwrap();
    let (id, host) = (TopicPartition::new("orders", 0), host(log_manager(&SimFs::new()), &config));
    let partition = Partition::new(id, TOPIC_ID, host, Arc::new(image), Arc::new(config.into()));
    for _ in 0..250 {
        partition.append_as_leader(&batch, false, NOW).unwrap();
    }
    partition
}

fn follower_at(durable_end: Offset) -> ReplicaState {
    ReplicaState { id: FOLLOWER, broker_epoch: BrokerEpoch(1), log_start_offset: Offset(0), durable_end }
}

fn locate(leader: &Partition, offset: Offset, throttled_bytes: usize) -> PartitionRead {
    let request =
        ReadRequest { min_one_batch: throttled_bytes == 0, ..ReadRequest::by_leader(offset, 1 << 20) };
    leader.locate_for_replica(follower_at(offset), request, throttled_bytes, NOW).unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_move_reaches_its_rate_although_reads_are_discarded() {
    let (leader, end) = (leader(), Instant::now() + Duration::from_secs(10));
    let (mut offset, mut sent) = (Offset(0), 0);
    while Instant::now() < end {
        drop(locate(&leader, offset, 0));
        let read = locate(&leader, offset, 0);
        match read.throttled.unwrap() {
            Throttled::Paused(pause) => sleep(pause).await,
            Throttled::Limited(rate) => {
                let bytes = read.slice.unwrap().len();
                leader.host.throttles.leader.charge(rate, bytes);
                sent += bytes;
                offset.0 += i64::try_from(read.offset_count).unwrap();
            }
        }
        // The round trip.
        sleep(Duration::from_millis(20)).await;
    }
    assert!(sent.abs_diff(10 * RATE) < RATE / 2, "{sent} bytes");
}

#[test]
fn the_partitions_of_a_response_share_its_limit() {
    let leader = leader();
    let first = locate(&leader, Offset(0), 0).slice.unwrap().len();
    let second = locate(&leader, Offset(0), first);
    assert!(first <= RATE / 4 && second.slice.is_none() && second.has_more);
}

#[test]
fn records_in_flight_are_neither_sent_again_nor_committed() {
    let (replica, request) = (follower_at(Offset(10)), ReadRequest::by_leader(Offset(10), 1 << 20));
    let read = leader_with(&[FOLLOWER]).locate_unsent(replica, request, Some(Offset(200)), 0, NOW).unwrap();
    assert_eq!((read.high_watermark, read.offset_count, read.is_in_sync), (Offset(10), 50, true));
    let outside_isr = leader().locate_unsent(replica, request, Some(Offset(200)), 0, NOW).unwrap();
    assert!(outside_isr.slice.is_none() && !outside_isr.is_in_sync);
}
