use timebase::Monotonic;

use super::*;

fn key(partition: i32) -> FetchKey {
    FetchKey { topic_id: Uuid::from_u128(7), topic: "".into(), partition }
}

fn params(offset: i64) -> FetchParams {
    FetchParams {
        fetch_offset: Offset(offset),
        log_start_offset: Offset::NONE,
        max_bytes: 1024,
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
        durable_end: Offset::NONE,
    }
}

fn request(session_id: i32, epoch: i32) -> FetchMetadata {
    FetchMetadata {
        session_id,
        epoch,
        uses_topic_ids: true,
        is_from_follower: false,
        isolation: FetchIsolation::HighWatermark,
        partitions_max: 100_000,
        metadata_offset: Offset(0),
        connection: None,
    }
}

fn cache_of(slots: usize) -> FetchSessionCache {
    FetchSessionCache::new(slots, &MemoryBudget::new(1 << 32, None))
}

fn idle(high_watermark: i64) -> FetchOutcome {
    FetchOutcome {
        error: ErrorCode::None,
        has_records: false,
        has_more: false,
        has_diverging_epoch: false,
        has_preferred_replica: false,
        is_stable: true,
        high_watermark: Offset(high_watermark),
        last_stable_offset: Offset(high_watermark),
        log_start_offset: Offset(0),
    }
}

fn with_records() -> FetchOutcome {
    FetchOutcome { has_records: true, has_more: true, ..idle(9) }
}

fn open(cache: &FetchSessionCache, partitions: i32) -> FetchContext {
    let partition_params = (0..partitions).map(|index| (key(index), params(0)));
    cache.begin(request(0, 0), partition_params, &[], Monotonic(0), || 5).unwrap()
}

fn next(cache: &FetchSessionCache, epoch: i32, partition_params: &[(FetchKey, FetchParams)]) -> FetchContext {
    cache.begin(request(5, epoch), partition_params.to_vec(), &[], Monotonic(1), || 6).unwrap()
}

/// Checks the due partitions with the given `outcome`, and returns each with whether it is in the response.
fn scan(context: &FetchContext, outcome: impl Fn(i32) -> FetchOutcome) -> Vec<(i32, bool)> {
    let mut session = context.session.lock();
    let due = session.partitions.take_due();
    let scan = due.into_iter().map(|slot| {
        let partition = session.partitions.get_mut(slot).unwrap().key.partition;
        let outcome = outcome(partition);
        session.partitions.note(slot, &outcome);
        if outcome.has_records {
            session.partitions.end_turn(slot);
        }
        (partition, session.partitions.get_mut(slot).unwrap().record_for_response(&outcome))
    });
    scan.collect()
}

#[test]
fn offsets_are_sent_again_after_a_diverging_epoch() {
    let cache = cache_of(10);
    let diverging = |_| FetchOutcome { has_diverging_epoch: true, ..idle(0) };
    assert_eq!(scan(&open(&cache, 1), diverging), [(0, true)]);

    let after_truncation = next(&cache, 1, &[]);
    after_truncation.session.lock().partitions.mark(0);
    assert_eq!(scan(&after_truncation, |_| idle(0)), [(0, true)]);
}

#[test]
fn offsets_are_sent_again_to_a_follower_that_repeats_its_position() {
    let cache = cache_of(10);
    let at_end = |start| {
        [(key(0), FetchParams { log_start_offset: Offset(start), durable_end: Offset(3), ..params(3) })]
    };
    let trimmed = FetchOutcome { log_start_offset: Offset(2), ..idle(3) };
    assert_eq!(scan(&open(&cache, 1), |_| trimmed), [(0, true)]);
    assert_eq!(scan(&next(&cache, 1, &at_end(0)), |_| trimmed), [(0, false)], "it has advanced");
    for (epoch, start, is_behind) in [(2, 0, true), (3, 2, false)] {
        let repeated = next(&cache, epoch, &at_end(start));
        let has_moved = repeated.session.lock().partitions.get_mut(0).unwrap().has_log_start_moved(&trimmed);
        assert_eq!(has_moved, is_behind);
        assert_eq!(scan(&repeated, |_| trimmed), [(0, true)]);
    }
}

#[test]
fn partitions_are_scanned_when_notified_and_returned_when_changed() {
    let cache = cache_of(10);
    let first = open(&cache, 3);
    assert!(first.is_full && first.session_id == 5);
    assert_eq!(scan(&first, |_| idle(0)).len(), 3);

    let second = next(&cache, 1, &[]);
    assert!(!second.is_full);
    assert_eq!(scan(&second, |_| idle(0)), []);
    second.session.lock().partitions.mark(1);
    second.session.lock().partitions.mark(1);
    assert_eq!(scan(&second, |_| idle(3)), [(1, true)]);

    let third = next(&cache, 2, &[(key(1), params(3))]);
    assert_eq!(scan(&third, |_| idle(3)), [(1, false)], "asked for, and known");
}

#[test]
fn failed_partition_is_rescanned_and_returned_once_it_recovers() {
    let cache = cache_of(10);
    scan(&open(&cache, 2), |_| idle(3));
    let failed = FetchOutcome { error: ErrorCode::NotLeaderOrFollower, ..idle(-1) };
    let second = next(&cache, 1, &[(key(1), params(0))]);
    assert_eq!(scan(&second, |_| failed), [(1, true)]);
    assert_eq!(scan(&next(&cache, 2, &[]), |_| idle(3)), [(1, true)]);
    assert_eq!(scan(&next(&cache, 3, &[]), |_| idle(3)), []);
}

#[test]
fn served_partition_moves_to_the_back() {
    let cache = cache_of(10);
    scan(&open(&cache, 3), |partition| if partition == 0 { with_records() } else { idle(0) });
    let second = next(&cache, 1, &[]);
    assert_eq!(scan(&second, |_| with_records()), [(0, true)], "there was more");
    let third = next(&cache, 2, &[]);
    third.session.lock().partitions.mark_all();
    assert_eq!(scan(&third, |_| with_records()).iter().map(|it| it.0).collect::<Vec<_>>(), [1, 2, 0]);
}

#[test]
fn reused_slot_is_scanned_once() {
    let mut partitions = SessionPartitions::default();
    partitions.upsert(key(0), params(0));
    partitions.forget(&key(0));
    partitions.upsert(key(1), params(0));
    assert_eq!((partitions.take_due(), partitions.len()), (vec![0], 1));
    partitions.forget(&key(1));
    partitions.mark(0);
    assert!(partitions.take_due().is_empty());
}

#[test]
fn epochs_ids_and_topic_ids_are_checked() {
    let cache = cache_of(10);
    open(&cache, 2);
    let begin = |request| cache.begin(request, vec![], &[], Monotonic(1), || 6).map(|_| ());
    assert_eq!(begin(request(5, 2)), Err(ErrorCode::InvalidFetchSessionEpoch));
    assert_eq!(begin(request(9, 1)), Err(ErrorCode::FetchSessionIdNotFound));
    let by_name = FetchMetadata { uses_topic_ids: false, ..request(5, 1) };
    assert_eq!(begin(by_name), Err(ErrorCode::FetchSessionTopicIdError));
    assert_eq!(begin(request(5, -1)), Ok(()));
    assert_eq!(cache.len(), 0, "closed");
}

#[test]
fn forgetting_all_partitions_closes_the_session() {
    let cache = cache_of(10);
    open(&cache, 2);
    let context = cache.begin(request(5, 1), vec![], &[key(0), key(1)], Monotonic(1), || 6).unwrap();
    assert_eq!((context.session_id, cache.len()), (0, 0));
}

#[test]
fn full_cache_evicts_only_stale_sessions() {
    let cache = cache_of(1);
    open(&cache, 2);
    let more = |now| {
        cache
            .begin(request(0, 0), vec![(key(0), params(0)); 1], &[], Monotonic(now), || 6)
            .unwrap()
            .session_id
    };
    assert_eq!(more(1), 0, "no room");
    assert_eq!(more(EVICTION_MS + 1), 6);
}

/// Checks the due partitions. Returns their urgencies, and whether any partition exists.
fn urgencies(context: &FetchContext, error: impl Fn(i32) -> ErrorCode) -> (Vec<Urgency>, bool) {
    let mut session = context.session.lock();
    let due = session.partitions.take_due();
    let scan = due.into_iter().map(|slot| {
        let partition = session.partitions.get_mut(slot).unwrap().key.partition;
        session.partitions.note(slot, &FetchOutcome { error: error(partition), ..idle(-1) })
    });
    (scan.collect(), session.partitions.has_known())
}

#[test]
fn an_error_is_urgent_once() {
    let cache = cache_of(10);
    let refused = |_| ErrorCode::NotLeaderOrFollower;
    assert_eq!(urgencies(&open(&cache, 1), refused).0, [Urgency::Immediate]);
    assert_eq!(urgencies(&next(&cache, 1, &[]), refused).0, [Urgency::Waits], "already reported");
    assert_eq!(
        urgencies(&next(&cache, 2, &[(key(0), params(0))]), refused).0,
        [Urgency::Immediate],
        "asked anew"
    );
    assert_eq!(urgencies(&next(&cache, 3, &[]), |_| ErrorCode::KafkaStorageError).0, [Urgency::Immediate]);
}

#[test]
fn unknown_partition_waits_for_the_others() {
    let cache = cache_of(10);
    let missing = |partition| if partition == 0 { ErrorCode::UnknownTopicId } else { ErrorCode::None };
    let both = (vec![Urgency::WaitsForOthers, Urgency::Waits], true);
    assert_eq!(urgencies(&open(&cache, 2), missing), both);
    let all = |_| ErrorCode::UnknownTopicOrPartition;
    let second = next(&cache, 1, &[(key(1), params(0))]);
    assert_eq!(urgencies(&second, all), (vec![Urgency::Immediate, Urgency::WaitsForOthers], false));
    second.session.lock().partitions.forget(&key(1));
    assert!(!second.session.lock().partitions.has_known(), "one is left, which there is not");
    assert_eq!(urgencies(&next(&cache, 2, &[]), missing), (vec![Urgency::Immediate], false));
}

/// Tries to open session `id`, and returns the id in the response.
fn open_as(cache: &FetchSessionCache, id: i32, request: FetchMetadata, partitions: i32) -> i32 {
    let partition_params = (0..partitions).map(|index| (key(index), params(0)));
    cache.begin(request, partition_params, &[], Monotonic(0), || id).unwrap().session_id
}

#[test]
fn sessions_stay_within_their_memory_and_followers_come_first() {
    // Room for 2,048 partitions.
    let budget = MemoryBudget::new(16 << 20, None);
    let cache = FetchSessionCache::new(10, &budget);
    assert_eq!(open_as(&cache, 1, request(0, 0), 1025), 0, "over half of the share");
    assert_eq!([1, 2, 3].map(|id| open_as(&cache, id, request(0, 0), 900)), [1, 2, 0]);
    assert_eq!(open_as(&cache, 4, FetchMetadata { is_from_follower: true, ..request(0, 0) }, 900), 4);
    assert_eq!((cache.len(), budget.used_bytes(Kind::FetchSessions)), (2, 1800 * 512));
}

#[test]
fn a_session_cannot_have_far_more_partitions_than_the_cluster() {
    let cache = cache_of(10);
    let limited = |id, epoch| FetchMetadata { partitions_max: 3, ..request(id, epoch) };
    assert_eq!([4, 3].map(|partitions| open_as(&cache, 5, limited(0, 0), partitions)), [0, 5]);
    let grown = cache.begin(limited(5, 1), [(key(3), params(0))], &[], Monotonic(0), || 6);
    assert_eq!((grown.err(), cache.len()), (Some(ErrorCode::FetchSessionIdNotFound), 0));
}

#[test]
fn an_abandoned_session_expires_only_if_it_is_large() {
    let cache = cache_of(10);
    assert_eq!(
        [(1, 3000), (2, 3)].map(|(id, partitions)| open_as(&cache, id, request(0, 0), partitions)),
        [1, 2]
    );
    assert_eq!(cache.expire_large_sessions(Monotonic(EVICTION_MS)), 0);
    assert_eq!(cache.expire_large_sessions(Monotonic(EVICTION_MS + 1)), 3000 * 512);
    assert_eq!(cache.partition_count(), 3);
}

#[test]
fn a_waiting_request_does_not_check_its_records_again_but_the_next_one_does() {
    let cache = cache_of(1);
    let first = open(&cache, 3);
    assert_eq!(scan(&first, |_| with_records()).len(), 3);
    first.session.lock().partitions.mark(1);
    assert_eq!(scan(&first, |_| with_records()), [(1, true)]);
    assert_eq!(scan(&next(&cache, 1, &[]), |_| idle(9)).len(), 3);
}

#[test]
fn a_sessionless_fetch_checks_only_what_has_changed_on_its_connection() {
    let cache = cache_of(0);
    let fetch = |metadata_offset, partitions: &[(i32, i64)]| {
        let request = FetchMetadata {
            connection: Some(1),
            metadata_offset: Offset(metadata_offset),
            ..request(0, FINAL_EPOCH)
        };
        let listed = partitions.iter().map(|(index, offset)| (key(*index), params(*offset)));
        let context = cache.begin(request, listed, &[], Monotonic(0), || 5).unwrap();
        assert_eq!((context.session_id, context.is_full), (0, true));
        let mut checked: Vec<i32> = scan(&context, |_| idle(4)).into_iter().map(|(index, _)| index).collect();
        checked.sort_unstable();
        let mut answered = Vec::new();
        context.session.lock().partitions.visit_listed(|_, partition| {
            assert_eq!(partition.unchanged().high_watermark, Offset(4));
            answered.push(partition.key.partition);
        });
        (checked, answered)
    };
    assert_eq!(fetch(0, &[(0, 4), (1, 4), (2, 4)]), (vec![0, 1, 2], vec![0, 1, 2]));
    assert_eq!(fetch(0, &[(2, 4), (0, 4), (1, 3)]), (vec![1], vec![2, 0, 1]));
    assert_eq!(fetch(0, &[(3, 4), (0, 4), (3, 4)]), (vec![3], vec![3, 0]));
    assert_eq!(fetch(0, &[(2, 4), (0, 4)]), (vec![2], vec![2, 0]), "partition 2 was forgotten");
    assert_eq!(fetch(1, &[(2, 4), (0, 4)]).0, [0, 2], "an ACL may have changed");
    cache.forget_connection(1);
    assert_eq!(fetch(1, &[(2, 4), (0, 4)]).0, [0, 2]);
}

#[test]
fn a_report_counts_only_for_the_latest_fetch_of_a_follower() {
    for is_from_follower in [false, true] {
        let cache = cache_of(1);
        let fetch = |session_id, epoch| {
            let request = FetchMetadata { is_from_follower, ..request(session_id, epoch) };
            cache.begin(request, [(key(0), params(0))], &[], Monotonic(0), || 5).unwrap()
        };
        let session = [fetch(0, 0), fetch(5, 1), fetch(5, 2)][2].session.clone();
        let taken = [1, 2, 3].map(|epoch| session.lock().is_last_follower_fetch(epoch));
        assert_eq!(taken, [false, is_from_follower, false]);
    }
}

#[test]
fn follower_gets_the_offsets_again_in_a_new_leader_epoch() {
    let cache = cache_of(1);
    scan(&open(&cache, 1), |_| idle(3));
    let at = |end| [(key(0), FetchParams { current_leader_epoch: 1, durable_end: Offset(3), ..params(end) })];
    assert_eq!(scan(&next(&cache, 1, &at(3)), |_| idle(3)), [(0, true)]);
    assert_eq!(scan(&next(&cache, 2, &at(4)), |_| idle(3)), [(0, false)]);
}

#[test]
fn a_follower_acknowledges_a_response_that_ends_in_a_gap() {
    let mut partitions = SessionPartitions::default();
    let slot = partitions.upsert(key(0), params(10));
    let partition = partitions.get_mut(slot).unwrap();
    // The responses' last records are 16 and 25.
    partition.note_pipelined(Offset(10)..Offset(20), 300);
    partition.note_pipelined(Offset(20)..Offset(30), 40);
    let in_flight = [10, 17, 20, 26].map(|position| {
        partition.params = params(position);
        partition.in_flight_bytes()
    });
    assert_eq!(in_flight, [340, 40, 40, 0]);
}
