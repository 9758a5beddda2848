//! `ottla produce`

mod lines;
mod schemas;

use std::io::{self, IsTerminal as _};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use clap::Args;
use client::{ClientError, Delivery, NewRecord, Producer, ProducerOptions};
use model::Compression;
use record_codec::Encoder;
use serde_json::json;
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::common::{Common, Session};
use super::ui::{Failure, Outcome, Progress, print_stderr};
use super::words::{count, parse_assignment, parse_time};
use lines::{Input, Lines};
use schemas::SchemaArgs;

/// Number of input records read ahead of the producer.
const READ_AHEAD: usize = 1_024;
/// Maximum number of deliveries whose result has not been checked.
const DELIVERIES_MAX: usize = 20_000;

const HELP: &str = "Examples:\n  echo hello | ottla produce orders                        one record per line\n  ottla \
     produce orders -k customer-7 --value '{\"amount\": 5}'\n  ottla produce orders --key-delimiter : < \
     lines.txt       the text before the first : is the key\n  ottla consume orders -o json | ottla \
     produce copy --json  records with keys and headers\n  ottla produce orders --value-schema latest < lines.txt   \
     encode JSON with the topic's schema";

#[derive(Args, Debug)]
#[command(about = "Write records", after_help = HELP)]
pub(crate) struct ProduceArgs {
    topic: String,
    /// Write one record with this value, instead of reading lines from stdin
    #[arg(long, value_name = "TEXT", conflicts_with_all = ["file", "json", "tombstone"])]
    value: Option<String>,
    /// Write a tombstone, which deletes the key in a compacted topic
    #[arg(short = 'Z', long, requires = "key")]
    tombstone: bool,
    /// The key of every record
    #[arg(short, long)]
    key: Option<String>,
    /// Split each line into key and value at the first occurrence of this delimiter
    #[arg(short = 'K', long, value_name = "TEXT", conflicts_with = "json")]
    key_delimiter: Option<String>,
    /// A header to add to every record; repeatable
    #[arg(short = 'H', long = "header", value_name = "NAME=VALUE", value_parser = parse_assignment)]
    headers: Vec<(String, String)>,
    /// The partition of every record [default: chosen by key, like the Java producer]
    #[arg(long, value_name = "NUMBER")]
    partition: Option<i32>,
    /// The timestamp of every record [default: now]
    #[arg(long, value_name = "TIME")]
    timestamp: Option<String>,
    /// Read lines from this file instead of stdin
    #[arg(short, long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Read each line as a JSON object, as written by ottla consume -o json
    #[arg(long)]
    json: bool,
    /// With --json: ignore the partition in each line, and partition by key
    #[arg(long, requires = "json")]
    repartition: bool,
    /// The compression codec: none, gzip, snappy, lz4 or zstd
    #[arg(short = 'z', long, value_name = "CODEC", default_value = "none", value_parser = codec)]
    compression: Compression,
    /// The acknowledgements to wait for: all, 1 or 0
    #[arg(long, default_value = "all", value_parser = acks)]
    acks: i16,
    /// Maximum records per second
    #[arg(long, value_name = "COUNT")]
    rate: Option<u64>,
    /// Write all records atomically in one transaction, with this transactional id
    #[arg(long, value_name = "ID")]
    txn: Option<String>,
    /// Create the topic with the brokers' defaults if it does not exist
    #[arg(long)]
    create: bool,
    #[command(flatten)]
    schemas: SchemaArgs,
    #[command(flatten)]
    common: Common,
}

fn codec(name: &str) -> Result<Compression, String> {
    Compression::from_name(name).ok_or_else(|| "expected none, gzip, snappy, lz4 or zstd".to_owned())
}

fn acks(text: &str) -> Result<i16, String> {
    match text {
        "all" | "-1" => Ok(-1),
        "1" => Ok(1),
        "0" => Ok(0),
        _ => Err("expected all, 1 or 0".to_owned()),
    }
}

pub(crate) fn run(args: &ProduceArgs) -> ExitCode {
    args.common.clone().run("produce", async |session| produce(session, args).await)
}

async fn produce(session: &Session, args: &ProduceArgs) -> Result<Outcome, Failure> {
    let now = client::now_ms();
    let timestamp = args.timestamp.as_deref().map(|text| parse_time(text, now)).transpose();
    let template = NewRecord {
        topic: Arc::from(&*args.topic),
        partition: args.partition,
        key: args.key.clone().map(Bytes::from),
        value: None,
        headers: args
            .headers
            .iter()
            .map(|(name, value)| (name.clone(), Some(value.clone().into())))
            .collect(),
        timestamp: timestamp.map_err(Failure::usage)?,
    };
    let options = ProducerOptions {
        acks: args.acks,
        compression: args.compression,
        transactional_id: args.txn.clone(),
        creates_topics: args.create,
        ..ProducerOptions::default()
    };
    if !args.create {
        // Check that the topic exists before the user types any input.
        session.cluster.topic(&args.topic).await?;
    }
    let encoders = args.schemas.encoders(session, &args.topic).await?;
    let producer = Producer::new(Arc::clone(&session.cluster), options);
    let mut sent = Sent { outcome: Outcome::default(), deliveries: Vec::new(), written: 0, failed: None };
    let taken = if args.value.is_some() || args.tombstone {
        let mut record = NewRecord { value: args.value.clone().map(Bytes::from), ..template };
        encode(&encoders, &mut record).map_err(Failure::usage)?;
        send(session, &producer, record, &mut sent).await
    } else {
        produce_input(session, args, &producer, (template, &encoders), &mut sent).await
    };
    // Records accepted before an error are still written.
    producer.flush().await;
    sent.await_deliveries().await;
    if let Err(failure) = taken {
        if args.txn.is_some() {
            drop(producer.abort_transaction().await);
        }
        return Err(failure);
    }
    finish(session, args, &producer, sent).await
}

fn encode(encoders: &[Encoder], record: &mut NewRecord) -> Result<(), String> {
    encoders.iter().try_for_each(|encoder| encoder.encode(record)).map_err(|error| error.0)
}

struct Sent {
    outcome: Outcome,
    deliveries: Vec<Delivery>,
    written: u64,
    failed: Option<ClientError>,
}

impl Sent {
    /// Waits for the pending deliveries.
    async fn await_deliveries(&mut self) {
        let is_one = self.written == 0 && self.deliveries.len() == 1;
        for delivery in self.deliveries.drain(..) {
            match delivery.await {
                Ok(delivered) => {
                    self.written += 1;
                    if is_one {
                        let place =
                            format!("partition {} at offset {}", delivered.partition, delivered.offset);
                        let item = json!({ "partition": delivered.partition, "offset": delivered.offset });
                        self.outcome.done(&place, item);
                    }
                }
                Err(error) => _ = self.failed.get_or_insert(error),
            }
        }
    }
}

async fn send(
    session: &Session,
    producer: &Producer,
    record: NewRecord,
    sent: &mut Sent,
) -> Result<(), Failure> {
    if session.common.dry_run {
        return Ok(());
    }
    sent.deliveries.push(producer.send(record).await?);
    if sent.deliveries.len() >= DELIVERIES_MAX {
        sent.await_deliveries().await;
    }
    sent.failed.clone().map_or(Ok(()), |error| Err(error.into()))
}

async fn produce_input(
    session: &Session,
    args: &ProduceArgs,
    producer: &Producer,
    (template, encoders): (NewRecord, &[Encoder]),
    sent: &mut Sent,
) -> Result<(), Failure> {
    if args.file.is_none() && io::stdin().is_terminal() && !args.common.quiet {
        print_stderr("Each line is a record; Ctrl-D ends.");
    }
    let input = Input {
        is_json: args.json,
        repartitions: args.repartition,
        key_delimiter: args.key_delimiter.clone(),
        template,
    };
    let lines = Lines::open(args.file.as_deref(), input)?;
    let (sender, mut records) = mpsc::channel(READ_AHEAD);
    // Reading from a terminal or pipe blocks, so it gets its own thread.
    std::thread::spawn(move || lines.read(&sender));
    let mut progress = Progress::new(args.common.quiet);
    let (started, mut read, mut bytes) = (Instant::now(), 0, 0);
    while let Some(record) = records.recv().await {
        let mut record = record?;
        encode(encoders, &mut record)
            .map_err(|reason| Failure::usage(format!("line {}: {reason}", read + 1)))?;
        bytes += record.value.as_ref().map_or(0, Bytes::len) as u64;
        if let Some(rate) = args.rate.filter(|rate| *rate > 0) {
            tokio::time::sleep_until(started + Duration::from_secs_f64(read as f64 / rate as f64)).await;
        }
        read += 1;
        send(session, producer, record, sent).await?;
        progress.show(read, 0, bytes);
    }
    Ok(())
}

async fn finish(
    session: &Session,
    args: &ProduceArgs,
    producer: &Producer,
    mut sent: Sent,
) -> Result<Outcome, Failure> {
    if session.common.dry_run {
        sent.outcome.done("nothing was written", json!({ "topic": args.topic, "records": 0 }));
        return Ok(sent.outcome);
    }
    if args.txn.is_some() {
        match &sent.failed {
            None => producer.commit_transaction().await?,
            Some(_) => producer.abort_transaction().await?,
        }
    }
    if let Some(error) = sent.failed {
        return Ok(sent.outcome.failed(error));
    }
    if sent.written != 1 && !args.common.quiet {
        let line = format!("{} records written to {}", count(sent.written), args.topic);
        sent.outcome.done(&line, json!({ "topic": args.topic, "records": sent.written }));
    }
    Ok(sent.outcome)
}
