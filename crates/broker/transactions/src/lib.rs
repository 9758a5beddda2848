//! Transactions and producer ids: the transaction coordinator, its markers, and the verification that
//! partition leaders ask it for.

mod collector;
mod handlers;
mod markers;
mod producer_ids;
mod topic_ids;
pub mod transaction_coordinator;
pub mod verification;

use std::sync::Arc;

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

use collector::TransactionCollector;
use producer_ids::ProducerIds;
use transaction_coordinator::{ShardHost, TransactionCoordinator};

type Context = ServiceContext<Transactions>;

#[derive(Debug)]
pub struct Transactions {
    node: Arc<Node>,
    /// Holds the offsets that transactions commit.
    groups: Arc<GroupCoordinator>,
    pub coordinator: Arc<TransactionCoordinator>,
    producer_ids: Arc<ProducerIds>,
}

impl Transactions {
    #[must_use]
    pub fn new(node: &Arc<Node>, groups: &Groups) -> Arc<Self> {
        let producer_ids = Arc::new(ProducerIds::default());
        let host = ShardHost { producer_ids: Arc::clone(&producer_ids), live: Arc::clone(&node.live) };
        Arc::new(Self {
            node: Arc::clone(node),
            groups: Arc::clone(&groups.coordinator),
            coordinator: Arc::new(TransactionCoordinator::new(node, host)),
            producer_ids,
        })
    }
}

impl Service for Transactions {
    fn apis(self: Arc<Self>) -> Vec<Api> {
        handlers::apis(&self)
    }

    fn load(&self, image: &Arc<MetadataImage>) {
        self.coordinator.shards.elect(image);
    }

    fn apply(&self, _: &Arc<MetadataImage>, delta: &MetadataDelta) {
        self.coordinator.shards.apply(delta);
    }

    fn run(self: Arc<Self>, _: &Tasks) {
        self.node.spawn_until_shutdown("producer-ids", Arc::clone(&self), Self::refill_producer_ids);
        spawn_restarting("transaction-timers", Arc::clone(&self.coordinator.shards), Shards::run_timers);
        spawn_restarting("transaction-markers", self, |this| Arc::clone(&this.coordinator).run_markers(this));
    }

    fn tick(&self, tick: Tick) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if tick.every(shards::RETRY_TICKS) {
                self.coordinator.shards.retry_loads(&self.node.image());
            }
        })
    }

    fn stop(&self) {
        self.coordinator.shards.stop();
    }

    fn collector(self: Arc<Self>) -> Option<Box<dyn Collector>> {
        Some(Box::new(TransactionCollector::new(Arc::clone(&self.coordinator))))
    }
}
