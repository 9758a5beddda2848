//! Evaluates the panels of our dashboard on the workload's scrapes, and compares them with what the workload has done.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde_json::Value;
use testkit::alerts::{self, Replay};
use tests::broker_process::binary;
use tests::tool::Tool;

use super::workload::{BATCHES, COMMITTED, RECORD_AGE_MS, VALUES, batch};

/// Each stage is held for this long, and rates are taken over it.
const STAGE_S: u32 = 3_000;

/// The stage, the panel, the index of its query, and the range of the sum of its series.
type Expectation = (usize, &'static str, usize, RangeInclusive<f64>);

fn expectations() -> Vec<Expectation> {
    let exactly = |value: f64| value..=value;
    let rate = |low: f64, high: f64| low / f64::from(STAGE_S) * 0.98..=high / f64::from(STAGE_S) * 1.02;
    let (records, bytes) =
        ((BATCHES as usize * VALUES.len()) as f64, (BATCHES as usize * batch().encode().len()) as f64);
    let age_s = RECORD_AGE_MS as f64 / 1_000.0;
    let mut all = vec![
        (1, "Partitions offline", 0, exactly(0.0)),
        (2, "Partitions offline", 0, exactly(1.0)),
        (1, "Writes refused", 0, exactly(0.0)),
        (2, "Writes refused", 0, exactly(1.0)),
        // All partitions with three replicas.
        (2, "Under-replicated", 0, exactly(9.0)),
        (4, "Under-replicated", 0, exactly(0.0)),
        (1, "Brokers", 0, exactly(3.0)),
        (2, "Brokers", 0, exactly(2.0)),
        (2, "Active controllers", 0, exactly(1.0)),
        // The other topics have a few dozen records, and a commit every few seconds.
        (1, "Records in", 0, rate(3.0 * records + 35.0, 3.0 * records + 200.0)),
        (1, "Bytes in and out", 0, rate(15e6, 15.1e6)),
        (1, "Bytes in and out", 1, rate(3.0 * bytes, 3.0 * bytes + 1_000.0)),
        (1, "Bytes in by topic", 0, rate(3.0 * bytes, 3.0 * bytes)),
        (1, "Lag in records", 0, exactly(records - COMMITTED as f64)),
        (1, "Lag in time", 0, age_s..=age_s + 600.0),
        // Three replicas of `orders`, and one of `moved`.
        (1, "Logs", 0, 15e6 + 9.0 * bytes..=15.2e6 + 9.0 * bytes),
        // As in Kafka, the controller removes a failed broker.
        (2, "ISR shrinks", 0, exactly(0.0)),
    ];
    let of_the_machine =
        [("Disk in use", 1.0), ("Threads busy", 3.0), ("Memory", 3e9), ("Connections", 100.0)];
    all.extend(of_the_machine.map(|(panel, max)| (1, panel, 0, f64::MIN_POSITIVE..=max)));
    all.push((1, "Flush latency", 0, f64::MIN_POSITIVE..=360_000.0));
    // A counter appears with its first event, so these see only the later stages.
    all.extend([0, 1].map(|query| (3, "Produce latency", query, f64::MIN_POSITIVE..=120.0)));
    all.push((3, "Requests", 0, rate(1.0, 1e6)));
    all.push((3, "Errors in responses", 0, rate(0.0, 1e6)));
    all
}

/// `scrapes` has each node's text after each stage.
pub(super) fn check(scrapes: &[Vec<(i32, String)>]) {
    let text = Tool::new(binary()).args(["generate", "grafana"]).stdout();
    let dashboard: Value = serde_json::from_str(&text).unwrap();
    let panels = dashboard["panels"].as_array().unwrap().iter().filter(|panel| panel["type"] != "row");
    let panels: BTreeMap<_, _> =
        panels.map(|panel| (panel["title"].as_str().unwrap(), &panel["targets"])).collect();
    let expectations = expectations();
    let unchecked = panels.keys().find(|title| expectations.iter().all(|it| it.1 != **title));
    assert_eq!(unchecked, None, "a panel has no expected value");

    let mut replay = Replay::new(&text, 0);
    for (stage, texts) in scrapes.iter().enumerate() {
        let texts: Vec<_> = texts.iter().map(|(id, text)| (id.to_string(), Some(text.clone()))).collect();
        replay.add(&texts);
        replay.hold(Duration::from_secs((STAGE_S / 2).into()));
        for (_, panel, index, range) in expectations.iter().filter(|it| it.0 == stage) {
            let query = panels[panel][index]["expr"].as_str().unwrap();
            let query =
                query.replace("$cluster", ".*").replace("$instance", ".*").replace("$topic", "orders");
            replay.expect_sum(&query.replace("$__rate_interval", &format!("{STAGE_S}s")), range);
        }
        replay.hold(Duration::from_secs((STAGE_S / 2 + 60).into()));
    }
    let dir = tempfile::tempdir().unwrap();
    alerts::run(dir.path(), "groups: []", &replay.to_test()).unwrap_or_else(|error| panic!("{error}"));
}
