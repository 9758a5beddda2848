//! One tenant, and the names that belong to it.

use std::collections::{BTreeMap, BTreeSet};

use security::Principal;
use security::acl::{Acl, AclIndex, HostPattern, Operation, PatternType, Permission, ResourceType, WILDCARD};
use serde::{Deserialize, Serialize};

/// The built-in tenant, which has rules but no prefix and no owners.
pub const DEFAULT_TENANT: &str = "default";
/// A tenant's dead-letter topics start with this, followed by its prefix.
pub const DEAD_LETTER_PREFIX: &str = "dlq.";
const NAME_BYTES_MAX: usize = 100;
const PRINCIPAL_BYTES_MAX: usize = 512;

/// A tenant as it is stored and transmitted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Tenant {
    pub name: String,
    /// The start of the names of its topics, groups and transactional ids.
    pub prefix: String,
    /// Principals, such as `Role:payments`. One that lacks any of its [ACLs](Self::acls_of) is no owner, although the stored tenant can
    /// list it: format 5 left it there, and a mirror copies the tenant and the ACLs separately.
    pub owners: BTreeSet<String>,
    pub contact: String,
    /// The text of each [`Rule`](crate::Rule), without units.
    pub rules: BTreeMap<String, String>,
}

impl Tenant {
    /// Returns whether every name that starts with `name` belongs to this tenant.
    #[must_use]
    pub fn contains(&self, resource_type: ResourceType, name: &str) -> bool {
        let name = match resource_type {
            ResourceType::Topic => without_dead_letter_prefix(name),
            ResourceType::Group | ResourceType::TransactionalId => name,
            _ => return false,
        };
        !self.prefix.is_empty() && name.starts_with(&self.prefix)
    }

    /// Returns the start of the names of its dead-letter topics.
    #[must_use]
    pub fn dead_letter_prefix(&self) -> String {
        [DEAD_LETTER_PREFIX, &self.prefix].concat()
    }

    /// Returns the ACLs that give the owners every permission inside the prefix.
    #[must_use]
    pub fn owner_acls(&self) -> Vec<Acl> {
        self.owners
            .iter()
            .filter_map(|owner| owner.parse().ok())
            .flat_map(|owner| self.acls_of(&owner))
            .collect()
    }

    /// Returns the ACLs that one owner has.
    #[must_use]
    pub fn acls_of(&self, owner: &Principal) -> [Acl; 4] {
        let dead_letters = self.dead_letter_prefix();
        let patterns = [
            (ResourceType::Topic, &self.prefix),
            (ResourceType::Topic, &dead_letters),
            (ResourceType::Group, &self.prefix),
            (ResourceType::TransactionalId, &self.prefix),
        ];
        patterns.map(|(resource_type, prefix)| Acl {
            resource_type,
            resource_name: prefix.as_str().into(),
            pattern_type: PatternType::Prefixed,
            principal: owner.clone(),
            host: HostPattern::any(),
            operation: Operation::All,
            permission: Permission::Allow,
        })
    }

    /// Returns the tenant with only those owners that have all of their ACLs.
    #[must_use]
    pub fn without_revoked_owners(&self, acls: &AclIndex) -> Self {
        let mut tenant = self.clone();
        tenant.owners.retain(|owner| owner.parse().is_ok_and(|owner| self.has_owner_acls(acls, &owner)));
        tenant
    }

    pub(crate) fn has_owner_acls(&self, acls: &AclIndex, owner: &Principal) -> bool {
        self.acls_of(owner).iter().all(|acl| acls.contains(acl))
    }
}

pub(crate) fn without_dead_letter_prefix(topic: &str) -> &str {
    topic.strip_prefix(DEAD_LETTER_PREFIX).unwrap_or(topic)
}

/// Checks a prefix, or the name of a role or tenant. `what` names it in the error.
///
/// # Errors
/// It is empty or too long, or has characters that a topic's name cannot have.
pub fn check_name(what: &str, name: &str) -> Result<(), String> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    if (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(is_allowed) {
        return Ok(());
    }
    let shown = &name[..name.floor_char_boundary(2 * NAME_BYTES_MAX)];
    Err(format!(
        "invalid {what} {shown:?}: use 1 to {NAME_BYTES_MAX} letters, digits, dots, underscores and hyphens"
    ))
}

/// Parses a member of a role, or an owner of a tenant. `kinds` are the principal types that it may have.
///
/// # Errors
/// It is not one principal of such a type.
pub fn parse_member(text: &str, kinds: &[&str]) -> Result<Principal, String> {
    let is_valid = |principal: &Principal| {
        kinds.contains(&&*principal.kind)
            && !matches!(&*principal.name, "" | WILDCARD)
            && text.len() <= PRINCIPAL_BYTES_MAX
    };
    text.parse().ok().filter(is_valid).ok_or_else(|| {
        let forms: Vec<String> = kinds.iter().map(|kind| format!("{kind}:NAME")).collect();
        let shown = &text[..text.floor_char_boundary(PRINCIPAL_BYTES_MAX)];
        format!("invalid principal {shown:?}: expected {}, without a wildcard, of at most {PRINCIPAL_BYTES_MAX} bytes", forms.join(" or "))
    })
}
