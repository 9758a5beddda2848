use std::sync::Arc;

use model::{LeaderEpoch, Millis, Offset};
use storage::epoch_cache::EpochStart;

use super::{RemoteLog, Retention};
use crate::segment::{RemoteSegment, epochs_between};
use crate::testing::segment;

fn epochs(entries: &[(i32, i64)]) -> Vec<EpochStart> {
    let entry =
        |(epoch, start): &(i32, i64)| EpochStart { epoch: LeaderEpoch(*epoch), start_offset: Offset(*start) };
    entries.iter().map(entry).collect()
}

/// Returns the pieces of the log as (segment, start, end).
fn pieces(segments: &[RemoteSegment], of_log: &[(i32, i64)]) -> Vec<(u8, i64, i64)> {
    let segments: Vec<_> = segments.iter().cloned().map(Arc::new).collect();
    let log = RemoteLog::new(segments.iter(), &epochs(of_log));
    log.pieces().iter().map(|it| (it.segment.id.0[0], it.start.0, it.end.0)).collect()
}

fn of_epochs(id: u8, start: i64, end: i64, of_segment: &[(i32, i64)]) -> RemoteSegment {
    RemoteSegment { leader_epochs: epochs(of_segment), ..segment(id, start, end) }
}

#[test]
fn a_segment_is_read_as_far_as_its_epochs_are_those_of_the_log() {
    let segments = [
        of_epochs(1, 0, 100, &[(3, 0)]),
        of_epochs(2, 100, 200, &[(3, 100)]),
        of_epochs(3, 120, 300, &[(3, 120), (5, 150)]),
    ];
    assert_eq!(pieces(&segments, &[(3, 0), (5, 150)]), [(1, 0, 100), (2, 100, 150), (3, 150, 300)]);
    assert_eq!(pieces(&segments, &[(3, 0)]), [(1, 0, 100), (2, 100, 200)], "before epoch 5 is known");
    assert_eq!(pieces(&segments, &[(3, 0), (4, 50)]), [(1, 0, 50)], "all went another way");
    assert_eq!(pieces(&segments, &[]), []);
}

#[test]
fn a_log_that_begins_within_a_segment_is_read_from_there() {
    let segments = [of_epochs(1, 0, 100, &[(1, 0), (2, 30), (4, 60)])];
    assert_eq!(pieces(&segments, &[(2, 40), (4, 60)]), [(1, 40, 100)]);
    assert_eq!(pieces(&segments, &[(3, 40)]), [], "the log went another way");
}

#[test]
fn of_two_copies_one_is_read() {
    let segments = [segment(1, 0, 50), segment(2, 0, 80), segment(3, 70, 90), segment(4, 95, 99)];
    assert_eq!(pieces(&segments, &[(0, 0)]), [(2, 0, 80), (3, 80, 90), (4, 95, 99)]);
    let segments: Vec<_> = segments.into_iter().map(Arc::new).collect();
    let log = RemoteLog::new(segments.iter(), &epochs(&[(0, 0)]));
    let held = |offset| log.holding(Offset(offset)).map(|it| it.segment.id.0[0]);
    assert_eq!(
        [0, 79, 80, 89, 90, 95, 99].map(held),
        [Some(2), Some(2), Some(3), Some(3), None, Some(4), None]
    );
}

/// Runs retention on four segments of 1000 bytes and ten offsets each, with the timestamps 10, 20, 30 and 40.
fn expired(retention_ms: Option<i64>, retention_bytes: Option<u64>, log_start: i64) -> (usize, Option<i64>) {
    let segments: Vec<_> =
        (0..4).map(|i| Arc::new(segment(i, i64::from(i) * 10, i64::from(i) * 10 + 10))).collect();
    let log = RemoteLog::new(segments.iter(), &epochs(&[(0, 0)]));
    let retention = Retention {
        retention_ms,
        retention_bytes,
        now: Millis(100),
        log_start_offset: Offset(log_start),
        local_only_bytes: 500,
    };
    let expired = log.expired(&retention);
    (expired.segments.len(), expired.log_start_offset.map(|it| it.0))
}

#[test]
fn segments_expire_from_the_oldest_on() {
    assert_eq!(expired(None, None, 0), (0, None));
    assert_eq!(expired(Some(90), None, 0), (1, Some(10)), "as old as retention.ms");
    assert_eq!(expired(Some(69), None, 0), (3, Some(30)));
    assert_eq!(expired(Some(i64::MAX), None, 0), (0, None));
    assert_eq!(expired(None, Some(3_500), 0), (1, Some(10)), "the local log counts");
    assert_eq!(expired(None, Some(3_501), 0), (0, None), "what is left would be too little");
    assert_eq!(expired(None, Some(0), 0), (4, Some(40)));
    assert_eq!(expired(None, None, 25), (2, Some(25)), "deleted records");
    assert_eq!(expired(Some(69), None, 15), (3, Some(30)));
}

#[test]
fn overlapping_uploads_count_once_for_retention() {
    // 1000 bytes each: 50 offsets, 80, and 40 of which 20 are new.
    let segments = [segment(1, 0, 50), segment(2, 0, 80), segment(3, 60, 100)].map(Arc::new);
    let log = RemoteLog::new(segments.iter(), &epochs(&[(0, 0)]));
    assert_eq!(log.size_bytes(), 1_000 + 500);
    let expired = |retention_bytes| {
        let retention = Retention {
            retention_ms: None,
            retention_bytes: Some(retention_bytes),
            now: Millis(0),
            log_start_offset: Offset(0),
            local_only_bytes: 100,
        };
        log.expired(&retention).segments.len()
    };
    assert_eq!((expired(601), expired(600)), (0, 1), "with all copies there would be 2100 bytes too many");
}

#[test]
fn the_epochs_of_a_segment_begin_where_it_does() {
    let of_log = epochs(&[(1, 0), (2, 30), (4, 60)]);
    let between = |start, end| epochs_between(&of_log, Offset(start), Offset(end));
    assert_eq!(between(10, 20), epochs(&[(1, 10)]));
    assert_eq!(between(30, 60), epochs(&[(2, 30)]));
    assert_eq!(between(40, 61), epochs(&[(2, 40), (4, 60)]));
    assert_eq!(between(70, 80), epochs(&[(4, 70)]));
}
