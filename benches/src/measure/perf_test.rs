//! Runs Apache Kafka's own benchmark tools with their default client settings, and parses their reports.
//!
//! The producer is idempotent and uses acks=all, 16 KiB batches and five requests in flight.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context as _, ensure};

use crate::server::workspace;

/// The tools of one Apache Kafka installation.
#[derive(Debug)]
pub struct PerfTools {
    pub(super) home: PathBuf,
    /// A properties file for every client.
    pub(super) client_config: Option<PathBuf>,
}

impl PerfTools {
    /// Installs Apache Kafka with `tests/comparison/kafka/setup.sh`, unless it is cached.
    ///
    /// # Errors
    /// The script fails, for example without java or mvn.
    pub fn install(client_config: Option<PathBuf>) -> anyhow::Result<Self> {
        let version = std::env::var("KAFKA_VERSION").unwrap_or_else(|_| "4.4.0".to_owned());
        let output = run(Command::new(workspace().join("tests/comparison/kafka/setup.sh")).arg(version))?;
        let home = output.lines().last().context("setup.sh printed no directory")?;
        Ok(Self { home: PathBuf::from(home), client_config })
    }

    /// Produces `records` records as fast as possible, and returns records per second.
    ///
    /// # Errors
    /// The tool fails, or not all records were acknowledged.
    pub fn produce(
        &self,
        bootstrap: &str,
        topic: &str,
        records: u64,
        record_bytes: u64,
    ) -> anyhow::Result<f64> {
        let mut command = self.command("kafka-producer-perf-test.sh", bootstrap, topic, records);
        let output = run(command.args(["--record-size", &record_bytes.to_string(), "--throughput", "-1"]))?;
        producer_rate(&output, records)
            .with_context(|| format!("failed to produce {records} records: {output}"))
    }

    /// Consumes `records` records in a new group, and returns records per second, excluding the time to join the group.
    ///
    /// # Errors
    /// The tool fails, or received fewer records.
    pub fn consume(&self, bootstrap: &str, topic: &str, records: u64) -> anyhow::Result<f64> {
        let mut command = self.command("kafka-consumer-perf-test.sh", bootstrap, topic, records);
        // The default of ten seconds includes joining the group, which can take that long beside the Java clients.
        let output = run(command.args(["--group", topic, "--timeout", "60000"]))?;
        consumer_rate(&output, records)
            .with_context(|| format!("failed to consume {records} records: {output}"))
    }

    /// Sends `records` records of 1 KiB one at a time, and returns the mean time from producer to consumer in milliseconds.
    ///
    /// # Errors
    /// The tool fails.
    pub fn end_to_end(&self, bootstrap: &str, topic: &str, records: u64) -> anyhow::Result<f64> {
        let mut command = self.command("kafka-e2e-latency.sh", bootstrap, topic, records);
        let output = run(command.args(["--producer-acks", "all", "--record-size", "1024"]))?;
        mean_latency(&output).with_context(|| format!("failed to find the mean latency in: {output}"))
    }

    fn command(&self, tool: &str, bootstrap: &str, topic: &str, records: u64) -> Command {
        let mut command = Command::new(self.home.join("bin").join(tool));
        command.args([
            "--bootstrap-server",
            bootstrap,
            "--topic",
            topic,
            "--num-records",
            &records.to_string(),
        ]);
        if let Some(path) = &self.client_config {
            command.arg("--command-config").arg(path);
        }
        // By default `setup.sh` turns the optimizing compiler off so that tools start quickly.
        command.env("KAFKA_JVM_PERFORMANCE_OPTS", "-XX:+UseParallelGC");
        command.env("KAFKA_HEAP_OPTS", "-Xms512m -Xmx512m");
        // The reports format numbers by locale.
        command.env("LC_ALL", "C");
        command
    }
}

/// Returns the standard output of a command that succeeded.
fn run(command: &mut Command) -> anyhow::Result<String> {
    let program = command.get_program().to_string_lossy().into_owned();
    let output = command.stdin(Stdio::null()).output().with_context(|| format!("failed to run {program}"))?;
    ensure!(
        output.status.success(),
        "{program}: {}: {}",
        output.status,
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Parses the summary, which is the last line that reports a rate; earlier ones cover five seconds each.
fn producer_rate(output: &str, records: u64) -> Option<f64> {
    let (sent, rest) = output.lines().rev().find_map(|line| line.split_once(" records sent, "))?;
    rest.split_once(" records/sec")?.0.parse().ok().filter(|_| sent.parse() == Ok(records))
}

/// Parses the report, which is a header line and a line of values, both comma-separated.
fn consumer_rate(output: &str, records: u64) -> Option<f64> {
    let header = output.lines().find(|line| line.starts_with("start.time"))?;
    let values = output.lines().last()?;
    let column = |name: &str| {
        let (_, value) =
            header.split(',').zip(values.split(',')).find(|(column, _)| column.trim() == name)?;
        value.trim().parse::<f64>().ok()
    };
    let consumed = column("data.consumed.in.nMsg")?;
    column("fetch.nMsg.sec").filter(|_| consumed >= records as f64)
}

fn mean_latency(output: &str) -> Option<f64> {
    output.split_once("Avg latency: ")?.1.split_ascii_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_producer_summary_counts_only_if_all_records_were_sent() {
        let output = "600 records sent, 120.0 records/sec (0.12 MB/sec), 2.0 ms avg latency.\n\
                      1000 records sent, 125.5 records/sec (0.12 MB/sec), 2.00 ms avg latency, 9 ms 99.9th.\n";
        assert_eq!([producer_rate(output, 1000), producer_rate(output, 1001)], [Some(125.5), None]);
    }

    #[test]
    fn the_consumer_rate_counts_only_if_all_records_were_received() {
        let output = "start.time, data.consumed.in.nMsg, nMsg.sec, fetch.nMsg.sec\n\
                      2026-01-01 10:00:00:000, 1000, 400.0, 500.25\n";
        assert_eq!([consumer_rate(output, 1000), consumer_rate(output, 1001)], [Some(500.25), None]);
    }

    #[test]
    fn the_mean_latency_is_found_after_the_progress_lines() {
        assert_eq!(mean_latency("0\t31.2\nAvg latency: 0.6125 ms\nPercentiles: 50th = 0\n"), Some(0.6125));
        assert_eq!(mean_latency("0\t31.2\n"), None);
    }
}
