//! Authorizes access to configurations. Topics and groups have their own ACLs; all other resources use the
//! cluster's.

use metadata::ConfigResourceKind;
use model::{ApiError, ErrorCode};
use node::context::{RequestContext, denial};
use security::acl::{CLUSTER_NAME, Operation, ResourceType};

/// # Errors
/// The client may not perform this API's operation on the configuration.
pub(super) fn check(context: &RequestContext, kind: i8, name: &str) -> Result<(), ApiError> {
    let (resource_type, name) = match ConfigResourceKind::from_id(kind) {
        Some(ConfigResourceKind::Topic) => (ResourceType::Topic, name),
        Some(ConfigResourceKind::Group) => (ResourceType::Group, name),
        _ => (ResourceType::Cluster, CLUSTER_NAME),
    };
    if context.may(resource_type, name) { Ok(()) } else { Err(denial(resource_type)) }
}

/// Like [`check`], for changes. Changing a controller's loggers requires ClusterAction, which brokers have.
pub(super) fn check_change(context: &RequestContext, kind: i8, name: &str) -> Result<(), ApiError> {
    let is_logger = kind == ConfigResourceKind::BrokerLogger.id();
    if !is_logger && kind != ConfigResourceKind::Broker.id() {
        return check(context, kind, name);
    }
    let operation =
        if is_logger && context.on_controller { Operation::ClusterAction } else { Operation::AlterConfigs };
    let is_allowed = context.may_also(operation, ResourceType::Cluster, CLUSTER_NAME);
    // No message, as in Kafka.
    if is_allowed { Ok(()) } else { Err(ErrorCode::ClusterAuthorizationFailed.into()) }
}
