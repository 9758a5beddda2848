//! The first half of startup: the directories are locked and the controller is started.

use std::sync::{Arc, OnceLock};

use config::{CONTROLLER, Config, DynamicBrokerConfigs, keys};
use connection_auth::Authenticator;
use controller::Controller;
use membership::observer::{MetadataFetcher, discover};
use membership::quorum::{follows_others, is_new, new_cluster_id, quorum_options};
use model::BrokerId;
use network::limits::ConnectionRegistry;
use node::Settings;
use node::authorization::Authorization;
use node::connection_limits::connection_limits;
use node::counters::NodeCounters;
use node::live_configs::LiveConfigs;
use node::memory::{memory_budget, size_caches};
use node::peers::Peers;
use node::publisher::BrokerPublisher;
use parking_lot::Mutex;
use replication::{
    EarlyAcks, FollowerContacts, Host, IsrChanges, ReplicaManager, ReplicationThrottles, UnflushedPartitions,
    WriterQueues,
};
use storage::fs::Fs;
use storage::fs::serving::run_blocking;
use storage::log_manager::{LogManager, LogManagerError, LogManagerOptions, Random};
use supervisor::Task;
use tokio::runtime::Handle;
use tokio_util::context::TokioContext;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::StartError;
use super::controller_access::ControllerAccess;
use super::controller_options::controller_options;
use super::listening::{BoundSocket, ListenerContext};
use super::mode::Mode;
use super::takeover::take_over;

/// The components that exist before the node is registered.
#[derive(Clone)]
pub(super) struct NodeComponents {
    pub(super) config: Arc<Config>,
    pub(super) metrics: Arc<NodeCounters>,
    pub(super) log_manager: Arc<LogManager>,
    pub(super) live: Arc<LiveConfigs>,
    pub(super) replicas: Arc<ReplicaManager>,
    pub(super) connections: Arc<ConnectionRegistry>,
    pub(super) authenticator: Authenticator,
    pub(super) publisher: Arc<BrokerPublisher>,
    pub(super) controller: Arc<Controller>,
    pub(super) authorization: Option<Arc<Authorization>>,
    pub(super) shutdown: CancellationToken,
}

impl NodeComponents {
    pub(super) fn listener_context(&self) -> ListenerContext {
        ListenerContext {
            connections: Arc::clone(&self.connections),
            controller: Arc::clone(&self.controller),
            access: Arc::new(ControllerAccess::new(&self.live, &self.controller, self.authorization.clone())),
            frame_len_max: Settings::of(&self.config).request_bytes_max,
            authenticator: self.authenticator.clone(),
            shutdown: self.shutdown.clone(),
        }
    }
}

/// Locks the directories and starts the controller on the `control` runtime.
pub(super) async fn open(
    config: &Arc<Config>,
    listeners: &[BoundSocket],
    control: &Handle,
    tracker: &TaskTracker,
    mode: Mode<'_>,
) -> Result<NodeComponents, StartError> {
    let metrics = Arc::new(NodeCounters::new(listeners.iter().map(|bound| Arc::clone(&bound.name))));
    let fs = mode.file_system(config, Arc::clone(&metrics.flushes) as _);
    // A controller that joins an existing quorum takes that cluster's id, unless it was already formatted
    // with one.
    let learns_cluster_id = !config.has_role(CONTROLLER) || follows_others(config) && is_new(config, &*fs);
    let peers = run_blocking(|| Peers::new(config));
    let found = if learns_cluster_id { Some(discover(config, &peers.controllers).await) } else { None };
    let log_manager = Arc::new(open_logs(config, &fs, found.as_ref().map(|found| &*found.cluster_id))?);
    let live = Arc::new(LiveConfigs::new(Arc::clone(config), peers));
    let replicas = Arc::new(replica_manager(config, &log_manager, &live));
    let connections = connection_registry(config);
    let publisher = Arc::new(BrokerPublisher {
        connections: Arc::clone(&connections),
        live: Arc::clone(&live),
        replicas: Arc::clone(&replicas),
        log_manager: Arc::clone(&log_manager),
        services: Arc::default(),
        is_loaded: Mutex::new(false),
        runtime: Handle::current(),
    });
    let reached: Vec<_> = listeners
        .iter()
        .filter(|bound| bound.is_for_controller)
        .map(|bound| bound.endpoint.clone())
        .collect();
    let quorum = quorum_options(config, &reached, live.peers.clone());
    let options = controller_options(config, &log_manager, quorum);
    let shutdown = CancellationToken::new();
    let authorizer = config.authorizer().map_err(|problem| StartError::Failed(problem.to_string()))?;
    let controller = if config.has_role(CONTROLLER) {
        TokioContext::new(Controller::start(options, Arc::clone(&publisher) as _), control.clone()).await?
    } else {
        let observer = Controller::observer(options, Arc::clone(&publisher) as _);
        let controllers = found.map_or_default(|found| found.controllers);
        let _control = control.enter();
        follow_metadata(&live, &log_manager, &observer, controllers, shutdown.clone(), tracker);
        observer
    };
    Ok(NodeComponents {
        config: Arc::clone(config),
        log_manager,
        authenticator: Authenticator::new(Arc::clone(config), Arc::clone(&live), Arc::clone(&metrics)),
        metrics,
        live,
        replicas,
        connections,
        publisher,
        controller,
        authorization: authorizer.map(|authorizer| Arc::new(Authorization::new(authorizer))),
        shutdown,
    })
}

fn connection_registry(config: &Config) -> Arc<ConnectionRegistry> {
    let budget = memory_budget(config);
    size_caches(&budget);
    ConnectionRegistry::new(connection_limits(config, &DynamicBrokerConfigs::default()), budget)
}

/// Starts fetching the metadata from the controllers, on a broker-only node.
///
/// A stop waits for the `tracker`. A large change could otherwise still be applied while the logs are closed and the runtime ends.
fn follow_metadata(
    live: &LiveConfigs,
    log_manager: &LogManager,
    observer: &Arc<Controller>,
    controllers: Vec<(BrokerId, String, u16)>,
    shutdown: CancellationToken,
    tracker: &TaskTracker,
) {
    let directory_id = log_manager.dirs().first().map_or_default(|dir| dir.id());
    let peers = live.peers.clone();
    let fetcher = MetadataFetcher::new(&live.config, directory_id, Arc::clone(observer), peers, controllers);
    Task::critical("metadata-fetcher")
        .spawn(tracker.track_future(async move { shutdown.run_until_cancelled(fetcher.run()).await }));
}

/// Opens the log directories, and takes over any that Apache Kafka wrote. New directories get `cluster_id`,
/// or else the id derived from the voters. A broker-only node has no metadata log.
fn open_logs(
    config: &Config,
    fs: &Arc<dyn Fs>,
    cluster_id: Option<&str>,
) -> Result<LogManager, LogManagerError> {
    let options = LogManagerOptions {
        log_dirs: config.log_dirs(),
        metadata_log_dir: config.has_role(CONTROLLER).then(|| config.metadata_log_dir()),
        node_id: BrokerId(config.node_id()),
        cluster_id: match cluster_id {
            Some(id) => is_new(config, &**fs).then(|| id.to_owned()),
            None => new_cluster_id(config, &**fs),
        },
        random: &mut ThreadRandom,
    };
    let journal_dir = config.get_optional_str(keys::OTTLA_FLUSH_JOURNAL_DIR).filter(|dir| !dir.is_empty());
    let journal_dir = journal_dir.as_deref().map(std::path::Path::new);
    LogManager::open_and_take_over(Arc::clone(fs), options, journal_dir, &mut take_over(config, fs))
}

/// Lower bound on the time for which a follower may be silent. A follower that is busy makes contact about once a second.
const FOLLOWER_TIMEOUT_MS_MIN: i64 = 4_000;

fn replica_manager(
    config: &Config,
    log_manager: &Arc<LogManager>,
    live: &Arc<LiveConfigs>,
) -> ReplicaManager {
    ReplicaManager::new(Arc::new(Host {
        monotonic_clock: node::clock::monotonic,
        remote: OnceLock::new(),
        node_id: BrokerId(config.node_id()),
        log_manager: Arc::clone(log_manager),
        configs: Arc::clone(live) as _,
        brokers: Arc::clone(live) as _,
        isr_changes: IsrChanges::default(),
        unflushed_partitions: UnflushedPartitions::default(),
        writer_queues: WriterQueues::default(),
        early_acks: EarlyAcks::default(),
        throttles: ReplicationThrottles::default(),
        follower_contacts: FollowerContacts::new(
            i64::from(config.get_int(keys::BROKER_SESSION_TIMEOUT_MS)).max(FOLLOWER_TIMEOUT_MS_MIN),
        ),
        lag_time_max_ms: config.get_long(keys::REPLICA_LAG_TIME_MAX_MS),
    }))
}

#[derive(Debug)]
struct ThreadRandom;

impl Random for ThreadRandom {
    fn next_u128(&mut self) -> u128 {
        rand::random()
    }
}
