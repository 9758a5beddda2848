//! Consumer groups and streams groups: membership, assignment and committed offsets.
//!
//! The state machines are in the `coordinator` crate. This crate runs their shards on the node, and translates
//! between them and the protocol.

mod collector;
mod dormant;
pub mod group_cluster;
pub mod group_coordinator;
mod handlers;
mod handover;
mod lag;
pub mod lag_charts;
mod local_groups;
mod orphans;
mod progress;
pub mod replies;
mod streams_topics;
mod timestamps;

use std::sync::{Arc, OnceLock, Weak};

use futures_util::future::BoxFuture;
use metadata::{MetadataDelta, MetadataImage};
use metric_catalog::Collector;
use node::Node;
use node::api::Api;
use node::context::ServiceContext;
use node::service::{Service, Tasks, Tick};
use node::shards::{self, Shards};
use supervisor::spawn_restarting;

use collector::GroupCollector;
use group_coordinator::GroupCoordinator;
pub use handover::{Admission, Handover, Subscription};
pub use lag::{SharePosition, SharePositions, readable_offsets};
use lag_charts::LagCharts;
pub use progress::{INSPECTION_SECTION, LAST_ERRORS_SECTION, PageRequest, inspect, last_errors};
use progress::{Part, Progress};
use streams_topics::StreamsTopics;
pub use timestamps::first_timestamps;

type Context = ServiceContext<Groups>;

#[derive(Debug)]
pub struct Groups {
    node: Arc<Node>,
    pub coordinator: Arc<GroupCoordinator>,
    pub lag_history: LagCharts,
    progress: Progress,
    /// For the rounds that a tick starts on another thread.
    this: Weak<Self>,
    share_positions: OnceLock<Arc<dyn SharePositions>>,
    streams_topics: StreamsTopics,
}

impl Groups {
    #[must_use]
    pub fn new(node: &Arc<Node>) -> Arc<Self> {
        let coordinator = Arc::new(GroupCoordinator::new(node));
        let progress = Progress::new(node);
        Arc::new_cyclic(|this| Self {
            node: Arc::clone(node),
            coordinator,
            lag_history: LagCharts::new(progress.memory.bytes_max(Part::ChartTimestamps)),
            progress,
            this: this.clone(),
            share_positions: OnceLock::new(),
            streams_topics: StreamsTopics::default(),
        })
    }

    /// Includes share groups in the lag metrics and the lag history.
    pub fn measure_share_groups_with(&self, positions: Arc<dyn SharePositions>) {
        self.share_positions.get_or_init(|| positions);
    }
}

impl Service for Groups {
    fn apis(self: Arc<Self>) -> Vec<Api> {
        handlers::apis(&self)
    }

    fn load(&self, image: &Arc<MetadataImage>) {
        self.progress.load(image);
        self.coordinator.elect(image);
    }

    fn apply(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        self.progress.apply(image, delta);
        self.coordinator.apply(image, delta);
    }

    fn run(self: Arc<Self>, _: &Tasks) {
        spawn_restarting("group-timers", Arc::clone(&self.coordinator.shards), Shards::run_timers);
        if !self.node.config.is_set(config::keys::OFFSETS_RETENTION_MINUTES) {
            self.node.spawn_until_shutdown(
                "dormant-offsets",
                Arc::clone(&self),
                dormant::expire_periodically,
            );
        }
    }

    fn tick(&self, tick: Tick) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if tick.every(shards::RETRY_TICKS) {
                self.coordinator.retry_loads(&self.node.image());
            }
            if let Some(groups) = self.this.upgrade().filter(|_| self.node.is_broker()) {
                self.progress.tick(&groups);
            }
        })
    }

    fn stop(&self) {
        self.coordinator.shards.stop();
    }

    fn collector(self: Arc<Self>) -> Option<Box<dyn Collector>> {
        Some(Box::new(GroupCollector::new(self)))
    }
}
