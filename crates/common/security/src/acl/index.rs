//! All ACLs of a cluster, indexed so that an authorization check examines only those that can affect it.
//!
//! ```text
//! resource type ─▶ principal ─▶ name pattern ─▶ operations, hosts, allow or deny
//!           ├────▶ name pattern ─▶ group or role ─▶ the same, for a client with many groups
//!           └────▶ name pattern ─▶ number of ACLs, over all principals
//! ```
//!
//! The index is a persistent data structure, so cloning it is cheap. The metadata image holds one.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::Uuid;
use rpds::{HashTrieMapSync, RedBlackTreeMapSync};

use super::patterns::Patterns;
use super::{Acl, AclFilter, Permission, ResourceType, Roles};
use crate::Principal;

/// The ACLs of one principal and one pattern, usually only a few.
type Entries = Arc<Vec<Arc<Acl>>>;

#[derive(Clone, Debug, Default)]
pub struct AclIndex {
    by_id: RedBlackTreeMapSync<Uuid, Arc<Acl>>,
    /// Number of ids under which each ACL is stored.
    copies: HashTrieMapSync<Arc<Acl>, usize>,
    by_type: [OfType; ResourceType::ALL.len()],
    /// The members of the roles that ACLs can name.
    pub roles: Roles,
}

#[derive(Clone, Debug, Default)]
struct OfType {
    by_principal: HashTrieMapSync<Principal, Patterns<Entries>>,
    /// Only the ACLs of groups and roles.
    by_pattern: Patterns<RedBlackTreeMapSync<Principal, Entries>>,
    counts: Patterns<usize>,
}

/// Ignores the fields that are derived from `by_id`.
impl PartialEq for AclIndex {
    fn eq(&self, other: &Self) -> bool {
        self.by_id == other.by_id && self.roles == other.roles
    }
}

impl OfType {
    /// Removes and returns a principal's ACLs. Changing them while the map still refers to them would copy them each time.
    fn take_patterns(&mut self, principal: &Principal) -> Patterns<Entries> {
        let patterns = self.by_principal.get(principal).cloned().unwrap_or_default();
        self.by_principal.remove_mut(principal);
        patterns
    }

    /// Adds an ACL of a group or role to `by_pattern`, or removes it.
    fn index_by_pattern(&mut self, acl: &Arc<Acl>, is_added: bool) {
        if !acl.principal.has_members() {
            return;
        }
        self.by_pattern.change(acl.pattern_type, &acl.resource_name, |by_principal| {
            let mut entries = by_principal.get(&acl.principal).cloned().unwrap_or_default();
            by_principal.remove_mut(&acl.principal);
            if is_added {
                Arc::make_mut(&mut entries).push(Arc::clone(acl));
            } else {
                Arc::make_mut(&mut entries).retain(|entry| !Arc::ptr_eq(entry, acl));
            }
            if !entries.is_empty() {
                by_principal.insert_mut(acl.principal.clone(), entries);
            }
            !by_principal.is_empty()
        });
    }
}

impl AclIndex {
    /// Adds an ACL, replacing any ACL with the same id.
    pub fn insert(&mut self, id: Uuid, acl: Acl) {
        self.remove(id);
        let acl = Arc::new(acl);
        let of_type = &mut self.by_type[type_index(acl.resource_type)];
        let mut patterns = of_type.take_patterns(&acl.principal);
        patterns.change(acl.pattern_type, &acl.resource_name, |entries| {
            Arc::make_mut(entries).push(Arc::clone(&acl));
            true
        });
        of_type.by_principal.insert_mut(acl.principal.clone(), patterns);
        of_type.index_by_pattern(&acl, true);
        of_type.counts.change(acl.pattern_type, &acl.resource_name, |count| {
            *count += 1;
            true
        });
        self.copies.insert_mut(Arc::clone(&acl), self.copies.get(&acl).map_or(1, |copies| copies + 1));
        self.by_id.insert_mut(id, acl);
    }

    /// Removes the ACL with this id and returns whether it existed.
    pub fn remove(&mut self, id: Uuid) -> bool {
        let Some(acl) = self.by_id.get(&id).cloned() else { return false };
        self.by_id.remove_mut(&id);
        match self.copies.get(&acl).copied() {
            Some(copies) if copies > 1 => self.copies.insert_mut(Arc::clone(&acl), copies - 1),
            _ => drop(self.copies.remove_mut(&acl)),
        }
        let of_type = &mut self.by_type[type_index(acl.resource_type)];
        let mut patterns = of_type.take_patterns(&acl.principal);
        patterns.change(acl.pattern_type, &acl.resource_name, |entries| {
            Arc::make_mut(entries).retain(|entry| !Arc::ptr_eq(entry, &acl));
            !entries.is_empty()
        });
        if !patterns.is_empty() {
            of_type.by_principal.insert_mut(acl.principal.clone(), patterns);
        }
        of_type.index_by_pattern(&acl, false);
        of_type.counts.change(acl.pattern_type, &acl.resource_name, |count| {
            *count -= 1;
            *count > 0
        });
        true
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.by_id.size()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    #[must_use]
    pub fn get(&self, id: Uuid) -> Option<&Arc<Acl>> {
        self.by_id.get(&id)
    }

    /// Returns whether an equal ACL exists under any id.
    #[must_use]
    pub fn contains(&self, acl: &Acl) -> bool {
        self.copies.contains_key(acl)
    }

    /// Iterates over all ACLs in id order.
    pub fn iter(&self) -> impl Iterator<Item = (Uuid, &Arc<Acl>)> {
        self.by_id.iter().map(|(id, acl)| (*id, acl))
    }

    /// Iterates over the ACLs that match `filter`.
    pub fn matching(&self, filter: &AclFilter) -> impl Iterator<Item = (Uuid, &Arc<Acl>)> {
        self.iter().filter(|(_, acl)| filter.matches(acl))
    }

    /// Iterates over one principal's ACLs that apply to a resource.
    pub(super) fn of<'a>(
        &'a self,
        principal: &Principal,
        resource_type: ResourceType,
        name: &'a str,
    ) -> impl Iterator<Item = &'a Arc<Acl>> {
        let patterns = self.patterns(principal, resource_type);
        patterns.into_iter().flat_map(move |patterns| patterns.of(name)).flat_map(|entries| entries.iter())
    }

    /// Returns ACLs of groups and roles that apply to a resource: those of the client's groups and roles, and possibly others.
    pub(super) fn of_groups_and_roles(
        &self,
        client: &Principal,
        resource_type: ResourceType,
        name: &str,
    ) -> Vec<&Arc<Acl>> {
        let mut found = Vec::new();
        if client.groups.is_empty() && self.roles.count() == 0 {
            return found;
        }
        for by_principal in self.by_type[type_index(resource_type)].by_pattern.of(name) {
            // Usually a pattern has a few principals, and a client may have hundreds of groups. Iterate over the smaller side.
            if by_principal.size() <= client.groups.len() {
                found.extend(by_principal.values().flat_map(|entries| &**entries));
            } else {
                let memberships = client.groups.iter().chain(self.roles.of(client));
                found.extend(
                    memberships.filter_map(|named| by_principal.get(named)).flat_map(|entries| &**entries),
                );
            }
        }
        found
    }

    /// Returns an ACL that denies something to the client only because of one of its groups.
    #[must_use]
    pub fn deny_through_group(&self, client: &Principal) -> Option<&Arc<Acl>> {
        let without_groups = Principal { groups: Arc::default(), ..client.clone() };
        self.by_id.values().find(|acl| {
            acl.permission == Permission::Deny
                && self.roles.is_or_belongs_to(client, &acl.principal)
                && !self.roles.is_or_belongs_to(&without_groups, &acl.principal)
        })
    }

    /// Returns the principals that ACLs name.
    #[must_use]
    pub fn principals(&self) -> BTreeSet<&Principal> {
        self.by_type.iter().flat_map(|of_type| of_type.by_principal.keys()).collect()
    }

    /// Returns whether any ACL, for any principal, applies to the resource.
    #[must_use]
    pub fn has_any(&self, resource_type: ResourceType, name: &str) -> bool {
        self.by_type[type_index(resource_type)].counts.of(name).next().is_some()
    }

    pub(super) fn patterns(
        &self,
        principal: &Principal,
        resource_type: ResourceType,
    ) -> Option<&Patterns<Entries>> {
        self.by_type[type_index(resource_type)].by_principal.get(principal)
    }
}

/// Returns the type's index in `by_type`. This relies on the type codes being contiguous.
fn type_index(resource_type: ResourceType) -> usize {
    resource_type as usize - ResourceType::Topic as usize
}
