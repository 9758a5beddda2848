//! The members of roles.

use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};

use crate::Principal;

type Relation = RedBlackTreeMapSync<Principal, RedBlackTreeSetSync<Principal>>;

/// All memberships, indexed in both directions. A role exists while it has members. Roles do not nest.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Roles {
    by_role: Relation,
    by_member: Relation,
    count: usize,
}

impl Roles {
    /// Adds or removes a membership.
    pub fn set(&mut self, role: &Principal, member: &Principal, is_member: bool) {
        if self.has_member(role, member) == is_member {
            return;
        }
        self.count = if is_member { self.count + 1 } else { self.count - 1 };
        for (relation, key, value) in [(&mut self.by_role, role, member), (&mut self.by_member, member, role)]
        {
            let mut values = relation.get(key).cloned().unwrap_or_default();
            if is_member {
                values.insert_mut(value.clone());
            } else {
                values.remove_mut(value);
            }
            if values.is_empty() {
                relation.remove_mut(key);
            } else {
                relation.insert_mut(key.clone(), values);
            }
        }
    }

    /// Returns the number of memberships.
    #[must_use]
    pub fn count(&self) -> usize {
        self.count
    }

    /// Iterates over the roles, in order.
    pub fn iter(&self) -> impl Iterator<Item = &Principal> {
        self.by_role.keys()
    }

    pub fn members(&self, role: &Principal) -> impl Iterator<Item = &Principal> + use<'_> {
        self.by_role.get(role).into_iter().flatten()
    }

    /// Returns whether the role lists exactly this user or group.
    #[must_use]
    pub fn has_member(&self, role: &Principal, member: &Principal) -> bool {
        self.by_role.get(role).is_some_and(|members| members.contains(member))
    }

    /// Iterates over the roles of a client and of its groups. A role can occur more than once.
    pub fn of<'a>(&'a self, client: &'a Principal) -> impl Iterator<Item = &'a Principal> {
        std::iter::once(client)
            .chain(&*client.groups)
            .filter_map(|member| self.by_member.get(member))
            .flatten()
    }

    /// Returns whether `named` is the client itself, one of its groups, or one of its roles.
    #[must_use]
    pub fn is_or_belongs_to(&self, client: &Principal, named: &Principal) -> bool {
        if *named.kind != *Principal::ROLE {
            return client.is_member_of(named) || client == named;
        }
        let Some(members) = self.by_role.get(named) else { return false };
        // Either side can have a thousand entries, so iterate over the smaller.
        if members.size() <= client.groups.len() {
            members.iter().any(|member| client.is_member_of(member) || member == client)
        } else {
            members.contains(client) || client.groups.iter().any(|group| members.contains(group))
        }
    }
}
