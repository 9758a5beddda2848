//! Rejects configuration changes that re-enable a topic's remote storage while its old segments remain.
//!
//! Only brokers know about those segments, and the controller may not be a broker. So the broker that
//! receives the request checks first, even if it then forwards it.

use std::collections::HashMap;

use config::keys::topic::REMOTE_STORAGE_ENABLE;
use metadata::{ConfigResource, ConfigResourceKind};
use model::ApiError;
use node::context::RequestContext;
use node::responses::entries::retain_first;
use protocol::messages::alter_configs::AlterConfigsRequest;
use protocol::messages::incremental_alter_configs::IncrementalAlterConfigsRequest;
use protocol::{ApiKey, Decoder, Message as _, Str};
use security::acl::{Operation, ResourceType};

const SET: i8 = 0;

/// Lists the topics for which a request sets `remote.storage.enable` to true.
pub(super) trait EnablesRemoteStorage {
    fn topics(&self) -> Vec<&Str>;
}

impl EnablesRemoteStorage for IncrementalAlterConfigsRequest {
    fn topics(&self) -> Vec<&Str> {
        let topics = self.resources.iter().filter(|resource| {
            let mut configs = resource.configs.iter();
            resource.resource_type == ConfigResourceKind::Topic.id()
                && configs.any(|it| it.config_operation == SET && is_on(&it.name, it.value.as_ref()))
        });
        topics.map(|resource| &resource.resource_name).collect()
    }
}

impl EnablesRemoteStorage for AlterConfigsRequest {
    fn topics(&self) -> Vec<&Str> {
        let topics = self.resources.iter().filter(|resource| {
            let mut configs = resource.configs.iter();
            resource.resource_type == ConfigResourceKind::Topic.id()
                && configs.any(|it| is_on(&it.name, it.value.as_ref()))
        });
        topics.map(|resource| &resource.resource_name).collect()
    }
}

fn is_on(name: &str, value: Option<&Str>) -> bool {
    name == REMOTE_STORAGE_ENABLE && value.is_some_and(|value| model::is_true(value))
}

/// Returns an error for each topic whose remote storage cannot be enabled yet.
pub(super) async fn refused(
    context: &RequestContext,
    request: &impl EnablesRemoteStorage,
) -> HashMap<String, ApiError> {
    let mut refused = HashMap::new();
    let Some(remote) = context.node.reader.remote_tier() else { return refused };
    let image = context.node.image();
    let mut names = request.topics();
    retain_first(&mut names, |name| *name);
    // The check can take seconds. A client without permission is refused anyway.
    names.retain(|name| context.may_quietly(Operation::AlterConfigs, ResourceType::Topic, name));
    for name in names {
        let configs = image.configs(&ConfigResource::topic(&**name));
        let stored = configs.and_then(|configs| configs.get(REMOTE_STORAGE_ENABLE));
        let is_on = stored.is_some_and(model::is_true);
        let Some(topic) = image.topic(name).filter(|_| !is_on) else { continue };
        if let Err(error) = remote.check_can_enable(topic).await {
            refused.insert(name.to_string(), error);
        }
    }
    refused
}

/// Returns whether this broker rejects such a change in a request that it would otherwise forward.
pub(crate) async fn is_refused(context: &RequestContext, mut input: Decoder) -> bool {
    let version = context.api_version;
    let refused = match context.api_key.kafka() {
        Some(ApiKey::IncrementalAlterConfigs) => {
            let Ok(request) = IncrementalAlterConfigsRequest::read(&mut input, version) else { return false };
            refused(context, &request).await
        }
        Some(ApiKey::AlterConfigs) => {
            let Ok(request) = AlterConfigsRequest::read(&mut input, version) else { return false };
            refused(context, &request).await
        }
        _ => return false,
    };
    !refused.is_empty()
}
