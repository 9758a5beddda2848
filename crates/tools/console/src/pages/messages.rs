//! Browses a topic's records: the newest, or from an offset or timestamp, with an optional filter.

use std::sync::Arc;

use serde_json::json;
use tokio::sync::Semaphore;

use super::tail::start_positions;
use crate::answer::{Failure, Page};
use crate::compute;
use crate::missing::Missing;
use crate::parameters::Parameters;
use crate::reading::positions::{self, Positions};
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
    let at = positions::parse(query)?;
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
    let mut tail_at = start_positions(user, &topology, topic, scope.partition(), &mut missing).await;
    let held_back: i64 = ranges.iter().map(|range| held_back(range, &tail_at)).sum();
    for range in &ranges {
        tail_at.entry(range.partition).and_modify(|next| *next = range.high.min(*next));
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
    let mut found = PageReader::new(source, &filter, direction, limit).run(ranges, missing).await?;
    filter.add_omitted(&mut found.missing);
    // One of several pages need not have every field.
    if found.rest.is_empty() && at.is_none() {
        filter.add_unknown_field(&mut found.missing);
    }
    let mut body = json!({
        "topic": &**topic,
        "partitions": partitions,
        "offsets": offsets,
        "newest_first": direction == Direction::Backward,
        "looked_at": found.looked_at,
        "is_tired": found.is_over_budget,
        "more": positions::format(&found.rest),
        "held_back": held_back,
        "tail": { "topic_id": topology.id(topic).to_string(), "at": tail_at },
    });
    body["messages"] = found.rows.into();
    Ok(Page::new(body, scope.command(consume, topic), found.missing))
}

/// Narrows a range to what the previous pages have left.
fn resume(range: &mut Range, at: &Positions, direction: Direction) {
    let Some(at) = at.get(&range.partition).map(|at| (*at).clamp(range.low, range.high)) else { return };
    match direction {
        Direction::Backward => range.high = at,
        Direction::Forward => range.low = at,
    }
}

/// Returns the number of offsets of a range that follow the start of an open transaction.
fn held_back(range: &Range, stable_ends: &Positions) -> i64 {
    let stable = stable_ends.get(&range.partition).filter(|offset| **offset >= 0);
    stable.map_or(0, |stable| range.high - (*stable).clamp(range.low, range.high))
}

#[cfg(test)]
mod tests {
    use model::BrokerId;

    use super::*;

    #[test]
    fn page_resumes_within_the_log() {
        let resumed = |at, direction| {
            let mut range = Range { partition: 0, leader: BrokerId(1), low: 10, high: 50 };
            resume(&mut range, &Positions::from([(0, at)]), direction);
            (range.low, range.high)
        };
        assert_eq!(resumed(30, Direction::Backward), (10, 30));
        assert_eq!(resumed(3, Direction::Backward), (10, 10));
        assert_eq!(resumed(30, Direction::Forward), (30, 50));
        assert_eq!(resumed(99, Direction::Forward), (50, 50));
    }
}
