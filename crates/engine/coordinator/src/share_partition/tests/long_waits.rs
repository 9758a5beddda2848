//! Records that wait for long hold up no others, and cost little.

use super::*;
use crate::share::combine;
use crate::share_partition::{Blockage, RetryDelay};

const HOUR_MS: i64 = 3_600_000;
const OPTIONS: AcquireOptions =
    AcquireOptions { mode: AcquireMode::BatchOptimized, records_max: 500, batch_size: 500 };

fn with_retries_after_an_hour() -> SharePartitionConfig {
    SharePartitionConfig {
        retry_delay: Some(RetryDelay { first_ms: HOUR_MS, max_ms: HOUR_MS }),
        ..SharePartitionConfig::default()
    }
}

fn aged(first: i64, ages_ms: &[i64]) -> Vec<FetchedBatch> {
    let mut log = batches(&[(first, first + ages_ms.len() as i64 - 1)]);
    log[0].ages_ms = Some((first..).map(Offset).zip(ages_ms.iter().copied()).collect());
    log
}

#[test]
fn ten_million_records_pass_one_that_waits_for_an_hour() {
    let mut reader = reader(with_retries_after_an_hour());
    reader.acquire("a", 1, &[(0, 0)]);
    let mut stored = reader.acknowledge("a", &[ack(0, 0, AcknowledgeType::Release)]).unwrap();
    for first in (1..10_000_000).step_by(500) {
        // A marker, and then records of which one is rejected. Kafka would store each stretch as a batch of its own.
        let mut log = batches(&[(first, first), (first + 1, first + 499)]);
        log[0].is_skipped = true;
        assert_eq!(reader.acquire_with("a", OPTIONS, &log), [(first + 1, first + 499, 1)]);
        let acks = [
            ack(first + 1, first + 1, AcknowledgeType::Reject),
            ack(first + 2, first + 499, AcknowledgeType::Accept),
        ];
        stored = combine(stored.into_iter().chain(reader.acknowledge("a", &acks).unwrap()), Offset(0));
        assert!(reader.partition.window.runs().count() == 2 && stored.len() < 10, "{stored:?}");
    }
    assert_eq!(
        stored,
        [state(0, 0, DeliveryState::Available, 1), state(1, 10_000_000, DeliveryState::Archived, i16::MAX)]
    );
    reader.pass(HOUR_MS.unsigned_abs());
    assert_eq!(reader.partition.next_read(reader.now, 500), Some(Offset(0)..Offset(1)));

    // A group without extensions, as in Apache Kafka, finishes the old record and goes on.
    reader.partition = SharePartition::load(SharePartitionConfig::default(), Offset(0), &stored).0;
    assert_eq!(reader.acquire("a", 500, &[(0, 0), (1, 500)]), [(0, 0, 2)]);
    reader.acknowledge("a", &[ack(0, 0, AcknowledgeType::Accept)]).unwrap();
    assert_eq!(reader.offsets(), (10_000_001, 10_000_001));
}

#[test]
fn a_full_window_names_the_record_or_key_that_holds_it() {
    let config = SharePartitionConfig { record_locks_max: 4, ..with_retries_after_an_hour() };
    let mut waiting = reader(config.clone());
    waiting.acquire("a", 4, &[(0, 3)]);
    waiting.acknowledge("a", &[ack(0, 3, AcknowledgeType::Release)]).unwrap();
    assert_eq!(waiting.partition.blockage(waiting.now, Offset(4)), None, "no record is held up");
    let expected = Blockage { offset: Offset(0), same_key: None, unfinished: 4 };
    assert_eq!(waiting.partition.blockage(waiting.now, Offset(5)), Some(expected));

    let mut ordered = reader(SharePartitionConfig { is_ordered_by_key: true, ..config });
    let mut log = batches(&[(0, 3)]);
    log[0].keys = Some((0..).map(Offset).zip([7, 8, 8, 8].map(Some)).collect());
    ordered.acquire_with("a", OPTIONS, &log);
    let expected = Blockage { offset: Offset(1), same_key: Some(3), unfinished: 4 };
    assert_eq!(ordered.partition.blockage(ordered.now, Offset(5)), Some(expected));
}

#[test]
fn a_delayed_backlog_stays_in_the_log_and_follows_the_setting() {
    let config = SharePartitionConfig {
        delivery_delay_ms: Some(HOUR_MS),
        record_locks_max: 3,
        ..SharePartitionConfig::default()
    };
    let mut reader = reader(config.clone());
    assert_eq!(reader.acquire("a", 9, &[(0, 1)]), [], "records of unknown age are not delivered");
    // The first record is young or from the future, and does not hold up the second.
    assert_eq!(reader.acquire_with("a", OPTIONS, &aged(0, &[0, HOUR_MS, 5])), [(1, 1, 1)]);
    reader.acknowledge("a", &[ack(1, 1, AcknowledgeType::Accept)]).unwrap();
    assert_eq!(reader.acquire_with("a", OPTIONS, &aged(3, &[0])), []);
    assert_eq!(reader.partition.next_read(reader.now, 500), None);
    assert_eq!(reader.partition.blockage(reader.now, Offset(1_000_000)), None);

    reader.partition.configure(reader.now, SharePartitionConfig { delivery_delay_ms: Some(5), ..config });
    assert_eq!(reader.pass(0), [Effect::Wake]);
    let log = aged(0, &[0, HOUR_MS, 5]);
    assert_eq!(reader.acquire_with("a", OPTIONS, &log), [(2, 2, 1)]);
    reader.pass(5);
    assert_eq!(
        reader.acquire_with("a", OPTIONS, &log),
        [(0, 0, 1)],
        "a timestamp in the future delays a record once"
    );
}

#[test]
fn a_record_whose_expiry_is_not_stored_expires_again() {
    let mut reader = reader(SharePartitionConfig { age_ms_max: Some(10), ..SharePartitionConfig::default() });
    let log = aged(0, &[10]);
    for is_written in [false, true] {
        let fetched = Fetched { fetch_offset: Offset(0), batches: &log };
        let (acquired, expiry) = reader.partition.acquire(reader.now, &Arc::from("a"), &OPTIONS, &fetched);
        assert_eq!(acquired, []);
        reader.partition.written(&only_write(Vec::from_iter(expiry)), is_written);
        assert_eq!(reader.partition.take_outcomes().len(), usize::from(is_written));
    }
    assert_eq!(reader.offsets(), (1, 1));
}
