//! Enforces the deadline of disk operations. Runs on the control runtime, which a hung disk cannot block.

use std::sync::Arc;

use node::Node;
use storage::fs::CHECK_INTERVAL;
use storage::fs::serving::allow_blocking;
use supervisor::Task;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;

use crate::blockage;
use crate::disk_state::{DiskState, disks_to_probe};
use crate::lifecycle::Lifecycle;

/// Checks the disks forever. When one stalls, a heartbeat makes the controller move its leaderships.
pub(crate) async fn watch_disks(node: &Arc<Node>, lifecycle: &Arc<Lifecycle>, serving: &Handle) {
    let dirs = node.log_manager.dirs();
    let mut states = vec![(false, false); dirs.len()];
    let mut probes: Vec<Option<JoinHandle<()>>> = dirs.iter().map(|_| None).collect();
    let mut blockage_watch: Option<JoinHandle<()>> = None;
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        node.log_manager.check_devices();
        if blockage::has_hung_disk(node) && blockage_watch.as_ref().is_none_or(JoinHandle::is_finished) {
            let watch = blockage::watch_while_hung(Arc::clone(node), Arc::clone(lifecycle), serving.clone());
            blockage_watch = Some(Task::critical("blockage-watch").spawn(watch));
        }
        let disks: Vec<DiskState> = dirs.iter().map(|dir| DiskState::of(dir)).collect();
        for index in disks_to_probe(&disks) {
            if probes[index].as_ref().is_none_or(JoinHandle::is_finished) {
                let dir = Arc::clone(&dirs[index]);
                let work = allow_blocking(move || dir.probe());
                probes[index] = Some(Task::isolated("disk-probe").spawn_blocking(work));
            }
        }
        for (dir, state) in dirs.iter().zip(&mut states) {
            let (is_stalled, is_hung) = (dir.device().is_stalled(), dir.device().is_hung());
            let (was_stalled, was_hung) = std::mem::replace(state, (is_stalled, is_hung));
            let log_dir = dir.path().display();
            if is_stalled && !was_stalled {
                tracing::warn!(%log_dir, "the disk hangs or is very slow; other replicas take over where they can");
            } else if was_stalled && !is_stalled {
                tracing::info!(%log_dir, "the disk responds normally again");
            }
            if is_stalled != was_stalled {
                lifecycle.request_heartbeat();
            }
            if was_hung && !is_hung {
                let replicas = Arc::clone(&node.replicas);
                Task::critical("resume-partitions").spawn_blocking(allow_blocking(move || replicas.resume()));
            }
        }
    }
}
