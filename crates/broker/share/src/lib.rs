//! Share groups (KIP-932), which make a topic a queue.
//!
//! Three roles may be on three different brokers: the group coordinator assigns partitions to members
//! (`share_group_states`), a partition's leader hands out its records (`share_partitions`), and the share
//! coordinator stores which of them are done (`share_coordinator`, reached through `share_states`).

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests may spawn without a supervisor"))]

mod collector;
mod dead_letters;
mod handlers;
mod health;
mod jobs;
mod positions;
pub mod share_coordinator;
mod share_group_states;
mod share_partitions;
mod share_states;
mod start_offsets;

use std::sync::Arc;

use findings::Finding;
use futures_util::future::BoxFuture;
use groups::Groups;
use groups::group_coordinator::GroupCoordinator;
use metadata::{MetadataDelta, MetadataImage};
use metric_catalog::Collector;
use node::Node;
use node::api::Api;
use node::context::ServiceContext;
use node::service::{Service, Tasks, Tick};
use node::shards::{self, Shards};
use supervisor::spawn_restarting;
use tokio::time::Instant;

use collector::ShareCollector;
use dead_letters::DeadLetters;
use share_coordinator::ShareCoordinator;
use share_group_states::Initializing;
use share_partitions::SharePartitions;
use share_states::ShareStates;

pub use start_offsets::StartOffsets;

const AUDIT_TICKS: u32 = 10;

type Context = ServiceContext<Share>;

#[derive(Debug)]
pub struct Share {
    node: Arc<Node>,
    groups: Arc<GroupCoordinator>,
    pub coordinator: Arc<ShareCoordinator>,
    states: Arc<ShareStates>,
    partitions: Arc<SharePartitions>,
    dead_letters: Arc<DeadLetters>,
    initializing: Initializing,
}

impl Share {
    #[must_use]
    pub fn new(node: &Arc<Node>, groups: &Groups) -> Arc<Self> {
        let Node { config, live, replicas, controller_channel: channel, .. } = &**node;
        let coordinator = Arc::new(ShareCoordinator::new(node));
        let states =
            ShareStates::new(config, Arc::clone(&coordinator), Arc::clone(live), Arc::clone(channel));
        let dead_letters = DeadLetters::new(Arc::clone(live), Arc::clone(replicas), Arc::clone(channel));
        let share = Arc::new(Self {
            node: Arc::clone(node),
            groups: Arc::clone(&groups.coordinator),
            coordinator,
            states: Arc::new(states),
            partitions: Arc::new(SharePartitions::new(config, live, replicas)),
            dead_letters: Arc::new(dead_letters),
            initializing: Initializing::default(),
        });
        groups.measure_share_groups_with(share.clone());
        share
    }
}

impl Service for Share {
    fn apis(self: Arc<Self>) -> Vec<Api> {
        handlers::apis(&self)
    }

    fn load(&self, image: &Arc<MetadataImage>) {
        self.coordinator.shards.elect(image);
    }

    fn apply(&self, _: &Arc<MetadataImage>, delta: &MetadataDelta) {
        self.coordinator.apply(delta);
        self.partitions.apply(delta);
    }

    fn run(self: Arc<Self>, _: &Tasks) {
        spawn_restarting("share-state-timers", Arc::clone(&self.coordinator.shards), Shards::run_timers);
        spawn_restarting("share-state-pruning", Arc::clone(&self.coordinator), ShareCoordinator::run_pruning);
        spawn_restarting("share-partition-timers", Arc::clone(&self.partitions), SharePartitions::run_timers);
    }

    fn tick(&self, tick: Tick) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if tick.every(shards::RETRY_TICKS) {
                self.coordinator.shards.retry_loads(&self.node.image());
            }
            if tick.every(AUDIT_TICKS) {
                self.partitions.audit(Instant::now());
            }
        })
    }

    fn disconnected(&self, connection: u64) {
        self.partitions.disconnected(connection);
    }

    /// The coordinator stops last, so that acknowledgements are written until the members have disconnected.
    fn close(&self) {
        self.coordinator.shards.stop();
    }

    fn findings(&self) -> Vec<Finding> {
        [health::job_findings(self), health::dead_letter_findings(self)].concat()
    }

    fn collector(self: Arc<Self>) -> Option<Box<dyn Collector>> {
        Some(Box::new(ShareCollector(self)))
    }
}
