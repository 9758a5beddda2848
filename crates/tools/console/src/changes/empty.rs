//! Empties a topic. Only the records that the preview counted are deleted; later ones stay.

use std::collections::BTreeMap;

use client::admin::topic_by_id;
use plans::{Operation, Permission, logs, trim};
use serde::Deserialize;
use serde_json::json;

use super::preview::{Preview, applied, failure, groups};
use super::target::Target;
use crate::answer::{Failure, Page};
use crate::missing::Missing;
use crate::user::User;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Plan {
    topic_id: String,
    /// By partition, the offset before which records are deleted. It is unsigned because −1 would mean the current end.
    before: BTreeMap<i32, u64>,
}

pub(super) async fn preview(user: &User, name: &str) -> Result<Page, Failure> {
    let target = Target::load(user, name).await?.unprotected()?;
    let ends = target.topic.partitions.iter().map(|partition| (partition.index, i64::MAX)).collect();
    let trim = trim::plan(&user.cluster, &target.topic, &ends).await;
    let records = logs::count(&trim.deleted);
    let mut preview = Preview::of(trim.plan, name);
    preview.block((records == 0).then(|| "The topic is already empty.".to_owned()));
    let contents = json!({ "topic": name, "partitions": ends.len(), "records": records, "bytes": trim.bytes, "groups": groups(&trim.readers) });
    let filled = trim.deleted.iter().filter(|(_, range)| !range.is_empty());
    let before: BTreeMap<i32, i64> = filled.map(|(index, range)| (*index, range.end)).collect();
    let plan = json!({ "topic_id": target.topic.id.to_string(), "before": before });
    Ok(preview.into_page(
        contents,
        plan,
        user.ottla_command("topic trim").with("--before end").argument(name),
    ))
}

pub(super) async fn apply(user: &User, name: &str, plan: Plan) -> Result<Page, Failure> {
    let target = Target::load(user, name).await?.unprotected()?.previewed_as(&plan.topic_id)?;
    let offset = |(index, offset): (i32, u64)| match i64::try_from(offset) {
        Ok(offset) if target.topic.partition(index).is_some() => Ok((index, offset)),
        _ => Err(Failure::bad(format!("before: {name} has no offset {offset} in partition {index}"))),
    };
    let before = plan.before.into_iter().map(offset).collect::<Result<Vec<_>, _>>()?;
    // The topic stays pinned in the client, which the user's other pages must not inherit.
    let results =
        topic_by_id::delete_records(&user.dedicated_client(), (name, target.topic.id), &before).await;
    let has_succeeded = results.iter().any(Result::is_ok);
    let mut failures = Missing::default();
    for ((index, _), result) in before.iter().zip(results) {
        let Err(error) = result else { continue };
        let failure = failure(Permission::Topic(Operation::Delete, name), "delete the records", error);
        if !has_succeeded {
            return Err(failure);
        }
        failures.add(format!("{name}-{index}"), failure);
    }
    Ok(applied(json!({ "topic": name }), failures))
}
