//! Broker maintenance, decommission and self-balancing, carried out by the active controller.
//!
//! ```text
//! requests ──▶ node states in the metadata ──▶ driver: situation ─▶ plan ─▶ next batch ─▶ reassignments in the metadata
//!    ▲                                                                │
//!    └────────────────────────── progress ◀───────────────────────────┘
//! ```
//!
//! Everything that must last is in the metadata, so a new active controller simply plans again. The driver runs on the serving
//! runtime and plans on a blocking thread. While there is nothing to do, it sleeps until the metadata changes.
//!
//! Every broker also reports incoming replica moves that have stalled, including manual reassignments.

mod collector;
mod driver;
mod feasibility;
mod planning;
mod progress;
mod requests;
mod situation;
mod stalled_moves;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use config::{CONTROLLER, Value, broker_value, keys};
use findings::Finding;
use futures_util::future::BoxFuture;
use membership::Membership;
use membership::disk_usage::{DiskUsage, Sizes};
use metadata::{ConfigResourceKind, MetadataDelta, MetadataImage, PartitionImage};
use metric_catalog::Collector;
use model::BrokerId;
use network::file_work;
use node::api::Api;
use node::service::{Service, Tasks, Tick};
use node::{Node, clock};
use parking_lot::Mutex;
use protocol::balancing::BalancingResponse;
use tokio::sync::{Notify, Semaphore};

use planning::{Goals, Plan};
use progress::Progress;
use situation::{Downtimes, Settings, Situation};
use stalled_moves::IncomingMoves;

const MOVE_SAMPLE_TICKS: u32 = 5;

#[derive(Debug)]
pub struct Balancing {
    node: Arc<Node>,
    disk_usage: Arc<DiskUsage>,
    /// Wakes the idle driver.
    metadata_changed: Notify,
    /// Wakes the task that removes the votes of decommissioned nodes.
    votes_to_remove: Notify,
    status: Mutex<Status>,
    /// Allows one plan at a time, because a plan of a large cluster takes seconds of CPU time.
    planning: Arc<Semaphore>,
    /// Allows one change at a time, from its validation to its audit entry.
    changing: Arc<Semaphore>,
    moves_started: AtomicU64,
    incoming_moves: Mutex<IncomingMoves>,
}

/// What the driver knows beyond the metadata. It is empty while the driver is idle.
#[derive(Clone, Debug, Default)]
struct Status {
    downtimes: Downtimes,
    /// The sizes that the last plan used.
    sizes: Arc<Sizes>,
    /// Number of moves in the last plan that were not started.
    pending_moves: usize,
    /// Why replicas do not leave a broker.
    stuck_replicas: BTreeMap<BrokerId, String>,
    /// Why a vote could not be removed.
    stuck_votes: BTreeMap<BrokerId, String>,
    /// See [`balancer::Options::was_balancing`].
    was_balancing: bool,
}

impl Balancing {
    #[must_use]
    pub fn new(node: &Arc<Node>, membership: &Membership) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            disk_usage: Arc::clone(&membership.disk_usage),
            metadata_changed: Notify::new(),
            votes_to_remove: Notify::new(),
            status: Mutex::default(),
            planning: Arc::new(Semaphore::new(1)),
            changing: Arc::new(Semaphore::new(1)),
            moves_started: AtomicU64::new(0),
            incoming_moves: Mutex::default(),
        })
    }

    fn settings(&self, image: &MetadataImage) -> Settings {
        let dynamic = image.dynamic_broker_configs(self.node.node_id);
        let value =
            |name: &str| keys::broker_key(name).map(|key| broker_value(&self.node.config, &dynamic, key));
        let number = |name| if let Some(Value::Number(number)) = value(name) { Some(number) } else { None };
        Settings {
            is_enabled: value(keys::OTTLA_BALANCE_ENABLE.name()) == Some(Value::Boolean(true)),
            rebuild_after_ms: number(keys::OTTLA_BALANCE_REBUILD_AFTER_MS.name()).filter(|ms| *ms >= 0),
            bytes_per_second: number(keys::OTTLA_BALANCE_THROTTLE_BYTES_PER_SECOND.name())
                .unwrap_or(i64::MAX),
        }
    }

    /// Reports progress, which takes time in proportion to the number of partitions.
    fn describe(&self, dry_run: Option<&Plan>) -> BalancingResponse {
        let (image, voters) = (self.node.controller.image(), self.node.controller.voters());
        let (settings, status) = (self.settings(&image), self.status.lock().clone());
        Progress { image: &image, voters: &voters, settings, status: &status, now: clock::read() }
            .describe(dry_run)
    }

    /// Plans from the newest image and the brokers' `reports`.
    async fn plan(
        &self,
        settings: Settings,
        reports: Vec<(BrokerId, Arc<membership::disk_usage::Usage>)>,
    ) -> Plan {
        let permit = Arc::clone(&self.planning).acquire_owned().await;
        let (image, status) = (self.node.controller.image(), self.status.lock().clone());
        let planned = file_work::run(move || {
            // The thread owns the permit, because it continues if the caller is cancelled.
            let _permit = permit;
            let situation = Situation::of(&image, settings, &status.downtimes, clock::monotonic());
            let sizes = Arc::new(Sizes::of(&reports));
            let situation = situation.require_reports(&sizes);
            let balances = settings.is_enabled && situation.waiting_for.is_none();
            let goals = Goals { balances, was_balancing: status.was_balancing };
            Plan::of(image, &situation, sizes, goals)
        });
        planned.await
    }
}

impl Service for Balancing {
    fn apis(self: Arc<Self>) -> Vec<Api> {
        vec![self.api()]
    }

    fn runs_on_controllers(&self) -> bool {
        true
    }

    fn apply(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        // An undeleted topic may have replicas on a broker that was decommissioned while the topic was deleted.
        let mut created = delta.topics_created.iter().flat_map(|topic| &topic.partitions);
        if delta.configs_changed.iter().any(|resource| resource.kind == ConfigResourceKind::Broker)
            || image.node_states().next().is_some()
                && created.any(|partition| must_evacuate(image, partition))
        {
            self.metadata_changed.notify_one();
        }
    }

    fn run(self: Arc<Self>, _: &Tasks) {
        if self.node.config.has_role(CONTROLLER) {
            self.node.spawn_until_shutdown("balancing", Arc::clone(&self), driver::run);
        }
    }

    fn tick(&self, tick: Tick) -> BoxFuture<'_, ()> {
        if tick.every(MOVE_SAMPLE_TICKS) {
            self.incoming_moves.lock().sample(&self.node, clock::monotonic());
        }
        Box::pin(async {})
    }

    fn findings(&self) -> Vec<Finding> {
        self.incoming_moves.lock().finding(self.node.node_id).into_iter().collect()
    }

    fn collector(self: Arc<Self>) -> Option<Box<dyn Collector>> {
        Some(Box::new(collector::BalancingCollector(self)))
    }
}

/// Returns whether the partition has a replica on a broker that is leaving the cluster.
fn must_evacuate(image: &MetadataImage, partition: &PartitionImage) -> bool {
    partition.replicas.iter().any(|id| image.is_leaving(*id))
}

/// Iterates over all partitions, with their topics and indexes.
fn partitions(image: &MetadataImage) -> impl Iterator<Item = (&metadata::TopicImage, i32, &PartitionImage)> {
    image.topics().flat_map(|topic| {
        (0..).zip(&topic.partitions).map(move |(index, partition)| (&**topic, index, &**partition))
    })
}
