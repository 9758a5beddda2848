//! Cancels moves in progress, which returns the partitions to their old replicas.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::json;

use super::moves::{Move, in_progress, progress};
use super::preview::{Preview, outdated};
use super::reassign::{PERMISSION, Plan, submit};
use super::target::{Target, partitions_operand};
use crate::answer::{Failure, Page};
use crate::controller::balancing_report;
use crate::topology::Partition;
use crate::user::User;

const RESTARTS: &str = "The controller starts its own moves again, unless you cancel the decommission or turn self-balancing off.";

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Form {
    /// If absent, all moving partitions of the topic.
    partitions: Option<BTreeSet<i32>>,
}

pub(super) async fn preview(user: &User, name: &str, form: Form) -> Result<Page, Failure> {
    let target = Target::load(user, name).await?;
    let mut moves = in_progress(user).await?.remove(name).unwrap_or_default();
    moves.retain(|one| form.partitions.as_ref().is_none_or(|wanted| wanted.contains(&one.partition)));
    let mut preview = Preview::default();
    preview.block(PERMISSION.obstacle(user).await);
    preview.block(moves.is_empty().then(|| "These partitions are not moving.".to_owned()));
    preview.block(stranded(&target.partitions, &moves).map(|index| {
        format!("No old replica of partition {index} is in sync, so cancelling could lose records.")
    }));
    let indexes: Vec<i32> = moves.iter().map(|one| one.partition).collect();
    let operand = if indexes.is_empty() { name.to_owned() } else { partitions_operand(name, &indexes) };
    let plan = json!({ "topic_id": target.id.to_string(), "moves": moves });
    let report = balancing_report(user).await.unwrap_or_default();
    let topics = BTreeMap::from([(name.to_owned(), moves)]);
    let rows = progress(user, &topics, report.as_ref(), &mut preview.missing).await?;
    if rows.iter().any(|row| row["reason"].as_str().is_some_and(|reason| reason != "manual")) {
        preview.warnings.push(RESTARTS.to_owned());
    }
    let command = user.ottla_command("partition move").with("--cancel").argument(&operand);
    Ok(preview.into_page(json!({ "topic": name, "moves": rows }), plan, command))
}

pub(super) async fn apply(user: &User, name: &str, plan: Plan) -> Result<Page, Failure> {
    let target = Target::load(user, name).await?.previewed_as(&plan.topic_id)?;
    let moving = in_progress(user).await?.remove(name).unwrap_or_default();
    let moving: BTreeMap<i32, Move> = moving.into_iter().map(|one| (one.partition, one)).collect();
    if let Some(stale) = plan.moves.iter().find(|one| moving.get(&one.partition) != Some(*one)) {
        return Err(outdated(format_args!(
            "the move of partition {} has finished or changed since the preview",
            stale.partition
        )));
    }
    if let Some(index) = stranded(&target.partitions, &plan.moves) {
        return Err(outdated(format_args!(
            "no old replica of partition {index} is in sync now, so cancelling could lose records"
        )));
    }
    let wanted = plan.moves.iter().map(|one| (name.to_owned(), one.partition, None)).collect();
    submit(user, name, "cancel the move", wanted).await
}

/// Returns a partition that has none of its old replicas in sync. The controller would refuse to cancel its move, or with
/// `unclean.leader.election.enable=true` lose records.
fn stranded(partitions: &BTreeMap<i32, Partition>, moves: &[Move]) -> Option<i32> {
    let is_stranded = |one: &&Move| {
        partitions.get(&one.partition).is_some_and(|known| !known.isr.iter().any(|id| one.from.contains(id)))
    };
    moves.iter().find(is_stranded).map(|one| one.partition)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_move_is_stranded_if_only_new_replicas_are_in_sync() {
        let moves = [Move { partition: 4, from: vec![1, 2], to: vec![3, 4] }];
        let with_isr =
            |isr| stranded(&BTreeMap::from([(4, Partition { isr, ..Partition::default() })]), &moves);
        assert_eq!([vec![2, 3], vec![3]].map(with_isr), [None, Some(4)]);
    }
}
