//! Detects that another broker's process has died, long before its session expires.
//!
//! ```text
//! its heartbeat connection breaks, or this node has just become the active controller
//!   ─▶ suspected until its next heartbeat ─▶ its host refuses two connections ─▶ fenced: its leaderships move
//! ```
//!
//! A broken connection alone proves nothing: the broker may have opened another one. A host that does not
//! respond at all is left to `broker.session.timeout.ms`. Fencing a live broker is harmless, because its next
//! heartbeat unfences it.
//!
//! A firewall can refuse connections too. Brokers must reach each other, but a dedicated controller need not reach them, so it
//! trusts a refusal only from a port that has accepted one of its connections during the same registration.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use metadata::{BrokerImage, Endpoint, MetadataImage};
use model::{BrokerEpoch, BrokerId};
use network::peer::{is_accepted, is_refused};
use node::Node;
use parking_lot::Mutex;
use tokio::sync::Notify;

/// Interval at which a node checks whether it has become the active controller, and probes suspected brokers.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// The same interval when there is no other broker.
const CHECK_INTERVAL_SINGLE_BROKER: Duration = Duration::from_secs(2);
/// Delay between probes: long enough for a process that is restarted at once to bind its port again.
const PROBE_INTERVAL: Duration = Duration::from_millis(100);
const ATTEMPTS: usize = 2;
/// Number of brokers that are probed concurrently.
const CONCURRENT_PROBES_MAX: usize = 64;

/// Delay before a dedicated controller tries again to reach brokers that it has never reached. Doubles up to the maximum.
const REACH_INTERVAL: Duration = Duration::from_secs(1);
const REACH_INTERVAL_MAX: Duration = Duration::from_secs(60);

/// One registration of a broker.
type Registration = (BrokerId, BrokerEpoch);

/// The reason to suspect a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Suspicion {
    Disconnected,
    /// The broker has not yet sent a heartbeat to this newly active controller.
    Failover,
}

/// Tracks the brokers that are suspected to be dead.
#[derive(Debug)]
pub struct FailureDetector {
    node: Arc<Node>,
    suspects: Mutex<BTreeMap<BrokerId, (BrokerEpoch, Suspicion)>>,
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
        self.suspects.lock().insert(id, (epoch, Suspicion::Disconnected));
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
        let mut interval = REACH_INTERVAL;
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
                () = self.brokers_changed.notified() => interval = REACH_INTERVAL,
                () = tokio::time::sleep(interval) => interval = (interval * 2).min(REACH_INTERVAL_MAX),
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
        let mut was_active = false;
        loop {
            let is_alone =
                self.node.controller.image().brokers().all(|broker| broker.id == self.node.node_id);
            tokio::select! {
                () = self.suspected.notified() => {}
                () = tokio::time::sleep(if is_alone { CHECK_INTERVAL_SINGLE_BROKER } else { CHECK_INTERVAL }) => {}
                () = self.node.shutdown.cancelled() => return,
            }
            let is_active = self.node.controller.is_active();
            if is_active && !was_active {
                // Heartbeats went to another node until now, and that node may itself be dead.
                let image = self.node.controller.image();
                let others = image.brokers().filter(|other| other.id != self.node.node_id && !other.fenced);
                let mut suspects = self.suspects.lock();
                suspects.extend(others.map(|other| (other.id, (other.epoch, Suspicion::Failover))));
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
        suspects.retain(|id, (epoch, _)| {
            image.broker(*id).is_some_and(|broker| broker.epoch == *epoch && !broker.fenced)
        });
        let reached = self.reached.lock();
        let is_reachable = |broker: &Registration| self.node.is_broker() || reached.contains(broker);
        let registrations = suspects.iter().map(|(id, (epoch, _))| (*id, *epoch));
        registrations.filter(is_reachable).take(CONCURRENT_PROBES_MAX).collect()
    }

    async fn probe(&self, suspects: Vec<Registration>) {
        let probes = suspects
            .into_iter()
            .map(|(id, epoch)| async move { self.is_dead(id).await.then_some((id, epoch)) });
        let refusing: Vec<Registration> = join_all(probes).await.into_iter().flatten().collect();
        let dead = confirmed(refusing, &self.suspects.lock(), &self.node.controller.image());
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

    async fn is_dead(&self, id: BrokerId) -> bool {
        let image = self.node.controller.image();
        let Some(endpoint) = image.broker(id).and_then(|broker| self.endpoint(broker)) else { return false };
        for attempt in 0..ATTEMPTS {
            if attempt > 0 {
                tokio::time::sleep(PROBE_INTERVAL).await;
            }
            if !is_refused(&endpoint.host, endpoint.port).await {
                return false;
            }
        }
        true
    }
}

/// Returns the brokers to fence among those that refuse connections. If most brokers refuse, a firewall is the likelier cause, so a
/// failover alone is no reason to fence them.
fn confirmed(
    mut refusing: Vec<Registration>,
    suspects: &BTreeMap<BrokerId, (BrokerEpoch, Suspicion)>,
    image: &MetadataImage,
) -> Vec<Registration> {
    let unfenced = image.brokers().filter(|broker| !broker.fenced).count();
    let is_widespread = refusing.len() > unfenced / 2 || refusing.len() == CONCURRENT_PROBES_MAX;
    // A heartbeat may have cleared the suspicion during the probe.
    refusing.retain(|(id, _)| {
        suspects.get(id).is_some_and(|(_, suspicion)| *suspicion == Suspicion::Disconnected || !is_widespread)
    });
    refusing
}

#[cfg(test)]
mod tests {
    use model::Offset;
    use protocol::records::metadata::register_broker_record::RegisterBrokerRecord;

    use super::*;

    #[test]
    fn a_failover_never_fences_most_brokers() {
        let mut image = MetadataImage::default();
        let register =
            |broker_id| RegisterBrokerRecord { broker_id, fenced: false, ..Default::default() }.into();
        image.apply(&[1, 2, 3, 4].map(register), Offset(1)).unwrap();
        let epoch = BrokerEpoch(0);
        let suspects = [(1, Suspicion::Failover), (2, Suspicion::Failover), (3, Suspicion::Disconnected)];
        let suspects: BTreeMap<_, _> = suspects.map(|(id, why)| (BrokerId(id), (epoch, why))).into();
        let fenced = |refusing: &[i32]| -> Vec<i32> {
            let refusing = refusing.iter().map(|id| (BrokerId(*id), epoch)).collect();
            confirmed(refusing, &suspects, &image).iter().map(|(id, _)| id.0).collect()
        };
        assert_eq!(fenced(&[1, 2]), [1, 2]);
        assert_eq!(fenced(&[1, 2, 3]), [3]);
        assert_eq!(fenced(&[1, 4]), [1], "broker 4 has sent a heartbeat");
    }
}
