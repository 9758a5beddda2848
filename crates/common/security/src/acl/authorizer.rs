//! Authorization decisions, and the rule that led to each.

use std::collections::{BTreeSet, HashSet};
use std::sync::{Arc, LazyLock};

use super::{Acl, AclIndex, Operation, PatternType, Permission, ResourceType, WILDCARD};
use crate::Principal;

/// The cluster-wide authorization settings that apply in addition to the ACLs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Authorizer {
    super_users: HashSet<Principal>,
    /// The groups among `super_users`.
    super_groups: Vec<Principal>,
    allows_everyone_without_acl: bool,
}

/// `super.users` is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AuthorizerError {
    #[error("expected a string in format principalType:principalName but got {0}")]
    NoPrincipal(String),
    #[error("{0} is a role, but controllers apply this setting before they have loaded the roles")]
    Role(String),
    #[error("Group:* is not a wildcard")]
    Wildcard,
}

/// An access to authorize: a principal's operation on a resource.
#[derive(Clone, Copy, Debug)]
pub struct AccessRequest<'a> {
    pub principal: &'a Principal,
    /// The client's IP address, in Java's text format.
    pub host: &'a str,
    pub operation: Operation,
    pub resource_type: ResourceType,
    pub resource_name: &'a str,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    pub is_allowed: bool,
    pub rule: Rule,
}

/// The reason for an authorization decision.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Rule {
    /// The principal is listed in `super.users`.
    SuperUser,
    Acl(Arc<Acl>),
    /// The resource has ACLs, but none matches this access.
    NoneMatches,
    /// The resource has no ACL: `allow.everyone.if.no.acl.found` decides.
    NoAcl,
}

static WILDCARD_PRINCIPAL: LazyLock<Principal> = LazyLock::new(|| Principal::user(WILDCARD));

impl Authorizer {
    /// Creates an authorizer. `super_users` is a semicolon-separated list of principals, as in `super.users`.
    ///
    /// # Errors
    /// A principal lacks its type prefix, or is a role or `Group:*`.
    pub fn new(super_users: &str, allows_everyone_without_acl: bool) -> Result<Self, AuthorizerError> {
        let named = super_users.split(';').map(str::trim).filter(|name| !name.is_empty());
        let parsed = named.map(|name| match name.parse::<Principal>() {
            Err(_) => Err(AuthorizerError::NoPrincipal(name.to_owned())),
            Ok(role) if *role.kind == *Principal::ROLE => Err(AuthorizerError::Role(name.to_owned())),
            Ok(group) if group.is_false_wildcard() => Err(AuthorizerError::Wildcard),
            Ok(principal) => Ok(principal),
        });
        let super_users: HashSet<Principal> = parsed.collect::<Result<_, _>>()?;
        let mut super_groups: Vec<Principal> =
            super_users.iter().filter(|named| named.has_members()).cloned().collect();
        super_groups.sort_unstable();
        Ok(Self { super_users, super_groups, allows_everyone_without_acl })
    }

    #[must_use]
    pub fn is_super_user(&self, principal: &Principal) -> bool {
        self.super_users.contains(principal)
            || self.super_groups.iter().any(|group| principal.is_member_of(group))
    }

    /// Returns the super users in the format of `super.users`, sorted alphabetically.
    #[must_use]
    pub fn super_users(&self) -> String {
        let mut names: Vec<String> = self.super_users.iter().map(ToString::to_string).collect();
        names.sort_unstable();
        names.join(";")
    }

    /// Returns the value of `allow.everyone.if.no.acl.found`.
    #[must_use]
    pub fn allows_everyone_without_acl(&self) -> bool {
        self.allows_everyone_without_acl
    }

    #[must_use]
    pub fn authorize(&self, acls: &AclIndex, question: &AccessRequest<'_>) -> Decision {
        if self.is_super_user(question.principal) {
            return Decision { is_allowed: true, rule: Rule::SuperUser };
        }
        let mut allowing = None;
        let of = |principal| acls.of(principal, question.resource_type, question.resource_name);
        for acl in
            of(question.principal).chain(of(&WILDCARD_PRINCIPAL)).filter(|acl| question.matches_access(acl))
        {
            if acl.permission == Permission::Deny {
                return Decision { is_allowed: false, rule: Rule::Acl(Arc::clone(acl)) };
            }
            allowing = allowing.or(Some(acl));
        }
        for acl in
            acls.of_groups_and_roles(question.principal, question.resource_type, question.resource_name)
        {
            // Membership is the expensive part, and one ACL that allows is enough.
            let is_deny = acl.permission == Permission::Deny;
            if (is_deny || allowing.is_none())
                && question.matches_access(acl)
                && acls.roles.is_or_belongs_to(question.principal, &acl.principal)
            {
                if is_deny {
                    return Decision { is_allowed: false, rule: Rule::Acl(Arc::clone(acl)) };
                }
                allowing = Some(acl);
            }
        }
        if let Some(acl) = allowing {
            return Decision { is_allowed: true, rule: Rule::Acl(Arc::clone(acl)) };
        }
        if acls.has_any(question.resource_type, question.resource_name) {
            return Decision { is_allowed: false, rule: Rule::NoneMatches };
        }
        Decision { is_allowed: self.allows_everyone_without_acl, rule: Rule::NoAcl }
    }

    /// Returns whether the principal may perform the operation on at least one resource of the type
    /// (KIP-679). Permissions implied by another operation do not count.
    #[must_use]
    pub fn authorize_by_resource_type(
        &self,
        acls: &AclIndex,
        principal: &Principal,
        host: &str,
        (operation, resource_type): (Operation, ResourceType),
    ) -> bool {
        // Probing a name that is unlikely to have its own ACL covers super users, wildcard ACLs and the
        // default for resources without ACLs.
        let question = AccessRequest { principal, host, operation, resource_type, resource_name: "hardcode" };
        if self.authorize(acls, &question).is_allowed {
            return true;
        }
        let (mut allowed, mut denied) = (Names::default(), Names::default());
        let roles: BTreeSet<&Principal> = acls.roles.of(principal).collect();
        let principals = [principal, &WILDCARD_PRINCIPAL].into_iter().chain(&*principal.groups).chain(roles);
        for patterns in principals.filter_map(|principal| acls.patterns(principal, resource_type)) {
            let all = patterns.values().flat_map(|entries| &**entries);
            for acl in all.filter(|acl| acl.host.matches(host)) {
                if acl.operation != operation && acl.operation != Operation::All {
                    continue;
                }
                match acl.permission {
                    Permission::Deny => denied.add(acl),
                    Permission::Allow => allowed.add(acl),
                }
            }
        }
        if denied.literal.contains(WILDCARD) {
            return false;
        }
        if allowed.literal.contains(WILDCARD) {
            return true;
        }
        let is_free = |name: &&str| !denied.has_prefix_of(name);
        allowed.literal.iter().filter(|name| !denied.literal.contains(*name)).any(is_free)
            || allowed.prefixed.iter().any(is_free)
    }
}

impl AccessRequest<'_> {
    /// Returns whether the ACL matches this operation and host. The caller has already matched its resource
    /// and principal.
    fn matches_access(&self, acl: &Acl) -> bool {
        let is_about = match acl.permission {
            Permission::Allow => acl.operation.implies(self.operation),
            Permission::Deny => acl.operation == self.operation || acl.operation == Operation::All,
        };
        is_about && acl.host.matches(self.host)
    }
}

#[derive(Default)]
struct Names<'a> {
    literal: HashSet<&'a str>,
    prefixed: HashSet<&'a str>,
}

impl<'a> Names<'a> {
    fn add(&mut self, acl: &'a Acl) {
        let names = match acl.pattern_type {
            PatternType::Literal => &mut self.literal,
            PatternType::Prefixed => &mut self.prefixed,
        };
        names.insert(&acl.resource_name);
    }

    fn has_prefix_of(&self, name: &str) -> bool {
        let mut ends = name.char_indices().map(|(start, char)| start + char.len_utf8());
        !self.prefixed.is_empty() && ends.any(|end| self.prefixed.contains(&name[..end]))
    }
}

#[cfg(test)]
mod tests;
