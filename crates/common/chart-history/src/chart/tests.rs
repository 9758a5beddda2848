use super::*;
use crate::report::HOUR_MS;

const START_MS: i64 = DAY_MS;

/// Returns a slot with this many bytes in per second.
fn point(slot: i64, rate: f32) -> Point {
    let traffic = Some(Traffic { bytes_in: rate * 10.0, ..Traffic::default() });
    let time_ms = START_MS + slot * FINE_STEP_MS;
    Point { time_ms, duration_ms: 10_000, traffic, disk_bytes: Some(100), ..Point::default() }
}

fn source(broker: i32, points: Vec<Point>) -> Source {
    Source { broker, is_needed: true, report: Some(Report { since_ms: 0, points }) }
}

fn steady(broker: i32, slots: std::ops::Range<i64>, rate: f32) -> Source {
    source(broker, slots.map(|slot| point(slot, rate)).collect())
}

/// Merges an hour that ends half a second after `slots` slots.
fn merge(sources: &[Source], slots: i64) -> Chart {
    Chart::merge(sources, HOUR_MS, START_MS + slots * FINE_STEP_MS + 500)
}

#[test]
fn rates_add_up_and_a_sample_that_is_on_its_way_causes_no_drop() {
    let chart = merge(&[steady(1, 0..3, 5.0), steady(2, 0..2, 1.0)], 3);
    assert_eq!(chart.times, [START_MS, START_MS + FINE_STEP_MS]);
    assert_eq!((chart.bytes_in, chart.disk_bytes), (vec![Some(6.0); 2], vec![Some(200); 2]));
    assert_eq!((chart.incomplete, chart.lacking), (vec![false; 2], Vec::new()));
}

#[test]
fn late_sample_does_not_change_the_rate_and_leaves_a_gap() {
    let late = Point { duration_ms: 20_000, ..point(0, 10.0) };
    let chart = merge(&[source(1, vec![late, point(2, 5.0)])], 3);
    assert_eq!(chart.bytes_in, [Some(5.0), None, Some(5.0)]);
}

#[test]
fn slots_before_a_restart_are_incomplete() {
    // Broker 2 takes over half of the traffic in the middle of the second slot.
    let first = Point { duration_ms: 5_000, ..point(1, 2.0) };
    let report = Report { since_ms: first.time_ms + 5_000, points: vec![first, point(2, 4.0)] };
    let restarted = Source { report: Some(report), ..source(2, Vec::new()) };
    let chart = merge(&[source(1, vec![point(0, 8.0), point(1, 6.0), point(2, 4.0)]), restarted], 3);
    assert_eq!((chart.bytes_in, chart.incomplete), (vec![Some(8.0); 3], vec![true, true, false]));
    assert_eq!(chart.lacking, [Lacking { broker: 2, until_ms: START_MS + 15_000, is_untracked: false }]);
}

#[test]
fn brokers_that_start_together_lack_nothing() {
    let started = |broker, after_ms| {
        let report = Report { since_ms: START_MS + after_ms, points: vec![point(0, 1.0)] };
        Source { broker, is_needed: true, report: Some(report) }
    };
    let chart = merge(&[started(1, 6_000), started(2, 7_000)], 1);
    assert_eq!((chart.incomplete, chart.lacking), (vec![false], Vec::new()));
}

#[test]
fn silent_broker_makes_all_slots_incomplete_unless_it_has_no_replica() {
    for is_needed in [true, false] {
        let chart = merge(&[steady(1, 0..2, 5.0), Source { broker: 2, is_needed, report: None }], 2);
        assert_eq!((chart.bytes_in, chart.incomplete), (vec![Some(5.0); 2], vec![is_needed; 2]));
    }
    assert!(merge(&[Source { broker: 1, is_needed: true, report: None }], 2).times.is_empty());
}

#[test]
fn topic_without_a_series_on_its_leader_is_unknown_rather_than_zero() {
    let untracked = Point { traffic: None, disk_bytes: None, ..point(0, 0.0) };
    let chart = merge(&[source(1, vec![untracked]), steady(2, 0..1, 0.0)], 1);
    assert_eq!((chart.bytes_in, chart.disk_incomplete), (vec![None], vec![true]));
    assert!(chart.lacking[0].is_untracked);
}

#[test]
fn percentiles_come_from_the_merged_histograms() {
    let timed =
        |buckets: &[(u64, u64)]| Point { produce: Latencies::new(buckets.iter().copied()), ..point(0, 1.0) };
    let fast = || source(1, vec![timed(&[(1000, 600), (2000, 385)])]);
    // The slow broker's own median is 80 ms, but it serves few of the requests.
    let chart = merge(&[fast(), source(2, vec![timed(&[(2000, 5), (80_000, 10)])])], 1);
    assert_eq!((chart.produce_p50_ms, chart.produce_p99_ms), (vec![Some(1.0)], vec![Some(2.0)]));
    assert_eq!((chart.fetch_p50_ms, chart.fetch_mean_ms), (vec![None], vec![None]));
    let chart = merge(&[fast(), source(2, vec![timed(&[(2000, 4), (80_000, 11)])])], 1);
    assert_eq!(chart.produce_p99_ms, [Some(80.0)]);
}

#[test]
fn mean_latency_is_weighted_by_requests() {
    let timed = |fetches, fetch_us| {
        vec![Point { traffic: Some(Traffic { fetches, fetch_us, ..Traffic::default() }), ..point(0, 0.0) }]
    };
    let chart = merge(&[source(1, timed(9.0, 9000.0)), source(2, timed(1.0, 11_000.0))], 1);
    assert_eq!(chart.fetch_mean_ms, [Some(2.0)]);
}
