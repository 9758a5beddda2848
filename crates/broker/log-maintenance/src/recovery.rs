//! Recovers the logs in the background after an unclean shutdown.

use std::sync::Arc;

use config::keys;
use network::file_work;
use node::{Node, clock};
use supervisor::Task;

/// After an unclean shutdown, opens and thereby recovers every log that has files, before it is requested. A
/// request that arrives meanwhile waits only for its own log.
pub(crate) fn recover_in_background(node: &Node) {
    let Node { live, replicas, log_manager, .. } = node;
    if log_manager.dirs().iter().all(|dir| dir.is_offline() || dir.was_clean()) {
        return;
    }
    let threads = live.thread_count(keys::NUM_RECOVERY_THREADS_PER_DATA_DIR);
    let (replicas, log_manager) = (Arc::clone(replicas), Arc::clone(log_manager));
    let recover = move || {
        let reports = log_manager.recover(threads, &*replicas, clock::now());
        let bytes_checked: u64 = reports.iter().map(|(_, report)| report.bytes_checked).sum();
        let bytes_cut: u64 = reports.iter().map(|(_, report)| report.bytes_cut).sum();
        if !reports.is_empty() {
            // A log that a request opens first is recovered there and not counted. `bytes_cut` includes preallocated space.
            tracing::info!(
                logs = reports.len(),
                bytes_checked,
                bytes_cut,
                "logs recovered in the background"
            );
        }
    };
    file_work::begin(Task::isolated("background-recovery"), recover);
}
