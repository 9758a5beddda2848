//! Finds the quota that applies to a client. The most specific one wins, in this order:
//!
//! ```text
//! user + client id ▶ user + default client id ▶ user
//!     ▶ default user + client id ▶ default user + default client id ▶ default user
//!     ▶ client id ▶ default client id
//! ```

use std::collections::HashMap;
use std::sync::Arc;

/// Values for specific names, plus a default for all other names.
#[derive(Clone, Debug)]
struct ByName<T> {
    named: HashMap<Arc<str>, T>,
    others: Option<T>,
}

/// The quotas of one kind, such as `producer_byte_rate`.
#[derive(Clone, Debug, Default)]
pub struct Limits {
    users: ByName<f64>,
    client_ids: ByName<f64>,
    /// Quotas for a user and client id pair, keyed by user first.
    both: ByName<ByName<f64>>,
}

impl<T> Default for ByName<T> {
    fn default() -> Self {
        Self { named: HashMap::new(), others: None }
    }
}

impl<T> ByName<T> {
    fn is_empty(&self) -> bool {
        self.named.is_empty() && self.others.is_none()
    }

    fn find(&self, name: &str) -> Option<&T> {
        self.named.get(name).or(self.others.as_ref())
    }
}

impl<T: Default> ByName<T> {
    fn entry(&mut self, name: Option<&str>) -> &mut T {
        match name {
            Some(name) => self.named.entry(Arc::from(name)).or_default(),
            None => self.others.get_or_insert_with(T::default),
        }
    }
}

impl Limits {
    /// Sets a quota. For both `user` and `client_id`, `Some(None)` selects the default entity and `None`
    /// leaves that part out.
    pub fn set(&mut self, user: Option<Option<&str>>, client_id: Option<Option<&str>>, bound: f64) {
        match (user, client_id) {
            (Some(user), Some(client_id)) => *self.both.entry(user).entry(client_id) = bound,
            (Some(user), None) => *self.users.entry(user) = bound,
            (None, Some(client_id)) => *self.client_ids.entry(client_id) = bound,
            (None, None) => {}
        }
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.users.is_empty() && self.client_ids.is_empty() && self.both.is_empty()
    }

    /// Returns the user and client id under which this client's usage is measured. An empty client id means
    /// that all of the user's clients share the quota; an empty user means that all users with this client id
    /// do.
    #[must_use]
    pub fn measured<'a>(&self, user: &'a str, client_id: &'a str) -> (&'a str, &'a str) {
        match (self.users.is_empty(), self.client_ids.is_empty(), self.both.is_empty()) {
            (true, _, true) => return ("", client_id),
            (false, true, true) => return (user, ""),
            (true, true, false) => return (user, client_id),
            _ => {}
        }
        let is_set = |of_user: Option<&ByName<f64>>| {
            of_user.is_some_and(|ids| ids.named.contains_key(client_id) || ids.others.is_some())
        };
        if is_set(self.both.named.get(user)) {
            (user, client_id)
        } else if self.users.named.contains_key(user) {
            (user, "")
        } else if is_set(self.both.others.as_ref()) {
            (user, client_id)
        } else if self.users.others.is_some() {
            (user, "")
        } else {
            ("", client_id)
        }
    }

    /// Returns the limit for a key returned by `measured`. As in Kafka, client id quotas do not apply to a
    /// client without a client id.
    #[must_use]
    pub fn bound(&self, (user, client_id): (&str, &str)) -> Option<f64> {
        match (user.is_empty(), client_id.is_empty()) {
            (false, false) => {
                let of_user = self.both.named.get(user).and_then(|ids| ids.find(client_id));
                of_user.or_else(|| self.both.others.as_ref()?.find(client_id)).copied()
            }
            (false, true) => self.users.find(user).copied(),
            (true, false) => self.client_ids.find(client_id).copied(),
            (true, true) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Entity = (Option<Option<&'static str>>, Option<Option<&'static str>>);

    /// Returns every quota entity that can apply to this client, highest precedence first.
    fn by_precedence(user: &'static str, client_id: &'static str) -> Vec<Entity> {
        let (this, any) = (Some(Some(user)), Some(None));
        if client_id.is_empty() {
            return vec![(this, None), (any, None)];
        }
        let id = Some(Some(client_id));
        vec![
            (this, id),
            (this, any),
            (this, None),
            (any, id),
            (any, any),
            (any, None),
            (None, id),
            (None, any),
        ]
    }

    /// Tries every combination of quotas for two users and two client ids.
    #[test]
    fn most_specific_quota_applies() {
        let users = [None, Some(None), Some(Some("ann")), Some(Some("bob"))];
        let client_ids = [None, Some(None), Some(Some("x")), Some(Some("y"))];
        let entities: Vec<Entity> = users
            .iter()
            .flat_map(|user| client_ids.iter().map(move |client_id| (*user, *client_id)))
            .filter(|entity| *entity != (None, None))
            .collect();
        for chosen in 0u32..1 << entities.len() {
            let mut limits = Limits::default();
            let is_chosen = |entity: &Entity| {
                let place = entities.iter().position(|other| other == entity);
                place.is_some_and(|place| chosen & (1 << place) != 0)
            };
            for (place, (user, client_id)) in entities.iter().enumerate().filter(|(_, it)| is_chosen(it)) {
                limits.set(*user, *client_id, place as f64);
            }
            assert_eq!(limits.is_empty(), chosen == 0);
            for (user, client_id) in [("ann", "x"), ("ann", "z"), ("eve", "y"), ("eve", "z"), ("ann", "")] {
                let counts = by_precedence(user, client_id).into_iter().find(is_chosen);
                let expected = counts.and_then(|entity| entities.iter().position(|other| *other == entity));
                let found = limits.bound(limits.measured(user, client_id));
                assert_eq!(found, expected.map(|place| place as f64), "{user} {client_id} {chosen:b}");
            }
        }
    }

    #[test]
    fn user_quota_is_shared_by_all_its_clients() {
        let mut limits = Limits::default();
        limits.set(Some(Some("ann")), None, 1.0);
        limits.set(None, Some(None), 2.0);
        assert_eq!(limits.measured("ann", "x"), ("ann", ""));
        assert_eq!(limits.measured("bob", "x"), ("", "x"));
    }
}
