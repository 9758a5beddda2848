//! Detects that another broker's process has died, long before its session expires.
//!
//! ```text
//! its heartbeat connection breaks, or this node has just become the active controller
//!   ─▶ suspected until its next heartbeat ─▶ its host refuses a connection
//!   ─▶ a majority of the voters responds, and most brokers do not refuse ─▶ it refuses again ─▶ fenced: its leaderships move
//! ```
//!
//! A broken connection alone proves nothing: the broker may have opened another one. A host that does not
//! respond at all is left to `broker.session.timeout.ms`.
//!
//! A firewall or a restarting proxy refuses connections too, and fencing a live leader loses its latest `acks=1` records. Such a fault
//! usually affects many nodes, which the two checks notice. Brokers must reach each other, but a dedicated controller need not reach
//! them, so it trusts a refusal only from a port that has accepted one of its connections during the same registration.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use config::keys;
use futures_util::future::join_all;
use metadata::{BrokerImage, Endpoint};
use model::{BrokerEpoch, BrokerId};
use network::peer::{is_accepted, is_refused};
use node::Node;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

/// Interval at which a node checks whether it has become the active controller, and probes suspected brokers.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// The same interval when there is no other broker.
const CHECK_INTERVAL_SINGLE_BROKER: Duration = Duration::from_secs(2);
/// Delay between probes: long enough for a process that is restarted at once to bind its port again.
const PROBE_INTERVAL: Duration = Duration::from_millis(100);
/// Pause after a sign that the network is at fault. The proxies of different nodes do not return at the same moment.
const DISTRUST_INTERVAL: Duration = Duration::from_secs(1);
/// Number of brokers that are probed concurrently.
const CONCURRENT_PROBES_MAX: usize = 64;

/// Pauses before a dedicated controller tries again to reach brokers that it has never reached.
const REACH_BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));

/// One registration of a broker.
type Registration = (BrokerId, BrokerEpoch);

/// Tracks the brokers that are suspected to be dead.
#[derive(Debug)]
pub struct FailureDetector {
    node: Arc<Node>,
    suspects: Mutex<BTreeMap<BrokerId, BrokerEpoch>>,
    suspected: Notify,
    /// The brokers whose ports have accepted a connection from this dedicated controller.
    reached: Mutex<BTreeSet<Registration>>,
    brokers_changed: Notify,
}

impl FailureDetector {
    pub fn new(node: &Arc<Node>) -> Self {
        Self {
            node: Arc::clone(node),
            suspects: Mutex::default(),
            suspected: Notify::new(),
            reached: Mutex::default(),
            brokers_changed: Notify::new(),
        }
    }

    pub fn suspect(&self, id: BrokerId, epoch: BrokerEpoch) {
        self.suspects.lock().insert(id, epoch);
        self.suspected.notify_one();
    }

    /// Clears the suspicion. Any heartbeat counts, whatever its contents.
    pub fn record_heartbeat(&self, id: BrokerId) {
        self.suspects.lock().remove(&id);
    }

    pub(crate) fn note_brokers_changed(&self) {
        self.brokers_changed.notify_one();
    }

    /// Connects once to each broker. Runs on dedicated controllers, active or not, for as long as it is polled.
    pub(crate) async fn reach_brokers(&self) {
        if !self.node.config.get_bool(keys::OTTLA_QUICK_FENCING_ENABLE) {
            return std::future::pending().await;
        }
        let mut backoff = REACH_BACKOFF;
        loop {
            let image = self.node.controller.image();
            let unreached: Vec<_> = {
                let mut reached = self.reached.lock();
                reached.retain(|(id, epoch)| image.broker(*id).is_some_and(|broker| broker.epoch == *epoch));
                image.brokers().filter(|broker| !reached.contains(&(broker.id, broker.epoch))).collect()
            };
            for brokers in unreached.chunks(CONCURRENT_PROBES_MAX) {
                join_all(brokers.iter().map(|broker| self.reach(broker))).await;
            }
            tokio::select! {
                () = self.brokers_changed.notified() => backoff = REACH_BACKOFF,
                () = sleep(backoff.next_pause()) => {}
            }
        }
    }

    async fn reach(&self, broker: &BrokerImage) {
        if let Some(endpoint) = self.endpoint(broker)
            && is_accepted(&endpoint.host, endpoint.port).await
        {
            self.reached.lock().insert((broker.id, broker.epoch));
            tracing::info!(broker = %broker.id, "fast failure detection is enabled: the broker accepts connections from this controller");
        }
    }

    /// Returns the broker's inter-broker listener. A dedicated controller may not know its name, but brokers register it first.
    fn endpoint<'a>(&self, broker: &'a BrokerImage) -> Option<&'a Endpoint> {
        let name = self.node.config.inter_broker_listener_name();
        let named =
            broker.endpoints.iter().find(|endpoint| endpoint.listener_name.eq_ignore_ascii_case(&name));
        named.or_else(|| broker.endpoints.first().filter(|_| !self.node.is_broker()))
    }

    /// Fences dead brokers whenever this node is the active controller. Runs until the broker stops.
    pub(crate) async fn fence_dead_brokers(self: Arc<Self>) {
        if !self.node.config.get_bool(keys::OTTLA_QUICK_FENCING_ENABLE) {
            return self.node.shutdown.cancelled().await;
        }
        let mut was_active = false;
        loop {
            let is_alone =
                self.node.controller.image().brokers().all(|broker| broker.id == self.node.node_id);
            tokio::select! {
                () = self.suspected.notified() => {}
                () = sleep(if is_alone { CHECK_INTERVAL_SINGLE_BROKER } else { CHECK_INTERVAL }) => {}
                () = self.node.shutdown.cancelled() => return,
            }
            let is_active = self.node.controller.is_active();
            if is_active && !was_active {
                // Heartbeats went to another node until now, and that node may itself be dead.
                let image = self.node.controller.image();
                let others = image.brokers().filter(|other| other.id != self.node.node_id && !other.fenced);
                let mut suspects = self.suspects.lock();
                suspects.extend(others.map(|other| (other.id, other.epoch)));
            }
            was_active = is_active;
            let suspects = self.suspects();
            if !is_active {
                self.suspects.lock().clear();
            } else if !suspects.is_empty() {
                self.probe(suspects).await;
            }
        }
    }

    /// Returns the brokers to probe. Drops suspects that are fenced or have registered again.
    fn suspects(&self) -> Vec<Registration> {
        let image = self.node.controller.image();
        let mut suspects = self.suspects.lock();
        suspects.retain(|id, epoch| {
            image.broker(*id).is_some_and(|broker| broker.epoch == *epoch && !broker.fenced)
        });
        self.to_probe(suspects.iter().map(|(id, epoch)| (*id, *epoch)))
    }

    /// Selects the brokers whose refusal would mean something, up to the limit.
    fn to_probe(&self, brokers: impl Iterator<Item = Registration>) -> Vec<Registration> {
        let reached = self.reached.lock();
        let is_reachable = |broker: &Registration| self.node.is_broker() || reached.contains(broker);
        brokers.filter(is_reachable).take(CONCURRENT_PROBES_MAX).collect()
    }

    async fn probe(&self, suspects: Vec<Registration>) {
        let refusing = self.refusing(&suspects, Duration::MAX).await;
        if refusing.is_empty() {
            return;
        }
        if !self.node.controller.reaches_majority().await {
            return sleep(DISTRUST_INTERVAL).await;
        }
        let image = self.node.controller.image();
        let unfenced: Vec<_> = image.brokers().filter(|it| !it.fenced).map(|it| (it.id, it.epoch)).collect();
        let is_other = |broker: &Registration| broker.0 != self.node.node_id && !refusing.contains(broker);
        let others = self.to_probe(unfenced.iter().copied().filter(is_other));
        let (also_refusing, ()) = tokio::join!(self.refusing(&others, PROBE_INTERVAL), sleep(PROBE_INTERVAL));
        if is_widespread(refusing.len() + also_refusing.len(), unfenced.len()) {
            tracing::info!(
                "most brokers refuse connections, which suggests a network fault; waiting for their sessions to expire"
            );
            return sleep(DISTRUST_INTERVAL).await;
        }
        let mut dead = self.refusing(&refusing, Duration::MAX).await;
        // A heartbeat may have cleared the suspicion meanwhile.
        dead.retain(|(id, _)| self.suspects.lock().contains_key(id));
        if dead.is_empty() {
            return;
        }
        match self.node.controller.fence_brokers(&dead).await {
            Ok(()) => tracing::warn!(brokers = ?dead, "fenced brokers whose hosts refuse connections"),
            // They are probed again later: this node may only just have become the active controller.
            Err(error) => {
                tracing::info!(brokers = ?dead, %error, "failed to fence unreachable brokers; will retry");
            }
        }
    }

    /// Returns the `brokers` whose hosts refuse a connection within `limit`.
    async fn refusing(&self, brokers: &[Registration], limit: Duration) -> Vec<Registration> {
        let image = self.node.controller.image();
        let image = &image;
        let probes = brokers.iter().copied().map(|broker| async move {
            let endpoint = self.endpoint(image.broker(broker.0)?)?;
            timeout(limit, is_refused(&endpoint.host, endpoint.port)).await.ok()?.then_some(broker)
        });
        join_all(probes).await.into_iter().flatten().collect()
    }
}

/// Returns whether most of the `unfenced` brokers refuse connections, which suggests a network fault.
fn is_widespread(refusing: usize, unfenced: usize) -> bool {
    refusing > (unfenced / 2).max(1) || refusing >= CONCURRENT_PROBES_MAX
}

#[test]
fn most_brokers_are_never_fenced_at_once() {
    let fenced_max =
        |unfenced| (1..=unfenced).take_while(|refusing| !is_widespread(*refusing, unfenced)).last();
    assert_eq!([1, 2, 3, 4, 5, 1_000].map(fenced_max), [1, 1, 1, 2, 2, 63].map(Some));
}
