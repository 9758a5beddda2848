//! The bounded table of a broker's recent clients.
//!
//! A connection refers to its entry, so a request takes no lock that other clients use. The reference is weak: a full table can evict a
//! connected client, which enters again when it next does something. Locks are taken in the order connection, table, entry.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU32, AtomicU64, AtomicUsize};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use super::entry::{Entry, Occurrence};
use super::{Client, Fetched, Fetches, INTERVAL_S, Identity, Reason, TopicName, Trouble, truncate};

const CLIENTS_MAX: usize = 2048;
/// The traffic of an evicted client is ignored for up to this long, so that a broker with too many clients does not evict on every request.
const REENTRY_S: u32 = 10;

type Shared = Arc<Mutex<Entry>>;

#[derive(Debug, Default)]
pub struct ClientTable {
    entries: Mutex<BTreeMap<Identity, Shared>>,
    /// Seconds since the node started. A request reads this in place of a clock.
    now: AtomicU32,
    /// Occurrences since the node started, in the order of [`Reason::ALL`].
    totals: [AtomicU64; Reason::ALL.len()],
    /// The memory of all fetch positions, and its limit, in bytes.
    position_bytes: AtomicUsize,
    position_bytes_max: AtomicUsize,
}

impl ClientTable {
    /// Sets the time, in seconds since the node started, and forgets what is old. Call it about once a second.
    pub fn advance(&self, now: u32) {
        if self.now.swap(now, Relaxed) / INTERVAL_S != now / INTERVAL_S {
            let mut entries = self.entries.lock();
            entries.retain(|_, entry| entry.lock().expire(now));
            let bytes = entries.values().map(|entry| entry.lock().positions.expire(now)).sum();
            self.position_bytes.store(bytes, Relaxed);
        }
    }

    /// Sets the memory that fetch positions may take. None are recorded before this call.
    pub fn limit_positions(&self, bytes_max: usize) {
        self.position_bytes_max.store(bytes_max, Relaxed);
    }

    #[must_use]
    pub fn position_bytes(&self) -> usize {
        self.position_bytes.load(Relaxed)
    }

    /// Returns the fetches of the client with this address and id, unless it is unknown or several users share both.
    #[must_use]
    pub fn fetches(&self, address: IpAddr, client_id: &str, topic: &str, partition: i32) -> Option<Fetches> {
        let partial = Identity::new(address, client_id, "");
        let now = self.now.load(Relaxed);
        let entries = self.entries.lock();
        let mut found = of_any_user(&entries, &partial)
            .filter_map(|(_, it)| it.lock().positions.report(now, topic, partition));
        found.next().filter(|_| found.next().is_none())
    }

    /// Returns the error that a client got just before it left `group_id`, `left_s_ago`. Its ages count back from that departure.
    /// Returns `None` if several users with this address and id got one.
    #[must_use]
    pub fn last_error(
        &self,
        address: IpAddr,
        client_id: &str,
        group_id: &str,
        left_s_ago: u32,
    ) -> Option<Trouble> {
        let partial = Identity::new(address, client_id, "");
        let left_at = self.now.load(Relaxed).saturating_sub(left_s_ago);
        let entries = self.entries.lock();
        let mut found =
            of_any_user(&entries, &partial).filter_map(|(_, it)| it.lock().last_error(group_id, left_at));
        found.next().filter(|_| found.next().is_none())
    }

    /// Counts a connection until the result is dropped.
    #[must_use]
    pub fn connect(self: &Arc<Self>, identity: Identity) -> Connection {
        let connection =
            Connection { table: Arc::clone(self), identity, link: Mutex::default(), token: Arc::new(()) };
        connection.update(0, |entry, now| entry.connected_at = Some(now));
        connection
    }

    /// Records a trouble of a client that has no [`Connection`]. `software` may be empty.
    pub fn note(&self, identity: &Identity, software: &str, occurrence: Occurrence<'_>) {
        self.count(occurrence.reason);
        let shared = self.entry(identity);
        let mut entry = shared.lock();
        if !software.is_empty() {
            entry.software = truncate(software).into();
        }
        entry.note(self.now.load(Relaxed), occurrence);
    }

    /// Forgets a client's troubles of one reason.
    pub fn resolve(&self, identity: &Identity, reason: Reason) {
        if let Some(entry) = self.entries.lock().get(identity) {
            entry.lock().resolve(reason);
        }
    }

    /// Returns the identity of a client whose user the caller does not know. The user is empty unless exactly one fits.
    #[must_use]
    pub fn identify(&self, address: IpAddr, client_id: &str) -> Identity {
        let partial = Identity::new(address, client_id, "");
        let entries = self.entries.lock();
        let mut found = of_any_user(&entries, &partial).map(|(identity, _)| identity);
        found.next().filter(|_| found.next().is_none()).unwrap_or(&partial).clone()
    }

    #[must_use]
    pub fn report(&self) -> Vec<Client> {
        let (entries, now) = (self.entries.lock().clone(), self.now.load(Relaxed));
        entries.into_iter().map(|(identity, entry)| entry.lock().report(now, identity)).collect()
    }

    /// Returns the number of occurrences of each reason since the node started.
    pub fn totals(&self) -> impl Iterator<Item = (Reason, u64)> {
        Reason::ALL.iter().copied().zip(self.totals.iter().map(|total| total.load(Relaxed)))
    }

    fn count(&self, reason: Reason) {
        if let Some(total) = self.totals.get(reason as usize) {
            total.fetch_add(1, Relaxed);
        }
    }

    fn entry(&self, identity: &Identity) -> Shared {
        let mut entries = self.entries.lock();
        if let Some(entry) = entries.get(identity) {
            return Arc::clone(entry);
        }
        if entries.len() >= CLIENTS_MAX {
            evict(&mut entries, self.now.load(Relaxed));
        }
        Arc::clone(entries.entry(identity.clone()).or_default())
    }
}

/// Returns the entries with the address and client id of `partial`, whose user is empty.
fn of_any_user<'a>(
    entries: &'a BTreeMap<Identity, Shared>,
    partial: &'a Identity,
) -> impl Iterator<Item = (&'a Identity, &'a Shared)> {
    let is_same = |it: &Identity| it.address == partial.address && it.client_id == partial.client_id;
    entries.range(partial..).take_while(move |(identity, _)| is_same(identity))
}

/// Removes a quarter of the entries. Every address keeps its weightiest client before any keeps a second, and so on. A flood of client ids
/// thus displaces only the least remarkable clients of its own address.
fn evict(entries: &mut BTreeMap<Identity, Shared>, now: u32) {
    let weighed = entries
        .iter()
        .enumerate()
        .map(|(index, (identity, entry))| (identity.address, Reverse(entry.lock().weight(now)), index));
    let mut weighed: Vec<_> = weighed.collect();
    weighed.sort_unstable();
    let ranked = weighed.chunk_by(|a, b| a.0 == b.0).flat_map(|of_address| of_address.iter().enumerate());
    // Clients that have left without a trace go first, whatever their address.
    let mut ranked: Vec<_> =
        ranked.map(|(rank, (_, weight, index))| (weight.0 == 0, rank, *weight, *index)).collect();
    ranked.sort_unstable();
    let mut is_kept = vec![false; ranked.len()];
    ranked.iter().take(CLIENTS_MAX / 4 * 3).for_each(|(.., index)| is_kept[*index] = true);
    let mut is_kept = is_kept.into_iter();
    entries.retain(|_, _| is_kept.next() == Some(true));
}

/// One connection's access to its client's entry.
#[derive(Debug)]
pub struct Connection {
    table: Arc<ClientTable>,
    identity: Identity,
    link: Mutex<Link>,
    /// Fetch positions refer to it weakly, to tell connections apart and to see which are open.
    token: Arc<()>,
}

#[derive(Debug, Default)]
struct Link {
    entry: Weak<Mutex<Entry>>,
    entered_at: u32,
    software: Box<str>,
}

impl Connection {
    pub fn set_software(&self, software: &str) {
        self.link.lock().software = truncate(software).into();
        self.update(0, |entry, _| entry.software = truncate(software).into());
    }

    pub fn wrote(&self, topic: &TopicName, bytes: usize) {
        self.update(REENTRY_S, |entry, now| entry.wrote(now, topic, bytes));
    }

    /// Counts the bytes of a fetch. A share consumer has no position, so it passes no `fetched`.
    pub fn read(&self, topic: &TopicName, bytes: usize, fetched: Option<&Fetched>) {
        let ClientTable { position_bytes, position_bytes_max, .. } = &*self.table;
        let reserve = |bytes| {
            let add = |used| Some(used + bytes).filter(|sum| *sum <= position_bytes_max.load(Relaxed));
            position_bytes.try_update(Relaxed, Relaxed, add).is_ok()
        };
        self.update(REENTRY_S, |entry, now| {
            entry.read(now, topic, bytes);
            if let Some(fetched) = fetched {
                entry.positions.record(now, &self.token, (topic, fetched), reserve);
            }
        });
    }

    pub fn set_transactional_id(&self, id: &str) {
        self.update(0, |entry, _| entry.transactional_id = truncate(id).into());
    }

    pub fn created_producer(&self) {
        self.update(0, |entry, now| entry.producers.add(now, 1));
    }

    pub fn note(&self, occurrence: Occurrence<'_>) {
        self.table.count(occurrence.reason);
        self.update(0, |entry, now| entry.note(now, occurrence));
    }

    /// Changes the client's entry. If that was evicted, enters the table again, unless the last time was less than `reentry_s` ago.
    fn update(&self, reentry_s: u32, change: impl FnOnce(&mut Entry, u32)) {
        let mut link = self.link.lock();
        let now = self.table.now.load(Relaxed);
        if let Some(shared) = link.entry.upgrade() {
            return change(&mut shared.lock(), now);
        }
        if now < link.entered_at + reentry_s {
            return;
        }
        let shared = self.table.entry(&self.identity);
        (link.entry, link.entered_at) = (Arc::downgrade(&shared), now);
        let mut entry = shared.lock();
        entry.connections += 1;
        if !link.software.is_empty() {
            entry.software.clone_from(&link.software);
        }
        change(&mut entry, now);
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        if let Some(shared) = self.link.get_mut().entry.upgrade() {
            let mut entry = shared.lock();
            entry.connections -= 1;
            entry.used_at = self.table.now.load(Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::entry::{TOPICS_MAX, TROUBLES_MAX};
    use super::super::{RECENT_S, Resource};
    use super::*;

    fn connect(table: &Arc<ClientTable>, host: u8, client_id: &str) -> Connection {
        table.connect(Identity::new([10, 0, 0, host].into(), client_id, "alice"))
    }

    fn refused(topic: &str) -> Occurrence<'_> {
        Occurrence::new(Reason::InvalidRecord, Resource::Topic(topic), &"no key")
    }

    fn find(table: &ClientTable, client_id: &str) -> Option<Client> {
        table.report().into_iter().find(|client| client.identity.client_id == client_id)
    }

    #[test]
    fn a_flood_of_client_ids_displaces_no_culprit() {
        let table = Arc::default();
        let [neighbour, quiet] = ["neighbour", "quiet"].map(|name| connect(&table, 1, name));
        neighbour.note(refused("t"));
        neighbour.note(refused("t"));
        connect(&table, 2, "elsewhere").note(refused("t"));
        for number in 0..10 * CLIENTS_MAX {
            connect(&table, 1, &format!("flood-{number}")).note(refused("t"));
        }
        assert!(table.report().len() <= CLIENTS_MAX);
        assert_eq!(
            ["neighbour", "elsewhere", "quiet"].map(|name| find(&table, name).is_some()),
            [true, true, false]
        );
        quiet.note(refused("t"));
        assert_eq!(find(&table, "quiet").unwrap().connections, 1);
    }

    #[test]
    fn memory_is_bounded() {
        const { assert!(CLIENTS_MAX * Entry::BYTES_MAX < 16 << 20) };
        let (table, long) = (Arc::default(), "é".repeat(10_000));
        let connection = connect(&table, 1, &format!("x{long}"));
        for name in (0..100).map(|number| format!("{number}{long}")) {
            connection.note(Occurrence { detail: &long, ..refused(&name) });
            connection.wrote(&name.into(), 1);
        }
        let Client { identity, topics, troubles, traffic, .. } = table.report().remove(0);
        assert_eq!((topics.len(), troubles.len(), traffic.written), (TOPICS_MAX, TROUBLES_MAX, 100));
        assert!(
            [&*identity.client_id, &troubles[0].detail, troubles[0].resource.parts().1]
                .iter()
                .all(|text| text.len() < 256)
        );
    }

    #[test]
    fn rates_and_troubles_fade_and_then_the_client() {
        let table: Arc<ClientTable> = Arc::default();
        let connection = connect(&table, 1, "a");
        for second in 1..=100 {
            connection.wrote(&"t".into(), 10);
            connection.note(refused("t"));
            table.advance(second);
        }
        let state = || find(&table, "a").map(|it| (it.traffic.written, it.troubles[0].is_ongoing()));
        assert_eq!(state(), Some((600, true)));
        drop(connection);
        table.advance(180);
        assert_eq!(state(), Some((0, false)));
        table.advance(180 + RECENT_S);
        assert_eq!(state(), None);
    }

    #[test]
    fn a_retriable_error_is_reported_only_if_it_lasts() {
        let troubles = |seconds: &mut dyn Iterator<Item = u32>| {
            let table: Arc<ClientTable> = Arc::default();
            let connection = connect(&table, 1, "a");
            for second in seconds {
                table.advance(second);
                connection.note(Occurrence::new(Reason::RetriableError, Resource::Topic("t"), &""));
            }
            table.report()[0].troubles.len()
        };
        assert_eq!(troubles(&mut (0..100)), 1);
        assert_eq!(troubles(&mut (0..20).chain(60..80).chain(120..140)), 0, "three failovers");
    }

    #[test]
    fn the_last_error_precedes_the_departure_and_is_not_that_of_another_group() {
        let table: Arc<ClientTable> = Arc::default();
        let connection = connect(&table, 1, "a");
        table.advance(100);
        connection.note(Occurrence { is_fatal: true, ..refused("fatal") });
        table.advance(103);
        connection.note(refused("later"));
        connection.note(Occurrence::new(Reason::JoinRefused, Resource::Group("other"), &""));
        connection.note(Occurrence::new(Reason::Throttled, Resource::Cluster, &""));
        table.advance(400);
        let before = |left_at: u32| {
            let error = table.last_error([10, 0, 0, 1].into(), "a", "g", 400 - left_at)?;
            Some((error.resource.parts().1.to_owned(), error.last_s_ago))
        };
        assert_eq!([before(90), before(105), before(300)], [None, Some(("fatal".to_owned(), 5)), None]);
    }

    #[test]
    fn fetch_positions_stay_within_their_limit_and_leave_with_their_client() {
        let table: Arc<ClientTable> = Arc::default();
        table.limit_positions(10_000);
        let connection = connect(&table, 1, "a");
        for partition in 0..1_000 {
            connection.read(
                &"t".into(),
                1,
                Some(&Fetched { partition, offsets: 5..9, is_read_committed: false }),
            );
        }
        let end = |partition| table.fetches([10, 0, 0, 1].into(), "a", "t", partition).map(|it| it.end);
        assert_eq!([end(0), end(999)], [Some(Some(9)), Some(None)]);
        table.advance(INTERVAL_S);
        assert!((1..=10_000).contains(&table.position_bytes()));
        drop(connection);
        table.advance(2 * RECENT_S);
        assert_eq!((end(0), table.position_bytes()), (None, 0));
    }
}
