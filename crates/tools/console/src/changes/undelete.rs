//! Lists and undeletes deleted topics. They are named by id, because one name can have been deleted several times.

use axum::http::StatusCode;
use client::ClientError;
use client::admin::deleted_topics;
use client::admin::undelete::{Restoration, restore};
use protocol::deleted_topics::DeletedTopic;
use serde_json::{Value, json};

use super::preview::{Preview, applied};
use crate::answer::{Failure, Page};
use crate::controller::from_controller;
use crate::missing::Missing;
use crate::user::User;

const ACTION: &str = "restore the topic";

pub(crate) async fn page(user: &User) -> Result<Page, Failure> {
    let mut missing = Missing::default();
    let mut deleted =
        list(user).await.map_err(|error| missing.add("deleted topics", error)).unwrap_or_default();
    deleted.sort_by_key(|topic| topic.left_ms);
    let body = json!({ "deleted_topics": deleted.iter().map(|topic| to_json(topic, user.now())).collect::<Value>() });
    Ok(Page::new(body, user.ottla_command("topic undelete").with("--list"), missing))
}

pub(super) async fn preview(user: &User, id: &str) -> Result<Page, Failure> {
    let topic = find(user, id).await?;
    let plan = plans::undelete::plan(&user.controllers, &topic).await.map_err(refusal)?;
    let preview = Preview::of(plan, &topic.name);
    let command = user.ottla_command("topic undelete").argument(id);
    Ok(preview.into_page(to_json(&topic, user.now()), json!({}), command))
}

pub(super) async fn apply(user: &User, id: &str) -> Result<Page, Failure> {
    let topic = find(user, id).await?;
    let restored = restore(&user.controllers, &topic).await.map_err(refusal)?;
    let Restoration::Restored { leaderless } = restored else {
        let message = format!(
            "failed to {ACTION}: no running broker has its files; start the brokers that had them, and try again"
        );
        return Err(Failure::new(StatusCode::CONFLICT, message));
    };
    let mut failures = Missing::default();
    for index in leaderless {
        failures.add(format!("{}-{index}", topic.name), "no running broker has its files");
    }
    Ok(applied(json!({ "topic": &*topic.name }), failures))
}

fn refusal(error: ClientError) -> Failure {
    Failure::about(&format!("failed to {ACTION}"), error)
}

async fn list(user: &User) -> Result<Vec<DeletedTopic>, Failure> {
    Ok(from_controller(deleted_topics::list(&user.controllers)).await?.unwrap_or_default())
}

async fn find(user: &User, id: &str) -> Result<DeletedTopic, Failure> {
    let found = list(user).await?.into_iter().find(|topic| topic.topic_id.to_string() == id);
    found.ok_or_else(|| {
        let message =
            "there is no such deleted topic: it has been restored, or its file.delete.delay.ms has expired";
        Failure::new(StatusCode::NOT_FOUND, message)
    })
}

fn to_json(topic: &DeletedTopic, now: i64) -> Value {
    json!({
        "topic": &*topic.name,
        "id": topic.topic_id.to_string(),
        "partitions": topic.partitions,
        "left_ms": topic.left_ms,
        "until": now.saturating_add(topic.left_ms),
    })
}
