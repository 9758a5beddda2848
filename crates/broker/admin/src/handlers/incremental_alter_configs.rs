//! IncrementalAlterConfigs, versions 0 and 1 (KIP-339): changes individual settings of topics, brokers,
//! groups and client metrics.
//!
//! Changes are in effect by the time the response is sent. Broker loggers (KIP-412) are local to this
//! process.

use std::ops::RangeInclusive;

use controller::{ConfigChange, ConfigOperation};
use metadata::{ConfigResource, ConfigResourceKind};
use model::{ApiError, ErrorCode};
use network::connection::Reply;
use node::context::RequestContext;
use node::cordons;
use node::responses::entries::occurrences;
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterConfigsResourceResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
};
use protocol::{Decoder, UnknownTags, tags};

use super::changed_configs::{Key, apply_changes, check_direct_cordons, check_names, target};
use super::{broker_loggers, config_permissions, disabling_tables, enabling_tiering};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=1;

pub(super) fn handle(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, alter)
}

async fn alter(
    context: RequestContext,
    request: IncrementalAlterConfigsRequest,
) -> IncrementalAlterConfigsResponse {
    let node = &context.node;
    disabling_tables::wait(&context, &request).await;
    let mut not_yet = enabling_tiering::refused(&context, &request).await;
    let keys: Vec<Key> =
        request.resources.iter().map(|it| (it.resource_type, it.resource_name.clone())).collect();
    let counts = occurrences(&keys);
    let wanted = request.resources.iter().zip(&keys).map(|(resource, key)| {
        config_permissions::check_change(&context, resource.resource_type, &resource.resource_name)?;
        let values = resource.configs.iter().map(|config| (&*config.name, config.value.as_deref()));
        config_permissions::check_export(&context, &resource.resource_name, values)?;
        check_names(resource.configs.iter().map(|config| &config.name))?;
        if let Some(error) = not_yet
            .remove(&*resource.resource_name)
            .filter(|_| resource.resource_type == ConfigResourceKind::Topic.id())
        {
            return Err(error);
        }
        let target = target(&context, &counts, key)?;
        if target.kind == ConfigResourceKind::BrokerLogger {
            broker_loggers::alter(resource, request.validate_only)?;
            return Ok(None);
        }
        let changes = changes(resource)?;
        check_direct_cordons(&context, &target, &changes)?;
        validate_on_broker(&context, &target, &changes)?;
        Ok(Some((target, changes)))
    });
    let alter =
        async |changes| node.controller.incremental_alter_configs(changes, request.validate_only).await;
    let answers = apply_changes(wanted.collect(), alter).await;
    cordons::recorded(node).await;
    let responses = keys.into_iter().zip(answers).map(|((resource_type, resource_name), answer)| {
        let (error_code, error_message) = answer;
        let unknown_tags = UnknownTags::default();
        AlterConfigsResourceResponse { error_code, error_message, resource_type, resource_name, unknown_tags }
    });
    IncrementalAlterConfigsResponse { responses: responses.collect(), ..Default::default() }
}

/// Validates broker settings before they go to the controller, because the broker knows best whether it can
/// apply them.
fn validate_on_broker(
    context: &RequestContext,
    target: &ConfigResource,
    changes: &[ConfigChange],
) -> Result<(), ApiError> {
    if target.kind != ConfigResourceKind::Broker || context.on_controller {
        return Ok(());
    }
    context.node.controller.validate_config_changes(target, changes)
}

/// Returns whether this broker rejects a change of its own settings or of the cluster-wide defaults.
pub(crate) fn is_refused(context: &RequestContext, resource: &AlterConfigsResource) -> bool {
    let target = ConfigResource::new(ConfigResourceKind::Broker, &*resource.resource_name);
    changes(resource).is_ok_and(|changes| validate_on_broker(context, &target, &changes).is_err())
}

fn changes(resource: &AlterConfigsResource) -> Result<Vec<ConfigChange>, ApiError> {
    let mut changes = Vec::with_capacity(resource.configs.len());
    let refuse = |message: String| Err(ApiError::new(ErrorCode::InvalidRequest, message));
    for config in &resource.configs {
        let is_of_layer = resource.resource_type == ConfigResourceKind::Topic.id()
            && config.unknown_tags.has(tags::INHERITED_LAYER);
        let operation = match config.config_operation {
            0 if is_of_layer => ConfigOperation::Inherit,
            1 if is_of_layer => ConfigOperation::Reset,
            0 => ConfigOperation::Set,
            1 => ConfigOperation::Delete,
            2 => ConfigOperation::Append,
            3 => ConfigOperation::Subtract,
            other => return refuse(format!("Unknown alter operation {other}")),
        };
        if config.value.is_none() && !matches!(operation, ConfigOperation::Delete | ConfigOperation::Reset) {
            return refuse(format!("Null value not supported for : {}", config.name));
        }
        let value = config.value.as_ref().map(ToString::to_string);
        changes.push(ConfigChange { name: config.name.to_string(), operation, value });
    }
    Ok(changes)
}
