//! Cancels moves in progress, which returns the partitions to their old replicas.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::json;

use super::moves::{Move, in_progress, progress};
use super::preview::{Preview, outdated};
use super::reassign::{PERMISSION, Plan, submit};
use super::target::{Target, partitions_operand};
use crate::answer::{Failure, Page};
use crate::user::User;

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
    // The controller would refuse this, or with unclean.leader.election.enable=true lose records.
    let is_stranded = |one: &&Move| {
        target
            .partitions
            .get(&one.partition)
            .is_some_and(|known| !known.isr.iter().any(|id| one.from.contains(id)))
    };
    preview.block(moves.iter().find(is_stranded).map(|one| {
        format!("No old replica of partition {} is in sync, so cancelling could lose records.", one.partition)
    }));
    let indexes: Vec<i32> = moves.iter().map(|one| one.partition).collect();
    let operand = if indexes.is_empty() { name.to_owned() } else { partitions_operand(name, &indexes) };
    let plan = json!({ "topic_id": target.id.to_string(), "moves": moves });
    let rows = progress(user, &BTreeMap::from([(name.to_owned(), moves)]), &mut preview.missing).await?;
    let command = user.ottla_command("partition move").with("--cancel").argument(&operand);
    Ok(preview.into_page(json!({ "topic": name, "moves": rows }), plan, command))
}

pub(super) async fn apply(user: &User, name: &str, plan: Plan) -> Result<Page, Failure> {
    Target::load(user, name).await?.previewed_as(&plan.topic_id)?;
    let moving = in_progress(user).await?.remove(name).unwrap_or_default();
    let moving: BTreeMap<i32, Move> = moving.into_iter().map(|one| (one.partition, one)).collect();
    if let Some(stale) = plan.moves.iter().find(|one| moving.get(&one.partition) != Some(*one)) {
        return Err(outdated(format_args!(
            "the move of partition {} has finished or changed since the preview",
            stale.partition
        )));
    }
    let wanted = plan.moves.iter().map(|one| (name.to_owned(), one.partition, None)).collect();
    submit(user, name, "cancel the move", wanted).await
}
