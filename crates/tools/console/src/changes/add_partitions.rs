//! Adds partitions to a topic, which changes the partition that most keys map to.

use std::sync::Arc;

use client::ClientError;
use futures_util::FutureExt as _;
use model::clamp;
use plans::add_partitions::{self, MovedKey};
use plans::{Operation, Permission};
use serde::Deserialize;
use serde_json::{Value, json};

use super::preview::{Preview, applied, failure, groups, outdated};
use super::target::Target;
use crate::answer::{Failure, Page};
use crate::compute;
use crate::missing::Missing;
use crate::text::shown;
use crate::user::User;

const EXAMPLES_MAX: usize = 5;
const KEY_BYTES_SHOWN: usize = 80;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Form {
    /// The new total number of partitions.
    count: i32,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Plan {
    topic_id: String,
    from: usize,
    to: i32,
}

pub(super) async fn preview(user: &User, name: &str, form: Form) -> Result<Page, Failure> {
    let target = Target::load(user, name).await?.unprotected()?;
    let from = clamp::count_i32(target.topic.partitions.len());
    let to = form.count;
    if to <= from {
        return Err(Failure::bad(format!(
            "count: {to} must be more than the current {from}; partitions cannot be removed"
        )));
    }
    let topic_id = target.topic.id.to_string();
    // The plan decompresses records.
    let cluster = Arc::new(user.dedicated_client());
    let planning = async move { add_partitions::plan(&cluster, &target.topic, to).await };
    let growth = compute::drive(planning.boxed()).await?.map_err(|error| refusal(name, error))?;
    let example =
        |it: &MovedKey| json!({ "key": shown(Some(&it.key), KEY_BYTES_SHOWN), "from": it.from, "to": it.to });
    let examples: Value = growth.moved_keys.iter().take(EXAMPLES_MAX).map(example).collect();
    let moved = growth.moved_keys.iter().all(|key| key.to.is_some()).then_some(growth.moved_keys.len());
    let body = json!({
        "topic": name,
        "from": from,
        "to": to,
        "moved_percent": growth.moved_percent,
        "sample": { "keys": growth.sampled_keys, "moved": moved, "examples": examples },
        "groups": groups(&growth.readers),
    });
    let plan = json!({ "topic_id": topic_id, "from": from, "to": to });
    let command = user.ottla_command("topic add-partitions").with(&format!("--to {to}")).argument(name);
    Ok(Preview::of(growth.plan, name).into_page(body, plan, command))
}

pub(super) async fn apply(user: &User, name: &str, plan: Plan) -> Result<Page, Failure> {
    let target = Target::load(user, name).await?.unprotected()?.previewed_as(&plan.topic_id)?;
    let count = target.topic.partitions.len();
    if count != plan.from {
        return Err(outdated(format_args!(
            "{name} has {count} partitions now, and had {} in the preview",
            plan.from
        )));
    }
    add_partitions::apply(&user.controllers, name, plan.to).await.map_err(|error| refusal(name, error))?;
    Ok(applied(json!({ "topic": name, "partitions": plan.to }), Missing::default()))
}

fn refusal(name: &str, error: ClientError) -> Failure {
    failure(Permission::Topic(Operation::Alter, name), "add partitions", error)
}
