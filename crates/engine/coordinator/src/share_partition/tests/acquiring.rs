use super::*;

fn record_limit(records_max: i32) -> AcquireOptions {
    AcquireOptions { mode: AcquireMode::RecordLimit, records_max, batch_size: 500 }
}

#[test]
fn members_get_different_records_of_one_partition() {
    let mut reader = reader(SharePartitionConfig::default());
    let log = [(0, 9), (10, 19), (20, 29)];
    assert_eq!(reader.acquire("a", 10, &log), [(0, 9, 1)]);
    assert_eq!(reader.acquire("b", 10, &log), [(10, 19, 1)]);
    assert_eq!(reader.offsets(), (0, 20));
}

#[test]
fn batch_is_split_only_in_record_limit_mode() {
    let mut reader = reader(SharePartitionConfig::default());
    let log = [(0, 9), (10, 19)];
    assert_eq!(reader.acquire("a", 3, &log), [(0, 9, 1)]);
    assert_eq!(reader.acquire_with("b", record_limit(3), &batches(&log)), [(10, 12, 1)]);
    assert_eq!(reader.acquire_with("a", record_limit(3), &batches(&log)), [(13, 15, 1)]);
}

#[test]
fn acquired_ranges_are_split_by_batch_size() {
    let mut reader = reader(SharePartitionConfig::default());
    let acquire_options =
        AcquireOptions { mode: AcquireMode::BatchOptimized, records_max: 100, batch_size: 15 };
    let log = batches(&[(0, 9), (10, 19), (20, 29), (30, 39)]);
    assert_eq!(reader.acquire_with("a", acquire_options, &log), [(0, 19, 1), (20, 39, 1)]);
}

#[test]
fn in_flight_records_are_capped_by_the_lock_limit() {
    let config = SharePartitionConfig { record_locks_max: 15, ..SharePartitionConfig::default() };
    let mut reader = reader(config);
    let log = [(0, 9), (10, 19), (20, 29)];
    assert_eq!(reader.acquire("a", 100, &log), [(0, 19, 1)], "up to the end of a batch");
    assert_eq!(reader.partition.next_read(reader.now, 100), None);
    assert_eq!(reader.acquire("b", 100, &log), []);
    // Released records can still be acquired, but none after them.
    reader.acknowledge("a", &[ack(5, 6, AcknowledgeType::Release)]).unwrap();
    assert_eq!(reader.partition.next_read(reader.now, 100), Some(Offset(5)..Offset(20)));
    assert_eq!(reader.acquire("b", 100, &log), [(5, 6, 2)]);
}

#[test]
fn read_size_matches_the_acquirable_records() {
    let mut reader = reader(SharePartitionConfig { record_locks_max: 15, ..SharePartitionConfig::default() });
    let next_read = |reader: &Reader, records| {
        let range = reader.partition.next_read(reader.now, records);
        range.map(|range| (range.start.0, range.end.0))
    };
    assert_eq!(next_read(&reader, 100), Some((0, 15)));
    reader.acquire("a", 1, &[(0, 9)]);
    assert_eq!(next_read(&reader, 3), Some((10, 13)));
    reader
        .acknowledge("a", &[ack(2, 3, AcknowledgeType::Release), ack(8, 8, AcknowledgeType::Release)])
        .unwrap();
    assert_eq!(next_read(&reader, 2), Some((2, 4)));
    assert_eq!(next_read(&reader, 3), Some((2, 9)), "those between are with a");
    assert_eq!(next_read(&reader, 100), Some((2, 15)));
}

#[test]
fn stale_fetch_result_is_not_acquired() {
    let mut reader = reader(SharePartitionConfig::default());
    let read_late = batches(&[(20, 29)]);
    let fetched = Fetched { fetch_offset: Offset(20), batches: &read_late };
    assert_eq!(reader.partition.acquire(reader.now, &Arc::from("a"), &record_limit(9), &fetched).0, []);
    assert_eq!(reader.offsets(), (0, 0), "nothing is skipped");
}

#[test]
fn log_gaps_do_not_block_progress() {
    let mut reader = reader(SharePartitionConfig::default());
    // The log has no records at the start, and a gap in the middle.
    assert_eq!(reader.acquire("a", 100, &[(5, 9), (20, 29)]), [(5, 9, 1), (20, 29, 1)]);
    assert_eq!(reader.offsets(), (5, 30));
    // Released, then compacted away.
    reader.acknowledge("a", &[ack(5, 9, AcknowledgeType::Release)]).unwrap();
    assert_eq!(reader.acquire("a", 100, &[(20, 29), (30, 39)]), [(30, 39, 1)]);
    assert_eq!(reader.offsets(), (20, 40));
}

#[test]
fn aborted_records_are_skipped() {
    let mut reader = reader(SharePartitionConfig::default());
    let mut log = batches(&[(0, 9), (10, 19), (20, 29)]);
    log[0].is_skipped = true;
    log[1].is_skipped = true;
    let acquire_options =
        AcquireOptions { mode: AcquireMode::BatchOptimized, records_max: 10, batch_size: 500 };
    assert_eq!(reader.acquire_with("a", acquire_options, &log), [(20, 29, 1)]);
    assert_eq!(reader.offsets(), (20, 30));
}

#[test]
fn redeliveries_shrink_and_the_last_attempt_is_alone() {
    let mut reader = reader(SharePartitionConfig::default());
    let mut came = Vec::new();
    for _ in 0..5 {
        let records = reader.acquire("a", 8, &[(0, 7)]);
        came.push(records.clone());
        for (first, last, _) in records {
            reader.acknowledge("a", &[ack(first, last, AcknowledgeType::Release)]).unwrap();
        }
    }
    let expected = [vec![(0, 7, 1)], vec![(0, 7, 2)], vec![(0, 7, 3)], vec![(0, 3, 4)], vec![(0, 0, 5)]];
    assert_eq!(came, expected);
    assert_eq!(reader.offsets(), (1, 8), "the first one was delivered five times");
}

#[test]
fn full_deliveries_shrink_by_the_same_steps_as_in_kafka() {
    let mut reader =
        reader(SharePartitionConfig { delivery_count_limit: 10, ..SharePartitionConfig::default() });
    for (delivery, count) in (1..).zip([500, 500, 500, 500, 500, 250, 125, 62, 31, 1]) {
        assert_eq!(reader.acquire("a", 500, &[(0, 499)]), [(0, count - 1, delivery)]);
        reader.acknowledge("a", &[ack(0, count - 1, AcknowledgeType::Release)]).unwrap();
    }
}

#[test]
fn records_that_were_never_sent_do_not_count_as_delivered() {
    let mut reader = reader(SharePartitionConfig::default());
    let acquired = [AcquiredRecords { first_offset: Offset(0), last_offset: Offset(9), delivery_count: 1 }];
    assert_eq!(reader.acquire("a", 10, &[(0, 9)]), as_tuples(&acquired));
    assert_eq!(reader.partition.cancel_acquisition("a", &acquired), [Effect::Wake]);
    assert_eq!(reader.acquire("b", 10, &[(0, 9)]), [(0, 9, 1)]);
    assert_eq!(reader.partition.cancel_acquisition("a", &acquired), [], "b holds them now");
    assert_eq!(reader.partition.acquired(), 10);
}

fn with_state(delivery_count_limit: i16, stored: StateBatch) -> Reader {
    let config = SharePartitionConfig { delivery_count_limit, ..SharePartitionConfig::default() };
    Reader { partition: SharePartition::load(config, Offset(0), &[stored]).0, now: Instant::now() }
}

#[test]
fn deliveries_halve_from_half_the_delivery_limit_on() {
    let sizes = |limit: i16| -> Vec<i64> {
        let size = |failures| {
            let mut reader = with_state(limit, state(10, 30, DeliveryState::Available, failures));
            let (first, last, _) = reader.acquire("a", 100, &[(10, 30)])[0];
            last + 1 - first
        };
        (1..limit).map(size).collect()
    };
    assert_eq!(sizes(2), [21]);
    assert_eq!(sizes(3), [21, 1]);
    assert_eq!(sizes(7), [21, 21, 21, 11, 6, 1]);
    assert_eq!(sizes(10), [21, 21, 21, 21, 11, 6, 3, 2, 1]);
}

#[test]
fn a_last_attempt_shares_its_delivery_with_no_earlier_or_later_record() {
    let mut reader = with_state(5, state(2, 3, DeliveryState::Available, 4));
    for expected in [(0, 1, 1), (2, 2, 5), (3, 3, 5), (4, 5, 1)] {
        assert_eq!(reader.acquire("a", 100, &[(0, 5)]), [expected]);
    }
}

#[test]
fn redeliveries_count_towards_the_record_limit() {
    let (mut reader, log) = (with_state(5, state(0, 1, DeliveryState::Available, 1)), batches(&[(0, 9)]));
    assert_eq!(reader.acquire_with("a", record_limit(0), &log), []);
    assert_eq!(reader.acquire_with("a", record_limit(5), &log), [(0, 1, 2), (2, 4, 1)]);
}

#[test]
fn only_completing_the_oldest_records_frees_locks() {
    let mut reader = reader(SharePartitionConfig { record_locks_max: 15, ..SharePartitionConfig::default() });
    let log = batches(&[(0, 9), (10, 19)]);
    assert_eq!(reader.acquire_with("a", record_limit(100), &log), [(0, 14, 1)]);
    reader.acknowledge("a", &[ack(5, 14, AcknowledgeType::Accept)]).unwrap();
    assert_eq!(reader.acquire_with("b", record_limit(100), &log), []);
    reader.acknowledge("a", &[ack(0, 1, AcknowledgeType::Accept)]).unwrap();
    assert_eq!(reader.acquire_with("b", record_limit(100), &log), [(15, 16, 1)]);
    let partition = &reader.partition;
    assert_eq!((partition.in_flight(), partition.acquired(), partition.completed()), (15, 5, 12));
}

#[test]
fn limits_at_a_batch_boundary_do_not_reach_into_the_next_batch() {
    let mut reader = reader(SharePartitionConfig { record_locks_max: 20, ..SharePartitionConfig::default() });
    let options = AcquireOptions { mode: AcquireMode::BatchOptimized, records_max: 100, batch_size: 10 };
    let log = batches(&[(0, 9), (10, 19), (20, 29)]);
    assert_eq!(reader.acquire_with("a", options, &log), [(0, 9, 1), (10, 19, 1)]);
}

#[test]
fn a_late_cancellation_does_not_undo_the_next_delivery_to_the_same_member() {
    let mut reader = with_state(5, state(0, 9, DeliveryState::Available, 1));
    assert_eq!(reader.acquire("a", 10, &[(0, 9)]), [(0, 9, 2)]);
    let first = [AcquiredRecords { first_offset: Offset(0), last_offset: Offset(9), delivery_count: 1 }];
    assert_eq!(reader.partition.cancel_acquisition("a", &first), []);
    assert_eq!(reader.partition.acquired(), 10);
}
