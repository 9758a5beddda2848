//! Cancels moves in progress, which returns the partitions to their old replicas.

use std::collections::BTreeSet;

use plans::moves::plan_cancellation;
use serde::Deserialize;
use serde_json::json;

use super::moves::{by_topic, progress};
use super::preview::{Preview, outdated};
use super::reassign::{Plan, submit};
use super::target::{Target, partitions_operand};
use crate::answer::{Failure, Page};
use crate::controller::{balancing_report, from_controller};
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
    let (plan, moves) =
        from_controller(plan_cancellation(&user.controllers, name, form.partitions.as_ref())).await?;
    let mut preview = Preview::of(plan, name);
    let topics = by_topic(moves);
    let moves = topics.get(name).map_or_default(Vec::as_slice);
    let indexes: Vec<i32> = moves.iter().map(|one| one.partition).collect();
    let operand = if indexes.is_empty() { name.to_owned() } else { partitions_operand(name, &indexes) };
    let plan = json!({ "topic_id": target.topic.id.to_string(), "moves": moves });
    let report = balancing_report(user).await.unwrap_or_default();
    let rows = progress(user, &topics, report.as_ref(), &mut preview.missing).await?;
    if rows.iter().any(|row| row["reason"].as_str().is_some_and(|reason| reason != "manual")) {
        preview.warnings.push(RESTARTS.to_owned());
    }
    let command = user.ottla_command("partition move").with("--cancel").argument(&operand);
    Ok(preview.into_page(json!({ "topic": name, "moves": rows }), plan, command))
}

pub(super) async fn apply(user: &User, name: &str, plan: Plan) -> Result<Page, Failure> {
    Target::load(user, name).await?.previewed_as(&plan.topic_id)?;
    let indexes = plan.moves.iter().map(|one| one.partition).collect();
    let (current, moves) =
        from_controller(plan_cancellation(&user.controllers, name, Some(&indexes))).await?;
    if by_topic(moves).remove(name).unwrap_or_default() != plan.moves {
        return Err(outdated("a move has finished or changed since the preview"));
    }
    if let Some(refusal) = current.refusal {
        return Err(outdated(refusal.message));
    }
    let wanted = plan.moves.iter().map(|one| (name.to_owned(), one.partition, None)).collect();
    submit(user, name, "cancel the move", wanted).await
}
