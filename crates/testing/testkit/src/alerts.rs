//! Replays scrapes through Prometheus's `promtool`, and checks which alerts fire.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::ops::RangeInclusive;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

/// The time between two scrapes, and between two evaluations of the rules.
pub const INTERVAL: Duration = Duration::from_secs(30);
/// The alerts about real disks, descriptors, certificates, service discovery and credentials, which `tests/subjects/operations/metrics` proves. The simulation
/// proves all others.
pub const OF_REAL_PROCESSES: [&str; 5] = [
    "KafkaDiskFillsUp",
    "KafkaFilesRunOut",
    "KafkaCertificateEnds",
    "KafkaClusterAbsent",
    "KafkaMetricsWithheld",
];

const FIRING: &str = r#"alertstate="firing""#;

/// The scrapes of a cluster, and what its alerts must have done.
#[derive(Debug)]
pub struct Replay {
    /// The words of the rules. Other metrics are left out.
    words: BTreeSet<String>,
    /// The Unix time of the first scrape, which is 0 for `promtool`.
    start_s: i64,
    /// By series, the value in each scrape up to its last one.
    series: BTreeMap<String, Vec<Option<f64>>>,
    scrapes: usize,
    /// The number of scrapes that earlier expectations cover.
    judged: usize,
    /// In `promtool`'s YAML.
    expectations: String,
}

impl Replay {
    #[must_use]
    pub fn new(rules: &str, start_s: i64) -> Self {
        let words =
            rules.split(|it: char| !it.is_ascii_alphanumeric() && it != '_').map(str::to_owned).collect();
        Self { words, start_s, series: BTreeMap::new(), scrapes: 0, judged: 0, expectations: String::new() }
    }

    /// Adds one scrape of each instance: its text, or `None` if it did not respond.
    pub fn add(&mut self, instances: &[(String, Option<String>)]) {
        for (instance, text) in instances {
            let target = format!(r#"job="kafka",kafka_cluster="test",instance="{instance}""#);
            self.set(format!("up{{{target}}}"), f64::from(u8::from(text.is_some())));
            let samples = text.iter().flat_map(|text| text.lines()).filter_map(|line| line.rsplit_once(' '));
            for (series, value) in samples {
                let (name, labels) = series.split_once('{').unwrap_or((series, "}"));
                if self.words.contains(name)
                    && let Ok(value) = value.parse::<f64>()
                {
                    let start_s = if name.ends_with("_timestamp_seconds") { self.start_s } else { 0 };
                    #[expect(clippy::cast_precision_loss, reason = "seconds are exact")]
                    self.set(format!("{name}{{{target},{labels}"), value - start_s as f64);
                }
            }
        }
        self.scrapes += 1;
    }

    fn set(&mut self, series: String, value: f64) {
        let values = self.series.entry(series).or_default();
        values.resize(self.scrapes, None);
        values.push(Some(value));
    }

    /// Repeats the last scrape, for a state that would last unchanged.
    pub fn hold(&mut self, time: Duration) {
        let count = usize::try_from(time.as_secs() / INTERVAL.as_secs()).unwrap_or(0);
        for values in self.series.values_mut().filter(|values| values.len() == self.scrapes) {
            values.resize(self.scrapes + count, values.last().copied().flatten());
        }
        self.scrapes += count;
    }

    /// Expects that these alerts have fired since the last expectation, and no others but the `side_effects`.
    pub fn expect_fired(&mut self, alerts: &[&str], side_effects: &[&str]) {
        let seconds = (self.scrapes - self.judged) as u64 * INTERVAL.as_secs() - 1;
        let others = side_effects.join("|");
        self.expect(
            &format!(r#"max_over_time(ALERTS{{{FIRING},alertname!~"{others}"}}[{seconds}s])"#),
            alerts,
        );
    }

    /// Expects that exactly these alerts are firing.
    pub fn expect_firing(&mut self, alerts: &[&str]) {
        self.expect(&format!("ALERTS{{{FIRING}}}"), alerts);
    }

    /// Expects that the series of a query add up to a value in this range.
    pub fn expect_sum(&mut self, query: &str, range: &RangeInclusive<f64>) {
        let (low, high, seconds) =
            (range.start(), range.end(), (self.scrapes as u64 - 1) * INTERVAL.as_secs());
        let wrong = format!("(sum({query}) or vector(-1)) unless {low:e} <= sum({query}) <= {high:e}");
        let _ = write!(self.expectations, "{{expr: '{wrong}', eval_time: {seconds}s, exp_samples: []}}, ");
    }

    fn expect(&mut self, query: &str, alerts: &[&str]) {
        let samples: Vec<_> =
            alerts.iter().map(|name| format!(r#"{{labels: '{{alertname="{name}"}}', value: 1}}"#)).collect();
        let seconds = (self.scrapes as u64 - 1) * INTERVAL.as_secs();
        let _ = write!(
            self.expectations,
            "{{expr: 'group by (alertname) ({query})', eval_time: {seconds}s, exp_samples: [{}]}}, ",
            samples.join(", ")
        );
        self.judged = self.scrapes;
    }

    /// Returns a test file for [`run`], in one line.
    #[must_use]
    pub fn to_test(&self) -> String {
        let mut inputs = String::new();
        for (series, values) in &self.series {
            let mut values = values.clone();
            values.resize(self.scrapes, None);
            let run = |run: &[Option<f64>]| match (run.first().copied().flatten(), run.len()) {
                (Some(value), count) => format!("{value}+0x{}", count - 1),
                // Prometheus marks a series as stale as soon as a scrape lacks it.
                (None, count) => format!("stale{}", " _".repeat(count - 1)),
            };
            let runs: Vec<String> = values.chunk_by(PartialEq::eq).map(run).collect();
            let _ = write!(inputs, "{{series: '{series}', values: '{}'}}, ", runs.join(" "));
        }
        let (interval, expectations) = (INTERVAL.as_secs(), &self.expectations);
        format!(
            "{{rule_files: [rules.yml], evaluation_interval: {interval}s, \
             tests: [{{interval: {interval}s, input_series: [{inputs}], promql_expr_test: [{expectations}]}}]}}"
        )
    }
}

/// Runs a test file in the empty directory `dir`.
///
/// # Errors
/// What `promtool` says about the expectations that are not met.
pub fn run(dir: &Path, rules: &str, test: &str) -> Result<(), String> {
    let promtool = || {
        std::fs::write(dir.join("rules.yml"), rules)?;
        std::fs::write(dir.join("test.yml"), test)?;
        Command::new("promtool").args(["test", "rules", "test.yml"]).current_dir(dir).output()
    };
    match promtool() {
        Ok(output) if output.status.success() => Ok(()),
        Ok(output) => Err(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()),
        Err(error) => Err(format!("failed to run promtool: {error}")),
    }
}
