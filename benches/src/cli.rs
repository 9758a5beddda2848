//! The command line.

mod counts;
mod partitions;
mod single;
mod sql;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::ensure;
use clap::{Args, Parser, Subcommand};

use crate::compare::commit_path::{self, CommitPathOptions};
use crate::compare::perf_test::{self, PerfTestOptions};
use crate::compare::{self, ContestOptions, Group, Settings};
use crate::floor::{self, Mode};
use crate::server::{System, end_after, end_on_interrupt};

/// Benchmarks Kafka-compatible brokers against each other and against a minimal server (the floor).
#[derive(Debug, Parser)]
#[command(name = "benches")]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Measure the floor, Ottla and Apache Kafka in turn and print a table
    Compare(Compare),
    /// Count system calls, sleeps, allocations and page faults per produce request; needs perf and root
    Counts(counts::Counts),
    /// Run the floor server on a free loopback port until killed
    Floor(Floor),
    /// Measure the latency of a small write and fdatasync in DATA_DIR
    Fdatasync(Fdatasync),
    /// Produce to a running broker as fast as the in-flight limit allows
    Produce(single::Produce),
    /// Fill a topic of a running broker and consume it
    Fetch(single::Fetch),
    /// Produce to a running broker at a fixed rate (open loop)
    Latency(single::Latency),
    /// Start a broker and measure the time until it acknowledges a record
    Startup(single::Startup),
    /// Start a broker and measure its memory after traffic
    Memory(single::Memory),
    /// Fill a broker, kill -9, restart, fetch
    Recovery(single::Recovery),
    /// Write to many partitions under a descriptor limit; measure memory, idle CPU, stop and recovery
    Partitions(partitions::Partitions),
    /// Compare ottla sql with kcat | jq on JSON records; needs both programs
    Sql(sql::Sql),
}

#[derive(Debug, Args)]
struct Compare {
    /// Benchmark group to run; most groups other than single run one round of about five minutes
    #[arg(default_value = "single")]
    group: Group,
    /// Run for a few minutes instead of half an hour
    #[arg(long)]
    quick: bool,
    /// Use tiny sizes to check that everything runs; the figures are meaningless
    #[arg(long)]
    smoke: bool,
    /// Rounds in which each system is measured once (single: 5, quick: 2; perf-test, commit-path: 3; other groups: 1)
    #[arg(long, visible_alias = "rounds")]
    pairs: Option<usize>,
    /// Maximum repetitions of a measurement that is disturbed by CPU steal time (default: 3)
    #[arg(long)]
    repetitions: Option<usize>,
    /// Only rows whose key begins with one of these (perf-test: large, small, latency; only if named: produce, java-clients, backlog.
    /// commit-path: java, one-partition, many-producers, large, small, round-trip, fleet, busy-fleet, beside-bulk;
    /// only if named: writes-in-a-row, zstd, transactions, backlog)
    #[arg(long, value_delimiter = ',')]
    rows: Vec<String>,
    /// Systems to measure
    #[arg(long, value_delimiter = ',', default_value = "floor,ottla,kafka")]
    systems: Vec<System>,
    /// Log size for the recovery row, in GiB
    #[arg(long)]
    recovery_gib: Option<u64>,
    /// Skip rows that would start after this many minutes (single, perf-test, commit-path, librdkafka: 90, other groups: 5)
    #[arg(long)]
    minutes_max: Option<u64>,
    #[command(flatten)]
    contest: ContestOptions,
    #[command(flatten)]
    perf_test: PerfTestOptions,
    #[command(flatten)]
    commit_path: CommitPathOptions,
}

#[derive(Debug, Args)]
struct Floor {
    mode: Mode,
    /// Directory for the server's data file
    #[arg(long, default_value = "/tmp")]
    data_dir: PathBuf,
    /// Response size in fetch mode, in bytes
    #[arg(long, default_value_t = 1 << 20)]
    fetch_bytes: usize,
}

#[derive(Debug, Args)]
struct Fdatasync {
    #[arg(long, default_value = "/tmp")]
    data_dir: PathBuf,
    #[arg(long, default_value_t = 64 << 10)]
    bytes: usize,
    #[arg(long, default_value_t = 2_000)]
    count: u64,
}

impl Cli {
    /// Runs the command and prints its result to standard output.
    ///
    /// # Errors
    /// When the command fails.
    pub fn run(self) -> anyhow::Result<()> {
        match self.command {
            Command::Compare(args) => args.run(),
            Command::Counts(args) => args.run(),
            Command::Floor(args) => floor::serve(args.mode, &args.data_dir, args.fetch_bytes),
            Command::Fdatasync(args) => args.run(),
            Command::Produce(args) => args.run(),
            Command::Fetch(args) => args.run(),
            Command::Latency(args) => args.run(),
            Command::Startup(args) => args.run(),
            Command::Memory(args) => args.run(),
            Command::Recovery(args) => args.run(),
            Command::Partitions(args) => args.run(),
            Command::Sql(args) => args.run(),
        }
    }
}

impl Compare {
    fn run(self) -> anyhow::Result<()> {
        ensure!(
            self.commit_path.volume.is_none() || self.group == Group::CommitPath,
            "only commit-path has --volume"
        );
        ensure!(!self.perf_test.tls || self.group == Group::PerfTest, "only perf-test has --tls");
        end_on_interrupt()?;
        let mut settings = match (self.group, self.smoke, self.quick) {
            (_, true, _) => Settings::smoke(),
            (Group::Single, _, false) => Settings::full(),
            (Group::Single, ..) => Settings::quick(),
            (Group::PerfTest | Group::CommitPath, _, false) => Settings { pairs: 3, ..Settings::quick() },
            _ => Settings { pairs: 1, ..Settings::quick() },
        };
        settings.group = self.group;
        settings.limit =
            self.minutes_max.map_or(self.group.limit(), |minutes| Duration::from_secs(60 * minutes));
        // The extra time is enough for any single row to finish.
        end_after(settings.limit + Duration::from_secs(300));
        settings.pairs = self.pairs.unwrap_or(settings.pairs);
        settings.recovery_bytes = self.recovery_gib.map_or(settings.recovery_bytes, |gib| gib << 30);
        settings.repetitions_max = self.repetitions.unwrap_or(settings.repetitions_max);
        settings.rows = self.rows;
        settings.systems = self.systems;
        let (contest, perf_test, commit_path) = if self.smoke {
            (self.contest.smoke(), self.perf_test.smoke(), self.commit_path.smoke())
        } else {
            (self.contest, self.perf_test, self.commit_path)
        };
        match self.group {
            Group::PerfTest => println!("{}", perf_test::run(&settings, contest, perf_test)?),
            Group::CommitPath => commit_path::run(&settings, contest, commit_path)?,
            _ => println!("{}", compare::run(&settings)?),
        }
        Ok(())
    }
}

impl Fdatasync {
    fn run(self) -> anyhow::Result<()> {
        let dir = tempfile::tempdir_in(&self.data_dir)?;
        let latencies = floor::measure_fdatasync(dir.path(), self.bytes, self.count)?;
        let [p50, p99, max] =
            [50.0, 99.0, 100.0].map(|percentile| latencies.value_at_percentile(percentile) as f64 / 1e3);
        println!("fdatasync after {} bytes: p50 {p50:.0} µs, p99 {p99:.0} µs, max {max:.0} µs", self.bytes);
        Ok(())
    }
}
