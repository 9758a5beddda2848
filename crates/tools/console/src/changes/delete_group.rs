//! Deletes a consumer, streams or share group, unless its offsets have changed since the preview.

use axum::http::StatusCode;
use client::admin::{groups as admin, shares};
use serde::Deserialize;
use serde_json::{Value, json};

use super::permission::Permission;
use super::preview::{Preview, applied, outdated};
use crate::answer::{Failure, Page};
use crate::lag::{Listed, SHARE, groups, measured};
use crate::missing::Missing;
use crate::topology::Topology;
use crate::user::User;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Plan {
    /// Topic, partition and committed offset.
    offsets: Vec<(String, i32, i64)>,
}

#[derive(Debug)]
struct Found {
    listed: Listed,
    /// Topic, partition and committed offset, sorted.
    offsets: Vec<(String, i32, i64)>,
    lag: Option<i64>,
}

pub(super) async fn preview(user: &User, id: &str) -> Result<Page, Failure> {
    let mut preview = Preview::destructive(id);
    let Found { listed, offsets, lag } = find(user, id, &mut preview.missing).await?;
    let is_in_use = !matches!(&*listed.state.to_lowercase(), "empty" | "dead");
    preview
        .block(is_in_use.then(|| format!("The group is in use ({}). Stop its members first.", listed.state)));
    let row = |(topic, partition, offset): &(String, i32, i64)| json!({ "topic": topic, "partition": partition, "offset": offset });
    let body = json!({ "group": id, "kind": listed.kind, "lag": lag, "offsets": offsets.iter().map(row).collect::<Value>() });
    let command = user.ottla_command(if listed.kind == SHARE { "share delete" } else { "group delete" });
    Ok(preview.into_page(body, json!({ "offsets": offsets }), command.argument(id)))
}

pub(super) async fn apply(user: &User, id: &str, plan: Plan) -> Result<Page, Failure> {
    if find(user, id, &mut Missing::default()).await?.offsets != plan.offsets {
        return Err(outdated("the group's offsets have changed since the preview, so it is still in use"));
    }
    for (_, deleted) in admin::delete(&user.cluster, &[id]).await {
        deleted.map_err(|error| Permission::DeleteGroup(id).failure("delete the group", error))?;
    }
    Ok(applied(json!({ "group": id }), Missing::default()))
}

async fn find(user: &User, id: &str, missing: &mut Missing) -> Result<Found, Failure> {
    let topology = Topology::of_all(user).await?;
    let Some(listed) =
        groups(user, &topology.brokers, missing).await.into_iter().find(|group| group.id == id)
    else {
        return Err(match missing.is_empty() {
            true => Failure::new(StatusCode::NOT_FOUND, format!("group {id:?}: there is no such group")),
            false => Failure::new(
                StatusCode::SERVICE_UNAVAILABLE,
                format!("group {id:?}: its coordinator does not respond"),
            ),
        });
    };
    let mut offsets = Vec::new();
    if listed.kind == SHARE {
        for topic in shares::offsets(&user.cluster, id).await? {
            for partition in &topic.partitions {
                offsets.push((
                    topic.topic_name.to_string(),
                    partition.partition_index,
                    partition.start_offset,
                ));
            }
        }
    } else {
        // Unlike a page, a plan must not take offsets that could not be read for none.
        let committed = admin::offsets(&user.cluster, id).await?;
        offsets.extend(committed.into_iter().map(|found| (found.topic, found.partition, found.offset)));
    }
    let lag =
        measured(user, &topology, vec![listed.clone()], missing).await.pop().and_then(|group| group.lag());
    offsets.sort();
    Ok(Found { listed, offsets, lag })
}
