//! Settings that hand records to retention or compaction: the command asks, and its forecast is what the broker then deletes.

use client::now_ms;
use testkit::RawBatch;
use testkit::requests::{EARLIEST, EARLIEST_LOCAL, topic, with_configs};
use tests::reader::Reader;
use tests::tiered::{self, RemoteStore};
use tests::wait::until;

use super::Fixture;

const FAST_CHECKS: [&str; 2] = ["log.retention.check.interval.ms=100", "log.initial.task.delay.ms=0"];
const HOUR_MS: i64 = 3_600_000;
const SMALL_SEGMENTS: (&str, &str) = ("internal.segment.bytes", "1000");
const FOREVER: (&str, &str) = ("retention.ms", "-1");

/// Writes runs of records, each given as their number and their age in hours.
fn write(fixture: &Fixture, name: &str, runs: &[(usize, i64)]) {
    let mut client = fixture.broker.client();
    let value = "x".repeat(100);
    for (count, age) in runs {
        for _ in 0..*count {
            client.produce(name, 0, RawBatch::of(&[&value], now_ms() - age * HOUR_MS));
        }
    }
}

fn create(fixture: &Fixture, name: &str, configs: &[(&str, &str)], runs: &[(usize, i64)]) {
    fixture.broker.client().create_topic(with_configs(topic(name, 1, 1), configs));
    write(fixture, name, runs);
}

fn offset(fixture: &Fixture, name: &str, which: i64) -> i64 {
    Reader::new(name).offset(&mut fixture.broker.client(), which)
}

/// Returns the forecast of a dry run, and the number of records that it expects to go at once.
fn forecast(fixture: &Fixture, command: &[&str]) -> (String, i64) {
    let finished = fixture.tool(command).arg("--dry-run").run();
    assert_eq!(finished.code, Some(0), "{finished}");
    let (_, rest) =
        finished.stderr.split_once("retention check deletes ").unwrap_or_else(|| panic!("{finished}"));
    let count = match rest.split(' ').next().unwrap() {
        "none" => 0,
        count => count.parse().unwrap(),
    };
    (finished.stderr, count)
}

#[test]
fn the_forecast_is_what_retention_deletes() {
    let store = RemoteStore::new();
    let fixture = Fixture::new(&store.settings(&FAST_CHECKS));
    create(&fixture, "expired", &[FOREVER], &[(20, 48)]);
    create(&fixture, "active", &[FOREVER], &[(20, 48), (1, 0)]);
    create(&fixture, "backfill", &[FOREVER, SMALL_SEGMENTS], &[(1, 0), (20, 48)]);
    create(&fixture, "segments", &[FOREVER, SMALL_SEGMENTS], &[(12, 48), (4, 12), (10, 2)]);
    create(&fixture, "size", &[FOREVER, SMALL_SEGMENTS], &[(23, 0)]);
    for name in ["remote-age", "remote-size"] {
        fixture.broker.client().create_topic(tiered::topic(name, 1, 1000));
        write(&fixture, name, &[(12, 48), (20, 0)]);
        until("old segments are only in remote storage", || offset(&fixture, name, EARLIEST_LOCAL) > 20);
    }
    let cases = [
        ("expired", "retention.ms=1d", 20..21, "20 of the 20 records"),
        ("active", "retention.ms=1d", 0..1, "keeps 20 records beyond the limit. They go in "),
        ("backfill", "retention.ms=1d", 0..1, "none of the 21 records of topic backfill. They go in "),
        ("segments", "retention.ms=1d", 1..12, "The rest go in 1"),
        ("size", "retention.bytes=1500", 1..23, "exceed retention.bytes"),
        ("remote-age", "retention.ms=1d", 1..12, "The rest go in "),
        ("remote-size", "retention.bytes=2500", 1..20, "of the 32 records"),
    ];
    let forecasts = cases.map(|(name, setting, plausible, words)| {
        let command = ["config", "set", &format!("topic:{name}"), setting];
        let (text, count) = forecast(&fixture, &command);
        assert!(plausible.contains(&count) && text.contains(words), "{name}: {text}");
        if name != "backfill" {
            assert!(fixture.fails(&command, 2).stderr.contains(words));
        }
        assert_eq!(offset(&fixture, name, EARLIEST), 0);
        fixture.tool(&command).arg("--yes").succeeds();
        (name, count)
    });
    for (name, count) in forecasts {
        until(&format!("{count} records of {name} are deleted"), || {
            offset(&fixture, name, EARLIEST) >= count
        });
    }
    // Once a later topic has expired, the others have been checked again.
    create(&fixture, "later", &[], &[(1, 1000)]);
    until("another check has run", || offset(&fixture, "later", EARLIEST) == 1);
    assert_eq!(forecasts.map(|(name, _)| (name, offset(&fixture, name, EARLIEST))), forecasts);
}

#[test]
fn only_a_setting_that_destroys_records_asks() {
    let fixture = Fixture::new(&[]);
    create(&fixture, "empty", &[], &[]);
    create(&fixture, "recent", &[], &[(3, 2)]);
    create(&fixture, "ledger", &[FOREVER], &[(3, 1000)]);
    fixture.stdout_of(&["topic", "create", "customers", "--set", "cleanup.policy=compact"]);
    fixture.stdout_of(&["produce", "customers", "-k", "a", "--value", "1", "--timestamp", "30d ago"]);
    for (line, loss) in [
        ("set topic:recent retention.ms=125m", "They go in "),
        ("set topic:recent cleanup.policy=compact", "only the latest record of each key"),
        ("unset topic:ledger retention.ms", "deletes 3 of the 3 records"),
        ("unset topic:customers cleanup.policy", "deletes 1 of the 1 record"),
        ("set brokers log.retention.ms=1h", "3 records of topic recent"),
        ("set broker:1 log.retention.bytes=0", "3 records of topic ledger"),
        ("set brokers log.cleanup.policy=compact", "3 records of topic recent"),
    ] {
        let command: Vec<&str> = ["config"].into_iter().chain(line.split(' ')).collect();
        let asked = fixture.fails(&command, 2);
        assert!(asked.stderr.contains(loss) && !asked.stderr.contains("topic empty"), "{line}: {asked}");
    }
    for line in [
        "set topic:empty retention.ms=1 cleanup.policy=compact,delete",
        "set topic:customers retention.ms=1",
        "set topic:recent retention.bytes=1GiB",
        "set brokers log.retention.ms=1d",
        "set brokers log.retention.ms=-1",
        "unset topic:ledger retention.ms",
    ] {
        fixture.tool(&["config"]).args(line.split(' ')).succeeds();
    }
    let asked = fixture.fails(&["config", "unset", "brokers", "log.retention.ms"], 2);
    assert!(asked.stderr.contains("3 of the 3 records of topic ledger"), "{asked}");
}
