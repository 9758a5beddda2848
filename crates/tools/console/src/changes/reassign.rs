//! Moves partitions of a topic to other brokers.

use std::collections::{BTreeMap, BTreeSet};

use axum::http::StatusCode;
use client::admin::balancing::{Throttle, limit};
use client::admin::partitions::{self, ReassignOptions};
use client::text::plural;
use model::BrokerId;
use plans::moves::{Assignment, PERMISSION};
use serde::Deserialize;
use serde_json::{Value, json};

use super::moves::{Move, in_progress};
use super::preview::{Preview, applied, failure, outdated};
use super::target::{Target, join, partitions_operand};
use crate::answer::{Failure, Page};
use crate::command::all_of;
use crate::controller::balancing_report;
use crate::missing::Missing;
use crate::user::User;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Form {
    /// If absent, all partitions.
    partitions: Option<BTreeSet<i32>>,
    /// The brokers over which the partitions are spread, in turn.
    brokers: Vec<i32>,
    /// The new replication factor. If absent, each partition gets a replica on all `brokers`.
    replicas: Option<usize>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Plan {
    pub(super) topic_id: String,
    pub(super) moves: Vec<Move>,
}

pub(super) async fn preview(user: &User, name: &str, form: Form) -> Result<Page, Failure> {
    let target = Target::load(user, name).await?;
    let indexes = target.topic.partitions.iter().map(|partition| partition.index);
    let current = indexes.filter_map(|index| Some((index, target.replicas(index)?))).collect();
    let moves = spread(&current, &form, &target.brokers)?;
    check_protection(&target, &moves)?;
    let assignment =
        |one: &Move| Assignment { topic: name.to_owned(), index: one.partition, replicas: one.to.clone() };
    let assignments: Vec<Assignment> = moves.iter().map(assignment).collect();
    let planned = plans::moves::plan(&user.controllers, &assignments).await?;
    let mut preview = Preview::of(planned.plan, name);
    let replaced = planned.replaced.first();
    preview.block(
        replaced.map(|(_, index)| {
            format!("Partition {index} is already moving. Wait for it, or cancel that move.")
        }),
    );
    preview.block(moves.is_empty().then(|| "The partitions are already on these brokers.".to_owned()));
    let row = |(one, bytes): (&Move, &Option<u64>)| json!({ "partition": one.partition, "from": one.from, "to": one.to, "bytes": bytes });
    let report = balancing_report(user).await.map_err(|error| preview.missing.add("the throttle", error));
    let body = json!({
        "topic": name,
        "throttle": report.ok().flatten().and_then(|report| limit(report.throttle_bytes_per_second)),
        "moves": moves.iter().zip(&planned.bytes).map(row).collect::<Value>(),
        "bytes": planned.bytes.iter().copied().sum::<Option<u64>>(),
    });
    let plan = json!({ "topic_id": target.topic.id.to_string(), "moves": moves });
    Ok(preview.into_page(body, plan, command(user, name, &moves)))
}

pub(super) async fn apply(user: &User, name: &str, plan: Plan) -> Result<Page, Failure> {
    let target = Target::load(user, name).await?.previewed_as(&plan.topic_id)?;
    let is_stale = |one: &&Move| target.replicas(one.partition).as_ref() != Some(&one.from);
    if let Some(stale) = plan.moves.iter().find(is_stale) {
        return Err(outdated(format_args!(
            "the replicas of partition {} have changed since the preview",
            stale.partition
        )));
    }
    check_protection(&target, &plan.moves)?;
    if let Some(index) = already_moving(user, name, &plan.moves).await? {
        return Err(outdated(format_args!("partition {index} is already moving")));
    }
    let mut destinations = plan.moves.iter().flat_map(|one| &one.to);
    if let Some(id) = destinations.find(|id| !target.brokers.contains(&BrokerId(**id))) {
        return Err(outdated(format_args!("broker {id} is not running")));
    }
    let wanted = plan.moves.into_iter().map(|one| (name.to_owned(), one.partition, Some(one.to))).collect();
    submit(user, name, "move the partitions", wanted).await
}

/// Starts reassignments with the cluster's default throttle, or cancels them.
pub(super) async fn submit(
    user: &User,
    name: &str,
    action: &str,
    wanted: Vec<(String, i32, Option<Vec<i32>>)>,
) -> Result<Page, Failure> {
    let answers = partitions::reassign_throttled(
        &user.controllers,
        &wanted,
        ReassignOptions::default(),
        Throttle::ClusterDefault,
    )
    .await;
    let answers = answers.map_err(|error| failure(PERMISSION, action, error))?;
    let has_succeeded = answers.iter().any(|(_, answer)| answer.is_ok());
    let mut failures = Missing::default();
    for ((topic, index), answer) in answers {
        match answer {
            Ok(()) => {}
            Err(error) if has_succeeded => failures.add(format!("{topic}-{index}"), Failure::from(error)),
            Err(error) => return Err(failure(PERMISSION, action, error)),
        }
    }
    Ok(applied(json!({ "topic": name }), failures))
}

/// An internal topic may move, as it must before a broker is removed, but may not lose replicas.
fn check_protection(target: &Target, moves: &[Move]) -> Result<(), Failure> {
    if target.is_protected && moves.iter().any(|one| one.to.len() < one.from.len()) {
        let message =
            format!("{} is an internal topic, whose replicas the console does not reduce", target.topic.name);
        return Err(Failure::new(StatusCode::FORBIDDEN, message));
    }
    Ok(())
}

async fn already_moving(user: &User, name: &str, moves: &[Move]) -> Result<Option<i32>, Failure> {
    let moving = in_progress(user).await?.remove(name).unwrap_or_default();
    let moving: BTreeSet<i32> = moving.iter().map(|one| one.partition).collect();
    Ok(moves.iter().map(|one| one.partition).find(|index| moving.contains(index)))
}

/// Assigns the selected partitions to the form's brokers. Each partition starts one broker further on, which spreads the leaders.
fn spread(current: &BTreeMap<i32, Vec<i32>>, form: &Form, alive: &[BrokerId]) -> Result<Vec<Move>, Failure> {
    let mut distinct = BTreeSet::new();
    if let Some(id) =
        form.brokers.iter().find(|id| !distinct.insert(**id) || !alive.contains(&BrokerId(**id)))
    {
        let alive: Vec<i32> = alive.iter().map(|broker| broker.0).collect();
        return Err(Failure::bad(format!(
            "brokers: {id} is repeated or not running; choose from {}",
            join(&alive)
        )));
    }
    let count = form.brokers.len();
    let replicas = form.replicas.unwrap_or(count);
    if !(1..=count).contains(&replicas) {
        let message = format!(
            "replicas: cannot place {replicas} on {}; choose a broker for each replica",
            plural(count, "broker")
        );
        return Err(Failure::bad(message));
    }
    let selected = form.partitions.clone().unwrap_or_else(|| current.keys().copied().collect());
    let mut moves = Vec::new();
    for (turn, partition) in selected.into_iter().enumerate() {
        let from = current.get(&partition).ok_or_else(|| {
            Failure::bad(format!(
                "partitions: there is no partition {partition}; the topic has {}",
                current.len()
            ))
        })?;
        let to: Vec<i32> = form.brokers.iter().copied().cycle().skip(turn % count).take(replicas).collect();
        if to != *from {
            moves.push(Move { partition, from: from.clone(), to });
        }
    }
    Ok(moves)
}

/// Builds one command for each list of new replicas.
fn command(user: &User, name: &str, moves: &[Move]) -> String {
    let mut by_replicas: BTreeMap<&[i32], Vec<i32>> = BTreeMap::new();
    for one in moves {
        by_replicas.entry(&one.to).or_default().push(one.partition);
    }
    all_of(by_replicas.into_iter().map(|(to, indexes)| {
        user.ottla_command("partition move")
            .option("--to", &join(to))
            .argument(&partitions_operand(name, &indexes))
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spread_of(form: Value) -> Result<Vec<(i32, Vec<i32>)>, String> {
        let current = BTreeMap::from([(0, vec![1, 2]), (1, vec![1, 2]), (2, vec![1, 2]), (3, vec![2, 1])]);
        let moves = spread(&current, &serde_json::from_value(form).unwrap(), &[1, 2, 3].map(BrokerId));
        Ok(moves
            .map_err(|failure| failure.to_string())?
            .into_iter()
            .map(|one| (one.partition, one.to))
            .collect())
    }

    #[test]
    fn partitions_take_the_brokers_in_turn_and_stay_if_they_are_in_place() {
        let all = spread_of(json!({ "brokers": [1, 2, 3], "replicas": 2 }));
        assert_eq!(all, Ok(vec![(1, vec![2, 3]), (2, vec![3, 1]), (3, vec![1, 2])]));
        assert_eq!(spread_of(json!({ "partitions": [2], "brokers": [3, 1] })), Ok(vec![(2, vec![3, 1])]));
    }

    #[test]
    fn an_impossible_placement_names_its_field() {
        for (form, message) in [
            (json!({ "brokers": [1, 1] }), "brokers: 1 is repeated"),
            (json!({ "brokers": [9] }), "choose from 1,2,3"),
            (json!({ "brokers": [] }), "replicas: cannot place 0"),
            (json!({ "brokers": [1], "replicas": 2 }), "replicas: cannot place 2 on 1 broker"),
            (json!({ "brokers": [1], "partitions": [4] }), "there is no partition 4"),
        ] {
            let error = spread_of(form).unwrap_err();
            assert!(error.contains(message), "{error}");
        }
    }
}
