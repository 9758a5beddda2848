//! Keeps a node in its cluster: registration, heartbeats, failure detection, the controller quorum and ISR changes,
//! with the APIs that nodes send to the controller for them.

mod blockage;
mod disk_state;
pub mod disk_usage;
mod disk_watch;
mod drainer;
mod failure_detector;
mod handlers;
mod isr_updates;
mod lifecycle;
mod log_ends;
mod membership;
pub mod observer;
mod own_address;
pub mod quorum;
pub mod registration;
mod stopped_peers;
mod successor;
mod voter_registration;

use std::sync::Arc;

use node::Node;

use disk_usage::DiskUsage;
pub use drainer::drain_within;
pub use failure_detector::FailureDetector;
pub use lifecycle::{HANDOVER_NOTICE, Lifecycle};
pub use successor::hand_over;

#[derive(Debug)]
pub struct Membership {
    node: Arc<Node>,
    pub lifecycle: Arc<Lifecycle>,
    pub failure_detector: Arc<FailureDetector>,
    pub disk_usage: Arc<DiskUsage>,
}
