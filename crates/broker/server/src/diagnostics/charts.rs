//! The sections from which the console draws its charts.

use std::collections::HashSet;

use chart_history::LagCurve;
use groups::Groups;
use model::{ApiError, ErrorCode};
use monitoring::Monitoring;
use node::Node;
use node::caller::CallerAccess;
use node::context::denial;
use protocol::diagnostics::DiagnosticsRequest;
use security::acl::{CLUSTER_NAME, Operation, ResourceType};
use serde::Serialize;

/// Returns the history of the broker, or of the one topic that the request names.
pub(super) fn traffic(
    node: &Node,
    monitoring: &Monitoring,
    request: &DiagnosticsRequest,
    access: &CallerAccess<'_>,
) -> Result<Vec<u8>, ApiError> {
    let (resource_type, name) = match &*request.names {
        [] => (ResourceType::Cluster, CLUSTER_NAME),
        [topic] => (ResourceType::Topic, topic.as_str()),
        names => {
            let message = format!("names: the history section takes at most one topic, not {}", names.len());
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        }
    };
    if !access.allows(Operation::Describe, (resource_type, name)) {
        return Err(denial(resource_type));
    }
    let topic = match resource_type {
        ResourceType::Topic => Some(node.image().topic(name).ok_or(ErrorCode::UnknownTopicOrPartition)?.id),
        _ => None,
    };
    json(&monitoring.history.report(topic, request.range_ms))
}

/// Returns the lag curves of the named groups, or downsampled ones of all groups. Omits those that the caller may not see.
pub(super) fn lag(
    groups: &Groups,
    request: &DiagnosticsRequest,
    access: &CallerAccess<'_>,
) -> Result<Vec<u8>, ApiError> {
    let names: HashSet<&str> = request.names.iter().map(|name| name.as_str()).collect();
    let is_visible =
        |resource_type, name: &str| access.allows_quietly(Operation::Describe, (resource_type, name));
    let mut report = groups.lag_history.report(
        &|group| (names.is_empty() || names.contains(group)) && is_visible(ResourceType::Group, group),
        &|topic| is_visible(ResourceType::Topic, topic),
    );
    if names.is_empty() {
        report.curves.values_mut().for_each(LagCurve::downsample);
    }
    json(&report)
}

pub(super) fn json(report: &impl Serialize) -> Result<Vec<u8>, ApiError> {
    serde_json::to_vec(report).map_err(|error| {
        ApiError::new(ErrorCode::UnknownServerError, format!("failed to encode the section: {error}"))
    })
}
