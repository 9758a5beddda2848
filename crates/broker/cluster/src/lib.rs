//! Keeps a node in its cluster, and its logs in order. There are three services:
//!
//! - [`Membership`]: registration, heartbeats, failure detection, the controller quorum and ISR changes, with
//!   the APIs that nodes send to the controller for them.
//! - [`LogMaintenance`]: recovery, checkpoints, retention, compaction and log directories.
//! - [`Balancing`]: broker maintenance, decommission and self-balancing, which the active controller carries out.

mod balancing;
mod cleaner_metrics;
mod disk_usage;
mod failure_detector;
mod handlers;
mod isr_updates;
mod lifecycle;
mod log_cleaner;
mod log_dirs;
mod log_ends;
mod log_maintenance;
mod membership;
mod node_report;
pub mod observer;
mod own_address;
pub mod quorum;
mod recovery;
pub mod registration;
mod replica_mover;
mod retention;
mod throttle;
mod voter_registration;

use std::sync::Arc;

use node::Node;
use node::context::ServiceContext;
use node::service::ServiceRegistry;
use parking_lot::Mutex;

pub use balancing::Balancing;
use disk_usage::DiskUsage;
pub use failure_detector::FailureDetector;
pub use lifecycle::Lifecycle;
use log_cleaner::LogCleaning;
use log_dirs::{LogDirMonitor, LogDirWatch};
use replica_mover::ReplicaMover;

type Context = ServiceContext<LogMaintenance>;

#[derive(Debug)]
pub struct Membership {
    node: Arc<Node>,
    pub lifecycle: Arc<Lifecycle>,
    pub failure_detector: Arc<FailureDetector>,
    disk_usage: Arc<DiskUsage>,
}

#[derive(Debug)]
pub struct LogMaintenance {
    node: Arc<Node>,
    log_cleaning: Arc<LogCleaning>,
    mover: Arc<ReplicaMover>,
    log_dirs: LogDirMonitor,
    log_dir_watch: Mutex<LogDirWatch>,
    /// DescribeLogDirs carries the findings of all services.
    services: Arc<ServiceRegistry>,
}
