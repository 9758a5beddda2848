//! Readiness checks of the broker.

use node::Node;

/// Returns the problems that need attention but do not stop the broker from serving.
pub(super) fn warnings(node: Option<&Node>) -> Vec<String> {
    let dirs = node.map(|broker| broker.log_manager.dirs()).unwrap_or_default();
    let refusing = dirs.iter().filter(|dir| dir.refuses_records() && !dir.is_offline());
    refusing
        .map(|dir| {
            format!("log directory {} rejects writes: its disk is full or read-only", dir.path().display())
        })
        .collect()
}

/// Returns the reasons why the broker is not ready, or nothing if it is.
pub(super) fn reasons(node: Option<&Node>) -> Vec<String> {
    let Some(node) = node else { return vec!["the broker is starting".to_owned()] };
    let mut reasons = Vec::new();
    if node.shutdown.is_cancelled() {
        reasons.push("the broker is stopping".to_owned());
    }
    if node.controller.leader().is_none() {
        reasons.push("no active controller is known".to_owned());
    }
    let is_fenced =
        || node.live.applied_image().broker(node.node_id).is_none_or(|registered| registered.fenced);
    if node.is_broker() && is_fenced() {
        reasons.push("the broker is fenced".to_owned());
    }
    for dir in node.log_manager.dirs().iter().filter(|dir| dir.is_offline()) {
        reasons.push(format!("log directory {} is offline", dir.path().display()));
    }
    reasons
}
