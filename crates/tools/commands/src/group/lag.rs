//! `ottla group lag`: how far behind groups are.
//!
//! Time lag is the age of the first record that the group has not committed. The time to catch up comes from two samples: the rate at
//! which the group reads, less the rate at which records are written.

use std::time::Duration;

use clap::Args;
use client::ClientError;
use client::admin::{Wait, groups};
use client::lag::{GroupLag, PartitionLag, measure_with_commits};
use serde_json::{Value, json};

use crate::common::{Common, Session};
use crate::ui::{Column, Failure, Outcome, col};
use crate::words::{parse_span, span};

#[derive(Args, Debug)]
pub(crate) struct LagArgs {
    /// The groups to show [default: all that have committed offsets]
    #[arg(value_name = "GROUP")]
    groups: Vec<String>,
    /// Count only the partitions of this topic
    #[arg(long, value_name = "TOPIC")]
    topic: Option<String>,
    /// Show each partition separately
    #[arg(long)]
    partitions: bool,
    /// Sample twice, this far apart, to estimate the consumption rate and the time to catch up
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    sample: Option<Duration>,
    /// Exit with code 1 if a group's lag exceeds this many records
    #[arg(long, value_name = "RECORDS")]
    max_lag: Option<i64>,
    /// Exit with code 1 if a group's lag exceeds this duration
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    max_time: Option<Duration>,
    #[command(flatten)]
    pub(crate) common: Common,
}

/// A group's lag, and its committed offset in each of those partitions.
type Measured = (GroupLag, Vec<i64>);

const COLUMNS: &[Column] = &[
    col("GROUP", "group"),
    col("LAG", "lag"),
    col("BEHIND", "behind"),
    col("PARTITIONS-BEHIND", "partitions_behind"),
];
const SAMPLED: &[Column] = &[
    col("GROUP", "group"),
    col("LAG", "lag"),
    col("BEHIND", "behind"),
    col("READS/S", "reads_per_second"),
    col("WRITES/S", "writes_per_second"),
    col("CAUGHT-UP-IN", "caught_up_in"),
];
const PARTITIONS: &[Column] = &[
    col("GROUP", "group"),
    col("TOPIC", "topic"),
    col("PARTITION", "partition"),
    col("COMMITTED", "committed"),
    col("END", "end"),
    col("LAG", "lag"),
    col("BEHIND", "behind"),
];

pub(super) async fn run(session: &Session, args: &LagArgs) -> Result<Outcome, Failure> {
    let cluster = &session.cluster;
    if let Some(topic) = &args.topic {
        // A misspelled topic must not pass for one without lag.
        cluster.topic(topic).await?;
    }
    let names: Vec<String> = if args.groups.is_empty() {
        let listed = groups::list(cluster, &[]).await?;
        listed.iter().map(|group| group.group_id.to_string()).collect()
    } else {
        args.groups.clone()
    };
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let mut before: Vec<Measured> = Vec::new();
    if let Some(sample) = args.sample {
        before = measure(session, &names, args).await.into_iter().collect::<Result<_, _>>()?;
        tokio::time::sleep(sample).await;
    }
    let (mut items, mut failures, mut is_late) = (Vec::new(), Vec::new(), false);
    let measured = measure(session, &names, args).await;
    for (at, (name, lag)) in names.iter().zip(measured).enumerate() {
        let measured = match lag {
            Ok(measured) => measured,
            Err(error) => {
                failures.push(Failure::from(error));
                continue;
            }
        };
        let (lag, commits) = &measured;
        if lag.partitions.is_empty() {
            if !args.groups.is_empty() {
                let scope = args.topic.as_ref().map(|topic| format!(" in {topic}")).unwrap_or_default();
                let message = format!("group {name} has no committed offsets{scope}");
                failures.push(
                    Failure::new("NO_OFFSETS", message)
                        .with_hint("ottla group list shows the existing groups"),
                );
            }
            continue;
        }
        is_late |= args.max_lag.is_some_and(|max| lag.records() > max)
            || args.max_time.is_some_and(|max| lag.seconds() > max.as_secs());
        if args.partitions {
            items.extend(
                lag.partitions.iter().zip(commits).map(|(lag, commit)| partition_item(name, lag, *commit)),
            );
        } else {
            let sample = args.sample.and_then(|time| Some((before.get(at)?, time)));
            items.push(group_item(name, &measured, sample));
        }
    }
    let columns = match (args.partitions, args.sample) {
        (true, _) => PARTITIONS,
        (false, Some(_)) => SAMPLED,
        (false, None) => COLUMNS,
    };
    let outcome = Outcome::table(columns, items).unhealthy_if(is_late);
    Ok(failures.into_iter().fold(outcome, Outcome::failed))
}

async fn measure(session: &Session, names: &[&str], args: &LagArgs) -> Vec<Result<Measured, ClientError>> {
    let mut lags = measure_with_commits(&session.cluster, names, Wait::ForFailover).await;
    if let Some(topic) = &args.topic {
        for (lag, commits) in lags.iter_mut().flatten() {
            let all = lag.partitions.drain(..).zip(commits.drain(..));
            (lag.partitions, *commits) = all.filter(|(partition, _)| partition.topic == *topic).unzip();
        }
    }
    lags
}

fn partition_item(group: &str, partition: &PartitionLag, committed: i64) -> Value {
    let seconds = partition.behind_ms.unsigned_abs() / 1_000;
    json!({
        "group": group,
        "topic": partition.topic,
        "partition": partition.partition,
        "committed": committed,
        "end": partition.end,
        "lag": partition.lag(),
        "behind_seconds": seconds,
        "behind": span(seconds),
    })
}

fn group_item(group: &str, (lag, commits): &Measured, sample: Option<(&Measured, Duration)>) -> Value {
    let mut item = json!({
        "group": group,
        "lag": lag.records(),
        "behind_seconds": lag.seconds(),
        "behind": span(lag.seconds()),
        "partitions": lag.partitions.len(),
        "partitions_behind": lag.partitions.iter().filter(|partition| partition.lag() > 0).count(),
    });
    if let Some(((before, commits_before), time)) = sample {
        let seconds = time.as_secs_f64().max(0.001);
        let reads = (commits.iter().sum::<i64>() - commits_before.iter().sum::<i64>()) as f64 / seconds;
        let writes = (lag.sum(|p| p.end) - before.sum(|p| p.end)) as f64 / seconds;
        let left = catch_up(lag.records(), reads, writes);
        item["reads_per_second"] = json!(reads);
        item["writes_per_second"] = json!(writes);
        item["catch_up_seconds"] = json!(left);
        item["caught_up_in"] = json!(left.map_or_else(|| "never".to_owned(), span));
    }
    item
}

/// Seconds until nothing is left; `None`: more is written than read.
fn catch_up(lag: i64, reads: f64, writes: f64) -> Option<u64> {
    match lag {
        0 => Some(0),
        _ if reads <= writes => None,
        lag => Some((lag as f64 / (reads - writes)).ceil() as u64),
    }
}

#[test]
fn group_no_faster_than_producers_never_catches_up() {
    assert_eq!(catch_up(0, 0.0, 5.0), Some(0));
    assert_eq!(catch_up(100, 15.0, 5.0), Some(10));
    assert_eq!(catch_up(100, 5.0, 5.0), None);
}
