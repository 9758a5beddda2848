//! Browses a topic's records: the newest, or from an offset or timestamp, with an optional filter.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use model::BrokerId;
use serde_json::{Value, json};

use crate::answer::{Failure, Page};
use crate::ask::Missing;
use crate::offsets::{EARLIEST, LATEST, PartitionKey, find};
use crate::parameters::Parameters;
use crate::reading::{Direction, FetchPosition, Filter, Range, Search, Source, TopicDecoder, fetch, full};
use crate::topology::Topology;
use crate::user::User;

const LIMIT: usize = 50;
const LIMIT_MAX: usize = 500;
/// Limit on rows buffered across all partitions. Each may hold a full page until the merge finds the newest
/// overall.
const ROWS_MAX: usize = 20_000;
/// Fetch size. A broker returns at least one batch, however large.
const RECORD_BYTES: i32 = 64 << 10;

/// The position at which reading starts.
#[derive(Clone, Copy, Debug, PartialEq)]
enum From {
    Newest,
    Oldest,
    Offset(i64),
    Time(i64),
}

/// Returns a page of records. `from` is `newest`, `oldest`, `offset` or `time`; the last two need a parameter
/// of the same name. To continue, pass the previous response's `more` as `at`.
pub(crate) async fn page(user: &User, topic: &str, query: &Parameters) -> Result<Page, Failure> {
    let (from, filter) = (from(query)?, Filter::of(query)?);
    let limit = query.number("limit")?.unwrap_or(LIMIT).clamp(1, LIMIT_MAX);
    let partition: Option<i32> = query.number("partition")?;
    let at = query.get("at").map(positions).transpose()?;
    let mut missing = Missing::default();
    let topology = Topology::of(user, topic).await?;
    let partitions =
        topology.topics.get(topic).map(|topic| topic.partitions.keys().copied()).into_iter().flatten();
    let is_asked = |index: &i32| {
        partition.is_none_or(|requested| requested == *index)
            && at.as_ref().is_none_or(|at| at.contains_key(index))
    };
    let partition_keys: Vec<PartitionKey> =
        partitions.filter(is_asked).map(|index| (topic.to_owned(), index)).collect();
    let limit = limit.min(LIMIT.max(ROWS_MAX / partition_keys.len().max(1)));
    if let Some(partition) = partition.filter(|_| partition_keys.is_empty() && at.is_none()) {
        return Err(Failure::new(StatusCode::NOT_FOUND, format!("{topic} has no partition {partition}")));
    }
    let starts = find(user, &topology, partition_keys.clone(), EARLIEST, &mut missing).await;
    let ends = find(user, &topology, partition_keys.clone(), LATEST, &mut missing).await;
    let timed = match from {
        From::Time(time) => find(user, &topology, partition_keys.clone(), time, &mut missing).await,
        _ => std::collections::HashMap::new(),
    };
    let ranges = partition_keys.iter().filter_map(|partition_key| {
        let log = Log {
            start: *starts.get(partition_key)?,
            end: *ends.get(partition_key)?,
            timed: timed.get(partition_key).copied(),
        };
        let leader = topology.leader(topic, partition_key.1)?;
        Some(range(
            partition_key.1,
            leader,
            from,
            &log,
            at.as_ref().and_then(|at| at.get(&partition_key.1).copied()),
        ))
    });
    let direction = if from == From::Newest { Direction::Backward } else { Direction::Forward };
    let decoder = TopicDecoder::new(&user.cluster, topic);
    let source = Source { cluster: &user.cluster, topic, topic_id: topology.id(topic), decoder: &decoder };
    let found = Search::new(source, &filter, direction, limit).run(ranges.collect()).await;
    for (partition, error) in found.failed {
        missing.add(format!("{topic}-{partition}"), error);
    }
    let records: i64 =
        ends.iter().map(|(partition_key, end)| end - starts.get(partition_key).unwrap_or(end)).sum();
    let body = json!({
        "topic": topic,
        "partitions": topology.topics.get(topic).map(|topic| topic.partitions.len()),
        "offsets": records,
        "newest_first": direction == Direction::Backward,
        "looked_at": found.looked_at,
        "is_tired": found.is_over_budget,
        "more": written(&found.rest),
        "messages": found.rows,
    });
    // The console consumer waits for --max-messages records, so do not ask for more than exist.
    let there = usize::try_from(records).unwrap_or(0).clamp(1, limit);
    Ok(Page::new(body, command(user, topic, partition, from, there), missing))
}

/// Returns one record in full.
pub(crate) async fn message(user: &User, topic: &str, partition: i32, offset: i64) -> Result<Page, Failure> {
    let absent = || {
        Failure::new(StatusCode::NOT_FOUND, format!("{topic}-{partition} has no record at offset {offset}"))
    };
    let topology = Topology::of(user, topic).await?;
    let leader = topology.leader(topic, partition).ok_or_else(absent)?;
    let wanted = FetchPosition { topic: topic.to_owned(), partition, offset };
    let data = fetch(&user.cluster, leader, topology.id(topic), &wanted, RECORD_BYTES).await?;
    let mut found = None;
    let (decoder, offsets) = (TopicDecoder::new(&user.cluster, topic), offset..offset.saturating_add(1));
    decoder.visit(&data, offsets, |seen, parts| found = Some(full(partition, seen, parts))).await;
    let from = From::Offset(offset);
    Ok(Page::new(
        found.ok_or_else(absent)?,
        command(user, topic, Some(partition), from, 1),
        Missing::default(),
    ))
}

fn from(query: &Parameters) -> Result<From, Failure> {
    let number = |name| {
        query.number(name)?.ok_or_else(|| Failure::bad(format!("from={name} requires the parameter {name}")))
    };
    match query.get("from").unwrap_or("newest") {
        "newest" => Ok(From::Newest),
        "oldest" => Ok(From::Oldest),
        "offset" => number("offset").map(From::Offset),
        "time" => number("time").map(From::Time),
        other => Err(Failure::bad(format!("from={other}: expected newest, oldest, offset or time"))),
    }
}

struct Log {
    start: i64,
    end: i64,
    /// The first offset at or after the requested time, or −1 if there is none.
    timed: Option<i64>,
}

fn range(partition: i32, leader: BrokerId, from: From, log: &Log, at: Option<i64>) -> Range {
    let first = match from {
        From::Newest | From::Oldest => log.start,
        From::Offset(offset) => offset,
        From::Time(_) => log.timed.filter(|offset| *offset >= 0).unwrap_or(log.end),
    };
    let within = |offset: i64| offset.clamp(log.start, log.end.max(log.start));
    match from {
        From::Newest => Range { partition, leader, low: log.start, high: at.map_or(log.end, within) },
        _ => Range { partition, leader, low: within(at.unwrap_or(first)), high: log.end },
    }
}

/// Parses a comma-separated list of `partition:offset`.
fn positions(text: &str) -> Result<BTreeMap<i32, i64>, Failure> {
    let pair = |pair: &str| {
        let (partition, offset) = pair.split_once(':')?;
        Some((partition.parse().ok()?, offset.parse().ok()?))
    };
    let read: Option<BTreeMap<_, _>> = text.split(',').map(pair).collect();
    read.ok_or_else(|| {
        Failure::bad(format!("at={text}: expected a comma-separated list of partition:offset"))
    })
}

/// Formats the input of [`positions`]. Returns null when the search is complete.
fn written(positions: &BTreeMap<i32, i64>) -> Value {
    let pairs: Vec<String> =
        positions.iter().map(|(partition, offset)| format!("{partition}:{offset}")).collect();
    if pairs.is_empty() { Value::Null } else { pairs.join(",").into() }
}

fn command(user: &User, topic: &str, partition: Option<i32>, from: From, limit: usize) -> String {
    let command = user.command("kafka-console-consumer.sh").option("--topic", topic);
    let command = match (partition, from) {
        (Some(partition), From::Offset(offset)) => {
            command.with(&format!("--partition {partition} --offset {offset}"))
        }
        (Some(partition), _) => command.with(&format!("--partition {partition} --offset earliest")),
        (None, _) => command.with("--from-beginning"),
    };
    let printed = "--formatter-property print.key=true --formatter-property print.offset=true";
    command.with(&format!("--max-messages {limit} {printed}")).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ranged(from: From, at: Option<i64>) -> (i64, i64) {
        let log = Log { start: 10, end: 50, timed: matches!(from, From::Time(_)).then_some(-1) };
        let range = range(0, BrokerId(1), from, &log, at);
        (range.low, range.high)
    }

    #[test]
    fn search_stays_within_the_log_and_resumes() {
        assert_eq!(ranged(From::Newest, None), (10, 50));
        assert_eq!(ranged(From::Newest, Some(30)), (10, 30));
        assert_eq!(ranged(From::Oldest, None), (10, 50));
        assert_eq!(ranged(From::Oldest, Some(30)), (30, 50));
        assert_eq!(ranged(From::Offset(3), None), (10, 50));
        assert_eq!(ranged(From::Offset(99), None), (50, 50));
        assert_eq!(ranged(From::Time(1), None), (50, 50));
    }

    #[test]
    fn positions_are_read_as_they_were_written() {
        let at = BTreeMap::from([(0, 12), (3, 4)]);
        assert_eq!(written(&at), "0:12,3:4");
        assert_eq!(positions("0:12,3:4").unwrap(), at);
        assert_eq!(written(&BTreeMap::new()), Value::Null);
        assert!(positions("0").is_err() && positions("").is_err());
    }
}
