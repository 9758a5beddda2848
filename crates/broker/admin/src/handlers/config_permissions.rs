//! Authorizes access to configurations. Topics and groups have their own ACLs; all other resources use the
//! cluster's.

use config::keys::topic::OTTLA_TABLE_MODE;
use config::table;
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

/// A table exports its topic's records, so enabling one takes permission to read them. `settings` are the names and values to be set.
pub(super) fn check_export<'a>(
    context: &RequestContext,
    topic: &str,
    mut settings: impl Iterator<Item = (&'a str, Option<&'a str>)>,
) -> Result<(), ApiError> {
    let enables =
        settings.any(|(name, value)| name == OTTLA_TABLE_MODE.name() && value.is_some_and(table::is_on));
    if !enables || context.may_also(Operation::Read, ResourceType::Topic, topic) {
        return Ok(());
    }
    let message = format!("Enabling a table exports the records of {topic}, and needs Read on that topic.");
    Err(ApiError::new(ErrorCode::TopicAuthorizationFailed, message))
}
