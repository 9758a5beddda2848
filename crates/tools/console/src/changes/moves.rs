//! The partition moves in progress.

use std::collections::BTreeMap;

use client::Topics;
use client::admin::balancing::limit;
use model::BrokerId;
use protocol::balancing::{BalancingResponse, state};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::answer::{Failure, Page};
use crate::controller::{balancing_report, from_controller, mode_json};
use crate::missing::Missing;
use crate::pages::log_dirs::{log_dirs_of, sizes};
use crate::user::User;

/// The move of one partition.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Move {
    pub(super) partition: i32,
    /// The replicas before the move.
    pub(super) from: Vec<i32>,
    /// The replicas after the move, with the preferred leader first.
    pub(super) to: Vec<i32>,
}

impl Move {
    pub(super) fn adding(&self) -> impl Iterator<Item = i32> {
        self.to.iter().copied().filter(|id| !self.from.contains(id))
    }
}

pub(crate) async fn page(user: &User) -> Result<Page, Failure> {
    let mut missing = Missing::default();
    let (topics, report) = tokio::join!(in_progress(user), balancing_report(user));
    let topics = topics.map_err(|error| missing.add("partition moves", error)).unwrap_or_default();
    let report = report.map_err(|error| missing.add("partition moves", error)).unwrap_or_default();
    let rows = progress(user, &topics, report.as_ref(), &mut missing).await?;
    let controller = report.map(|report| {
        let busy = report.nodes.iter().filter(|node| &*node.state != state::DECOMMISSIONED);
        json!({
            "is_self_balancing": report.is_self_balancing,
            "waiting_for": report.waiting_for.as_deref(),
            "modes": busy.map(mode_json).collect::<Value>(),
        })
    });
    let verb = if controller.is_some() { "cluster balance" } else { "partition moves" };
    Ok(Page::new(json!({ "moves": rows, "controller": controller }), user.ottla_command(verb), missing))
}

/// Returns the moves in progress by topic, sorted by partition.
pub(super) async fn in_progress(user: &User) -> Result<BTreeMap<String, Vec<Move>>, Failure> {
    Ok(by_topic(from_controller(plans::moves::in_progress(&user.controllers)).await?))
}

pub(super) fn by_topic(moves: plans::moves::Moves) -> BTreeMap<String, Vec<Move>> {
    let mut topics: BTreeMap<String, Vec<Move>> = BTreeMap::new();
    for ((topic, partition), one) in moves {
        topics.entry(topic).or_default().push(Move { partition, from: one.from, to: one.to });
    }
    topics
}

/// Returns a row for each move, with the bytes that its new replicas need and have. The moves that `report` lists also get their
/// reason and throttle.
pub(super) async fn progress(
    user: &User,
    topics: &BTreeMap<String, Vec<Move>>,
    report: Option<&BalancingResponse>,
    missing: &mut Missing,
) -> Result<Vec<Value>, Failure> {
    if topics.is_empty() {
        return Ok(Vec::new());
    }
    let alive: Vec<BrokerId> =
        user.cluster.metadata(Topics::None).await?.brokers.iter().map(|b| b.id).collect();
    let mut wanted = Vec::new();
    for (topic, moves) in topics {
        wanted.push((&**topic, moves.iter().map(|one| one.partition).collect()));
    }
    let dirs = log_dirs_of(user, &alive, wanted, missing).await;
    let (sizes, none) = (sizes(&dirs), BTreeMap::new());
    let listed = report.iter().flat_map(|report| &report.moves);
    let terms: BTreeMap<_, _> = listed.map(|one| ((&*one.topic, one.partition), one)).collect();
    let mut rows = Vec::new();
    for (topic, moves) in topics {
        for one in moves {
            let bytes = bytes(one, sizes.get(&(&**topic, one.partition)).unwrap_or(&none));
            let terms = terms.get(&(&**topic, one.partition));
            rows.push(json!({
                "topic": topic,
                "partition": one.partition,
                "from": one.from,
                "to": one.to,
                "bytes": bytes.map(|(_, total)| total),
                "copied": bytes.map(|(copied, _)| copied),
                "reason": terms.map(|terms| &*terms.reason),
                "throttle": terms.and_then(|terms| limit(terms.throttle_bytes_per_second)),
                "down": one.adding().filter(|id| !alive.contains(&BrokerId(*id))).collect::<Vec<_>>(),
            }));
        }
    }
    Ok(rows)
}

/// Returns the bytes that the new replicas have and need, or `None` if no old replica reports its size.
fn bytes(one: &Move, sizes: &BTreeMap<BrokerId, i64>) -> Option<(i64, i64)> {
    let size = |id: i32| sizes.get(&BrokerId(id)).copied();
    let full = one.from.iter().copied().filter_map(size).max()?;
    Some(
        one.adding()
            .fold((0, 0), |(copied, total), id| (copied + size(id).unwrap_or(0).min(full), total + full)),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_compares_the_new_replicas_with_the_largest_old_one() {
        let one = Move { partition: 0, from: vec![1, 2], to: vec![2, 3, 4, 5] };
        let sizes = [(1, 100), (2, 90), (3, 40), (4, 120)].map(|(id, bytes)| (BrokerId(id), bytes));
        assert_eq!(bytes(&one, &BTreeMap::from(sizes)), Some((140, 300)));
        assert_eq!(bytes(&one, &BTreeMap::from([(BrokerId(3), 40)])), None);
    }
}
