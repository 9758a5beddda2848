//! Lets a table take its topic's records before a configuration change disables it.
//!
//! The broker that receives the request waits, even if it then forwards it. The change is made also if the table does not finish: the records
//! stay in the topic, and disabling is how an operator gives up on a table that cannot continue.

use std::collections::BTreeSet;

use config::keys::topic::OTTLA_TABLE_MODE;
use config::table::is_on;
use futures_util::future::join_all;
use metadata::ConfigResourceKind;
use node::context::RequestContext;
use node::table_topics;
use protocol::messages::alter_configs::AlterConfigsRequest;
use protocol::messages::incremental_alter_configs::IncrementalAlterConfigsRequest;
use protocol::{ApiKey, Decoder, Message as _, Str, tags};
use security::acl::{Operation, ResourceType};

const SET: i8 = 0;
const DELETE: i8 = 1;
/// These requests have no timeout.
const NO_TIMEOUT: i32 = 0;

/// Lists the topics whose tables a request turns off. A table outlasts the removal of its settings, unless that includes the inherited layer.
pub(super) trait DisablesTables {
    fn topics(&self) -> BTreeSet<&str>;
}

impl DisablesTables for IncrementalAlterConfigsRequest {
    fn topics(&self) -> BTreeSet<&str> {
        let topics = self.resources.iter().filter(|resource| {
            let mut modes = resource.configs.iter().filter(|it| *it.name == *OTTLA_TABLE_MODE);
            resource.resource_type == ConfigResourceKind::Topic.id()
                && modes.any(|it| match it.config_operation {
                    SET => is_off(it.value.as_ref()),
                    DELETE => it.unknown_tags.has(tags::INHERITED_LAYER),
                    _ => false,
                })
        });
        topics.filter(|_| !self.validate_only).map(|resource| &*resource.resource_name).collect()
    }
}

impl DisablesTables for AlterConfigsRequest {
    fn topics(&self) -> BTreeSet<&str> {
        let topics = self.resources.iter().filter(|resource| {
            let mut modes = resource.configs.iter().filter(|it| *it.name == *OTTLA_TABLE_MODE);
            resource.resource_type == ConfigResourceKind::Topic.id()
                && modes.any(|it| is_off(it.value.as_ref()))
        });
        topics.filter(|_| !self.validate_only).map(|resource| &*resource.resource_name).collect()
    }
}

fn is_off(mode: Option<&Str>) -> bool {
    mode.is_some_and(|mode| !is_on(mode))
}

pub(super) async fn wait(context: &RequestContext, request: &impl DisablesTables) {
    let node = &context.node;
    let mut topics = request.topics();
    topics.retain(|topic| {
        !context.on_controller
            && table_topics::settings(&node.config, &node.image(), topic).is_some()
            && context.may_quietly(Operation::AlterConfigs, ResourceType::Topic, topic)
    });
    let finishing: Vec<_> = topics.iter().map(|topic| node.tables.finish(topic, None, NO_TIMEOUT)).collect();
    join_all(finishing).await;
}

/// Like [`wait`], for a request that this broker is about to forward.
pub(super) async fn wait_before_forwarding(context: &RequestContext, mut input: Decoder) {
    let version = context.api_version;
    if context.api_key.kafka() == Some(ApiKey::AlterConfigs) {
        let Ok(request) = AlterConfigsRequest::read(&mut input, version) else { return };
        wait(context, &request).await;
    } else if let Ok(request) = IncrementalAlterConfigsRequest::read(&mut input, version) {
        wait(context, &request).await;
    }
}
