//! Notices that a hung disk has blocked the whole node, and makes other nodes take over.
//!
//! A thread that waits for the disk keeps its locks. Others may then wait for those, until no thread serves requests or no
//! metadata change is applied. Heartbeats continue meanwhile, so the node would keep its roles.

use std::sync::Arc;
use std::time::Duration;

use node::Node;
use storage::fs::CHECK_INTERVAL;
use supervisor::Task;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use crate::disk_state::{DiskState, lacks_metadata};
use crate::lifecycle::Lifecycle;

const RESPONSE_TIME_MAX: Duration = Duration::from_millis(1_500);
const APPLIED_POLL_INTERVAL: Duration = Duration::from_millis(50);

pub(crate) fn has_hung_disk(node: &Node) -> bool {
    node.log_manager.has_hung_dir() || is_metadata_log_hung(node)
}

fn is_metadata_log_hung(node: &Node) -> bool {
    lacks_metadata(node.log_manager.metadata_dir().map(|dir| DiskState::of(dir)))
}

/// Runs until no disk hangs. A node counts as blocked for the rest of that time, so that leadership does not move back and forth.
pub(crate) async fn watch_while_hung(node: Arc<Node>, lifecycle: Arc<Lifecycle>, serving: Handle) {
    while has_hung_disk(&node) {
        if !lifecycle.is_blocked() && (is_metadata_log_hung(&node) || !responds(&node, &serving).await) {
            tracing::warn!("a hung disk blocks the whole node; other nodes take over where they can");
            lifecycle.set_blocked(true);
        }
        if lifecycle.is_blocked() {
            node.controller.resign().await;
        }
        sleep(CHECK_INTERVAL).await;
    }
    lifecycle.set_blocked(false);
}

/// Returns whether the serving runtime runs a task in time, and the metadata that has arrived so far is applied.
async fn responds(node: &Node, serving: &Handle) -> bool {
    let (has_run, run) = oneshot::channel();
    Task::isolated("serving-probe").spawn_on(serving, async move { has_run.send(()).unwrap_or_default() });
    let arrived = node.image().offset();
    let progress = async {
        run.await.unwrap_or_default();
        while node.live.applied_image().offset() < arrived {
            sleep(APPLIED_POLL_INTERVAL).await;
        }
    };
    timeout(RESPONSE_TIME_MAX, progress).await.is_ok()
}
