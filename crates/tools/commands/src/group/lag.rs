//! `ottla group lag`: how far behind groups are.
//!
//! Time lag is the age of the first record that the group has not committed. The time to catch up comes from two samples: the rate at
//! which the group reads, less the rate at which records are written.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use clap::Args;
use client::admin::{Wait, groups};
use client::lag::{Backlog, Commit, PartitionBacklog, PartitionLag, backlogs_after, commits};
use client::{ClientError, Topics};
use diagnosis::progress::{Partition, State};
use health::evidence::{States, add_progress, urgency};
use model::ErrorCode;
use serde_json::{Value, json};

use crate::common::{Common, Session};
use crate::ui::{Column, Failure, Outcome, col};
use crate::words::{parse_span, span};

#[derive(Args, Debug)]
pub(crate) struct LagArgs {
    /// The groups to show [default: all that have committed offsets or assigned partitions]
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

const COLUMNS: &[Column] = &[
    col("GROUP", "group"),
    col("LAG", "lag"),
    col("BEHIND", "behind"),
    col("PARTITIONS-BEHIND", "partitions_behind"),
    col("PROGRESS", "progress"),
    col("LOST", "lost"),
];
const SAMPLED: &[Column] = &[
    col("GROUP", "group"),
    col("LAG", "lag"),
    col("BEHIND", "behind"),
    col("READS/S", "reads_per_second"),
    col("WRITES/S", "writes_per_second"),
    col("CAUGHT-UP-IN", "caught_up_in"),
    col("PROGRESS", "progress"),
];
/// The last two columns need a sample.
const PARTITIONS: &[Column] = &[
    col("GROUP", "group"),
    col("TOPIC", "topic"),
    col("PARTITION", "partition"),
    col("COMMITTED", "committed"),
    col("END", "end"),
    col("LAG", "lag"),
    col("BEHIND", "behind"),
    col("PROGRESS", "progress"),
    col("LOST", "lost"),
    col("READS/S", "reads_per_second"),
    col("WRITES/S", "writes_per_second"),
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
    let mut before: Vec<Backlog> = Vec::new();
    if let Some(sample) = args.sample {
        before = measure(session, &names, args).await.0.into_iter().collect::<Result<_, _>>()?;
        tokio::time::sleep(sample).await;
    }
    let (mut items, mut failures, mut is_late) = (Vec::new(), Vec::new(), false);
    let (measured, states) = measure(session, &names, args).await;
    for (at, (name, lag)) in names.iter().zip(measured).enumerate() {
        let lag = match lag {
            Ok(lag) => lag,
            Err(error) => {
                failures.push(Failure::from(error));
                continue;
            }
        };
        let mut known: Vec<_> = states
            .of_group(name)
            .filter(|it| args.topic.as_ref().is_none_or(|topic| it.topic == *topic))
            .collect();
        if lag.partitions.is_empty() {
            known.retain(|it| it.state == State::Uncommitted);
            // A limit on an unknown lag must not pass.
            is_late |= (args.max_lag.is_some() || args.max_time.is_some())
                && !args.groups.is_empty()
                && !known.is_empty();
        }
        if lag.partitions.is_empty() && known.is_empty() {
            if !args.groups.is_empty() {
                let scope = args.topic.as_ref().map_or_default(|topic| format!(" in {topic}"));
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
        let sample = args.sample.and_then(|time| Some((before.get(at)?, time)));
        if args.partitions {
            items.extend(partition_items(name, &lag, sample, &states, &known));
        } else {
            items.push(group_item(name, &lag, sample, known));
        }
    }
    let columns = match (args.partitions, args.sample) {
        (true, Some(_)) => PARTITIONS,
        (true, None) => &PARTITIONS[..PARTITIONS.len() - 2],
        (false, Some(_)) => SAMPLED,
        (false, None) => COLUMNS,
    };
    let mut outcome = Outcome::table(columns, items).unhealthy_if(is_late);
    if args.topic.is_none() {
        report_hidden_topics(&mut outcome, args, &with_hidden_topics(session, &names, &states).await?);
    }
    Ok(failures.into_iter().fold(outcome, Outcome::failed))
}

/// Returns the groups that read topics which the user may not describe. Brokers omit the offsets of such topics without an error.
async fn with_hidden_topics<'a>(
    session: &Session,
    names: &[&'a str],
    states: &States,
) -> Result<Vec<&'a str>, ClientError> {
    let mut found: Vec<&str> =
        names.iter().copied().filter(|name| states.has_hidden_topics(name) == Some(true)).collect();
    // Without a report, as from Apache Kafka, only the members reveal the topics.
    let unreported: Vec<&str> =
        names.iter().copied().filter(|name| states.has_hidden_topics(name).is_none()).collect();
    let described = groups::describe(&session.cluster, &unreported).await;
    let topics_of = |group: &'_ groups::GroupDescription| -> HashSet<String> {
        group.members.iter().flat_map(|member| &member.topics).cloned().collect()
    };
    let read: HashSet<String> =
        described.iter().filter_map(|(_, group)| group.as_ref().ok()).flat_map(topics_of).collect();
    let read: Vec<&str> = read.iter().map(String::as_str).collect();
    let mut hidden = if read.is_empty() {
        Vec::new()
    } else {
        session.cluster.metadata(Topics::Named(&read)).await?.topics
    };
    hidden.retain(|topic| topic.error == ErrorCode::TopicAuthorizationFailed);
    let hidden: HashSet<String> = hidden.iter().map(|topic| topic.name.to_string()).collect();
    for (name, (_, group)) in unreported.into_iter().zip(described) {
        let is_denied = |error: ClientError| error.code() == Some(ErrorCode::TopicAuthorizationFailed);
        if group.map_or_else(is_denied, |group| !topics_of(&group).is_disjoint(&hidden)) {
            found.push(name);
        }
    }
    Ok(found)
}

/// A limit on an unknown lag must not pass.
fn report_hidden_topics(outcome: &mut Outcome, args: &LagArgs, groups: &[&str]) {
    for group in groups {
        let message = format!("the lag of group {group} omits topics that you may not describe");
        if args.max_lag.is_some() || args.max_time.is_some() {
            let failure = Failure::new(ErrorCode::TopicAuthorizationFailed.name(), message);
            outcome.fail(
                failure.with_hint("ask for the Describe permission on them, or check one topic with --topic"),
            );
        } else {
            outcome.note(&format!("warning: {message}"));
        }
    }
}

/// Returns the lag of each group, which includes its unassigned partitions, and the states of their partitions.
async fn measure(
    session: &Session,
    names: &[&str],
    args: &LagArgs,
) -> (Vec<Result<Backlog, ClientError>>, States) {
    let mut commits = commits(&session.cluster, names, Wait::ForFailover).await;
    let states = super::offsets::states(session, names).await;
    for (name, commits) in names.iter().zip(&mut commits) {
        let Ok(commits) = commits else { continue };
        commits.extend(states.unassigned(name).map(|it| Commit::missing(&it.topic, it.partition)));
        // The sort is stable, so a real commit is kept.
        commits.sort_by(|a, b| (&a.topic, a.partition).cmp(&(&b.topic, b.partition)));
        commits.dedup_by(|a, b| a.topic == b.topic && a.partition == b.partition);
    }
    let mut lags = backlogs_after(&session.cluster, &commits, Wait::ForFailover).await;
    if let Some(topic) = &args.topic {
        for lag in lags.iter_mut().flatten() {
            lag.partitions.retain(|partition| partition.position.topic == *topic);
        }
    }
    (lags, states)
}

/// Returns a row for each partition that has a commit or is among the `known` ones without, the worst first.
fn partition_items(
    group: &str,
    lag: &Backlog,
    sample: Option<(&Backlog, Duration)>,
    states: &States,
    known: &[&Partition],
) -> Vec<Value> {
    let before: HashMap<_, _> = sample
        .iter()
        .flat_map(|(before, _)| before.positions())
        .map(|it| ((&it.topic, it.partition), it))
        .collect();
    let mut uncommitted: std::collections::BTreeMap<_, _> = known
        .iter()
        .filter(|it| it.state == State::Uncommitted)
        .map(|it| ((&it.topic, it.partition), *it))
        .collect();
    let mut rows = Vec::new();
    for backlog in &lag.partitions {
        let (now, mut item) = (&backlog.position, partition_item(group, backlog));
        uncommitted.remove(&(&now.topic, now.partition));
        if let Some((then, (_, time))) = before.get(&(&now.topic, now.partition)).zip(sample) {
            let rate = |offsets: i64| json!(offsets as f64 / time.as_secs_f64().max(0.001));
            item["reads_per_second"] = rate(now.committed.saturating_sub(then.committed));
            item["writes_per_second"] = rate(now.end - then.end);
        }
        rows.push((states.get(group, &now.topic, now.partition), item));
    }
    for it in uncommitted.into_values() {
        let item = json!({
            "group": group,
            "topic": it.topic,
            "partition": it.partition,
            "committed": null,
            "end": it.next + it.records,
            "lag": null,
            "behind_seconds": null,
            "behind": null,
        });
        rows.push((Some(it), item));
    }
    rows.sort_by_key(|(state, _)| urgency(*state));
    rows.iter_mut().for_each(|(state, item)| add_progress(item, *state));
    rows.into_iter().map(|(_, item)| item).collect()
}

fn partition_item(group: &str, backlog: &PartitionBacklog) -> Value {
    let partition = &backlog.position;
    let seconds = partition.behind_ms.unsigned_abs() / 1_000;
    json!({
        "group": group,
        "topic": partition.topic,
        "partition": partition.partition,
        "committed": (partition.committed >= 0).then_some(partition.committed),
        "end": partition.end,
        "lag": backlog.records,
        "behind_seconds": seconds,
        "behind": span(seconds),
    })
}

fn group_item(
    group: &str,
    lag: &Backlog,
    sample: Option<(&Backlog, Duration)>,
    states: Vec<&Partition>,
) -> Value {
    let mut item = json!({
        "group": group,
        "lag": lag.records(),
        "behind_seconds": lag.seconds(),
        "behind": span(lag.seconds()),
        "partitions": lag.partitions.len(),
        "partitions_behind": lag.partitions.iter().filter(|partition| partition.records > 0).count(),
    });
    add_progress(&mut item, states);
    if lag.partitions.is_empty() {
        ["lag", "behind_seconds", "behind", "partitions_behind"]
            .into_iter()
            .for_each(|key| item[key] = Value::Null);
    } else if let Some((before, time)) = sample {
        let seconds = time.as_secs_f64().max(0.001);
        let rate = |of: fn(&PartitionLag) -> i64| {
            (lag.positions().map(of).sum::<i64>() - before.positions().map(of).sum::<i64>()) as f64 / seconds
        };
        let (reads, writes) = (rate(|position| position.committed), rate(|position| position.end));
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

#[test]
fn an_uncommitted_partition_has_null_for_every_measure_of_lag() {
    let partition = Partition { state: State::Uncommitted, ..Partition::default() };
    let items = partition_items("g", &Backlog::default(), None, &States::default(), &[&partition]);
    for key in ["lag", "behind_seconds", "behind"] {
        assert_eq!(items[0].get(key), Some(&Value::Null), "{key}");
    }
}
