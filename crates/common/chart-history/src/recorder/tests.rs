use super::*;

const SAMPLES_PER_DAY: i64 = DAY_MS / FINE_STEP_MS;

fn id(number: usize) -> Uuid {
    Uuid::from_u128(number as u128 + 1)
}

fn topic(number: usize, bytes_in: f32, disk_bytes: u64) -> TopicInterval {
    let traffic = Traffic { bytes_in, ..Traffic::default() };
    TopicInterval { id: id(number), traffic, disk_bytes, ..TopicInterval::default() }
}

/// Returns the interval with this number. Like a broker's, it starts a little after its slot.
fn interval(number: i64, topics: Vec<TopicInterval>) -> Interval {
    Interval { start_ms: number * FINE_STEP_MS + 400, duration_ms: 10_000, topics, ..Interval::default() }
}

/// Returns the bytes in and the size of each slot.
fn values(report: &Report) -> Vec<(Option<f32>, Option<u64>)> {
    report.points.iter().map(|point| (point.traffic.map(|it| it.bytes_in), point.disk_bytes)).collect()
}

fn of_topic(recorder: &Recorder, number: usize) -> Vec<(Option<f32>, Option<u64>)> {
    values(&recorder.report(Some(id(number)), HOUR_MS, HOUR_MS))
}

fn totals_heap_bytes(recorder: &Recorder) -> usize {
    let histograms = |(_, totals): (i64, &Totals)| totals.produce.heap_bytes() + totals.fetch.heap_bytes();
    let ring = |ring: &Ring<Totals>| ring.heap_bytes() + ring.iter().map(histograms).sum::<usize>();
    ring(&recorder.totals.fine) + ring(&recorder.totals.coarse)
}

#[test]
fn last_hour_is_fine_and_last_day_is_coarse() {
    let mut recorder = Recorder::default();
    let samples = SAMPLES_PER_DAY + 60;
    for number in 0..samples {
        let produce = Latencies::new([(100, 1)].into_iter());
        recorder.record(&Interval { produce, ..interval(number, vec![topic(0, 5.0, 7), topic(1, 1.0, 2)]) });
    }
    let now_ms = samples * FINE_STEP_MS;
    assert_eq!(values(&recorder.report(None, HOUR_MS, now_ms)), [(Some(6.0), Some(9)); 360]);
    assert_eq!(values(&recorder.report(Some(id(0)), 60_000, now_ms)), [(Some(5.0), Some(7)); 6]);
    let day = recorder.report(None, i64::MAX, now_ms);
    assert_eq!(values(&day), [(Some(180.0), Some(9)); 288]);
    assert_eq!((day.since_ms, day.points[0].duration_ms), (400, 300_000));
    assert_eq!(day.points[0].produce, Latencies::new([(100, 30)].into_iter()));
    assert_eq!(recorder.report(None, i64::MIN, now_ms).points, []);
}

#[test]
fn time_without_samples_has_no_points() {
    let mut recorder = Recorder::default();
    recorder.record(&Interval { duration_ms: 50_000, ..interval(0, Vec::new()) });
    recorder.record(&interval(5, Vec::new()));
    let points = recorder.report(None, HOUR_MS, HOUR_MS).points;
    let slots: Vec<_> = points.iter().map(|point| (point.time_ms, point.duration_ms)).collect();
    assert_eq!(slots, [(0, 50_000), (50_000, 10_000)]);
}

#[test]
fn quiet_topic_has_zero_traffic_and_keeps_its_size() {
    let mut recorder = Recorder::default();
    recorder.record(&interval(0, Vec::new()));
    recorder.record(&interval(1, vec![topic(0, 5.0, 5)]));
    recorder.record(&interval(2, vec![topic(0, 0.0, 5)]));
    assert_eq!(of_topic(&recorder, 0), [(Some(0.0), Some(0)), (Some(5.0), Some(5)), (Some(0.0), Some(5))]);
    recorder.record(&interval(3, Vec::new()));
    assert_eq!(recorder.topics.series_heap_bytes(), 0, "a deleted topic frees its series");
}

#[test]
fn busiest_topics_get_the_series_and_the_others_are_unknown_rather_than_zero() {
    let (late, quiet) = (TOPICS_MAX, TOPICS_MAX + 1);
    let topics = |late_bytes| {
        let busy = (0..TOPICS_MAX).map(|number| topic(number, 100.0 + number as f32, 1));
        busy.chain([topic(late, late_bytes, 1), topic(quiet, 0.0, 1)]).collect()
    };
    let mut recorder = Recorder::default();
    recorder.record(&interval(0, topics(1.0)));
    assert_eq!(of_topic(&recorder, 0), [(Some(100.0), Some(1))]);
    assert_eq!(of_topic(&recorder, late), [(None, None)]);
    assert_eq!(of_topic(&recorder, quiet), [(Some(0.0), None)]);

    recorder.record(&interval(1, topics(9000.0)));
    assert_eq!(of_topic(&recorder, late), [(None, None), (Some(9000.0), Some(1))]);
    assert_eq!(of_topic(&recorder, 0), [(None, None); 2], "the least busy topic lost its series");
    assert_eq!(of_topic(&recorder, 1), [(Some(101.0), Some(1)); 2]);
    let total = recorder.report(None, HOUR_MS, HOUR_MS).points[0].traffic.unwrap().bytes_in;
    assert_eq!(total, topics(1.0).iter().map(|topic| topic.traffic.bytes_in).sum::<f32>());
}

/// The manual states these bounds.
#[test]
fn memory_is_bounded() {
    let (mut idle, mut busy) = (Recorder::default(), Recorder::default());
    // A broker's histograms have 104 buckets.
    let spread = Latencies::new((1..=104).map(|end_us| (end_us, 1)));
    // One sample per coarse slot fills both rings.
    for number in (0..400).map(|slot| slot * 30) {
        idle.record(&interval(number, vec![topic(0, 0.0, 5)]));
        let topics = (0..TOPICS_MAX + 10).map(|number| topic(number, 1.0, 1)).collect();
        busy.record(&Interval { produce: spread.clone(), fetch: spread.clone(), ..interval(number, topics) });
    }
    let bytes = |recorder: &Recorder| totals_heap_bytes(recorder) + recorder.topics.series_heap_bytes();
    assert!(bytes(&idle) < 60_000, "{}", bytes(&idle));
    assert!(bytes(&busy) < 3_200_000, "{}", bytes(&busy));
}
