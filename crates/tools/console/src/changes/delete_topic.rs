//! Deletes a topic. Records that arrived after the preview prevent that, unless the user has agreed to lose them.

use std::collections::BTreeMap;

use client::admin::{deleted_topics, topic_by_id};
use client::text::count;
use security::acl::Operation;
use serde::Deserialize;
use serde_json::json;
use tokio::time::timeout;

use super::permission::Permission;
use super::preview::{Preview, applied, outdated};
use super::target::Target;
use crate::answer::{Failure, Page};
use crate::ask::BROKER_TIMEOUT;
use crate::missing::Missing;
use crate::offsets::LATEST;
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
    let mut preview = Preview::destructive(name);
    if let Some(obstacle) = Permission::Topic(Operation::Delete, name).obstacle(user).await {
        // The Delete permission on the cluster covers all topics, but brokers do not report it.
        preview.warnings.push(format!("{obstacle} The deletion fails unless you have it on the cluster."));
    }
    let ranges = target.ranges(&mut preview.missing).await;
    let mut body = target.contents(&ranges, &mut preview.missing).await;
    body["undelete_ms"] = undelete_window_ms(&target, &mut preview.missing).await.into();
    if ranges.len() < target.partitions.len() {
        preview.warnings.push(
            "Some partitions cannot be reached. Their records are deleted too, but are not counted here."
                .to_owned(),
        );
    }
    if form.with_new_records {
        preview.warnings.push("Records that arrive after this preview are deleted too. Running producers then fail, or create the topic again if auto.create.topics.enable is true.".to_owned());
    }
    let ends: BTreeMap<i32, i64> = ranges.iter().map(|(index, (_, end))| (*index, *end)).collect();
    let plan =
        json!({ "topic_id": target.id.to_string(), "ends": ends, "with_new_records": form.with_new_records });
    Ok(preview.into_page(body, plan, user.ottla_command("topic delete").argument(name)))
}

/// Returns how long the controller keeps the deleted topic, or `None` if the user may not read the settings.
async fn undelete_window_ms(target: &Target<'_>, missing: &mut Missing) -> Option<i64> {
    let settings = target.settings(missing).await;
    let local_ms = settings.number("file.delete.delay.ms")?;
    if settings.text("remote.storage.enable") != Some("true") {
        return Some(local_ms);
    }
    let remote_ms = target.broker_settings(missing).await.number("ottla.remote.storage.delete.delay.ms");
    Some(local_ms.max(remote_ms.unwrap_or_default()))
}

pub(super) async fn apply(user: &User, name: &str, plan: Plan) -> Result<Page, Failure> {
    let target = Target::load(user, name).await?.unprotected()?.previewed_as(&plan.topic_id)?;
    if !plan.with_new_records {
        let ends = target.offsets(LATEST, &mut Missing::default()).await;
        if let Some(reason) = change_since(&plan.ends, &ends) {
            return Err(outdated(reason));
        }
    }
    let failure = |error| Permission::Topic(Operation::Delete, name).failure("delete the topic", error);
    for (_, deleted) in topic_by_id::delete(&user.controllers, &[(name, target.id)]).await.map_err(failure)? {
        deleted.map_err(failure)?;
    }
    // The topic is deleted whether or not this lookup succeeds.
    let kept =
        timeout(BROKER_TIMEOUT, deleted_topics::list(&user.controllers)).await.ok().and_then(Result::ok);
    let kept = kept.flatten().unwrap_or_default().into_iter().find(|topic| topic.topic_id == target.id);
    let until = kept.map(|topic| user.now().saturating_add(topic.left_ms));
    let body = json!({ "topic": name, "id": target.id.to_string(), "undelete_until": until });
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
