//! Key ordering, alone and with a retry delay.

use super::*;
use crate::share_partition::RetryDelay;

const ACQUIRE_OPTIONS: AcquireOptions =
    AcquireOptions { mode: AcquireMode::BatchOptimized, records_max: 100, batch_size: 500 };

/// A batch of the log; each letter is the key of a record, `-` one without a key, a space an offset without a record.
fn keyed(first: i64, keys: &str) -> FetchedBatch {
    let records = (first..).zip(keys.chars()).filter(|(_, key)| *key != ' ');
    let keys_of = records.map(|(offset, key)| (Offset(offset), (key != '-').then_some(u64::from(key))));
    FetchedBatch {
        first_offset: Offset(first),
        last_offset: Offset(first + i64::try_from(keys.len()).unwrap() - 1),
        is_skipped: false,
        keys: Some(keys_of.collect()),
        ages_ms: None,
    }
}

fn ordered() -> Reader {
    reader(SharePartitionConfig { is_ordered_by_key: true, ..SharePartitionConfig::default() })
}

#[test]
fn acquired_key_is_not_given_to_another_member() {
    let mut reader = ordered();
    let limit = AcquireOptions { mode: AcquireMode::RecordLimit, records_max: 2, ..ACQUIRE_OPTIONS };
    let log = [keyed(0, "xyxzx-y")];
    assert_eq!(reader.acquire_with("a", limit, &log), [(0, 1, 1)]);
    // Member a holds keys x and y.
    assert_eq!(reader.acquire_with("b", ACQUIRE_OPTIONS, &log), [(3, 3, 1), (5, 5, 1)]);
    assert_eq!(reader.acquire_with("c", ACQUIRE_OPTIONS, &log), []);
    reader.acknowledge("a", &[ack(0, 0, AcknowledgeType::Accept)]).unwrap();
    assert_eq!(reader.acquire_with("c", ACQUIRE_OPTIONS, &log), [(2, 2, 1)]);
}

#[test]
fn redelivery_precedes_later_records_with_the_same_key() {
    let mut reader = ordered();
    let limit = AcquireOptions { mode: AcquireMode::RecordLimit, records_max: 1, ..ACQUIRE_OPTIONS };
    let log = [keyed(0, "xxy")];
    assert_eq!(reader.acquire_with("a", limit, &log), [(0, 0, 1)]);
    reader.acknowledge("a", &[ack(0, 0, AcknowledgeType::Release)]).unwrap();
    assert_eq!(reader.acquire_with("b", limit, &log), [(0, 0, 2)]);
    assert_eq!(reader.acquire_with("c", limit, &log), [(2, 2, 1)]);
}

#[test]
fn a_fetch_has_one_record_per_key_and_every_record_without_a_key() {
    let mut reader = ordered();
    let log = [keyed(0, "xxy--yx")];
    assert_eq!(reader.acquire_with("a", ACQUIRE_OPTIONS, &log), [(0, 0, 1), (2, 4, 1)]);
    reader
        .acknowledge("a", &[ack(0, 0, AcknowledgeType::Release), ack(2, 4, AcknowledgeType::Accept)])
        .unwrap();
    assert_eq!(reader.acquire_with("b", ACQUIRE_OPTIONS, &log), [(0, 0, 2), (5, 5, 1)]);
    reader.acknowledge("b", &[ack(0, 0, AcknowledgeType::Accept)]).unwrap();
    assert_eq!(reader.acquire_with("b", ACQUIRE_OPTIONS, &log), [(1, 1, 1)]);
}

#[test]
fn a_failing_record_does_not_use_up_the_deliveries_of_later_records_with_its_key() {
    let mut reader = ordered();
    let log = [keyed(0, "xxx")];
    for delivery_count in 1..=5 {
        assert_eq!(reader.acquire_with("a", ACQUIRE_OPTIONS, &log), [(0, 0, delivery_count)]);
        let effects = reader.pass(LOCK_MS);
        reader.write(effects);
    }
    assert_eq!(reader.acquire_with("a", ACQUIRE_OPTIONS, &log), [(1, 1, 1)]);
}

#[test]
fn a_read_extends_past_repeated_keys_and_known_keys_are_not_decoded_again() {
    let mut reader = ordered();
    let one = AcquireOptions { mode: AcquireMode::RecordLimit, records_max: 1, ..ACQUIRE_OPTIONS };
    assert_eq!(reader.acquire_with("a", one, &[keyed(0, "zxxxyx")]), [(0, 0, 1)]);
    assert_eq!(reader.partition.next_read(reader.now, 2), Some(Offset(1)..Offset(5)));
    assert_eq!(reader.partition.first_unknown_key(), Offset(6));
    assert_eq!(reader.acquire_with("b", ACQUIRE_OPTIONS, &batches(&[(0, 5)])), [(1, 1, 1), (4, 4, 1)]);
}

#[test]
fn a_delayed_record_blocks_only_its_own_key_after_a_reload() {
    let retry_delay = Some(RetryDelay { first_ms: 100, max_ms: 100 });
    let config =
        SharePartitionConfig { is_ordered_by_key: true, retry_delay, ..SharePartitionConfig::default() };
    let (partition, _) = SharePartition::load(config, Offset(0), &[state(0, 0, DeliveryState::Available, 1)]);
    let mut reader = Reader { partition, now: Instant::now() };
    reader.partition.restore_delays(reader.now, reader.now, &[]);
    let log = [keyed(0, "x"), keyed(1, "xy")];
    assert_eq!(reader.acquire_with("a", ACQUIRE_OPTIONS, &log), [(2, 2, 1)]);
    reader.pass(100);
    assert_eq!(reader.acquire_with("a", ACQUIRE_OPTIONS, &log), [(0, 0, 2)]);
}

#[test]
fn offset_gaps_block_no_key() {
    let mut reader = ordered();
    assert_eq!(reader.acquire_with("a", ACQUIRE_OPTIONS, &[keyed(0, "  x y ")]), [(2, 2, 1), (4, 4, 1)]);
    assert_eq!(reader.offsets(), (2, 6));
}

#[test]
fn blocked_records_are_not_reread() {
    let mut reader = ordered();
    let limit = AcquireOptions { mode: AcquireMode::RecordLimit, records_max: 1, ..ACQUIRE_OPTIONS };
    let log = [keyed(0, "xxxx")];
    reader.acquire_with("a", limit, &log);
    assert_eq!(reader.acquire_with("b", ACQUIRE_OPTIONS, &log), []);
    assert_eq!(reader.partition.next_fetch_offset(reader.now), Offset(4));
}

#[test]
fn a_released_record_waits_longer_each_time() {
    let retry_delay = Some(RetryDelay { first_ms: 100, max_ms: 350 });
    let mut reader = reader(SharePartitionConfig { retry_delay, ..SharePartitionConfig::default() });
    let log = [(0, 0), (1, 1)];
    for delay in [100, 200, 350, 350] {
        assert_eq!(reader.acquire("a", 1, &log).len(), 1);
        reader.acknowledge("a", &[ack(0, 0, AcknowledgeType::Release)]).unwrap();
        let due = reader.now + Duration::from_millis(delay);
        assert_eq!(reader.partition.next_deadline(), Some(due));
        assert_eq!(reader.partition.next_fetch_offset(reader.now), Offset(1), "others do not wait");
        assert_eq!(reader.pass(delay), [Effect::Wake]);
        assert_eq!(reader.partition.next_fetch_offset(reader.now), Offset(0));
    }
}
