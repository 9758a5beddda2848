//! `ottla topic copy`

mod rest;

use std::path::PathBuf;
use std::sync::Arc;

use clap::Args;
use client::admin::configs::{self, Resource, ResourceKind};
use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::admin::topics::{self, NewTopic};
use client::{
    Cluster, NewRecord, Producer, ProducerOptions, RangeReader, ReaderOptions, Record, Seek, Topic, Topics,
};
use model::{Compression, ErrorCode};
use serde_json::{Value, json};

use crate::common::{Common, Session};
use crate::decoding::{SchemaArgs, Schemas, unknown_field, unreadable};
use crate::interrupt::Interrupts;
use crate::load;
use crate::ui::{Column, Failure, Outcome, Output, Progress, col};
use crate::unavailable::{OutageLog, failures};
use crate::words::{Position, count, parse_partitions};
use query::Filter;
use rest::{Rest, Tally};

/// `config_source` of a setting made on the topic itself.
const SOURCE_TOPIC: i8 = 1;

#[derive(Args, Debug)]
pub(crate) struct CopyArgs {
    /// The source topic, or some of its partitions, as in orders:0,2
    from_topic: String,
    /// The target topic; created like the source topic if it does not exist
    to_topic: String,
    /// Where to start: start, -100, an offset, or a time such as '1h ago'
    #[arg(long, value_name = "POSITION", default_value = "start", value_parser = Position::parse, allow_hyphen_values = true)]
    from: Position,
    /// Where to stop; records written during the copy are not copied
    #[arg(long, value_name = "POSITION", default_value = "end", value_parser = Position::parse, allow_hyphen_values = true)]
    to: Position,
    /// Only records that match this expression: see ottla consume --help
    #[arg(long, value_name = "EXPRESSION", value_parser = Filter::parse)]
    filter: Option<Filter>,
    /// Succeed without the records for which the filter cannot be evaluated
    #[arg(long, requires = "filter")]
    skip_unreadable: bool,
    /// Copy only these source offsets, which a failed or interrupted copy has listed
    #[arg(long, value_name = "PARTITION:START-END,…", value_parser = Rest::parse)]
    resume: Option<Rest>,
    /// Bootstrap brokers of another cluster to copy to
    #[arg(long, value_name = "HOST:PORT,…")]
    to_brokers: Option<String>,
    /// A client.properties file for the target cluster
    #[arg(long, value_name = "FILE")]
    to_config: Option<PathBuf>,
    /// The connection profile of the target cluster
    #[arg(long, value_name = "NAME", conflicts_with = "to_config", value_parser = crate::saved_profiles::parse_file)]
    to_profile: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) common: Common,
}

pub(super) async fn run(session: &Session, args: &CopyArgs) -> Result<Outcome, Failure> {
    let (source, requested) = parse_partitions(&args.from_topic).map_err(Failure::usage)?;
    let target = target_cluster(session, args, &source).await?;
    let topic = session.cluster.topic(&source).await?;
    let options = ReaderOptions { committed_only: true, ..ReaderOptions::default() };
    let mut reader = RangeReader::new(Arc::clone(&session.cluster), options);
    let requested = args.resume.as_ref().map(|rest| rest.0.keys().copied().collect()).or(requested);
    if let Some(rest) = &args.resume {
        refuse_unwritten_offsets(&session.cluster, &source, rest).await?;
    }
    let mut tally = Tally::default();
    for index in super::select_partitions(&topic, requested.as_deref())? {
        match args.resume.as_ref().and_then(|rest| rest.0.get(&index)?.as_ref()) {
            Some(range) => {
                reader.add(&source, index, Seek::Exact(range.start), Some(Seek::Exact(range.end)));
            }
            None => reader.add(&source, index, args.from.seek(), Some(args.to.seek())),
        }
        tally.rest.0.insert(index, None);
    }
    if session.common.dry_run {
        reader.locate().await;
    } else {
        reader.locate_available().await;
    }
    tally.rest.0.extend(reader.ranges().map(|(_, index, range)| (index, Some(range))));
    let total: i64 = reader.ranges().map(|(.., range)| (range.end - range.start).max(0)).sum();
    if session.common.dry_run {
        let line = format!("would read {} records of {source}", count(total.unsigned_abs()));
        return Ok(report(
            session,
            &reader,
            &line,
            json!({ "from": source, "to": args.to_topic, "records": total }),
        ));
    }
    // Records keep their partition if the counts match, because their producer may have used another
    // partitioner.
    let keeps_partitions = make(session, args, &target, &topic).await? == topic.partitions.len();
    let usual = load::producer_options(&target, load::message_bytes_max(&target, &args.to_topic).await);
    let options = ProducerOptions { compression: Compression::Lz4, ..usual };
    let producer = Producer::new(target, options).stopping_on_failure();
    let mut interrupts = Interrupts::new();
    let copying =
        Box::pin(copy(session, args, &mut reader, &producer, Plan { total, keeps_partitions }, &mut tally));
    let stopped = interrupts.until_signal(copying).await.flatten().err();
    load::wind_down(&producer, &mut interrupts).await;
    tally.count();
    let line = format!("copied {} records from {source} to {}", count(tally.copied), args.to_topic);
    let item =
        json!({ "from": source, "to": args.to_topic, "records": tally.copied, "unknown": tally.unknown });
    let unread = failures(&reader.unavailable().collect::<Vec<_>>());
    let is_cut_short = stopped.is_some() && !tally.rest.to_string().is_empty();
    if !is_cut_short && tally.failure.is_none() && unread.is_empty() {
        let filter = args.filter.as_ref();
        let omission = filter.filter(|_| !args.skip_unreadable).and_then(Filter::omitted).map(unreadable);
        let gaps = filter.and_then(unknown_field).into_iter().chain(omission);
        return Ok(gaps.fold(report(session, &reader, &line, item), Outcome::failed));
    }
    Ok(unread.into_iter().fold(report_stop(session, tally, stopped, &line, item), Outcome::failed))
}

/// Returns the cluster to write to, unless the target is the source topic itself.
async fn target_cluster(session: &Session, args: &CopyArgs, source: &str) -> Result<Arc<Cluster>, Failure> {
    let to_config = args.to_config.as_ref().or(args.to_profile.as_ref());
    let is_elsewhere = args.to_brokers.is_some() || to_config.is_some();
    if !is_elsewhere && source == args.to_topic {
        return Err(Failure::usage(format!("{} cannot be copied onto itself", args.to_topic)));
    }
    let target = if is_elsewhere {
        session.common.connect_to(args.to_brokers.as_deref(), to_config)?
    } else {
        Arc::clone(&session.cluster)
    };
    if is_elsewhere && source == args.to_topic {
        let here = session.cluster.metadata(Topics::None).await?.cluster_id;
        if here.is_some() && here == target.metadata(Topics::None).await?.cluster_id {
            return Err(Failure::usage(format!("{} cannot be copied onto itself", args.to_topic)));
        }
    }
    Ok(target)
}

/// Refuses a range that ends beyond its partition, for which the copy would wait forever.
async fn refuse_unwritten_offsets(cluster: &Cluster, topic: &str, rest: &Rest) -> Result<(), Failure> {
    let ranges = || rest.0.iter().filter_map(|(index, range)| Some((*index, range.as_ref()?.end)));
    let wanted: Vec<_> = ranges().map(|(index, _)| Wanted::new(topic, index, OffsetSpec::Latest)).collect();
    for ((index, end), (_, latest)) in ranges().zip(offsets::list(cluster, &wanted, false).await?) {
        // The copy itself reports a partition that is unavailable.
        if let Some(latest) = latest.ok().filter(|latest| latest.offset < end) {
            let message = format!("--resume: {topic}-{index} ends at offset {}, before {end}", latest.offset);
            return Err(Failure::usage(message));
        }
    }
    Ok(())
}

/// Reports a copy that a write error, an offline partition or a signal has left incomplete, and how to resume it.
fn report_stop(
    session: &Session,
    tally: Tally,
    stopped: Option<Failure>,
    line: &str,
    mut item: Value,
) -> Outcome {
    let (rest, line) = (tally.rest.to_string(), format!("incomplete: {line}"));
    let mut outcome = new_outcome(session);
    if load::hides_text(&session.common) {
        outcome.note(&line);
    }
    if !rest.is_empty() {
        outcome.note(&format!("to copy the rest, repeat the command with --resume {rest}"));
    }
    let duplicates = tally.unknown + tally.after_gap;
    if duplicates > 0 {
        outcome.note(&format!("that may duplicate up to {}", load::records(duplicates)));
    }
    item["complete"] = false.into();
    item["resume"] = rest.into();
    item["duplicates_max"] = duplicates.into();
    outcome.done(&line, item);
    tally.failure.into_iter().chain(stopped).fold(outcome, Outcome::failed)
}

/// Only `-o csv` and `-o name` get columns, because a table would be printed despite `--quiet`.
fn new_outcome(session: &Session) -> Outcome {
    const COLUMNS: &[Column] = &[
        col("RECORDS", "records"),
        col("FROM", "from"),
        col("TO", "to"),
        col("UNKNOWN", "unknown"),
        col("COMPLETE", "complete"),
        col("RESUME", "resume"),
    ];
    let has_columns = matches!(session.common.output, Output::Csv | Output::Name);
    Outcome::table(if has_columns { COLUMNS } else { &[] }, Vec::new())
}

/// Reports a complete copy, or a dry run, which fails if a partition is offline.
fn report(session: &Session, reader: &RangeReader, line: &str, mut item: Value) -> Outcome {
    let mut outcome = new_outcome(session);
    let unavailable: Vec<_> = reader.unavailable().collect();
    item["complete"] = unavailable.is_empty().into();
    outcome.done(&if unavailable.is_empty() { line.to_owned() } else { format!("incomplete: {line}") }, item);
    failures(&unavailable).into_iter().fold(outcome, Outcome::failed)
}

/// Creates the target topic if it is missing, and returns its partition count.
async fn make(
    session: &Session,
    args: &CopyArgs,
    target: &Cluster,
    source: &Topic,
) -> Result<usize, Failure> {
    match target.topic(&args.to_topic).await {
        Ok(topic) => return Ok(topic.partitions.len()),
        Err(error) if error.code() != Some(ErrorCode::UnknownTopicOrPartition) => return Err(error.into()),
        Err(_) => {}
    }
    let resource = [Resource::new(ResourceKind::Topic, &source.name)];
    let described = configs::describe(&session.cluster, &resource, false).await;
    let described = described.into_iter().next().and_then(|(_, configs)| configs.ok()).unwrap_or_default();
    let set = described.into_iter().filter(|config| config.config_source == SOURCE_TOPIC);
    let topic = NewTopic {
        name: args.to_topic.clone(),
        partitions: i32::try_from(source.partitions.len()).ok(),
        configs: set
            .filter_map(|config| Some((config.name.to_string(), config.value?.to_string())))
            .collect(),
        ..NewTopic::default()
    };
    for (_, made) in topics::create(target, &[topic], false).await? {
        made?;
    }
    Ok(target.await_topic(&args.to_topic).await?.partitions.len())
}

struct Plan {
    /// The number of offsets to read.
    total: i64,
    keeps_partitions: bool,
}

async fn copy(
    session: &Session,
    args: &CopyArgs,
    reader: &mut RangeReader,
    producer: &Producer,
    Plan { total, keeps_partitions }: Plan,
    tally: &mut Tally,
) -> Result<(), Failure> {
    let mut progress = Progress::new(session.common.quiet);
    let topic: Arc<str> = Arc::from(&*args.to_topic);
    let (mut read, mut bytes) = (0, 0);
    let mut outages = OutageLog::default();
    let mut selection = match &args.filter {
        Some(filter) => Some((filter, Schemas::new(session, &SchemaArgs::default()).await?)),
        None => None,
    };
    while !reader.is_done() && tally.failure.is_none() {
        outages.warn(session.common.quiet, reader.unavailable());
        let records = reader.next().await;
        // A partition that was offline gets its range from a response without records.
        for (_, index, range) in reader.ranges() {
            tally.rest.0.entry(index).or_default().get_or_insert(range);
        }
        for record in records {
            read += 1;
            let (partition, offset) = (record.partition, record.offset);
            let is_selected = match &mut selection {
                Some((filter, schemas)) => {
                    let rows = schemas.decode(&mut std::iter::once(record.clone())).await;
                    rows.iter().all(|row| filter.is_true(row))
                }
                None => true,
            };
            if is_selected {
                bytes += record.size_bytes() as u64;
                let delivery = producer.send(new_record(&topic, record, keeps_partitions)).await?;
                tally.sent.push((partition, offset, delivery));
            }
            tally.rest.seek(partition, offset + 1);
        }
        // Only one fetch's records are in flight at a time, so an error stops the copy promptly.
        producer.flush().await;
        tally.count();
        progress.show(read, total.unsigned_abs(), bytes);
    }
    progress.clear();
    Ok(())
}

fn new_record(topic: &Arc<str>, record: Record, keeps_partitions: bool) -> NewRecord {
    NewRecord {
        topic: Arc::clone(topic),
        partition: keeps_partitions.then_some(record.partition),
        key: record.key,
        value: record.value,
        headers: record
            .headers
            .into_iter()
            .map(|(name, value)| (String::from_utf8_lossy(&name).into_owned(), value))
            .collect(),
        timestamp: Some(record.timestamp).filter(|timestamp| *timestamp >= 0),
    }
}
