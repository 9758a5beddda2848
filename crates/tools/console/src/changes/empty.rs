//! Empties a topic. Only the records that the preview counted are deleted; later ones stay.

use std::collections::BTreeMap;

use client::admin::topic_by_id;
use client::text::plural;
use security::acl::Operation;
use serde::Deserialize;
use serde_json::json;

use super::permission::Permission;
use super::preview::{Preview, applied};
use super::target::{Target, has_policy, records};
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
    let mut preview = Preview::destructive(name);
    preview.block(Permission::Topic(Operation::Delete, name).obstacle(user).await);
    let ranges = target.ranges(&mut preview.missing).await;
    let contents = target.contents(&ranges, &mut preview.missing).await;
    let settings = target.settings(&mut preview.missing).await;
    let policy = settings.text("cleanup.policy");
    preview.block((has_policy(policy, "compact") && !has_policy(policy, "delete")).then(|| {
        "The topic is only compacted, so its records cannot be deleted. Set cleanup.policy=compact,delete first.".to_owned()
    }));
    let offline = target.partitions.len().saturating_sub(ranges.len());
    preview.block((offline > 0).then(|| format!("{} cannot be reached now.", plural(offline, "partition"))));
    preview.block((records(&ranges) == 0).then(|| "The topic is already empty.".to_owned()));
    let filled = ranges.iter().filter(|(_, (start, end))| start < end);
    let before: BTreeMap<i32, i64> = filled.map(|(index, (_, end))| (*index, *end)).collect();
    let plan = json!({ "topic_id": target.id.to_string(), "before": before });
    Ok(preview.into_page(
        contents,
        plan,
        user.ottla_command("topic trim").with("--before end").argument(name),
    ))
}

pub(super) async fn apply(user: &User, name: &str, plan: Plan) -> Result<Page, Failure> {
    let target = Target::load(user, name).await?.unprotected()?.previewed_as(&plan.topic_id)?;
    let offset = |(index, offset): (i32, u64)| match i64::try_from(offset) {
        Ok(offset) if target.partitions.contains_key(&index) => Ok((index, offset)),
        _ => Err(Failure::bad(format!("before: {name} has no offset {offset} in partition {index}"))),
    };
    let before = plan.before.into_iter().map(offset).collect::<Result<Vec<_>, _>>()?;
    // The topic stays pinned in the client, which the user's other pages must not inherit.
    let results = topic_by_id::delete_records(&user.dedicated_client(), (name, target.id), &before).await;
    let has_succeeded = results.iter().any(Result::is_ok);
    let mut failures = Missing::default();
    for ((index, _), result) in before.iter().zip(results) {
        let Err(error) = result else { continue };
        let failure = Permission::Topic(Operation::Delete, name).failure("delete the records", error);
        if !has_succeeded {
            return Err(failure);
        }
        failures.add(format!("{name}-{index}"), failure);
    }
    Ok(applied(json!({ "topic": name }), failures))
}
