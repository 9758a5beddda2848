//! `ottla sql`

mod grid;
mod printer;
mod run;

use std::io::Read as _;
use std::process::ExitCode;
use std::sync::Arc;

use clap::Args;
use client::now_ms;
use model::clamp;
use query::{Query, Scan, ScanOptions};

use super::common::{Common, Session};
use super::consume::stdout::Stop;
use super::ui::{Failure, Outcome};
use super::words::parse_size;
use crate::decoding::{SchemaArgs, Schemas};
use crate::transactions::IsolationArgs;
use run::{Options, Run};

/// More than the longest statement, so that the parser reports the limit.
const STDIN_BYTES_MAX: u64 = 1 << 20;

const HELP: &str = r#"Examples:
  ottla sql "select * from orders limit 10"
  ottla sql "select status, count(*) from orders where _time > now() - interval '1 hour' group by 1"
  ottla sql "select time_bucket('5 minutes', _time), sum(amount) from orders group by 1" -o csv
  ottla sql "select _key, status from latest(orders) where status <> 'shipped'"
  ottla sql "select status, count(*) from orders group by 1" --follow

Clauses: select [distinct], from TOPIC or latest(TOPIC), where, group by, having, order by, limit, offset.

Columns: the fields of a JSON value or of a value with a schema, such as customer.city and items[0].id, and
  _key, _value, _headers.NAME, _partition, _offset and _time. Strings take single quotes.

Expressions mean what they do in DuckDB, except that positions count from 0, like ignores case, and null sorts first.

Aggregates: count, sum, avg, min, max, median, stddev, arg_max, string_agg. Arrays: unnest, list_filter, any.
  Times: now(), interval '1 hour', date_trunc, time_bucket, extract, at time zone.
  Conditions on _partition, _offset and the earliest _time limit what is read."#;

#[derive(Args, Debug)]
#[command(about = "Query a topic with SQL", after_help = HELP)]
pub struct SqlArgs {
    /// A select statement, or - to read it from stdin
    #[arg(value_name = "QUERY")]
    query: String,
    /// Keep reading new records: print rows as they match, or refresh a result that is grouped or sorted
    #[arg(short = 'F', long, conflicts_with = "watch")]
    follow: bool,
    #[command(flatten)]
    isolation: IsolationArgs,
    /// Succeed without the records whose fields cannot be read, and with latest() those without a key
    #[arg(long)]
    skip_unreadable: bool,
    /// Memory limit for groups, distinct values, latest() and sorted rows
    #[arg(long, value_name = "SIZE", default_value = "512MiB", value_parser = parse_size)]
    max_memory: u64,
    /// Report on stderr how much was read
    #[arg(long)]
    stats: bool,
    #[command(flatten)]
    schemas: SchemaArgs,
    #[command(flatten)]
    common: Common,
}

pub fn run(args: &SqlArgs) -> ExitCode {
    let mut text = args.query.clone();
    if text == "-" {
        let mut bytes = Vec::new();
        let read = std::io::stdin().take(STDIN_BYTES_MAX).read_to_end(&mut bytes);
        match read.and_then(|_| ::config::decode_text(&bytes)) {
            Ok(statement) => text = statement,
            Err(error) => {
                let failure = Failure::usage(format!("failed to read the statement from stdin: {error}"));
                return Outcome::report(failure, "sql", args.common.output);
            }
        }
    }
    args.common.clone().run("sql", async |session| Box::pin(sql(session, args, &text)).await)
}

async fn sql(session: &Session, args: &SqlArgs, text: &str) -> Result<Outcome, Failure> {
    let query = Query::parse(text, now_ms()).map_err(Failure::usage)?;
    let mut schemas = Schemas::new(session, &args.schemas).await?;
    let bounds = query.bounds();
    let topic = session.cluster.topic(query.topic()).await?;
    let indexes = topic.partitions.iter().map(|partition| partition.index);
    let partitions = indexes
        .filter(|index| !args.follow && bounds.has_partition(*index))
        .map(|index| (query.topic(), index));
    let hidden = Box::pin(args.isolation.hidden(&session.cluster, partitions, bounds.offsets.end)).await;
    let scanning = ScanOptions { bounds, follow: args.follow, committed_only: !args.isolation.uncommitted };
    let mut scan = Scan::open(Arc::clone(&session.cluster), query.topic(), scanning).await?;
    let options = Options {
        output: args.common.output,
        memory_bytes_max: clamp::size(args.max_memory),
        follows: args.follow,
        is_quiet: args.common.quiet,
        has_stats: args.stats,
        skips_unreadable: args.skip_unreadable,
    };
    let mut run = Run::new(query, options)?;
    // Without `--follow`, a signal ends the process: a partial result must not look like a complete one.
    let stop = args.follow.then(Stop::new);
    let stopped = async {
        match stop {
            Some(mut stop) => stop.requested().await,
            None => std::future::pending().await,
        }
    };
    let read = tokio::select! {
        read = run.read(&mut scan, &mut schemas) => read,
        () = stopped => return Ok(run.stopped()),
    };
    let hidden = args.isolation.judge(hidden.filter(|_| !run.is_done()), args.common.quiet);
    run.finish(&scan, read, hidden).await
}
