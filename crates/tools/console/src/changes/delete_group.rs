//! Deletes a consumer, streams or share group, unless its offsets have changed since the preview.

use axum::http::StatusCode;
use client::admin::groups;
use model::ErrorCode;
use plans::groups::{Deletion, plan_deletion};
use plans::{Operation, Permission};
use serde::Deserialize;
use serde_json::{Value, json};

use super::preview::{Preview, applied, failure, outdated};
use crate::answer::{Failure, Page, not_found};
use crate::missing::Missing;
use crate::pages::groups::find;
use crate::user::User;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Plan {
    /// Topic, partition and committed offset.
    offsets: Vec<(String, i32, i64)>,
}

pub(super) async fn preview(user: &User, id: &str) -> Result<Page, Failure> {
    let Deletion { plan, is_share, offsets } = deletion(user, id).await?;
    let lag = find(user, id, &mut Missing::default()).await.ok().and_then(|(group, _)| group.lag());
    let row = |(topic, partition, offset): &(String, i32, i64)| json!({ "topic": topic, "partition": partition, "offset": offset });
    let body = json!({ "group": id, "lag": lag, "offsets": offsets.iter().map(row).collect::<Value>() });
    let command = user.ottla_command(if is_share { "share delete" } else { "group delete" });
    Ok(Preview::of(plan, id).into_page(body, json!({ "offsets": offsets }), command.argument(id)))
}

pub(super) async fn apply(user: &User, id: &str, plan: Plan) -> Result<Page, Failure> {
    if deletion(user, id).await?.offsets != plan.offsets {
        return Err(outdated("the group's offsets have changed since the preview, so it is still in use"));
    }
    for (_, deleted) in groups::delete(&user.cluster, &[id]).await {
        deleted
            .map_err(|error| failure(Permission::Group(Operation::Delete, id), "delete the group", error))?;
    }
    Ok(applied(json!({ "group": id }), Missing::default()))
}

async fn deletion(user: &User, id: &str) -> Result<Deletion, Failure> {
    match plan_deletion(&user.shares, &[id]).await.pop().ok_or_else(not_found)? {
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => {
            Err(Failure::new(StatusCode::NOT_FOUND, format!("group {id:?}: there is no such group")))
        }
        planned => Ok(planned?),
    }
}
