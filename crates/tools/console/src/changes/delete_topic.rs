//! Deletes a topic. Records that arrived after the preview prevent that, unless the user has agreed to lose them.

use std::collections::BTreeMap;

use client::admin::deleted_topics;
use client::text::count;
use plans::logs::{self, Ranges};
use plans::{Operation, Permission, delete_topics};
use serde::Deserialize;
use serde_json::json;
use tokio::time::timeout;

use super::preview::{Preview, applied, failure, groups, outdated};
use super::target::Target;
use crate::answer::{Failure, Page, not_found};
use crate::ask::BROKER_TIMEOUT;
use crate::missing::Missing;
use crate::user::User;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Form {
    /// Whether to delete the topic even if records arrive after the preview.
    #[serde(default)]
    with_new_records: bool,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Plan {
    topic_id: String,
    /// End offsets by partition. Partitions that were offline are absent.
    ends: BTreeMap<i32, i64>,
    #[serde(default)]
    with_new_records: bool,
}

pub(super) async fn preview(user: &User, name: &str, form: Form) -> Result<Page, Failure> {
    let target = Target::load(user, name).await?.unprotected()?;
    let deletion = delete_topics::plan(&user.cluster, std::slice::from_ref(&target.topic))
        .await
        .pop()
        .ok_or_else(not_found)?;
    let mut preview = Preview::of(deletion.plan, name);
    preview.warnings.extend(
        deletion
            .denial
            .map(|it| format!("{} The deletion fails unless you have it on the cluster.", it.sentence())),
    );
    let body = json!({
        "topic": name,
        "partitions": target.topic.partitions.len(),
        "records": logs::count(&deletion.ranges),
        "bytes": deletion.bytes,
        "groups": groups(&deletion.readers),
        "undelete_ms": deletion.undelete_ms,
    });
    if form.with_new_records {
        preview.warnings.push("Records that arrive after this preview are deleted too. Running producers then fail, or create the topic again if auto.create.topics.enable is true.".to_owned());
    }
    let plan = json!({ "topic_id": target.topic.id.to_string(), "ends": ends(&deletion.ranges), "with_new_records": form.with_new_records });
    Ok(preview.into_page(body, plan, user.ottla_command("topic delete").argument(name)))
}

fn ends(ranges: &Ranges) -> BTreeMap<i32, i64> {
    ranges.iter().map(|(index, range)| (*index, range.end)).collect()
}

pub(super) async fn apply(user: &User, name: &str, plan: Plan) -> Result<Page, Failure> {
    let target = Target::load(user, name).await?.unprotected()?.previewed_as(&plan.topic_id)?;
    if !plan.with_new_records {
        let ranges =
            logs::ranges(&user.cluster, std::slice::from_ref(&target.topic)).await.pop().unwrap_or_default();
        if let Some(reason) = change_since(&plan.ends, &ends(&ranges)) {
            return Err(outdated(reason));
        }
    }
    let failure = |error| failure(Permission::Topic(Operation::Delete, name), "delete the topic", error);
    for (_, deleted) in
        delete_topics::apply(&user.controllers, &[(name, target.topic.id)]).await.map_err(failure)?
    {
        deleted.map_err(failure)?;
    }
    // The topic is deleted whether or not this lookup succeeds.
    let kept =
        timeout(BROKER_TIMEOUT, deleted_topics::list(&user.controllers)).await.ok().and_then(Result::ok);
    let kept = kept.flatten().unwrap_or_default().into_iter().find(|topic| topic.topic_id == target.topic.id);
    let until = kept.map(|topic| user.now().saturating_add(topic.left_ms));
    let body = json!({ "topic": name, "id": target.topic.id.to_string(), "undelete_until": until });
    Ok(applied(body, Missing::default()))
}

/// Returns the reason why the topic may hold records that the preview did not count.
fn change_since(previewed: &BTreeMap<i32, i64>, ends: &BTreeMap<i32, i64>) -> Option<String> {
    if let Some(index) = previewed.keys().find(|index| !ends.contains_key(index)) {
        return Some(format!("partition {index} cannot be reached now, and may have new records"));
    }
    let new =
        |(index, end): (&i32, &i64)| end.saturating_sub(previewed.get(index).copied().unwrap_or(0)).max(0);
    let arrived = ends.iter().map(new).fold(0, i64::saturating_add).unsigned_abs();
    let noun = if arrived == 1 { "record" } else { "records" };
    (arrived > 0).then(|| {
        format!("{} {noun} arrived after the preview; stop the topic's producers, or delete it with its new records", count(arrived))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_record_that_the_preview_did_not_count_prevents_the_deletion() {
        let previewed = BTreeMap::from([(0, 5), (1, 0)]);
        let change = |ends: &[(i32, i64)]| change_since(&previewed, &ends.iter().copied().collect());
        assert_eq!(change(&[(0, 5), (1, 0)]), None);
        assert_eq!(change(&[(0, 5), (1, 0), (2, 0)]), None);
        assert!(change(&[(0, 6), (1, 0)]).unwrap().starts_with("1 record arrived"));
        assert!(change(&[(0, 4), (1, 0), (2, 3)]).unwrap().starts_with("3 records arrived"));
        assert!(change(&[(0, 5)]).unwrap().starts_with("partition 1 cannot be reached"));
    }
}
