//! Browses a topic's records: the newest, or from an offset or timestamp, with an optional filter.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::{Value, json};
use tokio::sync::Semaphore;

use crate::answer::{Failure, Page};
use crate::compute;
use crate::missing::Missing;
use crate::parameters::Parameters;
use crate::reading::{Direction, Filter, PageReader, Range, Scope, Source, TopicDecoder, ranges};
use crate::topology::Topology;
use crate::user::User;

const LIMIT: usize = 50;
const LIMIT_MAX: usize = 500;
/// Limit on rows buffered across all partitions. Each may hold a full page until the merge finds the newest
/// overall.
const ROWS_MAX: usize = 20_000;
/// Bounds the memory of the pages that are being read. The limit on connections bounds the queue.
static READS: Semaphore = Semaphore::const_new(4);

/// Returns a page of the records that [`Scope`] and [`Filter`] select. To continue, pass the previous response's
/// `more` as `at`.
pub(crate) async fn page(user: &Arc<User>, topic: &str, query: &Parameters) -> Result<Page, Failure> {
    let _permit = READS.acquire().await;
    let (user, topic, query) = (Arc::clone(user), Arc::from(topic), query.clone());
    compute::drive(Box::pin(async move { read(&user, &topic, &query).await })).await?
}

async fn read(user: &User, topic: &Arc<str>, query: &Parameters) -> Result<Page, Failure> {
    let (scope, filter) = (Scope::of(query)?, Filter::of(query)?);
    let limit = query.number("limit")?.unwrap_or(LIMIT).clamp(1, LIMIT_MAX);
    let at = query.get("at").map(positions).transpose()?;
    let (topology, direction) = (Topology::of(user, topic).await?, scope.direction());
    let partitions = scope.check(&topology, topic)?;
    let (mut bounds, mut missing) = (scope.bounds().and(filter.bounds()), Missing::default());
    if let Some(at) = &at {
        bounds.partitions = Some(at.keys().copied().filter(|index| bounds.has_partition(*index)).collect());
    }
    let (mut ranges, offsets) = ranges(user, &topology, topic, &bounds, &mut missing).await;
    if let Some(at) = &at {
        ranges.iter_mut().for_each(|range| resume(range, at, direction));
    }
    let limit = limit.min(LIMIT.max(ROWS_MAX / ranges.len().max(1)));
    let consume = filter.command(user.ottla_command("consume").with("-o wide"));
    let consume = match direction {
        Direction::Backward => consume.with(&format!("--tail {limit}")),
        Direction::Forward if ranges.len() == 1 => consume.with(&format!("-n {limit}")),
        // With several partitions, `-n` would not select the oldest records. The command shows all pages.
        Direction::Forward => consume,
    };
    let (decoder, allowance) = (&TopicDecoder::new(&user.cluster, topic), &user.allowance());
    let source = Source { cluster: &user.cluster, topic, topic_id: topology.id(topic), decoder, allowance };
    let mut found = PageReader::new(source, &filter, direction, limit).run(ranges, missing).await;
    filter.add_omitted(&mut found.missing);
    // One of several pages need not have every field.
    if let Some(error) = filter.unknown_field().filter(|_| found.rest.is_empty() && at.is_none()) {
        found.missing.add("a field of the filter", error);
    }
    let mut body = json!({
        "topic": &**topic,
        "partitions": partitions,
        "offsets": offsets,
        "newest_first": direction == Direction::Backward,
        "looked_at": found.looked_at,
        "is_tired": found.is_over_budget,
        "more": written(&found.rest),
    });
    body["messages"] = found.rows.into();
    Ok(Page::new(body, scope.command(consume, topic), found.missing))
}

/// Narrows a range to what the previous pages have left.
fn resume(range: &mut Range, at: &BTreeMap<i32, i64>, direction: Direction) {
    let Some(at) = at.get(&range.partition).map(|at| (*at).clamp(range.low, range.high)) else { return };
    match direction {
        Direction::Backward => range.high = at,
        Direction::Forward => range.low = at,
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

#[cfg(test)]
mod tests {
    use model::BrokerId;

    use super::*;

    #[test]
    fn page_resumes_within_the_log() {
        let resumed = |at, direction| {
            let mut range = Range { partition: 0, leader: BrokerId(1), low: 10, high: 50 };
            resume(&mut range, &BTreeMap::from([(0, at)]), direction);
            (range.low, range.high)
        };
        assert_eq!(resumed(30, Direction::Backward), (10, 30));
        assert_eq!(resumed(3, Direction::Backward), (10, 10));
        assert_eq!(resumed(30, Direction::Forward), (30, 50));
        assert_eq!(resumed(99, Direction::Forward), (50, 50));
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
