//! `ottla produce`
//!
//! ```text
//! input (its own thread) ──records──▶ admission ──▶ writer ──▶ client::Producer
//!        └──timestamps──▶ plan                        └──deliveries──▶ ledger ──▶ report, with the --skip that resumes the load
//! ```

mod admission;
mod checks;
mod input;
mod ledger;
mod plan;
mod position;
mod report;
mod schemas;
mod skip;
mod transaction;
mod writer;

use std::io::{self, IsTerminal as _};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use clap::Args;
use client::admin::topics::NewTopic;
use client::partitioning::{Partitioner, Placement};
use client::{Cluster, NewRecord, Producer, ProducerOptions};
use model::{Compression, ErrorCode};
use tokio::sync::Notify;

use super::common::{Common, Session};
use super::destination::Destination;
use super::interrupt::Interrupts;
use super::load;
use super::ui::{Failure, Outcome, print_stderr};
use super::words::{parse_assignment, parse_span, parse_time};
use admission::Admission;
use checks::{dry_run, prepare};
use input::{Input, InputArgs, RecordReceiver};
use ledger::Ledger;
use plan::LoadPlan;
use position::Stop;
use report::Report;
use schemas::SchemaArgs;
use skip::Skip;
use transaction::Transaction;
use writer::Writer;

const HELP: &str = r#"Examples:
  echo hello | ottla produce orders                          one record per line
  ottla produce orders -k customer-7 --value '{"amount": 5}'
  ottla produce orders -K '\t' < lines.txt                   the text before the first tab is the key
  ottla produce orders --csv --key-field id -f orders.csv    each row as a JSON object
  ottla produce orders --json-values -f orders.json          each element of a JSON array
  ottla produce images --whole-file *.png                    one record per file
  ottla consume orders -o json | ottla produce copy --json   records with keys and headers
  ottla produce orders --value-schema latest < lines.txt     encode JSON with the topic's schema

A load that fails or is interrupted reports how many records it wrote, and the --skip that resumes it."#;

#[derive(Args, Debug)]
#[command(about = "Write records", after_help = HELP)]
pub struct ProduceArgs {
    topic: String,
    /// Write one record with this value, instead of reading lines from stdin
    #[arg(long, value_name = "TEXT", conflicts_with_all = ["file", "input_format", "delimiter", "skip", "tombstone"])]
    value: Option<String>,
    /// Write a tombstone, which deletes the key in a compacted topic
    #[arg(short = 'Z', long, requires = "key", conflicts_with_all = ["csv", "json_values", "whole_file", "delimiter", "skip"])]
    tombstone: bool,
    /// The key of every record
    #[arg(short, long, conflicts_with = "key_field")]
    key: Option<String>,
    /// A header to add to every record; repeatable
    #[arg(short = 'H', long = "header", value_name = "NAME=VALUE", value_parser = parse_assignment)]
    headers: Vec<(String, String)>,
    /// The partition of every record [default: chosen by key]
    #[arg(long, value_name = "NUMBER")]
    partition: Option<i32>,
    /// The hash of keys: murmur2 (Java), crc32 (librdkafka), fnv1a (sarama) or fnv1a-reference [default: that of the topic's keys]
    #[arg(long, value_name = "NAME", conflicts_with = "partition")]
    partitioner: Option<Partitioner>,
    /// The timestamp of every record [default: now]
    #[arg(long, value_name = "TIME", conflicts_with = "timestamp_field")]
    timestamp: Option<String>,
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
    /// How long the transaction may stay open, and block read_committed consumers if this process is killed [default: the brokers' maximum]
    #[arg(long, value_name = "TIME", requires = "txn", value_parser = parse_span)]
    txn_timeout: Option<Duration>,
    /// Skip this many records of the input, or those that a failed load has listed
    #[arg(long, value_name = "RECORDS", value_parser = Skip::parse)]
    skip: Option<Skip>,
    /// Create the topic if it does not exist, with the brokers' defaults and a retention that keeps the records
    #[arg(long)]
    create: bool,
    #[command(flatten)]
    schemas: SchemaArgs,
    #[command(flatten)]
    input: InputArgs,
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

pub fn run(args: &ProduceArgs) -> ExitCode {
    args.common.clone().run("produce", async |session| Ok(produce(session, args).await))
}

async fn produce(session: &Session, args: &ProduceArgs) -> Outcome {
    let mut interrupts = Interrupts::new();
    let skip = args.skip.clone().unwrap_or_default();
    let report = Box::pin(try_produce(session, args, &skip, &mut interrupts)).await;
    let report = report.unwrap_or_else(|failure| {
        let mut report = Report { stops: vec![failure.into()], ..Report::default() };
        report.summary.skip = skip.clone();
        report
    });
    report.into_outcome(&args.topic, &skip, &session.common)
}

/// Fails only before the first record is sent.
async fn try_produce(
    session: &Session,
    args: &ProduceArgs,
    skip: &Skip,
    interrupts: &mut Interrupts,
) -> Result<Report, Failure> {
    let (mut plan, input) = interrupts.until_signal(Box::pin(args.open(session, skip))).await??;
    if session.common.dry_run {
        let dry_run = Box::pin(dry_run(session, args, skip, plan, args.read(&input)));
        return interrupts.until_signal(dry_run).await?;
    }
    let prepared = interrupts.until_signal(Box::pin(prepare(session, args, &mut plan, &input))).await??;
    let target = interrupts.until_signal(Box::pin(Target::open(session, args, &plan.destination))).await??;
    let mut admission = args.admission(&session.cluster, &plan.destination, skip);
    admission.retention = (!prepared.accepts_loss).then_some(plan.incoming);
    let records = prepared.records.unwrap_or_else(|| args.read(&input));
    Ok(Box::pin(target.load(session, args, admission, records, interrupts)).await)
}

impl ProduceArgs {
    fn is_single(&self) -> bool {
        self.value.is_some() || self.tombstone
    }

    fn has_timestamps(&self) -> bool {
        self.timestamp.is_some() || self.input.has_timestamps()
    }

    fn reads_terminal(&self) -> bool {
        !self.is_single() && self.input.reads_stdin() && io::stdin().is_terminal()
    }

    /// Finds the topic and the schemas, before the user types any input.
    async fn open(&self, session: &Session, skip: &Skip) -> Result<(LoadPlan, Arc<Input>), Failure> {
        self.input.check()?;
        let timestamp = self.timestamp.as_deref().map(|text| parse_time(text, client::now_ms())).transpose();
        let headers = self.headers.iter().map(|(name, value)| (name.clone(), Some(value.clone().into())));
        let template = NewRecord {
            topic: Arc::from(&*self.topic),
            partition: self.partition,
            key: self.key.clone().map(Bytes::from),
            value: self.value.clone().map(Bytes::from),
            headers: headers.collect(),
            timestamp: timestamp.map_err(Failure::usage)?,
        };
        let plan = self.plan(&session.cluster).await?;
        let encoders = self.schemas.encoders(session, &self.topic).await?;
        Ok((plan, Arc::new(Input { args: self.input.clone(), template, encoders, skip: skip.clone() })))
    }

    async fn plan(&self, cluster: &Cluster) -> Result<LoadPlan, Failure> {
        let mut found = Destination::find(cluster, &self.topic).await;
        if self.create
            && found.as_ref().is_err_and(|it| it.code() == Some(ErrorCode::UnknownTopicOrPartition))
        {
            let topic = NewTopic { name: self.topic.clone(), ..NewTopic::default() };
            match LoadPlan::creating(cluster, topic).await {
                Err(error) if error.code() == Some(ErrorCode::TopicAlreadyExists) => {}
                plan => return Ok(plan?),
            }
            cluster.await_topic(&self.topic).await?;
            found = Destination::find(cluster, &self.topic).await;
        }
        let mut destination = found?;
        if !self.is_single() || self.has_timestamps() || self.common.dry_run {
            destination.read_settings(cluster).await;
        }
        Ok(LoadPlan::new(destination, None))
    }

    fn admission<'a>(
        &self,
        cluster: &'a Arc<Cluster>,
        destination: &'a Destination,
        skip: &'a Skip,
    ) -> Admission<'a> {
        let placement = self.partitioner.map(|given| Placement::assumed(given, destination.partition_count));
        Admission { cluster, destination, skip, placement, retention: None }
    }

    fn read(&self, input: &Arc<Input>) -> RecordReceiver {
        if self.is_single() {
            return input.single();
        }
        if self.reads_terminal() && !self.common.quiet {
            print_stderr(if self.input.is_lines() {
                "Each line is a record; Ctrl-D ends."
            } else {
                "Reading from the terminal; Ctrl-D ends."
            });
        }
        Arc::clone(input).spawn()
    }
}

/// The producer of a load, and the limits of its topic.
struct Target {
    producer: Producer,
    transaction: Option<Transaction>,
    batch_bytes: usize,
    message_bytes_max: Option<usize>,
}

impl Target {
    async fn open(session: &Session, args: &ProduceArgs, destination: &Destination) -> Result<Self, Failure> {
        let cluster = &session.cluster;
        let message_bytes_max = destination.message_bytes_max();
        let options = ProducerOptions {
            acks: args.acks,
            compression: args.compression,
            ..load::producer_options(cluster, message_bytes_max)
        };
        let batch_bytes = options.batch_bytes;
        let (transaction, producer) = match &args.txn {
            None => (None, Producer::new(Arc::clone(cluster), options)),
            Some(id) => {
                let begun = Transaction::begin(session, id, args.txn_timeout, options);
                let (transaction, producer) = Box::pin(begun).await?;
                (Some(transaction), producer)
            }
        };
        Ok(Self { producer: producer.stopping_on_failure(), transaction, batch_bytes, message_bytes_max })
    }

    async fn load(
        self,
        session: &Session,
        args: &ProduceArgs,
        admission: Admission<'_>,
        records: RecordReceiver,
        interrupts: &mut Interrupts,
    ) -> Report {
        let (producer, is_quiet, started) = (&self.producer, session.common.quiet, Notify::new());
        let is_atomic = self.transaction.is_some();
        let mut writer = Writer {
            admission,
            producer,
            rate: args.rate,
            batch_bytes: self.batch_bytes,
            record_bytes_max: self.message_bytes_max.filter(|_| args.compression == Compression::None),
            started: &started,
            ledger: Ledger::default(),
            partitions: 0,
        };
        let mut stops = Vec::new();
        let write = Box::pin(async {
            stops.extend(writer.write(records, is_quiet).await.err());
            // Without a transaction, the records before an invalid one are still written.
            if stops.is_empty() || !is_atomic {
                producer.flush().await;
            }
        });
        let expired = async {
            match &self.transaction {
                Some(transaction) => transaction.expired(&started, is_quiet).await,
                None => std::future::pending().await,
            }
        };
        let cut_short = tokio::select! {
            biased;
            failure = interrupts.next() => Some(failure),
            failure = expired => Some(failure),
            () = write => None,
        };
        stops.extend(cut_short.map(Stop::from));
        if is_atomic && !stops.is_empty() {
            producer.stop();
        }
        if !stops.is_empty() {
            load::wind_down(producer, interrupts).await;
        }
        let summary = writer.ledger.summary(&args.skip.clone().unwrap_or_default(), writer.partitions);
        let mut report = Report { summary, stops, ..Report::default() };
        if let Some(transaction) = self.transaction {
            let (end, failure) = if report.stops.is_empty() && report.summary.first_missing.is_none() {
                transaction::commit(producer, interrupts).await
            } else {
                (transaction::abort(producer, interrupts).await, None)
            };
            report.stops.extend(failure.map(Stop::from));
            report.transaction = Some((transaction, end));
        }
        report
    }
}
