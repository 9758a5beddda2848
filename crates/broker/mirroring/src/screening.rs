//! Chooses the source's ACLs, role members and tenants that can be copied without widening access. Pure.
//!
//! A rule that is copied as it is can mean more here than it did in the source:
//!
//! | here | a plain copy would | so the mirror |
//! |---|---|---|
//! | only some topics are mirrored | open this cluster's own topics | narrows patterns, and copies tenants without owners |
//! | a role of the same name has other ACLs | give those to the source's members | adds no member, and copies the role's denies for each |
//! | a role of the same name has other members | give them the source's ACLs | adds no ACL that allows |
//! | tokens have no groups | lose the denies for groups | leaves out the ACLs that those denies limit |

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use security::acl::{Operation, Permission};
use tenancy::Tenant;

use crate::objects::{Content, Local, Object, Objects, Relation, of_tenant};
use crate::omissions::{Omission, Omissions};
use crate::ownership::{NARROWED_MAX, Ownership, topic_pattern, with_prefix};

const GROUP: &str = "Group:";
const ROLE: &str = "Role:";
/// Matches no client, because a role with this name cannot get members.
const NOBODY: &str = "Role:(not-copied)";

pub(crate) struct Screening<'a> {
    pub(crate) ownership: Ownership<'a>,
    /// The names of the mirrored topics.
    pub(crate) topics: BTreeSet<&'a str>,
    /// Clients may have groups in the source, and have none here.
    pub(crate) loses_groups: bool,
    /// This cluster's `allow.everyone.if.no.acl.found`.
    pub(crate) allows_everyone: bool,
}

impl Screening<'_> {
    /// Returns the objects that this cluster should have, and what they leave out of `source`.
    ///
    /// # Errors
    /// That takes too many ACLs.
    pub(crate) fn screen(&self, source: Objects) -> Result<(Objects, Omissions), String> {
        let (local, mut omissions) = (self.ownership.local(), Omissions::default());
        let partial_tenants = self.partly_selected(&source, &mut omissions);
        let mut objects = self.ownership.narrow_to(&self.topics, source)?;
        let mut withheld = self.role_conflicts(&local, &objects);
        if self.loses_groups {
            withheld.extend(under_group_denies(&objects).map(|it| (it.clone(), Omission::AclUnderGroupDeny)));
            for group in objects.keys().filter_map(group_of) {
                omissions.add(Omission::GroupPermissions, group.to_owned());
            }
        }
        // The mirror does not write the other objects anyway, and their marks must stay.
        withheld.retain(|object, _| {
            let mark = local.next_mark(object, Some(&Content::Acl));
            self.ownership.follows(object) && mark.is_some_and(|it| it.relation == Relation::Copy)
        });
        objects.extend(member_denies(&objects, &withheld)?);
        for (object, omission) in withheld {
            objects.remove(&object);
            if let Object::RoleMember { role, member } = &object {
                omissions.add(omission, format!("{member} in role {role}"));
            } else if let Object::Acl { principal, name, .. } = &object {
                omissions.add(omission, format!("{principal} on {name}"));
                // A resource without any ACL would be open to everyone.
                objects.extend(self.allows_everyone.then(|| for_principal(&object, NOBODY)));
            }
        }
        objects.extend(partial_tenants);
        Ok((objects, omissions))
    }

    /// Notes the patterns and tenants whose prefix the mirror does not select as a whole. Returns those of the tenants that have a mirrored
    /// topic, so that their rules still protect it. Each keeps the owners that it has here, which are none at first.
    fn partly_selected(&self, source: &Objects, omissions: &mut Omissions) -> Objects {
        let is_partial = |prefix: &str| !self.ownership.settings.selects_all_topics(prefix);
        let has_topic = |prefix: &str| with_prefix(&self.topics, prefix).next().is_some();
        let (image, mut tenants) = (self.ownership.image, Vec::new());
        for (object, content) in source.iter().filter(|(object, _)| self.ownership.follows(object)) {
            if let Some((prefix, true)) = topic_pattern(object)
                && object.principal(Permission::Allow).is_some()
                && has_topic(prefix)
                && is_partial(prefix)
            {
                omissions.add(Omission::Pattern, format!("topic:{prefix}*"));
            }
            let Some(tenant) = content.tenant().filter(|it| is_partial(&it.prefix)) else { continue };
            let here = image.tenants().get(&tenant.name);
            // The default tenant has no prefix. Its rules would apply to all of this cluster's own topics.
            if !tenant.prefix.is_empty()
                && (has_topic(&tenant.prefix) || has_topic(&tenant.dead_letter_prefix()))
            {
                let owners = here.map_or_default(|it| it.without_revoked_owners(image.acls()).owners);
                if !tenant.owners.is_subset(&owners) {
                    omissions.add(Omission::TenantOwners, tenant.name.clone());
                }
                tenants.push(of_tenant(&Tenant { owners, ..tenant }));
            } else if here != Some(&tenant) {
                omissions.add(Omission::Tenant, tenant.name);
            }
        }
        tenants.into_iter().collect()
    }

    /// Returns the members and ACLs that would merge a role of the source with a different one of the same name.
    ///
    /// Earlier copies stay: an administrator who gives a copied role another ACL means its present members to have it.
    fn role_conflicts(&self, local: &Local, source: &Objects) -> BTreeMap<Object, Omission> {
        let (mut with_own_acls, mut with_other_acls) = (BTreeSet::new(), BTreeSet::new());
        let mut with_other_members = BTreeSet::new();
        for object in local.objects.keys() {
            let is_copy = local.marks.get(object).is_some_and(|mark| mark.relation == Relation::Copy);
            // A copy that the source has deleted is about to be deleted here.
            let is_other = !(source.contains_key(object) || is_copy && self.ownership.follows(object));
            if let Object::RoleMember { role, .. } = object {
                with_other_members.extend(is_other.then_some(&**role));
            } else if let Some(role) = role_of(object, Permission::Allow) {
                with_own_acls.extend((!is_copy).then_some(role));
                with_other_acls.extend(is_other.then_some(role));
            }
        }
        // Two roles `admins` with different members are different roles, even if each may read `topic:*` in its cluster.
        with_other_acls.extend(with_own_acls.intersection(&with_other_members));
        let conflict = |object: &Object| match object {
            Object::RoleMember { role, .. } => {
                with_other_acls.contains(&**role).then_some(Omission::RoleMember)
            }
            _ => {
                with_other_members.contains(role_of(object, Permission::Allow)?).then_some(Omission::RoleAcl)
            }
        };
        let new = source.keys().filter(|object| !local.objects.contains_key(object));
        new.filter_map(|object| conflict(object).map(|omission| (object.clone(), omission))).collect()
    }
}

fn role_of(acl: &Object, permission: Permission) -> Option<&str> {
    acl.principal(permission)?.strip_prefix(ROLE)
}

/// Returns the group that an ACL or a role membership names.
pub(crate) fn group_of(object: &Object) -> Option<&str> {
    match object {
        Object::Acl { principal, .. } | Object::RoleMember { member: principal, .. } => {
            principal.strip_prefix(GROUP)
        }
        _ => None,
    }
}

fn for_principal(acl: &Object, new: &str) -> (Object, Content) {
    let mut acl = acl.clone();
    if let Object::Acl { principal, .. } = &mut acl {
        new.clone_into(principal);
    }
    (acl, Content::Acl)
}

/// Repeats the denies of each role for its withheld members, who may have access through other ACLs.
fn member_denies(objects: &Objects, withheld: &BTreeMap<Object, Omission>) -> Result<Objects, String> {
    let mut members: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for object in withheld.keys() {
        if let Object::RoleMember { role, member } = object {
            members.entry(role).or_default().push(member);
        }
    }
    let mut denies = Objects::new();
    for acl in objects.keys() {
        let Some(role) = role_of(acl, Permission::Deny) else { continue };
        denies.extend(members.get(role).into_iter().flatten().map(|member| for_principal(acl, member)));
        if denies.len() > NARROWED_MAX {
            return Err(format!(
                "ACLs are not copied, because this cluster has another role {role}, and repeating the denies for each member \
                 takes over {NARROWED_MAX}; use another name for one of the roles"
            ));
        }
    }
    Ok(denies)
}

/// Iterates over the ACLs that allow something which is denied to a group, directly or through a role. Any user may be in that group.
fn under_group_denies(objects: &Objects) -> impl Iterator<Item = &Object> {
    let roles = objects.keys().filter_map(|object| match object {
        Object::RoleMember { role, member } if member.starts_with(GROUP) => Some(&**role),
        _ => None,
    });
    let roles: BTreeSet<&str> = roles.collect();
    // The denied patterns, by resource type and operation.
    let mut denies: BTreeMap<(i8, i8), BTreeSet<(&str, bool)>> = BTreeMap::new();
    for acl in objects.keys().filter(|acl| acl.principal(Permission::Deny).is_some()) {
        if let Object::Acl { resource_type, operation, .. } = acl
            && (group_of(acl).is_some()
                || role_of(acl, Permission::Deny).is_some_and(|it| roles.contains(it)))
        {
            denies.entry((*resource_type, *operation)).or_default().extend(acl.pattern());
        }
    }
    let allows =
        objects.keys().filter(|acl| acl.principal(Permission::Allow).is_some() && group_of(acl).is_none());
    allows.filter(move |acl| {
        let Object::Acl { resource_type, operation, .. } = acl else { return false };
        denies.iter().any(|((denied_type, denied), patterns)| {
            let operations = Operation::from_code(*operation).zip(Operation::from_code(*denied));
            denied_type == resource_type
                && operations
                    .is_none_or(|(allowed, denied)| denied == Operation::All || allowed.implies(denied))
                && acl.pattern().is_some_and(|pattern| overlaps(patterns, pattern))
        })
    })
}

/// Returns whether some name matches both `pattern` and one of `patterns`. See [`Object::pattern`].
fn overlaps(patterns: &BTreeSet<(&str, bool)>, pattern: (&str, bool)) -> bool {
    let (name, is_prefix) = pattern;
    let next = patterns.range((Bound::Included((name, false)), Bound::Unbounded)).next();
    next.is_some_and(|(other, _)| *other == name || is_prefix && other.starts_with(name))
        || name.char_indices().any(|(end, _)| patterns.contains(&(&name[..end], true)))
}
