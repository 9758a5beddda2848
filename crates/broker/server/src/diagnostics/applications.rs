//! The sections from which the doctor diagnoses applications. Each omits what the caller may not describe.

use diagnosis::clients::{Client, Resource};
use diagnosis::progress::Page;
use diagnosis::resources::Resources;
use groups::{Groups, PageRequest};
use model::{ApiError, ErrorCode};
use monitoring::Monitoring;
use node::Node;
use node::caller::CallerAccess;
use protocol::diagnostics::{DiagnosticsRequest, FirstTimestamp, OffsetRange};
use protocol::tags;
use security::acl::{CLUSTER_NAME, Operation, ResourceType};

fn is_visible(access: &CallerAccess<'_>, resource: Resource<&str>) -> bool {
    let resource = match resource {
        Resource::Cluster => (ResourceType::Cluster, CLUSTER_NAME),
        Resource::Topic(name) => (ResourceType::Topic, name),
        Resource::Group(name) => (ResourceType::Group, name),
        Resource::TransactionalId(name) => (ResourceType::TransactionalId, name),
    };
    access.allows_quietly(Operation::Describe, resource)
}

/// Returns the caller's own clients, and with Describe on the cluster those of all users.
pub(super) fn clients(node: &Node, request: &DiagnosticsRequest, access: &CallerAccess<'_>) -> Vec<Client> {
    let sees_all_users = is_visible(access, Resource::Cluster);
    let mut clients = node.metrics.clients.report();
    clients.retain_mut(|client| {
        if client.identity.user != access.user() {
            if !sees_all_users {
                return false;
            }
            client.topics.retain(|it| is_visible(access, Resource::Topic(&it.topic)));
            client.troubles.retain(|it| is_visible(access, it.resource.map(|name| name)));
            if !is_visible(access, Resource::TransactionalId(&client.transactional_id)) {
                client.transactional_id.clear();
            }
        }
        request.names.first().is_none_or(|topic| {
            client.topics.retain(|it| it.topic == **topic);
            client.troubles.retain(|it| it.resource.map(|name| name) == Resource::Topic(topic));
            !client.topics.is_empty() || !client.troubles.is_empty()
        })
    });
    clients
}

/// Returns a page of groups with about `entries_max` partitions, members and events.
pub(super) fn progress(
    groups: &Groups,
    request: &DiagnosticsRequest,
    access: &CallerAccess<'_>,
    entries_max: usize,
) -> Page {
    let names: Vec<&str> = request.names.iter().map(|name| name.as_str()).collect();
    let start = request.unknown_tags.read(tags::PAGE_START).unwrap_or(0);
    groups.progress(&PageRequest {
        names: &names,
        start: usize::try_from(start).unwrap_or(usize::MAX),
        entries_max,
        may_see: &|resource| is_visible(access, resource),
    })
}

pub(super) fn resources(monitoring: &Monitoring, access: &CallerAccess<'_>) -> Resources {
    if !is_visible(access, Resource::Cluster) {
        return Resources::default();
    }
    let mut resources = monitoring.resources();
    resources.throttled_topics.retain(|topic| is_visible(access, Resource::Topic(topic)));
    resources
}

/// Needs Read on each topic, like the fetch that it replaces.
pub(super) fn timestamps(
    node: &Node,
    request: &DiagnosticsRequest,
    access: &CallerAccess<'_>,
) -> Result<Vec<u8>, ApiError> {
    let ranges: Option<Vec<_>> = request.names.iter().map(|name| OffsetRange::parse(name)).collect();
    let invalid = || ApiError::new(ErrorCode::InvalidRequest, "names: expected TOPIC:PARTITION:START:END");
    let may_read = |topic: &str| access.allows_quietly(Operation::Read, (ResourceType::Topic, topic));
    let timestamps = groups::first_timestamps(node, &ranges.ok_or_else(invalid)?, &may_read);
    Ok(timestamps.into_iter().flat_map(FirstTimestamp::encode).collect())
}
