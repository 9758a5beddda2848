//! Creates a topic. What the form leaves out has the cluster's default.

use client::admin::offsets::{self, OffsetSpec, Wanted};
use client::admin::topics::{NewTopic, create_request};
use client::{ClientError, Cluster};
use serde::Deserialize;
use serde_json::json;
use tokio::time::timeout;

use crate::answer::{Failure, Page, refused};
use crate::ask::BROKER_TIMEOUT;
use crate::missing::Missing;
use crate::user::User;

const TIMEOUT_MS: i32 = 10_000;
const RETENTION: &str = "retention.ms";

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CreateTopicForm {
    name: String,
    partitions: Option<i32>,
    /// A duration with a unit, such as `7d`, or `-1` for no limit.
    retention: Option<String>,
}

pub(crate) async fn create(user: &User, form: &CreateTopicForm) -> Result<Page, Failure> {
    let retention = form.retention.as_deref().map(retention_ms).transpose()?;
    let configs = retention.iter().map(|ms| (RETENTION.to_owned(), ms.clone())).collect();
    let topic =
        NewTopic { name: form.name.clone(), partitions: form.partitions, configs, ..NewTopic::default() };
    let response = user.controllers.send_any(&create_request(&[topic], TIMEOUT_MS)).await?;
    let created = response.topics.into_iter().next().unwrap_or_default();
    refused(created.error_code, created.error_message.as_deref(), &form.name)?;
    // The topic exists even if a broker is down, or the user may not describe it.
    drop(timeout(BROKER_TIMEOUT, await_leaders(&user.cluster, &form.name)).await);
    let body = json!({ "name": form.name, "partitions": created.num_partitions, "replicas": created.replication_factor });
    let command = user.ottla_command("topic create");
    let command = match form.partitions {
        Some(partitions) => command.with(&format!("--partitions {partitions}")),
        None => command,
    };
    let command =
        retention.iter().fold(command, |command, ms| command.option("--set", &format!("{RETENTION}={ms}")));
    Ok(Page::new(body, command.argument(&form.name), Missing::default()))
}

/// Refuses a number without a unit: `7` would keep records for seven milliseconds.
fn retention_ms(text: &str) -> Result<String, Failure> {
    let text = text.trim();
    if text != "-1" && !text.ends_with(char::is_alphabetic) {
        return Err(Failure::bad(format!(
            "the retention {text:?} has no unit; write 12h or 7d, or -1 for no limit"
        )));
    }
    query::units::with_units(RETENTION, text).map_err(Failure::bad)
}

/// Waits until the leaders serve a new topic. They learn of it after the controller has responded, so the next page could find no such topic.
async fn await_leaders(cluster: &Cluster, name: &str) -> Result<(), ClientError> {
    cluster.forget_topic(name);
    let topic = cluster.await_topic(name).await?;
    let ends: Vec<_> =
        topic.partitions.iter().map(|it| Wanted::new(name, it.index, OffsetSpec::Latest)).collect();
    offsets::list(cluster, &ends, false).await.map(drop)
}
