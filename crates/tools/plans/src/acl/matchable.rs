//! Refuses ACLs that can match no client or resource. Brokers accept them, so that such a deny silently denies nothing.

use std::net::IpAddr;

use security::Principal;
use security::acl::{Acl, CLUSTER_NAME, HostPattern, Operation, PatternType, ResourceType, WILDCARD};

const TYPES: [&str; 3] = [Principal::USER, Principal::GROUP, Principal::ROLE];

/// # Errors
/// Returns why the ACL matches nothing, and the fix.
pub fn check(acl: &Acl) -> Result<(), String> {
    check_principal(&acl.principal)?;
    check_host(acl.host.as_str())?;
    check_resource(acl)?;
    if applies_to(acl.operation, acl.resource_type) {
        return Ok(());
    }
    let known: Vec<&str> = acl.resource_type.operations().iter().copied().map(Operation::title).collect();
    Err(format!(
        "no request needs {} on a resource of type {}; expected All, {}",
        acl.operation.title(),
        acl.resource_type.title(),
        known.join(", ")
    ))
}

/// Returns whether resources of a type have this operation.
#[must_use]
pub fn applies_to(operation: Operation, resource_type: ResourceType) -> bool {
    operation == Operation::All || resource_type.operations().contains(&operation)
}

/// Checks the name of a user, group, role or client. Returns why nobody has it.
pub(crate) fn check_name(name: &str) -> Result<(), &'static str> {
    let has_type = |part: &str| TYPES.iter().any(|kind| part.trim().starts_with(&format!("{kind}:")));
    if name.is_empty() {
        Err("the name is empty")
    } else if name.trim() != name {
        Err("the name starts or ends with white space")
    } else if name.contains('*') && !name.contains('=') {
        // A certificate's subject can be `CN=*.example.com`.
        Err("* is no wildcard in a name")
    } else if name.split([',', ';']).any(has_type) {
        Err("the name itself contains a type, such as User:")
    } else {
        Ok(())
    }
}

fn check_principal(principal: &Principal) -> Result<(), String> {
    let refuse =
        |reason: &str| Err(format!("the principal {:?} matches nobody: {reason}", principal.to_string()));
    if !TYPES.contains(&&*principal.kind) {
        return refuse("its type must be User, Group or Role, in this case");
    }
    match check_name(&principal.name) {
        Ok(()) => Ok(()),
        Err(_) if *principal == Principal::user(WILDCARD) => Ok(()),
        Err(reason) if principal.name.contains('*') => refuse(&format!("{reason}; only User:* is one")),
        Err(reason) => refuse(reason),
    }
}

fn check_host(host: &str) -> Result<(), String> {
    let address = host.split_once('%').map_or(host, |(address, _zone)| address);
    let is_address = address.parse::<IpAddr>().is_ok_and(|address| !address.is_unspecified());
    let is_range = host.contains('/') && HostPattern::check(host).is_ok();
    if host == WILDCARD || is_address || is_range {
        return Ok(());
    }
    Err(format!(
        "the host {host:?} matches nobody: expected a client's IP address, a range such as 10.0.0.0/8, or *"
    ))
}

fn check_resource(acl: &Acl) -> Result<(), String> {
    let name = &*acl.resource_name;
    let is_prefix = acl.pattern_type == PatternType::Prefixed;
    let is_of_topics = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    let reason = match acl.resource_type {
        _ if name == WILDCARD && !is_prefix => return Ok(()),
        _ if name.is_empty() => "it is empty",
        _ if name.trim() != name => "it starts or ends with white space",
        ResourceType::Cluster if name == CLUSTER_NAME || (is_prefix && CLUSTER_NAME.starts_with(name)) => {
            return Ok(());
        }
        ResourceType::Cluster => "the cluster's name is kafka-cluster",
        ResourceType::User if name.starts_with("User:") || (is_prefix && "User:".starts_with(name)) => {
            return Ok(());
        }
        ResourceType::User => "expected a principal, such as User:alice",
        _ if name.contains('*') => {
            "* is a wildcard only as the whole name; an ACL can also match a prefix, but no suffix"
        }
        ResourceType::Topic if !name.chars().all(is_of_topics) => {
            "topic names have only ASCII letters, digits, '.', '_' and '-'"
        }
        _ => return Ok(()),
    };
    Err(format!("the {} {name:?} matches no resource: {reason}", if is_prefix { "prefix" } else { "name" }))
}

#[cfg(test)]
pub(super) mod tests {
    use security::acl::Permission;

    use super::*;

    /// Parses `allow|PRINCIPAL|OPERATION|TYPE|NAME|HOST`. A name that ends with `…` is a prefix.
    pub(in crate::acl) fn acl(text: &str) -> Acl {
        let [permission, principal, operation, kind, name, host] = text.split('|').collect::<Vec<_>>()[..]
        else {
            panic!("{text}")
        };
        Acl {
            resource_type: ResourceType::from_name(kind).unwrap(),
            resource_name: name.trim_end_matches('…').into(),
            pattern_type: if name.ends_with('…') { PatternType::Prefixed } else { PatternType::Literal },
            principal: principal.parse().unwrap(),
            host: HostPattern::new(host),
            operation: Operation::from_name(operation).unwrap(),
            permission: Permission::from_name(permission).unwrap(),
        }
    }

    #[test]
    fn only_acls_that_can_match_are_accepted() {
        for good in [
            "User:*|All|topic|*|*",
            "User:CN=*.example.com,O=a b|Read|topic|orders.…|::1",
            "Group:sso:/a b|Read|group|a b|10.0.0.0/8",
            "Role:r|CreateTokens|user|User:…|10.0.0.9",
        ] {
            assert_eq!(check(&acl(&format!("deny|{good}"))), Ok(()));
        }
        for (bad, reason) in [
            ("User:a|Read|topic|*-prod|*", "no suffix"),
            ("User:a|Read|topic|*…|*", "the prefix \"*\""),
            ("User:a|Read|group|orders*|*", "whole name"),
            ("User:a|Read|group|orders |*", "white space"),
            ("User:a|Read|topic|a,b|*", "topic names"),
            ("User:a|CreateTokens|user|alice|*", "User:alice"),
            ("User:a|Write|group|g|*", "no request needs Write"),
            ("User:b*|Read|topic|t|*", "only User:*"),
            ("Group:*|Read|topic|t|*", "only User:*"),
            ("user:bob|Read|topic|t|*", "its type"),
            ("User:bob |Read|topic|t|*", "white space"),
            ("User:|Read|topic|t|*", "empty"),
            ("User:a,User:b|Read|topic|t|*", "contains a type"),
            ("User:a|Read|topic|t|localhost", "IP address"),
            ("User:a|Read|topic|t|10.0.0.*", "IP address"),
            ("User:a|Read|topic|t|0.0.0.0", "IP address"),
            ("User:a|Read|topic|t|10.0.0.0/33", "IP address"),
        ] {
            let refusal = check(&acl(&format!("deny|{bad}"))).unwrap_err();
            assert!(refusal.contains(reason), "{bad}: {refusal}");
        }
    }
}
