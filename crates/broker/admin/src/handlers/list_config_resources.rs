//! ListConfigResources, versions 0 and 1: lists the resources that have, or can have, a configuration.
//!
//! Version 0 (KIP-1000) lists client-metrics subscriptions. Version 1 (KIP-1142) lists all resource types, or
//! the requested ones. All topics and brokers are listed, but groups and subscriptions only if they have
//! settings.

use std::ops::RangeInclusive;

use metadata::{ConfigResourceKind, MetadataImage};
use model::ErrorCode;
use node::context::RequestContext;
use node::responses::endpoints;
use protocol::messages::list_config_resources::{
    ConfigResource, ListConfigResourcesRequest, ListConfigResourcesResponse,
};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=1;

const KINDS: [ConfigResourceKind; 5] = [
    ConfigResourceKind::Group,
    ConfigResourceKind::ClientMetrics,
    ConfigResourceKind::BrokerLogger,
    ConfigResourceKind::Broker,
    ConfigResourceKind::Topic,
];

pub(super) fn handle(
    context: &RequestContext,
    request: ListConfigResourcesRequest,
) -> ListConfigResourcesResponse {
    let requested: Vec<i8> = match (context.api_version, request.resource_types) {
        (0, _) => vec![ConfigResourceKind::ClientMetrics.id()],
        (_, requested) if requested.is_empty() => KINDS.map(ConfigResourceKind::id).to_vec(),
        (_, requested) => requested,
    };
    if requested.iter().any(|id| ConfigResourceKind::from_id(*id).is_none()) {
        return ListConfigResourcesResponse {
            error_code: ErrorCode::UnsupportedVersion.code(),
            ..ListConfigResourcesResponse::default()
        };
    }
    let image = context.node.image();
    let kinds = KINDS.into_iter().filter(|kind| requested.contains(&kind.id()));
    let config_resources = kinds.flat_map(|kind| {
        names(context, &image, kind).into_iter().map(move |name| ConfigResource {
            resource_name: name.as_str().into(),
            resource_type: kind.id(),
            ..ConfigResource::default()
        })
    });
    ListConfigResourcesResponse { config_resources: config_resources.collect(), ..Default::default() }
}

fn names(context: &RequestContext, image: &MetadataImage, kind: ConfigResourceKind) -> Vec<String> {
    match kind {
        ConfigResourceKind::Topic => image.topics().map(|topic| topic.name.to_string()).collect(),
        ConfigResourceKind::Broker | ConfigResourceKind::BrokerLogger => {
            let alive = endpoints::alive(image, &context.listener_name);
            alive.iter().map(|broker| broker.node_id.to_string()).collect()
        }
        ConfigResourceKind::Group | ConfigResourceKind::ClientMetrics => {
            let set = image.config_resources().filter(|(resource, _)| resource.kind == kind);
            set.map(|(resource, _)| resource.name.to_string()).collect()
        }
    }
}
