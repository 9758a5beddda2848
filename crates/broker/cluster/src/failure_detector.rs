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

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use model::{BrokerEpoch, BrokerId};
use network::peer::is_refused;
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

/// Tracks the brokers that are suspected to be dead.
#[derive(Debug)]
pub struct FailureDetector {
    node: Arc<Node>,
    suspects: Mutex<BTreeMap<BrokerId, BrokerEpoch>>,
    suspected: Notify,
}

impl FailureDetector {
    pub fn new(node: &Arc<Node>) -> Self {
        Self { node: Arc::clone(node), suspects: Mutex::default(), suspected: Notify::new() }
    }

    pub fn suspect(&self, id: BrokerId, epoch: BrokerEpoch) {
        self.suspects.lock().insert(id, epoch);
        self.suspected.notify_one();
    }

    /// Clears the suspicion. Any heartbeat counts, whatever its contents.
    pub fn record_heartbeat(&self, id: BrokerId) {
        self.suspects.lock().remove(&id);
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
                others.for_each(|other| self.suspect(other.id, other.epoch));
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
    fn suspects(&self) -> Vec<(BrokerId, BrokerEpoch)> {
        let image = self.node.controller.image();
        let mut suspects = self.suspects.lock();
        suspects.retain(|id, epoch| {
            image.broker(*id).is_some_and(|broker| broker.epoch == *epoch && !broker.fenced)
        });
        suspects.iter().take(CONCURRENT_PROBES_MAX).map(|(id, epoch)| (*id, *epoch)).collect()
    }

    async fn probe(&self, suspects: Vec<(BrokerId, BrokerEpoch)>) {
        let probes = suspects
            .into_iter()
            .map(|(id, epoch)| async move { self.is_dead(id).await.then_some((id, epoch)) });
        let dead: Vec<(BrokerId, BrokerEpoch)> = join_all(probes).await.into_iter().flatten().collect();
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
        let name = self.node.config.inter_broker_listener_name();
        let endpoint = image.broker(id).and_then(|broker| {
            broker.endpoints.iter().find(|endpoint| endpoint.listener_name.eq_ignore_ascii_case(&name))
        });
        let Some(endpoint) = endpoint else { return false };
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
