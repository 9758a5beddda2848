//! The broker: the components that it owns, and its startup and shutdown.
//!
//! ```text
//! start   listeners bound ─▶ log directories locked ─▶ controller replays the metadata ─▶ broker registered
//!         ─▶ connections accepted ─▶ ready
//! stop    leadership handed over ─▶ no more connections ─▶ requests in flight answered
//!         ─▶ logs closed and marked clean ─▶ controller stopped
//! ```

mod audit_log;
pub mod client_quotas;
pub mod client_telemetry;
pub(crate) mod config_rules;
pub(crate) mod connection_limits;
pub mod controller_channel;
pub mod dead_letters;
pub mod delegation_tokens;
pub(crate) mod descriptors;
pub mod end_offsets;
mod gathered;
pub(crate) mod gone_brokers;
mod group_cluster;
pub mod group_coordinator;
mod in_sync_replicas;
mod internal_partition;
pub mod lifecycle;
pub mod live_configs;
pub mod log_cleaner;
mod log_dirs;
pub(crate) mod log_life;
pub mod markers;
pub(crate) mod memory;
mod node_report;
pub(crate) mod observer;
mod own_address;
pub mod peers;
mod placement;
pub mod producer_ids;
pub mod publisher;
pub(crate) mod quorum;
pub(crate) mod registering;
mod remote_log_metadata;
pub mod replica_fetchers;
pub(crate) mod replica_mover;
pub(crate) mod response_memory;
pub mod shards;
pub mod share_coordinator;
pub(crate) mod share_group_states;
pub mod share_partitions;
pub mod share_states;
pub(crate) mod streams_topics;
mod throttle;
pub mod tiering;
mod topic_events;
pub(crate) mod topic_writer;
pub mod topics;
pub mod transaction_coordinator;
pub mod verification;
mod voter_wishes;

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use controller::{Controller, NewTopic};
use metadata::MetadataImage;
use model::{ApiError, BrokerEpoch, BrokerId, ErrorCode};
use network::compute::ComputePool;
use network::file_work;
use protocol::messages::allocate_producer_ids::AllocateProducerIdsRequest;
use replication::ReplicaManager;
use storage::log_manager::LogManager;
use tokio::sync::{Semaphore, watch};
use tokio_util::sync::CancellationToken;

use crate::authorization::Authorization;
use crate::clock;
use crate::config::{Config, keys};
use crate::counters::Metrics;
use crate::fetch_session::FetchSessionCache;
use crate::logging::tell_repetitions;
use crate::net::limits::ConnectionRegistry;
use controller_channel::ControllerChannel;
use dead_letters::DeadLetters;
use end_offsets::EndOffsets;
use gone_brokers::GoneBrokers;
use group_coordinator::GroupCoordinator;
use lifecycle::Lifecycle;
use live_configs::LiveConfigs;
use log_cleaner::LogCleaning;
use log_dirs::LogDirWatch;
use producer_ids::ProducerIds;
use replica_fetchers::ReplicaFetchers;
use replica_mover::ReplicaMover;
use response_memory::ResponseMemory;
use share_coordinator::ShareCoordinator;
use share_group_states::Initializing;
use share_partitions::SharePartitions;
use share_states::ShareStates;
use streams_topics::StreamsTopics;
use tiering::Tiering;
use transaction_coordinator::TransactionCoordinator;

/// Timeout for the broker's own requests to the active controller.
const ASK_MAX: Duration = Duration::from_secs(20);

/// The state of one node, shared by all connections. A controller-only node has one too, but leads and
/// follows no partitions.
#[derive(Debug)]
pub struct Broker {
    pub node_id: BrokerId,
    pub broker_epoch: BrokerEpoch,
    pub config: Arc<Config>,
    pub settings: Settings,
    /// `None` if there is no authorizer, which allows everything.
    pub authorization: Option<Arc<Authorization>>,
    pub live: Arc<LiveConfigs>,
    pub log_manager: Arc<LogManager>,
    pub replicas: Arc<ReplicaManager>,
    pub controller: Arc<Controller>,
    pub controller_channel: Arc<ControllerChannel>,
    pub connections: Arc<ConnectionRegistry>,
    pub compute: Arc<ComputePool>,
    pub groups: Arc<GroupCoordinator>,
    pub log_cleaning: Arc<LogCleaning>,
    pub transactions: Arc<TransactionCoordinator>,
    pub share_coordinator: Arc<ShareCoordinator>,
    pub share_states: Arc<ShareStates>,
    pub dead_letters: Arc<DeadLetters>,
    pub end_offsets: EndOffsets,
    pub share_partitions: Arc<SharePartitions>,
    pub(crate) streams_topics: StreamsTopics,
    pub(crate) initializing: Initializing,
    pub fetch_sessions: FetchSessionCache,
    pub(crate) response_memory: ResponseMemory,
    pub metrics: Arc<Metrics>,
    pub lifecycle: Arc<Lifecycle>,
    pub gone_brokers: GoneBrokers,
    pub fetchers: Arc<ReplicaFetchers>,
    pub producer_ids: Arc<ProducerIds>,
    pub(crate) mover: ReplicaMover,
    /// Held while a new block of producer ids is requested.
    pub(crate) refilling: Semaphore,
    /// Unset if remote storage is not configured.
    pub(crate) tiering: OnceLock<Arc<Tiering>>,
    pub shutdown: CancellationToken,
    /// The fatal error that forces the broker to stop, if there is one.
    pub(crate) failure: watch::Sender<Option<String>>,
}

/// Upper bound for `look_at_all_ms`, so that consumers learn of deletions by retention within this time.
const LOOK_AT_ALL_MS_MAX: u64 = 5_000;

/// Settings that every request reads, resolved once at startup.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// `socket.request.max.bytes`
    pub request_bytes_max: usize,
    /// `fetch.max.bytes`
    pub fetch_max_bytes: usize,
    /// Interval in milliseconds at which a fetch session scans all its partitions. A follower's unchanged
    /// partitions must count as fetched several times per `replica.lag.time.max.ms`.
    pub look_at_all_ms: u64,
    /// `auto.create.topics.enable`
    pub auto_create_topics: bool,
    /// `replica.selector.class`: whether consumers are redirected to a replica in their rack.
    pub rack_aware: bool,
}

impl Settings {
    pub(crate) fn of(config: &Config) -> Self {
        let bytes = |key: &'static str| usize::try_from(config.get_int(key)).unwrap_or(0);
        Self {
            request_bytes_max: bytes(keys::SOCKET_REQUEST_MAX_BYTES),
            fetch_max_bytes: bytes(keys::FETCH_MAX_BYTES),
            look_at_all_ms: (config.get_long(keys::REPLICA_LAG_TIME_MAX_MS).unsigned_abs() / 6)
                .min(LOOK_AT_ALL_MS_MAX),
            auto_create_topics: config.get_bool(keys::AUTO_CREATE_TOPICS_ENABLE),
            rack_aware: config.is_rack_aware(),
        }
    }
}

impl Broker {
    /// Returns whether this node serves clients, which a controller-only node does not.
    #[must_use]
    pub fn is_broker(&self) -> bool {
        self.broker_epoch.0 >= 0
    }

    /// Returns this broker's current metadata image.
    #[must_use]
    pub fn image(&self) -> Arc<MetadataImage> {
        self.live.image()
    }

    /// Auto-creates topics with the broker's defaults and returns the errors by topic name. A topic that
    /// another request created concurrently is not an error.
    pub async fn create_missing_topics(&self, names: BTreeSet<Arc<str>>) -> HashMap<Arc<str>, ErrorCode> {
        // This broker's settings take precedence over those of the controller, which may be another node.
        let said = |key: &'static str| self.config.static_value(key).map(|_| self.config.get_int(key));
        let partitions = said(keys::NUM_PARTITIONS).unwrap_or(-1);
        let factor = said(keys::DEFAULT_REPLICATION_FACTOR).and_then(|factor| i16::try_from(factor).ok());
        let topic = |name: &Arc<str>| NewTopic {
            partitions,
            replication_factor: factor.unwrap_or(-1),
            ..NewTopic::with_defaults(Arc::clone(name))
        };
        let topics: Vec<NewTopic> = names.iter().map(topic).collect();
        let created = self.controller_channel.create_topics(topics).await;
        let failed =
            names.into_iter().zip(created).filter_map(|(name, result)| Some((name, result.err()?.code)));
        failed.filter(|(_, error)| *error != ErrorCode::TopicAlreadyExists).collect()
    }

    /// Returns a unique producer id.
    ///
    /// # Errors
    /// The controller did not allocate a new block.
    pub async fn next_producer_id(&self) -> Result<i64, ApiError> {
        loop {
            if let Some(id) = self.producer_ids.next_of_block() {
                return Ok(id);
            }
            self.refill_producer_ids().await?;
        }
    }

    /// Requests a new block of producer ids if the current one is exhausted.
    ///
    /// # Errors
    /// The controller did not allocate a new block.
    pub async fn refill_producer_ids(&self) -> Result<(), ApiError> {
        let _one_at_a_time = self.refilling.acquire().await;
        if self.producer_ids.is_empty() {
            self.producer_ids.refill(self.allocate_producer_ids().await?);
        }
        Ok(())
    }

    /// Requests a block of producer ids from the controller and returns its first id.
    async fn allocate_producer_ids(&self) -> Result<i64, ApiError> {
        if self.controller.is_active() {
            return self.controller.allocate_producer_ids(self.node_id, self.broker_epoch).await;
        }
        let request = AllocateProducerIdsRequest {
            broker_id: self.node_id.0,
            broker_epoch: self.broker_epoch.0,
            ..AllocateProducerIdsRequest::default()
        };
        let response = self.controller_channel.send(ASK_MAX, 0, &request).await?;
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => Ok(response.producer_id_start),
            code => Err(code.into()),
        }
    }

    /// Stops the broker because of a fatal error. Only the first reason is kept.
    fn fail(&self, reason: String) {
        self.failure.send_if_modified(|failure| {
            let is_first = failure.is_none();
            failure.get_or_insert(reason);
            is_first
        });
    }

    /// Waits for a fatal error and returns its reason.
    pub(crate) async fn failed(&self) -> String {
        let mut failure = self.failure.subscribe();
        let failed = failure.wait_for(Option::is_some).await.ok().and_then(|reason| reason.clone());
        failed.unwrap_or_default()
    }

    fn producer_id_expiration_ms(&self) -> i64 {
        // A broker setting, so any topic's configuration has it.
        self.replicas.host().configs.log_config("").producer_id_expiration_ms
    }

    /// Flushes what nobody waited for, writes the checkpoints, and forgets producers that write no more, until the broker
    /// stops.
    pub(crate) async fn keep_house(self: Arc<Self>) {
        const TICK: Duration = Duration::from_secs(1);
        const TICKS_PER_CHECKPOINT: u32 = 5;
        let expiration_check_ms = self.config.get_int(keys::PRODUCER_ID_EXPIRATION_CHECK_INTERVAL_MS);
        let ticks_per_expiration_check = expiration_check_ms.unsigned_abs().div_ceil(1000).max(1);
        let mut log_dirs = LogDirWatch::default();
        let clock_monitor = clock::StepMonitor::start();
        for tick in 1u32.. {
            tokio::select! {
                () = tokio::time::sleep(TICK) => {}
                () = self.shutdown.cancelled() => return,
            }
            clock_monitor.check();
            self.replicas.flush_leftovers();
            if self.log_manager.refuses_records() {
                let log_manager = Arc::clone(&self.log_manager);
                // The callee logs the outcome.
                drop(file_work::begin(move || log_manager.make_room()).await);
            }
            if tick.is_multiple_of(TICKS_PER_CHECKPOINT) {
                let log_manager = Arc::clone(&self.log_manager);
                // A failure takes the directory offline, which the callee logs.
                drop(file_work::begin(move || log_manager.write_checkpoints()).await);
                self.release_unused_memory();
                self.groups.retry_loads(&self.image());
                self.transactions.retry_loads(&self.image());
                self.share_coordinator.retry_loads(&self.image());
            }
            tell_repetitions(false);
            if let Some(authorization) = &self.authorization {
                authorization.tell_repetitions(clock::now());
            }
            self.look_after_log_dirs(&mut log_dirs).await;
            if self.producer_ids.take_wanted() && self.refill_producer_ids().await.is_err() {
                // The next caller that needs an id triggers another attempt.
                tracing::warn!("the controller gives no producer ids");
            }
            if tick.is_multiple_of(ticks_per_expiration_check) {
                let log_manager = Arc::clone(&self.log_manager);
                // It takes the lock of each log in turn.
                let now = clock::expiry_time(self.producer_id_expiration_ms());
                let remove = move || log_manager.remove_expired_producers(now);
                drop(file_work::begin(remove).await);
            }
        }
    }
}
