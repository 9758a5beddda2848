//! `ottla bench`: measures how fast a cluster accepts and serves records.

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use clap::{Args, Subcommand};
use client::{ClientError, DeliveryStatus, NewRecord, Producer, ProducerOptions, Reader, ReaderOptions};
use command_support::partitions::partitions;
use model::Compression;
use plans::Plan;
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::common::{Common, Session};
use super::destination::Destination;
use super::interrupt::Interrupts;
use super::load;
use super::ui::{Column, Failure, Outcome, Progress, col, print_stderr};
use super::words::{Position, end_of, parse_size, parse_span, records, starts_of};

/// Number of unacknowledged records at which the producer waits for half of them.
const ROUND: usize = 10_000;
/// Maximum number of latency samples kept.
const LATENCIES_MAX: usize = 4 << 20;

#[derive(Subcommand, Debug)]
pub enum BenchVerb {
    /// Produce to a topic as fast as possible, or at a fixed rate
    #[command(
        after_help = "Examples:\n  ottla topic create bench -n 6\n  ottla bench produce bench --size 1000 --time 10s\n  \
                            ottla bench produce bench --rate 5000 --yes"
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
pub struct ProduceArgs {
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
pub struct ConsumeArgs {
    topic: String,
    #[command(flatten)]
    common: Common,
}

fn codec(name: &str) -> Result<Compression, String> {
    Compression::from_name(name).ok_or_else(|| "expected none, gzip, snappy, lz4 or zstd".to_owned())
}

pub fn run(verb: BenchVerb) -> ExitCode {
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

/// Plans a benchmark, whose records are garbage to the consumers of a topic that is in use.
async fn plan(session: &Session, args: &ProduceArgs, destination: &Destination) -> Result<Plan, Failure> {
    let topic = &args.topic;
    let mut plan = Plan::new(format!("write test records to topic {topic}"));
    destination.check_writable(&session.cluster, &mut plan).await;
    if plan.refusal.is_some() {
        return Ok(plan);
    }
    destination.rules(args.compression, ProducerOptions::default().acks).check(&args.record(), None)?;
    let mut partitions = partitions(session, topic, None).await?;
    // The producer leaves out offline partitions too.
    let has_leader =
        |index| destination.topic.as_ref().and_then(|topic| topic.partition(index)?.leader).is_some();
    partitions.retain(|(_, index)| has_leader(*index));
    let starts = starts_of(&session.cluster, &partitions, Position::Start, false).await?;
    let ends = end_of(&session.cluster, &partitions, false).await?;
    let held: i64 = starts.iter().zip(&ends).map(|(start, end)| end - start).sum();
    if held > 0 {
        plan.destroys(format!(
            "Topic {topic} has up to {}. Its consumers will receive the test records, which cannot be removed separately.",
            records(held.unsigned_abs())
        ));
        if destination.retention().is_some_and(|retention| retention.bytes.is_some()) {
            plan.destroys("Its retention.bytes may delete the existing records to make room.");
        }
    }
    Ok(plan)
}

impl ProduceArgs {
    fn record(&self) -> NewRecord {
        let value = Some(Bytes::from(vec![b'x'; self.size]));
        NewRecord { topic: Arc::from(&*self.topic), value, ..NewRecord::default() }
    }
}

async fn produce(session: &Session, args: &ProduceArgs) -> Result<Outcome, Failure> {
    let mut destination = Destination::find(&session.cluster, &args.topic).await?;
    destination.read_settings(&session.cluster).await;
    if !session.approve(&Box::pin(plan(session, args, &destination)).await?)? {
        let mut outcome = Outcome::default();
        outcome.done("nothing was written", json!({ "topic": args.topic, "records": 0 }));
        return Ok(outcome);
    }
    let usual = load::producer_options(&session.cluster, destination.message_bytes_max());
    let options = ProducerOptions { compression: args.compression, ..usual };
    let producer = Producer::new(Arc::clone(&session.cluster), options).stopping_on_failure();
    let (mut interrupts, started, mut sent) = (Interrupts::new(), Instant::now(), Sent::default());
    let stopped =
        interrupts.until_signal(Box::pin(send(session, args, &producer, &mut sent))).await.flatten().err();
    load::wind_down(&producer, &mut interrupts).await;
    // This ends the deliveries that are still in flight.
    drop(producer);
    sent.collect(0).await;
    let bytes = sent.written * args.size as u64;
    let result =
        Measurement { records: sent.written, bytes, time: started.elapsed(), latencies: sent.latencies };
    let mut item = result.item();
    item["unknown"] = sent.unknown.into();
    if sent.unknown > 0 {
        print_stderr(&format!("{} more may have been written", records(sent.unknown)));
    }
    let failures = sent.error.map(Failure::from).into_iter().chain(stopped);
    Ok(failures.fold(Outcome::table(COLUMNS, vec![item]), Outcome::failed))
}

/// Sends records until the time is up or one fails.
async fn send(
    session: &Session,
    args: &ProduceArgs,
    producer: &Producer,
    sent: &mut Sent,
) -> Result<(), Failure> {
    let record = args.record();
    let mut progress = Progress::new(session.common.quiet);
    let (started, mut count) = (Instant::now(), 0u64);
    while started.elapsed() < args.time && sent.error.is_none() {
        if let Some(rate) = args.rate.filter(|rate| *rate > 0) {
            tokio::time::sleep_until(started + Duration::from_secs_f64(count as f64 / rate as f64)).await;
        }
        let begun = Instant::now();
        let mut delivery = producer.send(record.clone()).await?;
        count += 1;
        sent.waiting.spawn(async move {
            delivery.settled().await;
            (delivery.status(), begun.elapsed())
        });
        if sent.waiting.len() >= ROUND || args.rate.is_some() {
            sent.collect(ROUND / 2).await;
        }
        if count.is_multiple_of(1_024) {
            progress.show(count, 0, count * args.size as u64);
        }
    }
    sent.collect(0).await;
    Ok(())
}

#[derive(Default)]
struct Sent {
    waiting: JoinSet<(DeliveryStatus, Duration)>,
    latencies: Vec<Duration>,
    written: u64,
    unknown: u64,
    error: Option<ClientError>,
}

impl Sent {
    /// Counts the finished deliveries, and waits until at most `left` records are in flight.
    async fn collect(&mut self, left: usize) {
        loop {
            let done = if self.waiting.len() > left {
                self.waiting.join_next().await
            } else {
                self.waiting.try_join_next()
            };
            let Some(done) = done else { return };
            let (status, latency) = done.unwrap_or((DeliveryStatus::Pending, Duration::ZERO));
            self.unknown += u64::from(matches!(status, DeliveryStatus::Pending | DeliveryStatus::Unknown(_)));
            if let DeliveryStatus::Written(_) = status {
                self.written += 1;
                self.latencies.extend((self.latencies.len() < LATENCIES_MAX).then_some(latency));
            }
            self.error = self.error.take().or_else(|| load::error_of(status));
        }
    }
}

async fn consume(session: &Session, args: &ConsumeArgs) -> Result<Outcome, Failure> {
    let partitions = partitions(session, &args.topic, None).await?;
    let starts = starts_of(&session.cluster, &partitions, Position::Start, false).await?;
    let ends = end_of(&session.cluster, &partitions, false).await?;
    let total: i64 = starts.iter().zip(&ends).map(|(start, end)| end - start).sum();
    let mut reader = Reader::new(Arc::clone(&session.cluster), ReaderOptions::default());
    for (((topic, index), start), end) in partitions.iter().zip(starts).zip(ends) {
        reader.add(topic, *index, start, Some(end));
    }
    let mut progress = Progress::new(session.common.quiet);
    let (started, mut records, mut bytes) = (Instant::now(), 0, 0);
    let (mut interrupts, mut stopped) = (Interrupts::new(), None);
    while !reader.is_done() {
        let read = interrupts.until_signal(Box::pin(reader.next())).await.and_then(|read| Ok(read?));
        let Ok(read) = read.map_err(|failure| stopped = Some(failure)) else { break };
        records += read.len() as u64;
        bytes += read.iter().map(|record| record.size_bytes() as u64).sum::<u64>();
        progress.show(records, total.unsigned_abs(), bytes);
    }
    drop(progress);
    let result = Measurement { records, bytes, time: started.elapsed(), latencies: Vec::new() };
    Ok(stopped.into_iter().fold(Outcome::table(COLUMNS, vec![result.item()]), Outcome::failed))
}
