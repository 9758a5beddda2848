//! Resolves each controller's address from the most reliable source.
//!
//! ```text
//! kraft.version 1   the address that the controller reported, until the log has a newer one; else the log's
//! kraft.version 0   controller.quorum.voters; for a controller not listed there, the address that it reported
//! ```
//!
//! Self-reported addresses let a quorum re-form even after all of its controllers have moved.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::BrokerId;
use parking_lot::Mutex;

use super::members::{Members, key_of, voter};
use super::types::{ReplicaKey, VoterInfo};
use crate::voters::{Voter, VoterListener};

/// Maximum number of non-member controllers whose addresses are kept.
const UNKNOWN_CONTROLLERS_MAX: usize = 100;

/// Clones share the same state.
#[derive(Clone, Debug, Default)]
pub(super) struct Addresses(Arc<Mutex<AddressBook>>);

#[derive(Debug, Default)]
struct AddressBook {
    from_log: BTreeMap<ReplicaKey, Vec<VoterListener>>,
    self_reported: BTreeMap<ReplicaKey, Vec<VoterListener>>,
}

impl Addresses {
    /// Records the address that a controller reports for itself.
    pub(super) fn record_self_reported(&self, controller: &Voter) {
        let (key, mut known) = (key_of(controller), self.0.lock());
        let is_member = known.from_log.contains_key(&key) || known.self_reported.contains_key(&key);
        if !controller.listeners.is_empty()
            && (is_member || known.self_reported.len() < UNKNOWN_CONTROLLERS_MAX)
        {
            known.self_reported.insert(key, controller.listeners.clone());
        }
    }

    /// Updates the addresses from a new membership in the log.
    pub(super) fn learn(&self, members: &Members) {
        let mut known = self.0.lock();
        let from_log: BTreeMap<_, _> =
            members.nodes().map(|(key, info)| (*key, info.listeners.clone())).collect();
        let AddressBook { from_log: before, self_reported } = &mut *known;
        self_reported.retain(|key, _| before.get(key).is_none_or(|before| from_log.get(key) == Some(before)));
        *before = from_log;
    }

    /// Records the address of a controller that first appears in an uncommitted entry.
    pub(super) fn record_uncommitted(&self, key: ReplicaKey, info: &VoterInfo) {
        self.0.lock().from_log.entry(key).or_insert_with(|| info.listeners.clone());
    }

    /// Returns the address of `key` for a listener name, if known.
    pub(super) fn of(
        &self,
        key: ReplicaKey,
        listener_name: &str,
        static_voters: &[(BrokerId, String, u16)],
    ) -> Option<(String, u16)> {
        let known = self.0.lock();
        let from_log = known.from_log.get(&key).filter(|listeners| !listeners.is_empty());
        let configured = static_voters.iter().find(|(id, ..)| *id == key.id);
        if from_log.is_none()
            && let Some((_, host, port)) = configured
        {
            return Some((host.clone(), *port));
        }
        let listeners = known.self_reported.get(&key).or(from_log)?.clone();
        let controller = voter(key, Some(&VoterInfo::at(listeners)));
        controller.address(listener_name).map(|(host, port)| (host.to_owned(), port))
    }
}

#[cfg(test)]
mod tests {
    use model::Uuid;

    use super::*;

    fn key(id: i32) -> ReplicaKey {
        ReplicaKey { id: BrokerId(id), directory_id: Uuid([7; 16]) }
    }

    fn at(port: u16) -> VoterInfo {
        let listener = VoterListener { name: "CONTROLLER".into(), host: "host".into(), port };
        VoterInfo::at(vec![listener])
    }

    fn members(of_2: &VoterInfo) -> Members {
        let nodes = BTreeMap::from([(key(1), at(1)), (key(2), of_2.clone())]);
        Members::new(vec![[key(1), key(2)].into()], nodes).unwrap()
    }

    #[test]
    fn self_reported_address_wins_until_the_log_changes() {
        let addresses = Addresses::default();
        let port = |id| addresses.of(key(id), "CONTROLLER", &[]).map(|(_, port)| port);
        assert_eq!(port(2), None);
        addresses.learn(&members(&at(2)));
        assert_eq!((port(1), port(2)), (Some(1), Some(2)));
        addresses.record_self_reported(&voter(key(2), Some(&at(20))));
        addresses.learn(&members(&at(2)));
        assert_eq!(port(2), Some(20), "an entry about somebody else says nothing about it");
        addresses.learn(&members(&at(30)));
        assert_eq!(port(2), Some(30));
    }

    #[test]
    fn configured_address_applies_until_the_log_has_one() {
        let addresses = Addresses::default();
        let configured = [(BrokerId(2), "host".to_owned(), 5)];
        let port = |id| addresses.of(key(id), "CONTROLLER", &configured).map(|(_, port)| port);
        addresses.learn(&members(&VoterInfo::default()));
        addresses.record_self_reported(&voter(key(2), Some(&at(20))));
        assert_eq!(port(2), Some(5));
        addresses.record_self_reported(&voter(key(3), Some(&at(30))));
        assert_eq!(port(3), Some(30), "a controller that is none of the voters");
        addresses.learn(&members(&at(6)));
        assert_eq!(port(2), Some(6));
    }
}
