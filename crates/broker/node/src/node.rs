//! The state that all features of a node share.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use config::{Config, keys};
use controller::{BrokerRegistration, Controller};
use metadata::MetadataImage;
use model::{BrokerEpoch, BrokerId};
use network::compute::ComputePool;
use network::limits::ConnectionRegistry;
use replication::ReplicaManager;
use storage::log_manager::LogManager;
use supervisor::{Supervisor, spawn_restarting};
use tokio_util::sync::CancellationToken;

use crate::authorization::Authorization;
use crate::controller_channel::ControllerChannel;
use crate::counters::NodeCounters;
use crate::duties::Duties;
use crate::end_offsets::EndOffsets;
use crate::failures::Failures;
use crate::job_holds::JobHolds;
use crate::live_configs::LiveConfigs;
use crate::reader::PartitionReader;
use crate::response_memory::ResponseMemory;
use crate::restored_logs::RestoredLogs;
use crate::retention_time::RetentionTime;
use crate::table_topics::TableService;

/// A node that has joined its cluster. A controller-only node has one too, but leads and follows no partitions.
pub struct Node {
    pub node_id: BrokerId,
    /// What this broker registers with. `None` on a controller-only node.
    pub registration: Option<BrokerRegistration>,
    /// Read it with [`Self::broker_epoch`]. It changes only when the broker is decommissioned, or joins again.
    pub registered_epoch: AtomicI64,
    pub config: Arc<Config>,
    pub settings: Settings,
    pub live: Arc<LiveConfigs>,
    /// `None` if there is no authorizer, which allows everything.
    pub authorization: Option<Arc<Authorization>>,

    pub log_manager: Arc<LogManager>,
    pub replicas: Arc<ReplicaManager>,
    pub reader: Arc<PartitionReader>,
    pub end_offsets: EndOffsets,
    pub retention_time: RetentionTime,
    pub job_holds: Arc<JobHolds>,
    pub restored_logs: RestoredLogs,
    pub tables: TableService,

    pub controller: Arc<Controller>,
    pub controller_channel: Arc<ControllerChannel>,

    pub connections: Arc<ConnectionRegistry>,
    pub compute: Arc<ComputePool>,
    pub response_memory: ResponseMemory,
    pub metrics: Arc<NodeCounters>,
    pub duties: Duties,
    pub failures: Arc<Failures>,

    pub shutdown: CancellationToken,
    /// Records the panics of the node's tasks, and the fatal error that forces it to stop.
    pub supervisor: Arc<Supervisor>,
}

/// Shows only the id. A derived implementation would make every service compile that of the whole engine.
impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node").field("node_id", &self.node_id).finish_non_exhaustive()
    }
}

/// Upper bound for `full_scan_interval_ms`, so that the consumers of a follower learn of deletions within this time.
const FULL_SCAN_INTERVAL_MS_MAX: u64 = 5_000;

/// Settings that every request reads, resolved once at startup.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// `socket.request.max.bytes`
    pub request_bytes_max: usize,
    /// `fetch.max.bytes`
    pub fetch_max_bytes: usize,
    /// Interval in milliseconds at which a fetch session scans all its partitions. A follower's unchanged
    /// partitions must count as fetched several times per `replica.lag.time.max.ms`.
    pub full_scan_interval_ms: u64,
    /// `auto.create.topics.enable`
    pub auto_create_topics: bool,
    /// `replica.selector.class`: whether consumers are redirected to a replica in their rack.
    pub rack_aware: bool,
}

impl Settings {
    #[must_use]
    pub fn of(config: &Config) -> Self {
        let bytes = |key| config.get_size(key);
        Self {
            request_bytes_max: bytes(keys::SOCKET_REQUEST_MAX_BYTES),
            fetch_max_bytes: bytes(keys::FETCH_MAX_BYTES),
            full_scan_interval_ms: (config.get_long(keys::REPLICA_LAG_TIME_MAX_MS).unsigned_abs() / 6)
                .min(FULL_SCAN_INTERVAL_MS_MAX),
            auto_create_topics: config.get_bool(keys::AUTO_CREATE_TOPICS_ENABLE),
            rack_aware: config.is_rack_aware(),
        }
    }
}

impl Node {
    /// Returns whether brokers connect to this listener. A caller counts as a broker only on such a listener, and with ClusterAction:
    /// without an authorizer, every client has that permission.
    ///
    /// There are two such listeners while `inter.broker.listener.name` changes. Each broker registers its own first.
    #[must_use]
    pub fn is_inter_broker_listener(&self, name: &str) -> bool {
        let image = self.image();
        let mut in_use =
            image.brokers().filter(|broker| !broker.fenced).filter_map(|broker| broker.endpoints.first());
        in_use.any(|endpoint| endpoint.listener_name.eq_ignore_ascii_case(name))
            || name.eq_ignore_ascii_case(&self.config.inter_broker_listener_name())
    }

    /// Returns whether this node serves clients, which a controller-only node does not.
    #[must_use]
    pub fn is_broker(&self) -> bool {
        self.registration.is_some()
    }

    /// Returns the epoch of this broker's registration, or −1 on a controller-only or decommissioned node.
    #[must_use]
    pub fn broker_epoch(&self) -> BrokerEpoch {
        BrokerEpoch(self.registered_epoch.load(Ordering::Acquire))
    }

    /// Returns whether this process has a broker registration. A broker without one was decommissioned: it has no replicas, and only
    /// directs clients to the other brokers.
    #[must_use]
    pub fn is_registered(&self) -> bool {
        self.broker_epoch().0 >= 0
    }

    /// Returns whether this node, broker or controller, has been removed from the cluster and may not join it again.
    #[must_use]
    pub fn is_decommissioned(&self, image: &MetadataImage) -> bool {
        let dirs = self.log_manager.dirs().iter().map(|dir| dir.id());
        let vote = || self.controller.as_voter().map(|voter| voter.directory_id);
        image.is_leaving(self.node_id)
            && image.is_decommissioned(self.node_id, &dirs.chain(vote()).collect::<Vec<_>>())
    }

    /// Returns whether this broker may write to or delete from anything outside the cluster's disks: a store, a catalog or a mirror's
    /// source. A restored or copied cluster shares those with its original, and may not until an operator has confirmed it.
    #[must_use]
    pub fn may_change_shared_state(&self) -> bool {
        let image = self.image();
        self.knows_own_registration(&image) && !image.restored_brokers().contains_key(&self.node_id)
    }

    /// Returns the time for retention, which a restore pauses.
    #[must_use]
    pub fn retention_now(&self) -> storage::log::RetentionTime {
        let pauses_aging = self.retention_pause_ms().is_some();
        storage::log::RetentionTime { now: self.retention_time.steady(), pauses_aging }
    }

    /// Returns for how much longer a restore pauses retention by age, unless the cluster is confirmed.
    #[must_use]
    pub fn retention_pause_ms(&self) -> Option<i64> {
        self.retention_time.pause_ms().filter(|_| !self.may_change_shared_state())
    }

    /// Returns whether `image` has this process's registration. An older one cannot say whether the broker was restored.
    #[must_use]
    pub fn knows_own_registration(&self, image: &MetadataImage) -> bool {
        image.offset().0 >= self.broker_epoch().0
    }

    /// Returns the current metadata image.
    #[must_use]
    pub fn image(&self) -> Arc<MetadataImage> {
        self.live.image()
    }

    /// Spawns a background loop that is restarted after a panic, and cancelled at shutdown.
    pub fn spawn_until_shutdown<S, F>(
        &self,
        name: &'static str,
        state: S,
        run: impl Fn(S) -> F + Send + 'static,
    ) where
        S: Clone + Send + 'static,
        F: Future<Output = ()> + Send + 'static,
    {
        let shutdown = self.shutdown.clone();
        spawn_restarting(name, state, move |state| {
            shutdown.clone().run_until_cancelled_owned(Box::pin(run(state)))
        });
    }
}
