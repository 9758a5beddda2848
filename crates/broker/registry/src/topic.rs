//! Prepares `_schemas` for the first change, through the controller.

use std::time::Duration;

use config::keys::topic::{CLEANUP_POLICY, FLUSH_MESSAGES};
use metadata::ConfigResourceKind;
use model::ErrorCode;
use node::internal_topics::schemas_topic;
use node::topic_writer::is_transient;
use node::topics::SCHEMAS;
use node::{Node, shards};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use schema_store::Error;
use storage::log::LogConfig;
use tokio::time::{Instant, timeout_at};

use crate::call::Failure;

const ALTER_TIMEOUT: Duration = Duration::from_secs(5);
const ALTER_VERSION: i16 = 1;

/// Creates the topic unless it exists.
pub(crate) async fn create(node: &Node, deadline: Instant) -> Result<(), Failure> {
    let created = shards::create(&node.controller_channel, schemas_topic::new_topic(&node.image()));
    let created =
        timeout_at(deadline, created).await.unwrap_or_else(|_| Err(ErrorCode::NotController.into()));
    created.map_err(|error| failure(error.code, format!("failed to create topic {SCHEMAS}: {error}")))
}

/// Makes a topic that someone else created compacted and durable, unless its protection is off.
pub(crate) async fn pin_settings(node: &Node, config: &LogConfig) -> Result<(), Failure> {
    let image = node.image();
    let is_safe = schemas_topic::is_compaction_pinned(&image) && config.flush_messages == 1;
    if is_safe || !schemas_topic::is_protected(&image, SCHEMAS) {
        return Ok(());
    }
    let settings = [(CLEANUP_POLICY.name(), "compact"), (FLUSH_MESSAGES.name(), "1")].map(|(name, value)| {
        AlterableConfig { name: name.into(), value: Some(value.into()), ..Default::default() }
    });
    let resource = AlterConfigsResource {
        resource_type: ConfigResourceKind::Topic.id(),
        resource_name: SCHEMAS.into(),
        configs: settings.into(),
        ..AlterConfigsResource::default()
    };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() };
    let failed = |code: ErrorCode, cause: &str| {
        failure(
            code,
            format!(
                "failed to set cleanup.policy=compact and flush.messages=1 on topic {SCHEMAS}: {code} {cause}"
            ),
        )
    };
    let response = node.controller_channel.send(ALTER_TIMEOUT, ALTER_VERSION, &request).await;
    let response =
        response.map_err(|error| failed(error.code, error.message.as_deref().unwrap_or_default()))?;
    if let Some(refused) = response.responses.iter().find(|result| result.error_code != 0) {
        return Err(failed(
            ErrorCode::from_code(refused.error_code),
            refused.error_message.as_deref().unwrap_or_default(),
        ));
    }
    tracing::info!(
        topic = SCHEMAS,
        "set cleanup.policy=compact and flush.messages=1, so that no schema is lost"
    );
    Ok(())
}

fn failure(code: ErrorCode, message: String) -> Failure {
    let error = Error::store_failed(message);
    if is_transient(code) || code == ErrorCode::RequestTimedOut {
        Failure::Transient(error)
    } else {
        Failure::Permanent(error)
    }
}
