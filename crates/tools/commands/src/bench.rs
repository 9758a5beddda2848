//! `ottla bench`: measures how fast a cluster accepts and serves records.

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use clap::{Args, Subcommand};
use client::{NewRecord, Producer, ProducerOptions, Reader, ReaderOptions};
use model::Compression;
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::common::{Common, Session};
use super::topic;
use super::ui::{Column, Failure, Outcome, Progress, col};
use super::words::{Position, end_of, parse_size, parse_span, starts_of};

/// Number of unacknowledged records at which the producer waits for half of them.
const ROUND: usize = 10_000;
/// Maximum number of latency samples kept.
const LATENCIES_MAX: usize = 4 << 20;

#[derive(Subcommand, Debug)]
pub(crate) enum BenchVerb {
    /// Produce to a topic as fast as possible, or at a fixed rate
    #[command(
        after_help = "Examples:\n  ottla topic create bench -n 6\n  ottla bench produce bench --size 1000 --time 10s\n  \
                            ottla bench produce bench --rate 5000"
    )]
    Produce(ProduceArgs),
    /// Consume a whole topic as fast as possible
    Consume(ConsumeArgs),
}

fn value_size(text: &str) -> Result<usize, String> {
    let bytes = i32::try_from(parse_size(text)?).map_err(|_| "a record must be smaller than 2GiB")?;
    Ok(bytes.unsigned_abs() as usize)
}

#[derive(Args, Debug)]
pub(crate) struct ProduceArgs {
    topic: String,
    /// Size of each value, such as 100 or 4KiB
    #[arg(long, value_name = "BYTES", default_value_t = 100, value_parser = value_size)]
    size: usize,
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_span)]
    time: Duration,
    /// Records per second [default: unlimited]
    #[arg(long, value_name = "COUNT")]
    rate: Option<u64>,
    /// The compression codec: none, gzip, snappy, lz4 or zstd
    #[arg(short = 'z', long, value_name = "CODEC", default_value = "none", value_parser = codec)]
    compression: Compression,
    #[command(flatten)]
    common: Common,
}

#[derive(Args, Debug)]
pub(crate) struct ConsumeArgs {
    topic: String,
    #[command(flatten)]
    common: Common,
}

fn codec(name: &str) -> Result<Compression, String> {
    Compression::from_name(name).ok_or_else(|| "expected none, gzip, snappy, lz4 or zstd".to_owned())
}

pub(crate) fn run(verb: BenchVerb) -> ExitCode {
    match verb {
        BenchVerb::Produce(args) => {
            args.common.clone().run("bench produce", async |s| produce(s, &args).await)
        }
        BenchVerb::Consume(args) => {
            args.common.clone().run("bench consume", async |s| consume(s, &args).await)
        }
    }
}

const COLUMNS: &[Column] = &[
    col("RECORDS", "records"),
    col("RECORDS/S", "records_per_second"),
    col("MB/S", "megabytes_per_second"),
    col("P50-MS", "p50_ms"),
    col("P99-MS", "p99_ms"),
    col("MAX-MS", "max_ms"),
];

struct Measurement {
    records: u64,
    bytes: u64,
    time: Duration,
    latencies: Vec<Duration>,
}

impl Measurement {
    fn item(mut self) -> Value {
        self.latencies.sort_unstable();
        let seconds = self.time.as_secs_f64().max(0.001);
        let rounded = |number: f64| (number * 100.0).round() / 100.0;
        let percentile = |share: f64| {
            let at =
                ((self.latencies.len() as f64 * share) as usize).min(self.latencies.len().saturating_sub(1));
            self.latencies.get(at).map(|latency| rounded(latency.as_secs_f64() * 1_000.0))
        };
        json!({
            "records": self.records,
            "seconds": rounded(seconds),
            "records_per_second": (self.records as f64 / seconds).round() as u64,
            "megabytes_per_second": rounded(self.bytes as f64 / seconds / 1e6),
            "p50_ms": percentile(0.5),
            "p99_ms": percentile(0.99),
            "max_ms": percentile(1.0),
        })
    }
}

async fn produce(session: &Session, args: &ProduceArgs) -> Result<Outcome, Failure> {
    topic::partitions(session, &args.topic, None).await?;
    if session.common.dry_run {
        let mut outcome = Outcome::default();
        outcome.done("nothing was written", json!({ "topic": args.topic, "records": 0 }));
        return Ok(outcome);
    }
    let options = ProducerOptions { compression: args.compression, ..ProducerOptions::default() };
    let producer = Producer::new(Arc::clone(&session.cluster), options);
    let record = NewRecord {
        topic: Arc::from(&*args.topic),
        value: Some(Bytes::from(vec![b'x'; args.size])),
        ..NewRecord::default()
    };
    let mut progress = Progress::new(session.common.quiet);
    let (started, mut waiting, mut sent) = (Instant::now(), JoinSet::new(), 0u64);
    let mut latencies = Vec::new();
    while started.elapsed() < args.time {
        if let Some(rate) = args.rate.filter(|rate| *rate > 0) {
            tokio::time::sleep_until(started + Duration::from_secs_f64(sent as f64 / rate as f64)).await;
        }
        let begun = Instant::now();
        let delivery = producer.send(record.clone()).await?;
        sent += 1;
        waiting.spawn(async move { delivery.wait().await.map(|_| begun.elapsed()) });
        if waiting.len() >= ROUND || args.rate.is_some() {
            collect(&mut waiting, &mut latencies, ROUND / 2).await?;
        }
        if sent.is_multiple_of(1_024) {
            progress.show(sent, 0, sent * args.size as u64);
        }
    }
    collect(&mut waiting, &mut latencies, 0).await?;
    drop(progress);
    let bytes = sent * args.size as u64;
    let result = Measurement { records: sent, bytes, time: started.elapsed(), latencies };
    Ok(Outcome::table(COLUMNS, vec![result.item()]))
}

/// Collects latencies until at most `left` records are in flight.
async fn collect(
    waiting: &mut JoinSet<Result<Duration, client::ClientError>>,
    latencies: &mut Vec<Duration>,
    left: usize,
) -> Result<(), Failure> {
    while waiting.len() > left
        && let Some(done) = waiting.join_next().await
    {
        let latency = done.map_err(|error| Failure::new("GIVEN_UP", error.to_string()))??;
        if latencies.len() < LATENCIES_MAX {
            latencies.push(latency);
        }
    }
    Ok(())
}

async fn consume(session: &Session, args: &ConsumeArgs) -> Result<Outcome, Failure> {
    let partitions = topic::partitions(session, &args.topic, None).await?;
    let starts = starts_of(&session.cluster, &partitions, Position::Start, false).await?;
    let ends = end_of(&session.cluster, &partitions, false).await?;
    let total: i64 = starts.iter().zip(&ends).map(|(start, end)| end - start).sum();
    let mut reader = Reader::new(Arc::clone(&session.cluster), ReaderOptions::default());
    for (((topic, index), start), end) in partitions.iter().zip(starts).zip(ends) {
        reader.add(topic, *index, start, Some(end));
    }
    let mut progress = Progress::new(session.common.quiet);
    let (started, mut records, mut bytes) = (Instant::now(), 0, 0);
    while !reader.is_done() {
        let read = reader.next().await?;
        records += read.len() as u64;
        bytes += read.iter().map(|record| record.size_bytes() as u64).sum::<u64>();
        progress.show(records, total.unsigned_abs(), bytes);
    }
    drop(progress);
    let result = Measurement { records, bytes, time: started.elapsed(), latencies: Vec::new() };
    Ok(Outcome::table(COLUMNS, vec![result.item()]))
}
