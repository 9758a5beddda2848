//! Creates a topic, with the cluster's default replication factor and, unless one is given, its default
//! partition count.

use client::admin::topics::{NewTopic, create_request};
use serde::Deserialize;
use serde_json::json;

use crate::answer::{Failure, Page, refused};
use crate::missing::Missing;
use crate::user::User;

const TIMEOUT_MS: i32 = 10_000;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CreateTopicForm {
    name: String,
    partitions: Option<i32>,
}

pub(crate) async fn create(user: &User, form: &CreateTopicForm) -> Result<Page, Failure> {
    let topic = NewTopic { name: form.name.clone(), partitions: form.partitions, ..NewTopic::default() };
    let response = user.controllers.send_any(&create_request(&[topic], TIMEOUT_MS)).await?;
    let created = response.topics.into_iter().next().unwrap_or_default();
    refused(created.error_code, created.error_message.as_deref(), &form.name)?;
    let body = json!({ "name": form.name, "partitions": created.num_partitions, "replicas": created.replication_factor });
    let command = user.ottla_command("topic create");
    let command = match form.partitions {
        Some(partitions) => command.with(&format!("--partitions {partitions}")),
        None => command,
    };
    Ok(Page::new(body, command.argument(&form.name), Missing::default()))
}
