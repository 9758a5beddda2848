//! ApiVersions, versions 0 to 5.
//!
//! - 3 (KIP-511): the client names itself; a name that is none is INVALID_REQUEST, and the connection goes on.
//! - 3 (KIP-584): supported and finalised features. Before 4, features whose lowest level is 0 are left out, since old
//!   clients cannot read them.
//! - 5 (KIP-1242): the client says which broker of which cluster it means. Where an address has gone to another one, it is
//!   told to begin again from its bootstrap addresses. As in Kafka, a controller does not check this for clients; it does for
//!   other nodes.
//! - An unknown version is answered in version 0 with UNSUPPORTED_VERSION and the range of ApiVersions alone.
//!
//! The response header is always version 0.

use std::ops::RangeInclusive;

use metadata::{FEATURES, Feature, FeatureLevels, KRAFT_VERSION, MetadataImage};
use model::ErrorCode;
use network::connection::Reply;
use network::peer::NODE_SOFTWARE_NAME;
use node::context::RequestContext;
use protocol::messages::api_versions::{
    ApiVersion, ApiVersionsRequest, ApiVersionsResponse, FinalizedFeatureKey, SupportedFeatureKey,
};
use protocol::schema_registry::Support;
use protocol::{ApiKey, Decoder, UnknownTags};

use super::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=5;
/// Old librdkafka disables features unless Produce is advertised from version 0 (KAFKA-18659). Versions 0 to
/// 2 are still rejected.
const PRODUCE_ADVERTISED_MIN: i16 = 0;
const SOFTWARE_NAMES_SINCE: i16 = 3;
/// Not advertised to every client, see `ClientTelemetry::is_offered_to`.
const TELEMETRY: [ApiKey; 2] = [ApiKey::GetTelemetrySubscriptions, ApiKey::PushTelemetry];
/// Node id sent by a client that has only a bootstrap address and does not know which broker it has reached.
const NO_NODE: i32 = -1;

pub(super) fn handle(context: &Context, input: Decoder) -> Reply {
    if !VERSIONS.contains(&context.api_version) {
        let response = ApiVersionsResponse {
            error_code: ErrorCode::UnsupportedVersion.code(),
            api_keys: vec![advertised(ApiKey::ApiVersions, VERSIONS)],
            ..ApiVersionsResponse::default()
        };
        return RequestContext { api_version: 0, ..context.request.clone() }.reply(&response);
    }
    match context.decode::<ApiVersionsRequest>(input) {
        Ok(request) => context.reply(&respond(context, &request)),
        Err(error) => Reply::Close(format!("ApiVersions request: {error}")),
    }
}

fn respond(context: &Context, request: &ApiVersionsRequest) -> ApiVersionsResponse {
    let image = context.node.image();
    let here = (&**image.cluster_id(), context.node.node_id.0);
    let is_node = *request.client_software_name == *NODE_SOFTWARE_NAME;
    if is_node {
        context.origin.client.get_or_init(|| None);
    }
    let is_checked = is_node || !context.on_controller;
    if let Err(error) = check(request, context.api_version, is_checked.then_some(here)) {
        return ApiVersionsResponse { error_code: error.code(), ..Default::default() };
    }
    if context.api_version >= SOFTWARE_NAMES_SINCE && !is_node {
        let (name, version) = (&request.client_software_name, &request.client_software_version);
        let software = &context.node.metrics.software;
        // A connection keeps the first name that it sends.
        context.origin.software.get_or_init(|| software.enter(&context.listener_name, name, version));
        context.origin.report_software();
    }
    let telemetry = &context.service.telemetry;
    let has_telemetry =
        telemetry.is_offered_to(&request.client_software_name, &request.client_software_version);
    let api_keys = context
        .service
        .iter()
        .filter(|api| api.is_served(context.on_controller))
        .filter_map(|api| Some((api.key.kafka()?, api.versions.clone())))
        .filter(|(key, _)| has_telemetry || !TELEMETRY.contains(key))
        .map(|(key, versions)| advertised(key, versions))
        .collect();
    let mut response = ApiVersionsResponse {
        api_keys,
        supported_features: supported(context.api_version, context.node.config.feature_levels()),
        finalized_features_epoch: image.offset().0,
        finalized_features: finalized(&image, context.node.controller.kraft_version()),
        ..ApiVersionsResponse::default()
    };
    if !context.on_controller {
        context
            .node
            .config
            .registry_listener()
            .map_or(Support::BrokersOnly, |_| Support::Clients)
            .announce(request, &mut response);
    }
    protocol::FeatureLevel::announce(request, &mut response);
    context.node.report_cut_off(&request.unknown_tags, &mut response.unknown_tags);
    response
}

/// Checks that the software name and version are valid, and that the client meant to reach this node.
///
/// `here` is this cluster's and node's id, or `None` to skip the second check.
fn check(request: &ApiVersionsRequest, api_version: i16, here: Option<(&str, i32)>) -> Result<(), ErrorCode> {
    let names = [&request.client_software_name, &request.client_software_version];
    if api_version >= SOFTWARE_NAMES_SINCE && !names.into_iter().all(|name| is_software_name(name)) {
        return Err(ErrorCode::InvalidRequest);
    }
    match (&request.cluster_id, request.node_id) {
        (None, NO_NODE) => Ok(()),
        (None, _) | (_, NO_NODE) => Err(ErrorCode::InvalidRequest),
        (Some(cluster_id), node_id) if here.is_some_and(|here| here != (&**cluster_id, node_id)) => {
            Err(ErrorCode::RebootstrapRequired)
        }
        _ => Ok(()),
    }
}

fn supported(api_version: i16, levels: FeatureLevels) -> Vec<SupportedFeatureKey> {
    let key = |feature: &Feature| SupportedFeatureKey {
        name: feature.name.into(),
        min_version: feature.min_level,
        max_version: feature.max_level(levels),
        unknown_tags: UnknownTags::default(),
    };
    FEATURES.iter().filter(|feature| api_version >= 4 || feature.min_level > 0).map(key).collect()
}

/// `kraft.version` is a level of the quorum, which the metadata does not contain.
fn finalized(image: &MetadataImage, kraft_version: i16) -> Vec<FinalizedFeatureKey> {
    let key = |(name, level): (&str, i16)| FinalizedFeatureKey {
        name: name.into(),
        max_version_level: level,
        min_version_level: level,
        unknown_tags: UnknownTags::default(),
    };
    image
        .features()
        .chain([(KRAFT_VERSION, kraft_version)].into_iter().filter(|(_, level)| *level > 0))
        .map(key)
        .collect()
}

fn advertised(api: ApiKey, versions: RangeInclusive<i16>) -> ApiVersion {
    let min_version = if api == ApiKey::Produce { PRODUCE_ADVERTISED_MIN } else { *versions.start() };
    ApiVersion {
        api_key: api.code(),
        min_version,
        max_version: *versions.end(),
        unknown_tags: UnknownTags::default(),
    }
}

/// `[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?`
fn is_software_name(name: &str) -> bool {
    let inside = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'.';
    let at_the_ends = [name.bytes().next(), name.bytes().last()];
    at_the_ends.into_iter().all(|end| end.is_some_and(|byte| byte.is_ascii_alphanumeric()))
        && name.bytes().all(inside)
}

#[cfg(test)]
mod tests {
    use model::ErrorCode;
    use protocol::messages::api_versions::ApiVersionsRequest;

    use super::{check, is_software_name};

    #[test]
    fn a_software_name_begins_and_ends_with_a_letter_or_digit() {
        let good = ["a", "apache-kafka-java", "4.3.1"];
        let bad = ["", "-a", "a-", "a b", "ü", "."];
        assert!(good.into_iter().all(is_software_name));
        assert!(!bad.into_iter().any(is_software_name));
    }

    #[test]
    fn client_expecting_another_broker_or_cluster_must_rebootstrap() {
        let meaning = |cluster_id: Option<&str>, node_id| ApiVersionsRequest {
            client_software_name: "a".into(),
            client_software_version: "1".into(),
            cluster_id: cluster_id.map(Into::into),
            node_id,
            ..ApiVersionsRequest::default()
        };
        let answer = |cluster_id, node_id| check(&meaning(cluster_id, node_id), 5, Some(("here", 1)));
        assert_eq!(answer(None, -1), Ok(()));
        assert_eq!(answer(Some("here"), 1), Ok(()));
        for (cluster_id, node_id) in [("here", 2), ("there", 1), ("", 1)] {
            assert_eq!(answer(Some(cluster_id), node_id), Err(ErrorCode::RebootstrapRequired));
        }
        for (cluster_id, node_id) in [(None, 1), (Some("here"), -1)] {
            assert_eq!(answer(cluster_id, node_id), Err(ErrorCode::InvalidRequest));
        }
        assert_eq!(check(&meaning(Some("there"), 7), 5, None), Ok(()), "a controller does not check");
    }
}
