//! The checks that all changes to a registry share. A registry has no request that only validates a change.

use client::SchemaRegistry;
use plans::{Operation, Permission};

use crate::common::Session;
use crate::ui::{Failure, escape, print_stderr};

/// Returns the failure that a registry gives for a change that the mode or the content of a subject does not allow.
pub(super) fn not_permitted(message: String) -> Failure {
    Failure::new("OPERATION_NOT_PERMITTED", message).with_hint("ottla schema mode SUBJECT shows the mode")
}

/// Returns the topic whose ACLs apply to a scope in the built-in registry, or `None` for a context, which has those of the cluster.
pub(super) fn topic_of(scope: Option<&str>) -> Option<&str> {
    let scope = scope?;
    let name = match scope.strip_prefix(":.") {
        Some(qualified) => qualified.split_once(':')?.1,
        None => scope,
    };
    let topic = name.strip_suffix("-value").or_else(|| name.strip_suffix("-key"));
    Some(topic.filter(|topic| !topic.is_empty()).unwrap_or(name)).filter(|topic| !topic.is_empty())
}

/// Fails if the brokers report that the user lacks `operation` on the scope. Other registries report no permissions.
pub(super) async fn require(
    session: &Session,
    registry: &SchemaRegistry,
    operation: Operation,
    scope: Option<&str>,
) -> Result<(), Failure> {
    let permission =
        topic_of(scope).map_or(Permission::Cluster(operation), |topic| Permission::Topic(operation, topic));
    let refusal = if registry.is_built_in() { permission.refusal(&session.cluster).await } else { None };
    refusal.map_or(Ok(()), |refusal| {
        Err(Failure::new("REGISTRY_AUTHORIZATION_FAILED", format!("access is denied: {}", refusal.message)))
    })
}

/// Like [`require`], and also fails if the scope is read-only. Returns its mode, unless the user may not read that.
pub(super) async fn require_writable(
    session: &Session,
    registry: &SchemaRegistry,
    operation: Operation,
    scope: Option<&str>,
) -> Result<Option<String>, Failure> {
    require(session, registry, operation, scope).await?;
    // Asking without the permission would add a denial to the audit log.
    let mode = match require(session, registry, Operation::DescribeConfigs, scope).await {
        Ok(()) => registry.effective_mode(scope).await.map_err(Failure::from),
        Err(failure) => Err(failure),
    };
    match mode {
        Ok(mode) if mode.starts_with("READONLY") => {
            let scope = scope.unwrap_or("the registry");
            Err(not_permitted(format!(
                "{scope} is in read-only mode ({mode}): set the mode to READWRITE first"
            )))
        }
        Err(failure) if failure.code == "NO_REGISTRY" || failure.code == "UNREACHABLE" => Err(failure),
        Err(failure) if session.common.dry_run => {
            print_stderr(&format!("warning: failed to check the mode: {}", escape(&failure.message)));
            Ok(None)
        }
        mode => Ok(mode.ok()),
    }
}

#[test]
fn a_subject_has_the_permissions_of_its_topic() {
    for (scope, topic) in [
        ("a-value", Some("a")),
        (":.prod:a-key", Some("a")),
        ("-key", Some("-key")),
        (":.prod:", None),
        (":.prod", None),
    ] {
        assert_eq!(topic_of(Some(scope)), topic, "{scope}");
    }
}
