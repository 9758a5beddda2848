//! Share groups (KIP-932), which make a topic a queue.
//!
//! Three roles may be on three different brokers: the group coordinator assigns partitions to members
//! (`share_group_states`), a partition's leader hands out its records (`share_partitions`), and the share
//! coordinator stores which of them are done (`share_coordinator`, reached through `share_states`).
//!
//! Ottla adds a durable list of failed jobs (`failed_jobs`), and workers that take jobs without being members (`attendance`).

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests may spawn without a supervisor"))]

mod attendance;
mod broker_calls;
mod collector;
mod dead_letters;
mod failed_jobs;
mod failure_reports;
mod handlers;
mod health;
mod jobs;
mod positions;
pub mod share_coordinator;
mod share_group_states;
mod share_partitions;
mod share_states;
mod start_offsets;

use std::sync::{Arc, Weak};

use findings::Finding;
use futures_util::future::BoxFuture;
use groups::Groups;
use groups::group_coordinator::GroupCoordinator;
use metadata::{MetadataDelta, MetadataImage};
use metric_catalog::Collector;
use network::peer::PeerPool;
use node::Node;
use node::api::Api;
use node::context::ServiceContext;
use node::service::{Service, Tasks, Tick};
use node::shards::{self, Shards};
use supervisor::spawn_restarting;
use tokio::time::Instant;

use collector::ShareCollector;
use dead_letters::DeadLetters;
use failure_reports::Survey;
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
    peers: PeerPool,
    /// For work that outlives a request.
    this: Weak<Self>,
}

impl Share {
    #[must_use]
    pub fn new(node: &Arc<Node>, groups: &Groups) -> Arc<Self> {
        let Node { config, live, replicas, controller_channel: channel, .. } = &**node;
        let coordinator = Arc::new(ShareCoordinator::new(node));
        let states =
            ShareStates::new(config, Arc::clone(&coordinator), Arc::clone(live), Arc::clone(channel));
        let dead_letters = DeadLetters::new(Arc::clone(live), Arc::clone(replicas), Arc::clone(channel));
        let survey = Survey::new(Arc::clone(&node.job_holds));
        let share = Arc::new_cyclic(|this| Self {
            node: Arc::clone(node),
            groups: Arc::clone(&groups.coordinator),
            coordinator,
            states: Arc::new(states),
            partitions: Arc::new(SharePartitions::new(config, live, replicas, survey)),
            dead_letters: Arc::new(dead_letters),
            initializing: Initializing::default(),
            peers: live.broker_pool("queues", broker_calls::CALL_TIMEOUT),
            this: this.clone(),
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

    fn apply(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        self.coordinator.apply(delta);
        self.partitions.apply(delta);
        self.partitions.survey.apply(image, delta, self.node.node_id);
    }

    fn run(self: Arc<Self>, _: &Tasks) {
        spawn_restarting("share-state-timers", Arc::clone(&self.coordinator.shards), Shards::run_timers);
        spawn_restarting("share-state-pruning", Arc::clone(&self.coordinator), ShareCoordinator::run_pruning);
        spawn_restarting("share-partition-timers", Arc::clone(&self.partitions), SharePartitions::run_timers);
        if self.node.is_broker() {
            self.node.spawn_until_shutdown("failed-job-surveys", Arc::clone(&self), Self::run_surveys);
            self.node.spawn_until_shutdown("share-attendance", Arc::clone(&self), Self::run_attendance);
        }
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
