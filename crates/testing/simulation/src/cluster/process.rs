//! A node's process: the real broker components, assembled as in the server but without sockets and threads.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use controller::{
    ConfigRules, Controller, ControllerOptions, DutyOptions, ImagePublisher, NoTransport, QuorumOptions,
    QuorumOrigin, SimQuorum, SnapshotOptions, TopicRules,
};
use coordinator::group::GroupShard;
use coordinator::runtime::Runtime;
use coordinator::share::ShareShard;
use coordinator::txn::TxnShard;
use metadata::{ConfigResource, ConfigResourceKind, MetadataDelta, MetadataImage};
use model::{
    ApiError, BatchHeader, BrokerEpoch, BrokerId, Compression, EndTxnMarker, LeaderEpoch, Offset,
    TopicPartition, TransactionMarker, Uuid,
};
use parking_lot::Mutex;
use replication::{
    Brokers, FollowerContacts, Host, IsrChanges, IsrProposal, Partition, PartitionError, ReplicaManager,
    ReplicationThrottles, TopicConfigs, TopicThrottles, UnflushedPartitions,
};
use storage::flush::FlushRound;
use storage::log::LogConfig;
use storage::log_manager::{LogManager, LogManagerError, LogManagerOptions, LogPlacement};
use storage::sim_fs::SimFs;

use super::committers::{CONSUMER_OFFSETS, PendingGroupRequest};
use super::coordinators::{
    AppendedMarker, PendingMarkers, PendingRequest, Purpose, SHARE_GROUP_STATE, TRANSACTION_STATE,
};
use super::rng::{RandomIds, clock, monotonic_clock, random};
use super::share_states::PendingStateRequest;
use super::shared::Shared;
use super::transactors::Unverified;
use super::wire::{PartitionKey, Reply};

pub(super) const LOG_DIR: &str = "/data";
pub(super) const SESSION_TIMEOUT_MS: i64 = 2_000;
pub(super) const LAG_TIME_MAX_MS: i64 = 1_500;
/// Shorter than the lag time, so that leaders hand over.
const FOLLOWER_TIMEOUT_MS: i64 = 900;
const CLUSTER_ID: &str = "simulated";

/// Settings shared by all topics.
#[derive(Clone, Copy, Debug)]
pub(super) struct Settings {
    pub(super) flush_messages: i64,
    pub(super) min_insync_replicas: i32,
    /// Eligible leader replicas (KIP-966).
    pub(super) keeps_eligible: bool,
}

pub(super) struct Process {
    pub(super) controller: Arc<Controller>,
    pub(super) live: Arc<Live>,
    pub(super) log_manager: Arc<LogManager>,
    pub(super) replicas: Arc<ReplicaManager>,
    /// `None` until the broker is registered.
    pub(super) epoch: Option<BrokerEpoch>,
    pub(super) incarnation_id: Uuid,
    /// The broker has caught up with the metadata and is applying it.
    pub(super) is_live: bool,
    pub(super) live_since: i64,
    /// The time at which a controlled shutdown began.
    pub(super) stopping_since: Option<i64>,
    pub(super) followed: BTreeMap<PartitionKey, Followed>,
    pub(super) waiting: Vec<Waiting>,
    pub(super) flushing: Option<FlushRound>,
    /// Logs whose directory the controller may not know yet.
    pub(super) placed: Vec<LogPlacement>,
    pub(super) transactions: Arc<Runtime<TxnShard>>,
    pub(super) groups: Arc<Runtime<GroupShard>>,
    pub(super) share_states: Arc<Runtime<ShareShard>>,
    /// The metadata offset whose leader changes the coordinators have applied.
    pub(super) coordinated_at: Offset,
    pub(super) asked: Vec<(Purpose, PendingRequest)>,
    pub(super) pending_group_requests: Vec<PendingGroupRequest>,
    pub(super) pending_state_requests: Vec<PendingStateRequest>,
    /// Share partitions, by partition of the topic that the share group reads.
    pub(super) shared: BTreeMap<i32, Shared>,
    pub(super) endings: Vec<PendingMarkers>,
    pub(super) appended_markers: Vec<AppendedMarker>,
    pub(super) unverified: Vec<Unverified>,
    /// The number, start time and proposals of the AlterPartition request in flight.
    pub(super) altering: Option<(u64, i64, Proposals)>,
}

/// A partition that this node follows.
#[derive(Debug, Default)]
pub(super) struct Followed {
    pub(super) leader_epoch: LeaderEpoch,
    /// The number and start time of the fetch in flight.
    pub(super) asked: Option<(u64, i64)>,
    pub(super) delayed_until: i64,
}

type Proposals = Vec<(Arc<Partition>, IsrProposal)>;
type Committed = Pin<Box<dyn Future<Output = Result<(), PartitionError>>>>;

/// A produce request whose records are written and not committed yet.
pub(super) struct Waiting {
    pub(super) committed: Committed,
    pub(super) to: Reply,
    pub(super) base_offset: Offset,
}

impl Process {
    pub(super) fn start(
        id: BrokerId,
        disk: &SimFs,
        quorum: &SimQuorum,
        settings: Settings,
    ) -> Result<Self, LogManagerError> {
        let options = LogManagerOptions {
            log_dirs: vec![PathBuf::from(LOG_DIR)],
            metadata_log_dir: None,
            node_id: id,
            cluster_id: Some(CLUSTER_ID.to_owned()),
            random: &mut RandomIds,
        };
        let log_manager = Arc::new(LogManager::open(Arc::new(disk.clone()), options)?);
        let live = Arc::new(Live { image: Mutex::default(), settings });
        let replicas = Arc::new(ReplicaManager::new(Arc::new(Host {
            monotonic_clock,
            remote: std::sync::OnceLock::new(),
            node_id: id,
            log_manager: Arc::clone(&log_manager),
            configs: Arc::clone(&live) as _,
            brokers: Arc::clone(&live) as _,
            isr_changes: IsrChanges::default(),
            unflushed_partitions: UnflushedPartitions::default(),
            throttles: ReplicationThrottles::default(),
            follower_contacts: FollowerContacts::new(FOLLOWER_TIMEOUT_MS),
            lag_time_max_ms: LAG_TIME_MAX_MS,
        })));
        let publisher = Publisher {
            live: Arc::clone(&live),
            replicas: Arc::clone(&replicas),
            is_loaded: AtomicBool::new(false),
        };
        let controller =
            Controller::simulated(controller_options(id, disk, settings), Arc::new(publisher), quorum);
        Ok(Self {
            controller,
            live,
            log_manager,
            replicas,
            epoch: None,
            incarnation_id: Uuid(random().to_be_bytes()),
            is_live: false,
            live_since: 0,
            stopping_since: None,
            followed: BTreeMap::new(),
            waiting: Vec::new(),
            flushing: None,
            placed: Vec::new(),
            transactions: Arc::new(Runtime::new(TRANSACTION_STATE, Compression::None)),
            groups: Arc::new(Runtime::new(CONSUMER_OFFSETS, Compression::None)),
            share_states: Arc::new(Runtime::new(SHARE_GROUP_STATE, Compression::None)),
            coordinated_at: Offset::NONE,
            asked: Vec::new(),
            pending_group_requests: Vec::new(),
            pending_state_requests: Vec::new(),
            shared: BTreeMap::new(),
            endings: Vec::new(),
            appended_markers: Vec::new(),
            unverified: Vec::new(),
            altering: None,
        })
    }

    /// Returns the partitions in a deterministic order.
    pub(super) fn partitions(&self) -> Vec<Arc<Partition>> {
        let mut topics = self.replicas.topics();
        topics.sort_by_key(|topic| topic.id.0);
        topics.iter().flat_map(|topic| topic.partitions()).collect()
    }

    pub(super) fn partition(&self, key: PartitionKey) -> Option<Arc<Partition>> {
        self.replicas.topic_by_id(key.0)?.partition(key.1)
    }

    pub(super) fn is_disk_broken(&self) -> bool {
        self.log_manager.dirs().iter().all(|dir| dir.is_offline())
    }

    /// Returns the batches of a log from `from` on.
    pub(super) fn batches(&self, id: &TopicPartition, from: Offset) -> Option<Vec<Batch>> {
        Some(self.headers(id, from)?.iter().map(|(header, _)| Batch::of(header)).collect())
    }

    /// Returns the batch headers from `from` on, and for each marker whether it is a commit.
    pub(super) fn headers(
        &self,
        id: &TopicPartition,
        from: Offset,
    ) -> Option<Vec<(BatchHeader, Option<bool>)>> {
        let log = self.log_manager.get(id)?;
        let log = log.lock().ok()?;
        let (mut found, mut at) = (Vec::new(), from.max(log.log_start_offset()));
        while at < log.log_end_offset() {
            let read = log.read(at, log.log_end_offset(), 1 << 20, true).unwrap();
            let Some(slice) = read.slice else { break };
            let mut bytes = Vec::new();
            slice.read_to(&mut bytes).unwrap();
            for batch in model::Batches::new(&bytes) {
                let (header, batch) = batch.unwrap();
                let marker = header
                    .attributes
                    .is_control()
                    .then(|| EndTxnMarker::of_batch(&header, batch).unwrap().unwrap());
                found.push((header, marker.map(|marker| marker.marker == TransactionMarker::Commit)));
            }
            at = read.next_offset;
        }
        Some(found)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Batch {
    pub(super) base_offset: Offset,
    pub(super) last_offset: Offset,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) crc: u32,
}

impl Batch {
    pub(super) fn of(header: &BatchHeader) -> Self {
        Self {
            base_offset: header.base_offset,
            last_offset: header.last_offset(),
            leader_epoch: header.partition_leader_epoch,
            crc: header.crc,
        }
    }

    /// Compares two batches, ignoring the leader epoch.
    pub(super) fn is(&self, other: &Self) -> bool {
        (self.base_offset, self.last_offset, self.crc) == (other.base_offset, other.last_offset, other.crc)
    }
}

fn controller_options(id: BrokerId, disk: &SimFs, settings: Settings) -> ControllerOptions {
    ControllerOptions {
        node_id: id,
        cluster_id: CLUSTER_ID.to_owned(),
        directory_id: Uuid::ZERO,
        is_copy: false,
        quorum: QuorumOptions {
            origin: QuorumOrigin::Alone,
            listeners: Vec::new(),
            bootstrap_servers: Vec::new(),
            transport: Arc::new(NoTransport),
            fetch_timeout: std::time::Duration::from_secs(1),
            request_timeout: std::time::Duration::from_secs(1),
        },
        snapshots: SnapshotOptions::DEFAULT,
        feature_levels: metadata::FeatureLevels::Final,
        metadata_log_dir: Path::new(LOG_DIR).to_owned(),
        fs: Arc::new(disk.clone()),
        clock,
        monotonic_clock,
        clock_steps: Arc::default(),
        random,
        num_partitions: 1,
        default_replication_factor: 3,
        config_rules: Arc::new(Rules(settings)),
        duties: DutyOptions {
            broker_session_timeout_ms: SESSION_TIMEOUT_MS,
            leader_imbalance_check_interval: None,
            expired_tokens_check_interval: std::time::Duration::MAX,
            internal_topics: Vec::new(),
        },
        token_lifetimes: controller::TokenLifetimes { max_ms: 1000, expiry_ms: 100 },
    }
}

/// The node's current metadata.
#[derive(Debug)]
pub(super) struct Live {
    image: Mutex<Arc<MetadataImage>>,
    settings: Settings,
}

impl Live {
    pub(super) fn image(&self) -> Arc<MetadataImage> {
        Arc::clone(&self.image.lock())
    }
}

/// Uses small segments, so that the special cases at segment boundaries occur often.
pub(super) fn log_config(settings: Settings) -> LogConfig {
    LogConfig {
        segment_bytes: 1500,
        index_interval_bytes: 200,
        segment_index_bytes: 1024,
        flush_messages: settings.flush_messages,
        min_insync_replicas: settings.min_insync_replicas,
        message_timestamp_after_max_ms: i64::MAX,
        ..LogConfig::default()
    }
}

impl TopicConfigs for Live {
    fn log_config(&self, _: &str) -> LogConfig {
        log_config(self.settings)
    }

    fn throttles(&self, _: &str) -> TopicThrottles {
        TopicThrottles::default()
    }

    fn throttled_rates(&self) -> (i64, i64) {
        (i64::MAX, i64::MAX)
    }
}

impl Brokers for Live {
    fn is_eligible(&self, id: BrokerId, epoch: BrokerEpoch) -> bool {
        let is_current = |registered: BrokerEpoch| epoch.0 < 0 || epoch == registered;
        self.image().broker(id).is_some_and(|broker| broker.is_active() && is_current(broker.epoch))
    }
}

struct Publisher {
    live: Arc<Live>,
    replicas: Arc<ReplicaManager>,
    is_loaded: AtomicBool,
}

impl ImagePublisher for Publisher {
    fn publish(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        *self.live.image.lock() = Arc::clone(image);
        if self.is_loaded.swap(true, Ordering::AcqRel) {
            self.replicas.apply(delta);
        } else {
            self.replicas.load(image);
        }
    }
}

struct Rules(Settings);

impl ConfigRules for Rules {
    fn validate(&self, _: &ConfigResource, _: &str, _: Option<&str>) -> Result<(), ApiError> {
        Ok(())
    }

    fn validate_together(
        &self,
        _: &MetadataImage,
        _: &ConfigResource,
        _: &[(&str, &str)],
    ) -> Result<(), ApiError> {
        Ok(())
    }

    fn is_list(&self, _: ConfigResourceKind, _: &str) -> bool {
        false
    }

    fn default_value(&self, _: &ConfigResource, _: &str) -> Option<String> {
        None
    }

    fn topic_rules(&self, _: &MetadataImage, _: &str) -> TopicRules {
        TopicRules {
            min_insync_replicas: usize::try_from(self.0.min_insync_replicas).unwrap(),
            unclean_leader_election: false,
            acks_are_durable: self.0.flush_messages == 1,
            file_delete_delay_ms: 0,
        }
    }
}
