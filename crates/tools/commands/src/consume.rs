//! `ottla consume`

mod format;
mod schemas;
mod source;

use std::process::ExitCode;

use clap::Args;
use client::Record;
use serde_json::json;

use super::common::{Common, Session};
use super::ui::{Failure, Outcome, Output, write_out};
use super::words::{Position, parse_partitions};
use format::Format;
use query::Filter;
use schemas::{Row, SchemaArgs, Schemas};
use source::Source;

const HELP: &str = "Examples:\n  ottla consume orders                                     read to the end, then stop\n  ottla consume orders --follow                            read new records as they arrive\n  ottla consume orders --tail 20 -o wide                   the last 20, with partition, offset, time and key\n  ottla consume orders --from '5m ago' -n 100 -o json      one JSON object per line\n  ottla consume orders --filter 'value.amount > 100 and not (key contains \"test\")'\n  ottla consume orders -f '%p %o %k %v\\n'\n  ottla consume orders --registry http://localhost:8081    decode with a registry other than the built-in one\n\nExpressions: ==, !=, <, <=, >, >=, contains, matches (a regular expression), and, or, not, parentheses.\n  value and key are parsed as JSON if possible: value.items[0].id; header.NAME, topic, partition, offset,\n  timestamp (which may be compared with a time: timestamp > \"5m ago\").\n\nFormats: %t topic, %p partition, %o offset, %k key, %v or %s value, %h headers, %d time, %T timestamp,\n  %K and %S lengths of key and value, %% a percent sign, \\n, \\t; %v{hex} and %v{base64} for binary data.";

#[derive(Args, Debug)]
#[command(about = "Read records", after_help = HELP)]
pub(crate) struct ConsumeArgs {
    /// Topics, or some of their partitions
    #[arg(required = true, value_name = "TOPIC[:PARTITIONS]", value_parser = parse_partitions)]
    topics: Vec<(String, Option<Vec<i32>>)>,
    /// Where to start: start, end, -100, an offset, or a time [default: start; end with --follow]
    #[arg(long, value_name = "POSITION", value_parser = Position::parse, allow_hyphen_values = true)]
    from: Option<Position>,
    /// Where to stop
    #[arg(long, value_name = "POSITION", value_parser = Position::parse, allow_hyphen_values = true, conflicts_with_all = ["follow", "group"])]
    to: Option<Position>,
    /// Read only this many of the most recent records, by timestamp
    #[arg(long, value_name = "COUNT", conflicts_with_all = ["from", "to", "group"])]
    tail: Option<usize>,
    /// Keep waiting for new records
    #[arg(short = 'F', long)]
    follow: bool,
    /// Stop after this many records
    #[arg(short = 'n', long, value_name = "COUNT")]
    count: Option<u64>,
    /// Consume as a member of this group, and commit offsets
    #[arg(short, long, value_name = "GROUP")]
    group: Option<String>,
    /// Only records that match this expression
    #[arg(long, value_name = "EXPRESSION", value_parser = Filter::parse)]
    filter: Option<Filter>,
    /// The format string for each record
    #[arg(short, long, value_name = "FORMAT", value_parser = Format::parse)]
    format: Option<Format>,
    /// Skip records of aborted and open transactions
    #[arg(long)]
    committed: bool,
    #[command(flatten)]
    schemas: SchemaArgs,
    #[command(flatten)]
    common: Common,
}

pub(crate) fn run(args: &ConsumeArgs) -> ExitCode {
    args.common.clone().run("consume", async |session| consume(session, args).await)
}

/// Prints records as they arrive. With `-o json`, each is one object per line, without the usual envelope.
async fn consume(session: &Session, args: &ConsumeArgs) -> Result<Outcome, Failure> {
    let format = match (&args.format, args.common.output) {
        (Some(format), _) => format.clone(),
        (None, Output::Json) => Format::json(),
        (None, Output::Wide) => Format::parse("%t-%p@%o  %d  %k  %v\\n").map_err(Failure::usage)?,
        (None, Output::Table) => Format::parse("%v\\n").map_err(Failure::usage)?,
        (None, Output::Yaml | Output::Csv | Output::Name) => {
            return Err(Failure::usage(
                "records can be printed as table, wide or json, or with --format".to_owned(),
            ));
        }
    };
    let mut schemas = Schemas::new(session, &args.schemas)?;
    let mut source = Source::open(session, args).await?;
    let read = tokio::select! {
        read = print_records(&mut source, &mut schemas, args, &format) => read,
        _ = tokio::signal::ctrl_c() => Ok(()),
    };
    source.close().await?;
    read.map(|()| Outcome::written())
}

async fn print_records(
    source: &mut Source,
    schemas: &mut Schemas,
    args: &ConsumeArgs,
    format: &Format,
) -> Result<(), Failure> {
    let is_wanted = |row: &Row| args.filter.as_ref().is_none_or(|filter| filter.is_true(&row.record));
    if let Some(count) = args.tail {
        let mut last = Vec::new();
        while !source.is_at_end().await? {
            let mut coming = source.next().await?.into_iter();
            while coming.len() > 0 {
                last.extend(schemas.decode(&mut coming).await.into_iter().filter(is_wanted));
            }
        }
        last.sort_by_key(|row| row.record.timestamp);
        write(&last[last.len().saturating_sub(count)..], format)?;
        if !args.follow {
            return Ok(());
        }
        source.follow();
    }
    let mut left = args.count.unwrap_or(u64::MAX);
    while left > 0 && !source.is_at_end().await? {
        let mut coming = source.next().await?.into_iter();
        while coming.len() > 0 {
            let mut records = schemas.decode(&mut coming).await;
            records.retain(is_wanted);
            let taken = records.len().min(usize::try_from(left).unwrap_or(usize::MAX));
            records.drain(taken..).for_each(|row| source.give_back(&row.record));
            left -= records.len() as u64;
            if !write(&records, format)? {
                return Ok(());
            }
            if left == 0 {
                coming.by_ref().for_each(|record| source.give_back(&record));
            }
        }
        // Mark records only after writing them, so that an interruption leaves them for the group to read
        // again.
        source.mark_written();
    }
    Ok(())
}

/// Writes records to stdout. Returns false if the reader has closed the pipe.
fn write(records: &[Row], format: &Format) -> Result<bool, Failure> {
    let mut out = Vec::with_capacity(records.len() * 64);
    records.iter().for_each(|row| format.write(row, &mut out));
    if out.is_empty() {
        return Ok(true);
    }
    write_out(&out).map_err(|error| Failure::new("STDOUT", format!("failed to write to stdout: {error}")))
}

/// Converts a record to JSON. Bytes become a string if they are UTF-8, and base64 otherwise.
pub(crate) fn json_of(record: &Record) -> serde_json::Value {
    use base64::Engine as _;
    let text = |bytes: &Option<bytes::Bytes>| match bytes {
        None => json!(null),
        Some(bytes) => match std::str::from_utf8(bytes) {
            Ok(text) => json!(text),
            Err(_) => json!({ "base64": base64::engine::general_purpose::STANDARD.encode(bytes) }),
        },
    };
    let headers = record.headers.iter();
    let headers = headers.map(|(name, value)| json!([String::from_utf8_lossy(name), text(value)]));
    json!({
        "topic": &*record.topic,
        "partition": record.partition,
        "offset": record.offset,
        "timestamp": record.timestamp,
        "key": text(&record.key),
        "value": text(&record.value),
        "headers": headers.collect::<Vec<_>>(),
    })
}
