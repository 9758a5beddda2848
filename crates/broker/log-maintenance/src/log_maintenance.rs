//! Runs the tasks and the periodic work that keep a node's logs in order.

use std::sync::Arc;

use config::keys;
use futures_util::future::BoxFuture;
use membership::Membership;
use metadata::MetadataImage;
use metric_catalog::Collector;
use network::file_work;
use node::Node;
use node::api::Api;
use node::clock;
use node::service::ServiceRegistry;
use node::service::{Service, Tasks, Tick};
use parking_lot::Mutex;
use replication::TopicConfigs as _;
use supervisor::{Task, spawn_restarting};

use crate::cleaner_metrics::CleanerCollector;
use crate::cleanup_audit::CleanupAudit;
use crate::log_cleaner::LogCleaning;
use crate::log_dirs::LogDirMonitor;
use crate::placements::Placements;
use crate::recovery::recover_in_background;
use crate::replica_mover::ReplicaMover;
use crate::retention::Retention;
use crate::scrubbing::Scrubbing;
use crate::strays::Strays;
use crate::{LogMaintenance, handlers};

const CHECKPOINT_TICKS: u32 = 5;
const STRAY_SCAN_TICKS: u32 = 60;

impl LogMaintenance {
    #[must_use]
    pub fn new(node: &Arc<Node>, membership: &Membership, services: &Arc<ServiceRegistry>) -> Arc<Self> {
        let Node { config, live, replicas, log_manager, shutdown, .. } = &**node;
        let placements = Arc::new(Placements::new(node));
        Arc::new(Self {
            node: Arc::clone(node),
            log_cleaning: LogCleaning::new(config, live, replicas, log_manager, shutdown.clone()),
            mover: Arc::new(ReplicaMover::new(node, Arc::clone(&placements))),
            scrubbing: Scrubbing::new(node),
            damage_history: Mutex::default(),
            strays: Arc::new(Strays::new(node)),
            log_dirs: LogDirMonitor {
                node: Arc::clone(node),
                lifecycle: Arc::clone(&membership.lifecycle),
                placements,
            },
            log_dir_watch: Mutex::default(),
            checkpoint_jobs: Mutex::default(),
            services: Arc::clone(services),
        })
    }

    /// Flushes records that no client waited for, frees space, writes checkpoints and checks the directories.
    async fn maintain(&self, tick: Tick) {
        let node = &self.node;
        node.replicas.flush_unrequested();
        self.damage_history.lock().update(&node.log_manager, clock::monotonic());
        if node.log_manager.refuses_records() {
            let log_manager = Arc::clone(&node.log_manager);
            // The callee logs the outcome.
            drop(file_work::begin(Task::restarted("make-room"), move || log_manager.make_room()).await);
        }
        if tick.every(CHECKPOINT_TICKS) {
            self.begin_checkpoints(tick.every(STRAY_SCAN_TICKS));
        }
        // Ticks never overlap, so no other task misses the state meanwhile.
        let mut watch = std::mem::take(&mut *self.log_dir_watch.lock());
        self.log_dirs.check_log_dirs(&mut watch).await;
        *self.log_dir_watch.lock() = watch;
        let check_interval_ms = node.config.get_int(keys::PRODUCER_ID_EXPIRATION_CHECK_INTERVAL_MS);
        if tick.every(check_interval_ms.unsigned_abs().div_ceil(1000).max(1)) {
            self.expire_producers().await;
        }
    }

    /// Starts a job for each directory whose last one has ended, so that a slow disk delays nothing else.
    fn begin_checkpoints(&self, scans_strays: bool) {
        let mut jobs = self.checkpoint_jobs.lock();
        jobs.retain(|_, job| !job.is_finished());
        for dir in self.node.log_manager.dirs() {
            let (log_manager, owned) = (Arc::clone(&self.node.log_manager), Arc::clone(dir));
            let strays = scans_strays.then(|| Arc::clone(&self.strays));
            let write = move || {
                // A failure takes the directory offline, which the callee logs.
                log_manager.write_checkpoints_of(&owned);
                strays.iter().for_each(|strays| strays.scan(&owned));
            };
            jobs.entry(dir.id()).or_insert_with(|| file_work::begin(Task::restarted("checkpoints"), write));
        }
    }

    async fn expire_producers(&self) {
        // A broker setting, so any topic's configuration has it.
        let now = clock::expiry_time(self.node.live.log_config("").producer_id_expiration_ms);
        let log_manager = Arc::clone(&self.node.log_manager);
        // It takes the lock of each log in turn.
        let expire = move || log_manager.remove_expired_producers(now);
        drop(file_work::begin(Task::restarted("producer-expiry"), expire).await);
    }
}

impl Service for LogMaintenance {
    fn apis(self: Arc<Self>) -> Vec<Api> {
        handlers::apis(&self)
    }

    fn load(&self, _: &Arc<MetadataImage>) {
        recover_in_background(&self.node);
    }

    fn run(self: Arc<Self>, _: &Tasks) {
        let strays = Arc::clone(&self.strays);
        drop(file_work::begin(Task::isolated("strays"), move || strays.scan_all()));
        let retention = Arc::new(Retention { node: Arc::clone(&self.node) });
        spawn_restarting("log-cleaner-pool", Arc::clone(&self.log_cleaning), LogCleaning::supervise_threads);
        spawn_restarting("retention", Arc::clone(&retention), Retention::enforce_retention);
        let audit =
            CleanupAudit { node: Arc::clone(&self.node), log_cleaning: Arc::clone(&self.log_cleaning) };
        self.node.spawn_until_shutdown("cleanup-audits", Arc::new(audit), CleanupAudit::run);
        spawn_restarting("log-files", retention, Retention::maintain_files);
        self.node.spawn_until_shutdown("scrubbing", Arc::clone(&self.scrubbing), Scrubbing::schedule);
        // A restart would forget the moves that are running, and start them a second time.
        Task::critical("replica-mover").spawn(Arc::clone(&self.mover).move_replicas());
        // A restart would forget the directories that are yet to be reported.
        Task::critical("placements").spawn(Arc::clone(&self.log_dirs.placements).run());
    }

    fn tick(&self, tick: Tick) -> BoxFuture<'_, ()> {
        Box::pin(self.maintain(tick))
    }

    fn collector(self: Arc<Self>) -> Option<Box<dyn Collector>> {
        Some(Box::new(CleanerCollector(self)))
    }
}
