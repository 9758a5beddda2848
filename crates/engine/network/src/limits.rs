//! The connection registry: enforces connection limits and idle timeouts.
//!
//! At the limit, a new client waits for a free slot, as in Kafka (`ConnectionQuotas`). The inter-broker
//! listener always gets a slot: the longest-idle connection of another listener is closed to make room.

mod eviction;
mod handshakes;
mod revocation;

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use diagnosis::clients::{ClientTable, Identity, Occurrence, Reason, Resource};
use model::clamp;
use parking_lot::Mutex;
use slab::Slab;
use tokio::sync::Notify;
use tokio::time::Instant;

use self::revocation::Revocation;
use super::creation_rates::CreationRates;
use super::eviction_queue::EvictionQueue;
use super::memory::{Account, MemoryBudget};

/// Interval between scans for idle and stalled connections.
const REAP_INTERVAL: Duration = Duration::from_secs(1);
/// Interval at which a listener that waits for a slot checks for unauthenticated connections to close.
const ADMISSION_RETRY: Duration = Duration::from_millis(100);
/// Minimum interval between warnings about the same limit.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);
/// A connection is closed if a partly received frame makes no progress for this long.
const FRAME_STALL: Duration = Duration::from_secs(30);
/// A connection is closed if the peer reads nothing of a response for this long.
const WRITE_STALL: Duration = Duration::from_secs(60);

/// Configured limits. `usize::MAX` means unlimited.
#[derive(Clone, Debug)]
pub struct ConnectionLimits {
    pub connections_max: usize,
    /// Limit across all listeners, whatever their `Share`. More sockets would use up the descriptors that
    /// files need.
    pub sockets_max: usize,
    /// Keyed by upper-case listener name. A listener without an entry has no limit of its own.
    pub per_listener_max: HashMap<String, usize>,
    pub connections_per_ip_max: usize,
    pub per_ip_overrides: HashMap<IpAddr, usize>,
    pub idle_max: Duration,
}

/// How `max.connections` applies to a listener.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Share {
    /// New connections wait while the limit is reached.
    Common,
    /// Connections count but never wait: other connections are closed to make room.
    Protected,
    /// Connections do not count. Used for controller listeners.
    Uncounted,
}

/// All connections of the broker.
#[derive(Debug)]
pub struct ConnectionRegistry {
    limits: ArcSwap<ConnectionLimits>,
    started: Instant,
    inner: Mutex<Inner>,
    slot_freed: Notify,
    pub creation_rates: CreationRates,
    budget: Arc<MemoryBudget>,
    evictions: AtomicU64,
    /// The unauthenticated connections of each listener.
    unauthenticated: Mutex<HashMap<Arc<str>, ListenerQueue>>,
    /// Time of the last warning about each limit.
    warned_at: Mutex<HashMap<Limit, Instant>>,
}

type ListenerQueue = (Share, Arc<EvictionQueue>);

#[derive(Debug, Default)]
struct Inner {
    entries: Slab<Arc<ConnectionEntry>>,
    per_ip: HashMap<IpAddr, usize>,
    per_listener: HashMap<Arc<str>, usize>,
    /// Connections that count towards `max.connections`. `leaving` of them are closing to make room.
    counted: usize,
    leaving: usize,
    /// Connections that can still be closed to make room.
    common: usize,
}

/// The event that a connection is waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Activity {
    /// The next request. `connections.max.idle.ms` applies.
    Idle,
    /// The rest of a partly received frame.
    Receiving,
    /// The peer to read more of a response.
    Sending,
    /// The broker to handle a request. This never counts as idle time.
    Working,
}

/// Mask for the `Activity` bits of `ConnectionEntry::last`.
const ACTIVITY: u64 = 3;

/// The registry's state for one connection.
#[derive(Debug)]
pub struct ConnectionEntry {
    ip: IpAddr,
    listener: Arc<str>,
    share: Share,
    started: Instant,
    /// Time of the last transfer or start of work, in milliseconds since `started`, with the [`Activity`] in
    /// the two lowest bits.
    last: AtomicU64,
    is_closing: AtomicBool,
    account: Arc<Account>,
    /// Set when the connection must close because other requests need its memory, or the node stops.
    is_evicted: AtomicBool,
    revocation: Revocation,
    /// Notified when the connection must close, or must check whether it has stalled.
    closing: Notify,
}

/// A connection's slot in the registry, released on drop.
#[derive(Debug)]
pub struct ConnectionSlot {
    registry: Arc<ConnectionRegistry>,
    key: usize,
    entry: Arc<ConnectionEntry>,
}

/// Admission control for one listener.
#[derive(Clone, Debug)]
pub struct Gate {
    registry: Arc<ConnectionRegistry>,
    listener: Arc<str>,
    share: Share,
    /// The table that records refused connections.
    clients: Option<Arc<ClientTable>>,
}

enum Admission {
    Open(ConnectionSlot),
    /// A limit is reached, at this number of connections.
    Full(Limit, usize),
    /// The limit for the client's address is reached.
    Refused,
}

/// A limit at which new connections wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Limit {
    Broker,
    Listener,
    Descriptors,
}

impl Limit {
    fn remedy(self) -> &'static str {
        match self {
            Self::Broker => "raise max.connections",
            Self::Listener => "raise listener.name.<listener>.max.connections",
            Self::Descriptors => {
                "raise the open file limit (ulimit -Hn, LimitNOFILE in systemd, --ulimit nofile in Docker)"
            }
        }
    }
}

impl ConnectionRegistry {
    pub fn new(limits: ConnectionLimits, budget: Arc<MemoryBudget>) -> Arc<Self> {
        Arc::new(Self {
            limits: ArcSwap::from_pointee(limits),
            started: Instant::now(),
            inner: Mutex::default(),
            slot_freed: Notify::new(),
            creation_rates: CreationRates::default(),
            budget,
            evictions: AtomicU64::new(0),
            unauthenticated: Mutex::default(),
            warned_at: Mutex::default(),
        })
    }

    /// Returns the memory budget that the connections share.
    pub fn budget(&self) -> &Arc<MemoryBudget> {
        &self.budget
    }

    /// Replaces the limits, with immediate effect. Excess connections are closed, longest idle first.
    pub fn set_limits(&self, limits: ConnectionLimits) {
        let limits = Arc::new(limits);
        self.limits.store(Arc::clone(&limits));
        self.inner.lock().make_room(&limits);
        self.slot_freed.notify_waiters();
    }

    /// Returns whether the limit for `ip` is zero.
    pub fn bars(&self, ip: IpAddr) -> bool {
        let limits = self.limits.load();
        limits.per_ip_overrides.get(&ip).copied().unwrap_or(limits.connections_per_ip_max) == 0
    }

    /// Returns whether the limit for any address is zero.
    pub fn bars_any_address(&self) -> bool {
        let limits = self.limits.load();
        limits.connections_per_ip_max == 0 || limits.per_ip_overrides.values().any(|limit| *limit == 0)
    }

    /// Returns the limit that is closest to being reached: the connections that count towards it, its value, and how to raise it.
    pub fn tightest_limit(&self) -> (usize, usize, &'static str) {
        let (limits, inner) = (self.limits.load(), self.inner.lock());
        let listeners = inner.per_listener.iter().filter_map(|(name, used)| {
            Some((*used, *limits.per_listener_max.get(&**name)?, Limit::Listener.remedy()))
        });
        let others = [
            (inner.counted, limits.connections_max, Limit::Broker.remedy()),
            (inner.entries.len(), limits.sockets_max, Limit::Descriptors.remedy()),
        ];
        listeners.chain(others).max_by_key(|(used, limit, _)| used * 100 / limit.max(&1)).unwrap_or_default()
    }

    pub fn len(&self) -> usize {
        self.inner.lock().entries.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn gate(self: &Arc<Self>, listener: &Arc<str>, share: Share) -> Gate {
        Gate { registry: Arc::clone(self), listener: Arc::clone(listener), share, clients: None }
    }

    /// Signals all connections to close, without answering their requests in flight.
    pub fn close_all(&self) {
        for (_, entry) in &self.inner.lock().entries {
            entry.is_evicted.store(true, Ordering::Relaxed);
            entry.closing.notify_one();
        }
    }

    /// Closes idle and stalled connections in an endless loop. The broker runs this in one task.
    pub async fn reap(self: Arc<Self>) {
        loop {
            tokio::time::sleep(REAP_INTERVAL).await;
            self.evict_slow_holders();
            let idle_max = self.limits.load().idle_max;
            for (_, entry) in &self.inner.lock().entries {
                if entry.is_idle(idle_max) {
                    entry.closing.notify_one();
                }
            }
        }
    }
}

impl Gate {
    /// Records refused and delayed connections in `clients`.
    #[must_use]
    pub fn reporting_to(self, clients: &Arc<ClientTable>) -> Self {
        Self { clients: Some(Arc::clone(clients)), ..self }
    }

    pub(super) fn note_refusal(&self, ip: IpAddr, cause: &dyn std::fmt::Display) {
        if let Some(clients) = &self.clients {
            let occurrence = Occurrence::new(Reason::ConnectionRefused, Resource::Cluster, cause);
            clients.note(&Identity::new(ip, "", ""), "", occurrence);
        }
    }

    /// Waits for a slot for a new connection. Returns `None` if `ip` has reached `max.connections.per.ip`.
    pub async fn admit(&self, ip: IpAddr) -> Option<ConnectionSlot> {
        let mut has_waited = false;
        loop {
            let freed = self.registry.slot_freed.notified();
            tokio::pin!(freed);
            // From here on, a freed slot wakes every waiting listener, so that a listener without clients
            // cannot consume a wake-up that another one needs.
            freed.as_mut().enable();
            // A flooded listener makes room among its own connections.
            if !(self.would_displace() && self.evict_own_flood()) {
                match self.enter(ip.to_canonical()) {
                    Admission::Open(slot) => return Some(slot),
                    Admission::Refused => return None,
                    Admission::Full(limit, connections) => {
                        self.warn_of(limit, connections);
                        if !std::mem::replace(&mut has_waited, true) {
                            let remedy = limit.remedy();
                            self.note_refusal(
                                ip,
                                &format_args!(
                                    "it had to wait at the limit of {connections} connections; {remedy}"
                                ),
                            );
                        }
                        match limit {
                            Limit::Listener => _ = self.evict_own_flood(),
                            Limit::Broker | Limit::Descriptors => self.evict_unauthenticated(),
                        }
                    }
                }
            }
            _ = tokio::time::timeout(ADMISSION_RETRY, freed).await;
        }
    }

    /// Logs that a client waits at `limit`, unless that was logged recently.
    fn warn_of(&self, limit: Limit, connections: usize) {
        let mut warned_at = self.registry.warned_at.lock();
        if warned_at.get(&limit).is_some_and(|at| at.elapsed() < WARNING_INTERVAL) {
            return;
        }
        warned_at.insert(limit, Instant::now());
        drop(warned_at);
        tracing::warn!(
            listener = self.listener(),
            limit = connections,
            "connection limit reached: new clients wait until a connection closes; {}",
            limit.remedy()
        );
    }

    pub(super) fn listener(&self) -> &str {
        &self.listener
    }

    /// Returns the rate limiter, the listener's name, and whether the broker-wide rate applies to this
    /// listener.
    pub(super) fn creation_rates(&self) -> (&CreationRates, &Arc<str>, bool) {
        (&self.registry.creation_rates, &self.listener, self.share == Share::Common)
    }

    fn enter(&self, ip: IpAddr) -> Admission {
        let limits = self.registry.limits.load();
        let listener_max = limits.per_listener_max.get(&*self.listener).copied().unwrap_or(usize::MAX);
        let ip_max = limits.per_ip_overrides.get(&ip).copied().unwrap_or(limits.connections_per_ip_max);
        let mut inner = self.registry.inner.lock();
        let lacks_descriptors = match self.share {
            Share::Common => inner.entries.len() >= limits.sockets_max,
            Share::Protected | Share::Uncounted => {
                inner.active_count() >= limits.sockets_max && inner.common == 0
            }
        };
        if inner.per_listener.get(&self.listener).is_some_and(|used| *used >= listener_max) {
            return Admission::Full(Limit::Listener, listener_max);
        }
        if self.share == Share::Common && inner.counted >= limits.connections_max {
            return Admission::Full(Limit::Broker, limits.connections_max);
        }
        if lacks_descriptors {
            return Admission::Full(Limit::Descriptors, limits.sockets_max);
        }
        if inner.per_ip.get(&ip).copied().unwrap_or(0) >= ip_max {
            return Admission::Refused;
        }
        let entry = Arc::new(ConnectionEntry {
            ip,
            listener: Arc::clone(&self.listener),
            share: self.share,
            started: self.registry.started,
            last: AtomicU64::new(0),
            is_closing: AtomicBool::new(false),
            account: Account::new(&self.registry.budget),
            is_evicted: AtomicBool::new(false),
            revocation: Revocation::default(),
            closing: Notify::new(),
        });
        entry.note(Activity::Idle);
        *inner.per_ip.entry(ip).or_default() += 1;
        *inner.per_listener.entry(Arc::clone(&self.listener)).or_default() += 1;
        inner.counted += usize::from(self.share != Share::Uncounted);
        inner.common += usize::from(self.share == Share::Common);
        let key = inner.entries.insert(Arc::clone(&entry));
        inner.make_room(&limits);
        Admission::Open(ConnectionSlot { registry: Arc::clone(&self.registry), key, entry })
    }
}

impl Inner {
    /// Signals excess connections to close, longest idle first.
    fn make_room(&mut self, limits: &ConnectionLimits) {
        let excess = (self.counted - self.leaving).saturating_sub(limits.connections_max);
        let excess = excess.max(self.active_count().saturating_sub(limits.sockets_max));
        if excess == 0 {
            return;
        }
        let may_leave = |entry: &Arc<ConnectionEntry>| entry.share == Share::Common && !entry.is_closing();
        let mut others: Vec<_> =
            self.entries.iter().map(|(_, entry)| entry).filter(|entry| may_leave(entry)).collect();
        others.sort_by_cached_key(|entry| entry.last.load(Ordering::Relaxed));
        for entry in others.into_iter().take(excess) {
            entry.is_closing.store(true, Ordering::Relaxed);
            entry.closing.notify_one();
            self.leaving += 1;
            self.common -= 1;
        }
    }

    /// Returns the number of connections, excluding those that are closing to make room.
    fn active_count(&self) -> usize {
        self.entries.len() - self.leaving
    }

    fn remove(&mut self, key: usize) {
        let Some(entry) = self.entries.try_remove(key) else { return };
        self.counted -= usize::from(entry.share != Share::Uncounted);
        let was_closing = entry.is_closing();
        self.leaving -= usize::from(was_closing);
        self.common -= usize::from(entry.share == Share::Common && !was_closing);
        count_down(&mut self.per_ip, &entry.ip);
        count_down(&mut self.per_listener, &entry.listener);
    }
}

fn count_down<K: Eq + std::hash::Hash>(counts: &mut HashMap<K, usize>, key: &K) {
    if let Some(used) = counts.get_mut(key) {
        *used -= 1;
        if *used == 0 {
            counts.remove(key);
        }
    }
}

impl ConnectionEntry {
    /// Returns the connection's account in the memory budget.
    pub fn account(&self) -> &Arc<Account> {
        &self.account
    }

    /// Records the connection's current activity and restarts its timeout.
    pub fn note(&self, activity: Activity) {
        self.last.store((self.now_ms() << 2) | activity as u64, Ordering::Relaxed);
    }

    /// Resolves when the connection must close: to make room, or because it is revoked or has stalled. `unsent` returns the
    /// bytes in the kernel's send queue: as long as that number falls, the peer is alive.
    pub async fn closed(&self, unsent: impl Fn() -> usize) {
        let mut before = None;
        loop {
            self.closing.notified().await;
            let (left, last) = (unsent(), self.last.load(Ordering::Relaxed));
            let is_ended = self.is_closing() || self.is_evicted.load(Ordering::Relaxed) || self.is_revoked();
            if is_ended || left == 0 {
                return;
            }
            match before {
                // Duplicate notification.
                Some((seen, _)) if seen == last && self.idle_for(last) < FRAME_STALL => continue,
                Some((seen, unsent)) if seen == last && left >= unsent => return,
                _ => {}
            }
            let renewed = (self.now_ms() << 2) | (last & ACTIVITY);
            self.last.store(renewed, Ordering::Relaxed);
            before = Some((renewed, left));
        }
    }

    /// Returns why [`Self::closed`] has resolved, or `None` if the connection was idle.
    pub(super) fn close_cause(&self) -> Option<&'static str> {
        if self.is_revoked() {
            return Some("its user or its delegation token was deleted");
        }
        if self.is_closing() {
            return Some("another broker needed its place within max.connections");
        }
        if self.is_evicted.load(Ordering::Relaxed) {
            return Some(
                "it held memory for too long while other requests waited (ottla.memory.budget.bytes)",
            );
        }
        match self.last.load(Ordering::Relaxed) & ACTIVITY {
            activity if activity == Activity::Receiving as u64 => {
                Some("it stopped sending in the middle of a request")
            }
            activity if activity == Activity::Sending as u64 => Some("it did not read its response"),
            _ => None,
        }
    }

    fn is_closing(&self) -> bool {
        self.is_closing.load(Ordering::Relaxed)
    }

    fn is_idle(&self, idle_max: Duration) -> bool {
        let last = self.last.load(Ordering::Relaxed);
        let allowed = match last & ACTIVITY {
            0 => idle_max,
            1 if !self.account.is_delayed() => FRAME_STALL,
            2 => WRITE_STALL,
            _ => return false,
        };
        self.idle_for(last) > allowed
    }

    fn idle_for(&self, last: u64) -> Duration {
        Duration::from_millis(self.now_ms().saturating_sub(last >> 2))
    }

    fn now_ms(&self) -> u64 {
        clamp::millis_u64(self.started.elapsed())
    }
}

impl ConnectionSlot {
    pub fn entry(&self) -> &Arc<ConnectionEntry> {
        &self.entry
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        self.registry.inner.lock().remove(self.key);
        self.registry.slot_freed.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    pub(super) const LOCAL: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

    fn registry(connections_max: usize, connections_per_ip_max: usize) -> Arc<ConnectionRegistry> {
        ConnectionRegistry::new(
            limits(connections_max, connections_per_ip_max),
            MemoryBudget::new(1 << 30, None),
        )
    }

    pub(super) fn limits(connections_max: usize, connections_per_ip_max: usize) -> ConnectionLimits {
        ConnectionLimits {
            connections_max,
            sockets_max: 4,
            per_listener_max: HashMap::from([("FEW".to_owned(), 1)]),
            connections_per_ip_max,
            per_ip_overrides: HashMap::from([("10.0.0.1".parse().unwrap(), 0)]),
            idle_max: Duration::from_secs(600),
        }
    }

    fn gate(registry: &Arc<ConnectionRegistry>, listener: &str, share: Share) -> Gate {
        registry.gate(&Arc::from(listener), share)
    }

    /// Returns a slot if one is free now.
    fn now(gate: &Gate) -> Option<ConnectionSlot> {
        gate.admit(LOCAL).now_or_never().flatten()
    }

    fn is_asked_to_close(slot: &ConnectionSlot) -> bool {
        slot.entry().closed(|| 0).now_or_never().is_some()
    }

    #[tokio::test(start_paused = true)]
    async fn a_waiting_client_causes_one_warning_a_minute_about_its_limit() {
        for (listener, connections_max, slots, limit) in
            [("A", 2, 2, Limit::Broker), ("FEW", 9, 1, Limit::Listener), ("A", 9, 4, Limit::Descriptors)]
        {
            let registry = registry(connections_max, 9);
            let gate = gate(&registry, listener, Share::Common);
            let _slots: Vec<_> = (0..slots).map(|_| now(&gate).unwrap()).collect();
            assert!(registry.warned_at.lock().is_empty(), "no client waits yet");
            assert!(matches!(gate.enter(LOCAL), Admission::Full(_, connections) if connections == slots));
            let first = Instant::now();
            tokio::time::timeout(WARNING_INTERVAL / 2, gate.admit(LOCAL)).await.unwrap_err();
            assert_eq!(*registry.warned_at.lock(), HashMap::from([(limit, first)]));
            tokio::time::timeout(WARNING_INTERVAL, gate.admit(LOCAL)).await.unwrap_err();
            assert!(registry.warned_at.lock()[&limit] >= first + WARNING_INTERVAL);
        }
    }

    #[tokio::test]
    async fn an_address_gets_as_many_slots_as_it_is_allowed() {
        let gate = gate(&registry(9, 1), "A", Share::Common);
        let slot = gate.admit(LOCAL).await.expect("first");
        assert!(gate.admit(LOCAL).await.is_none(), "second of the same address");
        assert!(gate.admit("::ffff:127.0.0.1".parse().unwrap()).await.is_none(), "the same address, mapped");
        assert!(gate.admit("10.0.0.1".parse().unwrap()).await.is_none(), "override of 0");
        drop(slot);
        assert!(gate.admit(LOCAL).await.is_some(), "given back");
    }

    #[tokio::test]
    async fn freed_slot_goes_to_a_waiter_that_can_use_it() {
        let registry = registry(1, 9);
        let (busy, quiet) = (gate(&registry, "A", Share::Common), gate(&registry, "B", Share::Common));
        let first = now(&busy).unwrap();
        let mut of_quiet = Box::pin(quiet.admit(LOCAL));
        let mut of_busy = Box::pin(busy.admit(LOCAL));
        assert!(of_quiet.as_mut().now_or_never().is_none() && of_busy.as_mut().now_or_never().is_none());
        drop(first);
        // The other listener was woken first, but is not polled.
        assert!(of_busy.await.is_some());
        assert!(of_quiet.now_or_never().is_some(), "the slot is free again");
    }

    #[tokio::test(start_paused = true)]
    async fn broker_connection_evicts_the_longest_idle_client() {
        let registry = registry(2, 9);
        let (clients, brokers) =
            (gate(&registry, "CLIENTS", Share::Common), gate(&registry, "BROKERS", Share::Protected));
        let (silent, busy) = (now(&clients).unwrap(), now(&clients).unwrap());
        tokio::time::advance(Duration::from_secs(1)).await;
        busy.entry().note(Activity::Working);
        assert!(now(&clients).is_none(), "full");
        let broker = now(&brokers).unwrap();
        assert!(is_asked_to_close(&silent) && !is_asked_to_close(&busy));
        let second = now(&brokers).unwrap();
        assert!(is_asked_to_close(&busy));
        drop((silent, busy));
        assert!(now(&clients).is_none(), "the brokers' connections count");
        let third = now(&brokers).unwrap();
        assert!([&broker, &second, &third].iter().all(|slot| !is_asked_to_close(slot)));
        drop((broker, second, third));
        assert!(now(&clients).is_some() && registry.is_empty());
    }

    #[tokio::test]
    async fn controllers_do_not_count_and_a_listener_may_have_a_limit_of_its_own() {
        let registry = registry(1, 9);
        let apart = gate(&registry, "CONTROLLER", Share::Uncounted);
        let controllers = [now(&apart), now(&apart)];
        assert!(controllers.iter().all(Option::is_some));
        let clients = gate(&registry, "CLIENTS", Share::Common);
        let client = now(&clients).unwrap();
        assert!(!is_asked_to_close(&client));
        let few = gate(&registry, "FEW", Share::Protected);
        let one = now(&few).unwrap();
        assert!(now(&few).is_none(), "listener.name.few.max.connections");
        drop(one);
        assert!(now(&few).is_some());
    }

    #[tokio::test]
    async fn connections_cannot_exhaust_the_descriptors_for_files() {
        let registry = registry(9, 9);
        let (clients, controllers) =
            (gate(&registry, "A", Share::Common), gate(&registry, "CONTROLLER", Share::Uncounted));
        let client = now(&clients).unwrap();
        let many: Vec<_> = std::iter::from_fn(|| now(&controllers)).take(9).collect();
        assert_eq!((many.len(), is_asked_to_close(&client)), (4, true));
        drop((client, many));
        let many: Vec<_> = std::iter::from_fn(|| now(&clients)).take(9).collect();
        assert_eq!(many.len(), 4);
    }

    #[tokio::test(start_paused = true)]
    async fn lowering_the_limit_closes_the_longest_idle_connections() {
        let registry = registry(9, 9);
        let gate = gate(&registry, "A", Share::Common);
        let slots = [now(&gate).unwrap(), now(&gate).unwrap(), now(&gate).unwrap()];
        tokio::time::advance(Duration::from_secs(1)).await;
        slots[1].entry().note(Activity::Idle);
        registry.set_limits(limits(1, 9));
        assert_eq!(slots.each_ref().map(is_asked_to_close), [true, false, true]);
    }

    #[tokio::test(start_paused = true)]
    async fn idle_connection_is_closed() {
        let registry = registry(9, 9);
        let slot = now(&gate(&registry, "A", Share::Common)).unwrap();
        tokio::spawn(registry.clone().reap());
        for (activity, allowed) in
            [(Activity::Receiving, FRAME_STALL), (Activity::Idle, Duration::from_secs(600))]
        {
            let started = Instant::now();
            slot.entry().note(activity);
            slot.entry().closed(|| 0).await;
            assert!(started.elapsed() > allowed && started.elapsed() < allowed + 2 * REAP_INTERVAL);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn slow_reader_is_not_idle() {
        let registry = registry(9, 9);
        let slot = now(&gate(&registry, "A", Share::Common)).unwrap();
        tokio::spawn(registry.clone().reap());
        slot.entry().note(Activity::Sending);
        let (started, looks) = (Instant::now(), AtomicU64::new(0));
        // The queue shrinks on ten checks, then the peer stops reading.
        let unsent = || 20 - usize::try_from(looks.fetch_add(1, Ordering::Relaxed).min(9)).unwrap();
        slot.entry().closed(unsent).await;
        assert_eq!(started.elapsed().as_secs() / WRITE_STALL.as_secs(), 11);
    }
}
