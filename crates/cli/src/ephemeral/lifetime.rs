//! Decides when an ephemeral broker stops.

use std::io;
use std::os::unix::process::parent_id;
use std::sync::Arc;
use std::time::Duration;

use platform::process::ignores_signal;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::Notify;

const PARENT_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Returns a handle that is notified at SIGTERM, SIGINT or SIGHUP, and when the parent process exits.
///
/// An orphan gets a new parent, which polling detects on every Unix, however the old one died. Linux's `PR_SET_PDEATHSIG` would
/// fire when the parent's *thread* ends, and test runners start processes from short-lived threads.
pub(super) fn watch() -> io::Result<Arc<Notify>> {
    let parent = parent_id();
    let stop = Arc::new(Notify::new());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    // `nohup` ignores SIGHUP.
    let hangup = Some(SignalKind::hangup()).filter(|kind| !ignores_signal(kind.as_raw_value()));
    for kind in [SignalKind::terminate(), SignalKind::interrupt()].into_iter().chain(hangup) {
        let _entered = runtime.enter();
        let (mut signal, stop) = (signal(kind)?, Arc::clone(&stop));
        runtime.spawn(async move {
            signal.recv().await;
            stop.notify_one();
        });
    }
    let orphaned = Arc::clone(&stop);
    std::thread::Builder::new().name("lifetime".to_owned()).spawn(move || {
        runtime.block_on(async {
            while parent_id() == parent {
                tokio::time::sleep(PARENT_CHECK_INTERVAL).await;
            }
            orphaned.notify_one();
        });
    })?;
    Ok(stop)
}
