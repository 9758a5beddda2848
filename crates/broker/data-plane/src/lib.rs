//! The data path: produce, fetch and offset lookups, and the fetchers with which this broker follows other
//! leaders.

mod collector;
mod fetch_session;
mod handlers;
mod postponed;
mod replica_fetchers;
mod retention_forecast;

use std::sync::Arc;

use config::keys;
use findings::{Finding, checks};
use futures_util::future::BoxFuture;
use metadata::{MetadataDelta, MetadataImage};
use metric_catalog::Collector;
use network::buffer::BufferPool;
use network::file_work;
use node::Node;
use node::api::Api;
use node::clock;
use node::context::ServiceContext;
use node::forwarding::ProduceForwarder;
use node::schema_validation::SchemaValidator;
use node::service::{Service, Tick};
use platform::allocator::release_free_memory;
use supervisor::Task;
use transactions::Transactions;

use collector::FetchCollector;
use fetch_session::FetchSessionCache;
use postponed::PostponedBatches;
use replica_fetchers::ReplicaFetchers;

type Context = ServiceContext<Records>;

/// Ticks between attempts to return unused memory to the system.
const RELEASE_TICKS: u32 = 5;
/// Ticks between audits of the fetchers. Each visits every partition.
const AUDIT_TICKS: u32 = 20;
/// After requests or sessions have used this much, the allocator is asked to return what it kept.
const RELEASE_AFTER_BYTES: usize = 16 << 20;

#[derive(Debug)]
pub struct Records {
    node: Arc<Node>,
    /// Verifies a transaction before its first append to a partition.
    transactions: Arc<Transactions>,
    /// Checks produced records against the schema registry.
    validator: Arc<dyn SchemaValidator>,
    /// Sends batches for mirror topics to their source.
    forwarder: Arc<dyn ProduceForwarder>,
    postponed: PostponedBatches,
    fetch_sessions: Arc<FetchSessionCache>,
    fetchers: Arc<ReplicaFetchers>,
}

impl Records {
    #[must_use]
    pub fn new(
        node: &Arc<Node>,
        transactions: &Arc<Transactions>,
        validator: Arc<dyn SchemaValidator>,
        forwarder: Arc<dyn ProduceForwarder>,
    ) -> Arc<Self> {
        let slots = node.config.get_size(keys::MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS);
        let sessions = FetchSessionCache::new(slots, node.connections.budget());
        let fetchers = ReplicaFetchers::new(&node.config, Arc::clone(&node.replicas), Arc::clone(&node.live));
        Arc::new(Self {
            node: Arc::clone(node),
            transactions: Arc::clone(transactions),
            validator,
            forwarder,
            postponed: PostponedBatches::default(),
            fetch_sessions: Arc::new(sessions),
            fetchers: Arc::new(fetchers),
        })
    }

    /// Frees idle buffers and abandoned fetch sessions.
    fn release_unused_memory(&self) {
        BufferPool::shared().shrink();
        let (sessions, node) = (Arc::clone(&self.fetch_sessions), Arc::clone(&self.node));
        let release = move || {
            let expired_bytes = sessions.expire_large_sessions(clock::monotonic());
            let idle_bytes = model::compression::pool::release_idle();
            if idle_bytes > 0
                || expired_bytes + node.connections.budget().take_recent_peak_bytes() >= RELEASE_AFTER_BYTES
            {
                release_free_memory();
            }
        };
        file_work::begin(Task::restarted("memory-release"), release);
    }
}

impl Service for Records {
    fn apis(self: Arc<Self>) -> Vec<Api> {
        handlers::apis(&self)
    }

    fn load(&self, _: &Arc<MetadataImage>) {
        self.fetchers.configure(self.node.broker_epoch());
    }

    fn apply(&self, _: &Arc<MetadataImage>, delta: &MetadataDelta) {
        self.fetchers.configure(self.node.broker_epoch());
        self.fetchers.apply(delta);
    }

    fn tick(&self, tick: Tick) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.fetchers.follow_load();
            if tick.every(RELEASE_TICKS) {
                self.release_unused_memory();
                self.validator.forget_deleted_topics();
                self.postponed.expire(clock::monotonic());
            }
            if tick.every(AUDIT_TICKS) {
                let fetchers = Arc::clone(&self.fetchers);
                let image = self.node.image();
                file_work::begin(Task::restarted("fetcher-audit"), move || fetchers.audit(&image));
            }
        })
    }

    fn disconnected(&self, connection: u64) {
        self.fetch_sessions.forget_connection(connection);
    }

    fn stop(&self) {
        self.fetchers.stop();
    }

    fn findings(&self) -> Vec<Finding> {
        let me = self.node.node_id;
        let finding = |(leader, cause)| {
            let message = format!(
                "Broker {me} cannot reach broker {leader}, and does not replicate its partitions: {cause}"
            );
            checks::BROKER_CUT_OFF.finding(format!("broker {me}"), message)
        };
        let cut_off = self.fetchers.unreachable_leaders().into_iter().map(finding);
        cut_off.chain(self.fetchers.out_of_sync_finding(&self.node.image())).collect()
    }

    fn collector(self: Arc<Self>) -> Option<Box<dyn Collector>> {
        Some(Box::new(FetchCollector::new(self)))
    }
}
