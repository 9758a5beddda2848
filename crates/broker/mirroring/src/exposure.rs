//! Refuses changes that would let this cluster's anonymous clients bypass the authentication of a mirror's source.

use client::admin::mirrors::{Action, Connection};
use model::{ApiError, ErrorCode};
use node::Node;
use security::Principal;
use security::acl::{AccessRequest, Operation, ResourceType, WILDCARD};
use storage::fs::serving::run_blocking;

/// Checks an action on a mirror. `stored` is the mirror's connection, if it exists.
pub(crate) fn check(node: &Node, action: &Action, stored: Option<&Connection>) -> Result<(), ApiError> {
    match (action, stored) {
        (Action::Create { connection, .. }, _) => check_copy(node, connection),
        // Replacing credentials exposes nothing new.
        (Action::Set { connection: Some(new), .. }, Some(old)) if !old.has_credentials() => {
            check_copy(node, new)
        }
        (Action::Forward { is_on: true }, Some(source))
            if source.has_credentials() && is_open(node, Operation::Write) =>
        {
            Err(refusal("write to the source as the mirror's user", node))
        }
        _ => Ok(()),
    }
}

/// Checks that this cluster may hold a copy of `source`.
pub(crate) fn check_copy(node: &Node, source: &Connection) -> Result<(), ApiError> {
    if source.has_credentials() && is_open(node, Operation::Read) {
        return Err(refusal("read the mirrored records", node));
    }
    Ok(())
}

/// Returns whether a client without credentials may use a topic that has no ACL of its own.
fn is_open(node: &Node, operation: Operation) -> bool {
    let request = AccessRequest {
        principal: &Principal::anonymous(),
        host: "0.0.0.0",
        operation,
        resource_type: ResourceType::Topic,
        resource_name: WILDCARD,
    };
    run_blocking(|| node.live.listeners_config().admits_anonymous_clients())
        && node.authorization.as_ref().is_none_or(|it| it.allows(node.image().acls(), &request))
}

fn refusal(consequence: &str, node: &Node) -> ApiError {
    let message = format!(
        "The source needs credentials, but any client of cluster {} could {consequence} without them. Require authentication on \
         that cluster's listeners, or pass --yes to accept this.",
        node.image().cluster_id()
    );
    ApiError::new(ErrorCode::SecurityDisabled, message)
}
