//! Readiness checks of the broker.

use std::path::Path;

use node::Node;

pub(super) const NO_CONTROLLER: &str = "no active controller is known";

/// Names a log directory, with its path only if the caller may see it.
fn directory(path: &Path, shows_paths: bool) -> String {
    if shows_paths { format!("log directory {}", path.display()) } else { "a log directory".to_owned() }
}

/// Returns the problems that need attention but do not stop the broker from serving.
pub(super) fn warnings(node: Option<&Node>, shows_paths: bool) -> Vec<String> {
    let dirs = node.map_or_default(|broker| broker.log_manager.dirs());
    let refusing = dirs.iter().filter(|dir| dir.refuses_records() && !dir.is_offline());
    let panics = node.map_or_default(monitoring::panic_findings);
    refusing
        .map(|dir| {
            format!("{} rejects writes: its disk is full or read-only", directory(dir.path(), shows_paths))
        })
        .chain(panics.into_iter().map(|finding| finding.message))
        .collect()
}

/// Returns the reasons why the broker is not ready, or nothing if it is.
pub(super) fn reasons(node: Option<&Node>, shows_paths: bool) -> Vec<String> {
    let Some(node) = node else { return vec!["the broker is starting".to_owned()] };
    let mut reasons = Vec::new();
    if node.supervisor.failure().is_some() {
        reasons.push("the node has failed; its log has the cause".to_owned());
    }
    if node.shutdown.is_cancelled() {
        reasons.push("the broker is stopping".to_owned());
    }
    if node.controller.leader().is_none() {
        reasons.push(NO_CONTROLLER.to_owned());
    }
    let is_fenced =
        || node.live.applied_image().broker(node.node_id).is_none_or(|registered| registered.fenced);
    // A decommissioned broker is ready, because an orchestrator would otherwise wait for it instead of removing it.
    if node.is_registered() && is_fenced() {
        reasons.push("the broker is fenced".to_owned());
    }
    for dir in node.log_manager.dirs().iter().filter(|dir| dir.is_offline()) {
        reasons.push(format!("{} is offline", directory(dir.path(), shows_paths)));
    }
    reasons
}

#[test]
fn a_directory_is_named_only_to_callers_that_may_see_all_names() {
    let named = [true, false].map(|shows_paths| directory(Path::new("/data"), shows_paths));
    assert_eq!(named, ["log directory /data", "a log directory"]);
}
