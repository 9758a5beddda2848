//! This broker's cordoned log directories, which receive no new replicas. Heartbeats report them to the
//! controller.

use std::time::Duration;

use model::Uuid;

use crate::node::Node;

const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// Longest wait for the controller: the timeout of one heartbeat.
const TIMEOUT: Duration = Duration::from_secs(2);

#[must_use]
pub fn cordoned_log_dirs(node: &Node) -> Vec<Uuid> {
    let dirs = node.log_manager.dirs().iter();
    dirs.filter(|dir| dir.is_cordoned() && !dir.is_offline()).map(|dir| dir.id()).collect()
}

/// Waits briefly until the controller has recorded this broker's cordons. A client that changes
/// `cordoned.log.dirs` and then creates a topic expects the change to apply.
pub async fn recorded(node: &Node) {
    let is_pending = || {
        node.image().broker(node.node_id).is_some_and(|broker| {
            broker.cordoned_log_dirs.as_deref().unwrap_or_default() != cordoned_log_dirs(node)
        })
    };
    let recorded = async {
        while is_pending() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    let _timed_out = tokio::time::timeout(TIMEOUT, recorded).await;
}
