//! AlterConfigs, versions 0 to 2: replaces the own settings of a topic, broker, group or client-metrics subscription.
//! Deprecated by IncrementalAlterConfigs, and still used by old tools.

use std::ops::RangeInclusive;

use controller::{ConfigChange, ConfigOperation};
use metadata::{ConfigResource, ConfigResourceKind};
use model::{ApiError, ErrorCode};
use network::connection::Reply;
use node::context::RequestContext;
use node::responses::entries::occurrences;
use protocol::messages::alter_configs::{
    AlterConfigsRequest, AlterConfigsResource, AlterConfigsResourceResponse, AlterConfigsResponse,
};
use protocol::{Decoder, UnknownTags};

use super::changed_configs::{Key, apply_changes, check_direct_cordons, check_names, target};
use super::{config_permissions, disabling_tables, enabling_tiering};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=2;

pub(super) fn handle(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    context.answer_later(input, alter)
}

async fn alter(context: RequestContext, request: AlterConfigsRequest) -> AlterConfigsResponse {
    let node = &context.node;
    disabling_tables::wait(&context, &request).await;
    let mut not_yet = enabling_tiering::refused(&context, &request).await;
    let keys: Vec<Key> =
        request.resources.iter().map(|it| (it.resource_type, it.resource_name.clone())).collect();
    let counts = occurrences(&keys);
    let wanted = request.resources.iter().zip(&keys).map(|(resource, key)| {
        // Log levels can only be changed with IncrementalAlterConfigs.
        if resource.resource_type == ConfigResourceKind::BrokerLogger.id() {
            let message = format!("Unknown resource type {}", resource.resource_type);
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        }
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
        let (target, settings) = (target(&context, &counts, key)?, settings(resource)?);
        check_direct_cordons(&context, &target, &settings)?;
        validate_on_broker(&context, &target, &settings)?;
        Ok(Some((target, settings)))
    });
    let alter = async |changes| node.controller.alter_configs(changes, request.validate_only).await;
    let answers = apply_changes(wanted.collect(), alter).await;
    let responses = keys.into_iter().zip(answers).map(|((resource_type, resource_name), answer)| {
        let (error_code, error_message) = answer;
        let unknown_tags = UnknownTags::default();
        AlterConfigsResourceResponse { error_code, error_message, resource_type, resource_name, unknown_tags }
    });
    AlterConfigsResponse { responses: responses.collect(), ..AlterConfigsResponse::default() }
}

/// Validates broker settings on this broker, as IncrementalAlterConfigs does.
fn validate_on_broker(
    context: &RequestContext,
    target: &ConfigResource,
    settings: &[ConfigChange],
) -> Result<(), ApiError> {
    if target.kind != ConfigResourceKind::Broker || context.on_controller {
        return Ok(());
    }
    context.node.controller.validate_config_replacement(target, settings)
}

/// Returns whether this broker rejects the new settings, which are its own or the cluster-wide defaults.
pub(crate) fn is_refused(context: &RequestContext, resource: &AlterConfigsResource) -> bool {
    let target = ConfigResource::new(ConfigResourceKind::Broker, &*resource.resource_name);
    settings(resource).is_ok_and(|settings| validate_on_broker(context, &target, &settings).is_err())
}

fn settings(resource: &AlterConfigsResource) -> Result<Vec<ConfigChange>, ApiError> {
    let set = resource.configs.iter().map(|config| match &config.value {
        Some(value) => Ok(ConfigChange {
            name: config.name.to_string(),
            operation: ConfigOperation::Set,
            value: Some(value.to_string()),
        }),
        None => {
            let message = format!("Null value not supported for : {}", config.name);
            Err(ApiError::new(ErrorCode::InvalidRequest, message))
        }
    });
    set.collect()
}
