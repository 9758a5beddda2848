//! Matches the members of groups with the brokers' clients, by client id and address. A member is not known by its user.

use std::collections::{BTreeSet, HashMap};

use diagnosis::clients::{Client, Identity, RECENT_S};

use super::facts::Facts;

/// A client id and an address.
type Key<'a> = (&'a str, String);

pub(super) struct Members<'a> {
    clients: HashMap<Key<'a>, Vec<&'a Client>>,
    groups: HashMap<Key<'a>, BTreeSet<&'a str>>,
}

impl<'a> Members<'a> {
    pub(super) fn new(facts: &'a Facts) -> Self {
        let mut clients = HashMap::<_, Vec<_>>::new();
        for client in &facts.clients {
            clients.entry(key(&client.identity)).or_default().push(client);
        }
        let mut groups = HashMap::<_, BTreeSet<_>>::new();
        for group in &facts.groups {
            let departed = group
                .last_departure
                .iter()
                .filter(|(_, ms_ago)| group.members.is_empty() || *ms_ago <= 1_000 * i64::from(RECENT_S))
                .map(|(it, _)| (&*it.process.client_id, it.process.address.clone()));
            for member in group.members.iter().map(|it| (&*it.client_id, it.address.clone())).chain(departed)
            {
                groups.entry(member).or_default().insert(&*group.id);
            }
        }
        Self { clients, groups }
    }

    /// Returns the clients of any user with this id and address.
    pub(super) fn clients(&self, client_id: &'a str, address: &str) -> &[&'a Client] {
        self.clients.get(&(client_id, address.to_owned())).map_or(&[], Vec::as_slice)
    }

    /// Returns the groups of which a client is a member, or was the last to leave.
    pub(super) fn groups(&self, identity: &'a Identity) -> impl Iterator<Item = &'a str> {
        self.groups.get(&key(identity)).into_iter().flatten().copied()
    }
}

fn key(identity: &Identity) -> Key<'_> {
    (&identity.client_id, identity.address.to_string())
}
