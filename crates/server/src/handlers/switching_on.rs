//! Changes of topics' settings that switch remote storage on, which had it before: not while something is left of that.
//!
//! Brokers know, and a controller may be none. So the broker that a client asks looks first, also where another node answers.

use std::collections::HashMap;

use metadata::{ConfigResource, ConfigResourceKind};
use model::ApiError;
use protocol::messages::alter_configs::AlterConfigsRequest;
use protocol::messages::incremental_alter_configs::IncrementalAlterConfigsRequest;
use protocol::{ApiKey, Decoder, Message as _, Str};
use security::acl::{Operation, ResourceType};

use super::entries::retain_first;
use crate::config::keys::topic::REMOTE_STORAGE_ENABLE;
use crate::context::RequestContext;

const SET: i8 = 0;

/// Topics whose remote storage a request switches on, as far as it says.
pub(super) trait SwitchesOn {
    fn topics(&self) -> Vec<&Str>;
}

impl SwitchesOn for IncrementalAlterConfigsRequest {
    fn topics(&self) -> Vec<&Str> {
        let topics = self.resources.iter().filter(|resource| {
            let mut configs = resource.configs.iter();
            resource.resource_type == ConfigResourceKind::Topic.id()
                && configs.any(|it| it.config_operation == SET && is_on(&it.name, it.value.as_ref()))
        });
        topics.map(|resource| &resource.resource_name).collect()
    }
}

impl SwitchesOn for AlterConfigsRequest {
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
    name == REMOTE_STORAGE_ENABLE && value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}

/// Why remote storage of some of the topics cannot be switched on yet.
pub(super) async fn refused(
    context: &RequestContext,
    request: &impl SwitchesOn,
) -> HashMap<String, ApiError> {
    let mut refused = HashMap::new();
    let Some(tiering) = context.broker.tiering.get() else { return refused };
    let image = context.broker.image();
    let mut names = request.topics();
    retain_first(&mut names, |name| *name);
    // The check can take seconds. A client without permission is refused anyway.
    names.retain(|name| context.may_quietly(Operation::AlterConfigs, ResourceType::Topic, name));
    for name in names {
        let configs = image.configs(&ConfigResource::topic(&**name));
        let stored = configs.and_then(|configs| configs.get(REMOTE_STORAGE_ENABLE));
        let is_on = stored.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"));
        let Some(topic) = image.topic(name).filter(|_| !is_on) else { continue };
        if let Err(error) = tiering.check_nothing_is_left(&context.broker, topic).await {
            refused.insert(name.to_string(), error);
        }
    }
    refused
}

/// Whether this broker refuses such a change, which another node would make.
pub(crate) async fn is_refused(context: &RequestContext, mut input: Decoder) -> bool {
    let version = context.api_version;
    let refused = match context.api_key {
        ApiKey::IncrementalAlterConfigs => {
            let Ok(request) = IncrementalAlterConfigsRequest::read(&mut input, version) else { return false };
            refused(context, &request).await
        }
        ApiKey::AlterConfigs => {
            let Ok(request) = AlterConfigsRequest::read(&mut input, version) else { return false };
            refused(context, &request).await
        }
        _ => return false,
    };
    !refused.is_empty()
}
