//! `ottla consume`

mod drain;
mod exec;
mod format;
mod partitions;
mod pipe;
mod plan;
mod printer;
mod queue;
mod run;
mod source;
pub(crate) mod stdout;
mod tail;
mod topics;

use std::process::ExitCode;
use std::sync::Arc;

use clap::Args;
use client::admin::offsets::OffsetSpec;

use super::common::{Common, Session};
use super::decoding::{SchemaArgs, Schemas, unknown_field, unreadable};
use super::transactions::IsolationArgs;
use super::ui::{Failure, Outcome, Output, print_stderr};
use super::words::Position;
use exec::Worker;
use format::Format;
use printer::Printer;
use query::Filter;
use queue::QueueArgs;
use run::{interrupted, print_records};
use source::Source;
use stdout::{Stdout, Stop};
use topics::Selection;

const HELP: &str = "Examples:
  ottla consume orders                                     read to the end, then stop
  ottla consume orders --follow                            read new records as they arrive
  ottla consume orders --tail 20 -o wide                   the last 20, with offset, time, key and headers
  ottla consume orders --tail 5 --filter 'key == \"a\"'      the last 5 that match
  ottla consume orders --from '5m ago' -n 100 -o json      one JSON object per line
  ottla consume orders --filter 'value.amount > 100 and not (key contains \"test\")'
  ottla consume orders -f '%p %o %k %v\\n'
  ottla consume 'orders-*' --follow                        all matching topics, including new ones
  ottla consume jobs --share-group workers -n 1            take one record from a queue
  ottla consume jobs --share-group workers --follow --exec ./work.sh
  ottla consume jobs --failed workers -o wide              a queue's failed jobs, which stay as they are
  ottla consume __consumer_offsets --filter 'key.group == \"billing\"'
  ottla consume orders --registry http://localhost:8081    decode with a registry other than the built-in one

Expressions: ==, !=, <, <=, >, >=, contains, matches (a regular expression), and, or, not, parentheses.
  value and key are parsed as JSON if possible: value.items[0].id; header.NAME, topic, partition, offset,
  timestamp (which may be compared with a time: timestamp > \"5m ago\").
  As in SQL, no comparison matches a missing field, except == null.
  raw.value and raw.key are always text: raw.value contains \"refund\" searches a whole JSON value.

Formats: %t topic, %p partition, %o offset, %k key, %v or %s value, %h headers, %d time, %T timestamp,
  %K and %S lengths of key and value, %% a percent sign, \\n, \\t; %v{hex} and %v{base64} for binary data.";

#[derive(Args, Debug)]
#[command(about = "Read records", after_help = HELP)]
pub struct ConsumeArgs {
    /// Topics, some of their partitions, or patterns: 'orders-*', or a regular expression that starts with ^
    #[arg(required = true, value_name = "TOPIC[:PARTITIONS]")]
    topics: Vec<String>,
    /// Treat the topics as regular expressions, which may match any part of a name
    #[arg(short, long)]
    regex: bool,
    /// Where to start: start, end, -100, an offset, or a time [default: start; end with --follow]
    #[arg(long, value_name = "POSITION", value_parser = Position::parse, allow_hyphen_values = true)]
    from: Option<Position>,
    /// Where to stop
    #[arg(long, value_name = "POSITION", value_parser = Position::parse, allow_hyphen_values = true, conflicts_with_all = ["follow", "group"])]
    to: Option<Position>,
    /// Read only this many of the most recent records that match, by timestamp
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
    /// Read the jobs that have failed in this share group, without using up a delivery
    #[arg(long, value_name = "GROUP", conflicts_with_all = ["group", "share_group", "from", "to", "tail", "follow", "committed", "uncommitted"])]
    failed: Option<String>,
    /// Only records that match this expression
    #[arg(long, value_name = "EXPRESSION", value_parser = Filter::parse)]
    filter: Option<Filter>,
    /// The format string for each record
    #[arg(short, long, value_name = "FORMAT", value_parser = Format::parse)]
    format: Option<Format>,
    /// Succeed without the records for which the filter cannot be evaluated
    #[arg(long, requires = "filter")]
    skip_unreadable: bool,
    #[command(flatten)]
    isolation: IsolationArgs,
    #[command(flatten)]
    queue: QueueArgs,
    #[command(flatten)]
    schemas: SchemaArgs,
    #[command(flatten)]
    common: Common,
}

impl ConsumeArgs {
    fn is_member(&self) -> bool {
        self.group.is_some() || self.queue.share_group.is_some()
    }

    fn selection(&self) -> Result<Selection, Failure> {
        let selection = Selection::parse(&self.topics, self.regex).map_err(Failure::usage)?;
        if self.is_member() && selection.has_partitions() {
            let option = if self.group.is_some() { "--group" } else { "--share-group" };
            return Err(Failure::usage(format!(
                "partitions cannot be selected with {option}: the group assigns them"
            )));
        }
        Ok(selection)
    }

    /// Returns where a group starts in partitions without a committed offset.
    fn group_start(&self) -> Result<OffsetSpec, Failure> {
        match self.from {
            None | Some(Position::Start | Position::Committed) => Ok(OffsetSpec::Earliest),
            Some(Position::End) => Ok(OffsetSpec::Latest),
            Some(Position::Time(ms)) => Ok(OffsetSpec::At(ms)),
            Some(Position::Last(_) | Position::Offset(_)) => {
                let message = "with --group, --from must be start, end or a time, and applies only where no offset is committed; \
                     use ottla group seek to reset offsets";
                Err(Failure::usage(message.to_owned()))
            }
        }
    }

    /// Refuses the combinations of options that the parser cannot.
    fn check(&self) -> Result<(), Failure> {
        if self.group.is_some() {
            self.group_start()?;
        } else if self.from == Some(Position::Committed) {
            return Err(Failure::usage("--from committed needs --group".to_owned()));
        }
        self.queue.check(self.filter.is_some(), self.follow)
    }

    fn format(&self) -> Result<Format, Failure> {
        let is_for_command = self.queue.exec.is_some();
        let format = match (&self.format, self.common.output) {
            (Some(format), _) => format.clone(),
            (None, Output::Json) => Format::json(),
            (None, Output::Wide) => Format::wide(),
            (None, Output::Table) if is_for_command => Format::bare_value(),
            (None, Output::Table) => Format::values(),
            (None, Output::Yaml | Output::Csv | Output::Name) => {
                let message = "records can be printed as table, wide or json, or with --format";
                return Err(Failure::usage(message.to_owned()));
            }
        };
        Ok(if is_for_command { format.unescaped() } else { format })
    }
}

pub fn run(args: &ConsumeArgs) -> ExitCode {
    args.common.clone().run("consume", async |session| consume(session, args).await)
}

/// Prints records as they arrive. With `-o json`, each is one object per line, without the usual envelope.
async fn consume(session: &Session, args: &ConsumeArgs) -> Result<Outcome, Failure> {
    args.check()?;
    let selection = Arc::new(args.selection()?);
    let mut printer = Printer {
        format: args.format()?,
        schemas: Schemas::new(session, &args.schemas).await?,
        filter: args.filter.as_ref(),
        stdout: Stdout::new()?,
        reports_omission: args.follow && !args.is_member() && !args.skip_unreadable,
        stops_at_omission: args.is_member() && !args.skip_unreadable,
        left: args.count.unwrap_or(u64::MAX),
    };
    let mut stop = Stop::new();
    let source = tokio::select! {
        biased;
        source = Box::pin(Source::open(session, args, selection, &mut printer)) => source?,
        () = stop.requested() => return Ok(Outcome::written()),
    };
    let Some(mut source) = source else {
        print_stderr("nothing was read, because a share group counts every delivery");
        return Ok(Outcome::written());
    };
    let is_quiet = args.common.quiet;
    let printed = match &args.queue.exec {
        Some(command) => {
            Box::pin(Worker { command, stop: &mut stop, is_quiet }.run(&mut source, &mut printer)).await
        }
        None => Box::pin(print_records(&mut source, &mut printer, &mut stop, is_quiet)).await,
    };
    // A read that has its `--count` lacks nothing that is hidden, and may not have met every field.
    let is_at_end = printed == Ok(true);
    let filter = args.filter.as_ref();
    let gaps = [
        filter.filter(|_| printed.is_ok() && printer.left > 0).and_then(unknown_field),
        filter.filter(|_| !args.skip_unreadable).and_then(Filter::omitted).map(unreadable),
        args.isolation.judge(source.hidden.take().filter(|_| is_at_end), is_quiet),
    ];
    let failures = tokio::select! {
        biased;
        failures = Box::pin(source.close()) => failures,
        () = stop.forced() => vec![interrupted()],
    };
    Ok(printed
        .err()
        .into_iter()
        .chain(gaps.into_iter().flatten())
        .chain(failures)
        .fold(Outcome::written(), Outcome::failed))
}
