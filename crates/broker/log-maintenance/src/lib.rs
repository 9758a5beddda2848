//! Keeps a broker's logs in order: recovery, checkpoints, retention, compaction, scrubbing and log directories.

mod cleaner_metrics;
mod cleanup_audit;
mod damage_history;
mod handlers;
mod log_cleaner;
mod log_dirs;
mod log_maintenance;
mod node_report;
mod placements;
mod recovery;
mod replica_mover;
mod retention;
mod scrubbing;
mod strays;
mod throttle;

use std::sync::Arc;

use node::Node;
use node::context::ServiceContext;
use node::service::ServiceRegistry;
use parking_lot::Mutex;

use damage_history::DamageHistory;
use log_cleaner::LogCleaning;
use log_dirs::{LogDirMonitor, LogDirWatch};
use replica_mover::ReplicaMover;
use scrubbing::Scrubbing;
use strays::Strays;

type Context = ServiceContext<LogMaintenance>;

#[derive(Debug)]
pub struct LogMaintenance {
    node: Arc<Node>,
    log_cleaning: Arc<LogCleaning>,
    mover: Arc<ReplicaMover>,
    scrubbing: Arc<Scrubbing>,
    damage_history: Mutex<DamageHistory>,
    strays: Arc<Strays>,
    log_dirs: LogDirMonitor,
    log_dir_watch: Mutex<LogDirWatch>,
    /// By the id of the log directory.
    checkpoint_jobs: Mutex<std::collections::BTreeMap<model::Uuid, tokio::task::JoinHandle<()>>>,
    /// DescribeLogDirs carries the findings of all services.
    services: Arc<ServiceRegistry>,
}
