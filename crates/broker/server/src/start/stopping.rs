//! The shutdown sequence.

use std::sync::Arc;
use std::time::Duration;

use network::file_work;
use supervisor::{Policy, Task};
use tokio_util::task::TaskTracker;

use super::mode::Mode;
use super::systemd;
use crate::broker::Broker;

/// Time that in-flight requests get at shutdown before their connections are closed.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
/// How long requests in the compute pool may continue at a stop before they are abandoned.
const COMPUTE_DRAIN_TIMEOUT: Duration = Duration::from_secs(1);
/// Timeout for closing the metadata log, and then for any remaining work. All acknowledged data is on disk by
/// then.
pub(super) const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn shut_down(broker: &Arc<Broker>, connections: &TaskTracker, mode: Mode<'_>) {
    tracing::info!("stopping");
    if !mode.is_ephemeral() {
        systemd::report_state(systemd::STOPPING);
    }
    if broker.node.is_broker() {
        broker.services.membership.lifecycle.leave().await;
    }
    broker.node.controller.resign().await;
    broker.node.shutdown.cancel();
    broker.services.all.iter().for_each(|service| service.stop());
    connections.close();
    if mode.is_ephemeral() {
        // An idle consumer's fetch would add half a second to the end of every test.
        broker.node.compute.close();
    } else {
        drain(broker, connections).await;
    }
    broker.services.all.iter().for_each(|service| service.close());
    close_logs(broker).await;
    if tokio::time::timeout(CLOSE_TIMEOUT, broker.node.controller.shutdown()).await.is_err() {
        tracing::warn!("timed out closing the metadata log; the next start recovers it");
    }
    tracing::info!("stopped");
}

async fn close_logs(broker: &Broker) {
    // The task may have left a log half changed, and a clean shutdown would skip its recovery.
    if broker.node.supervisor.panic_count(Policy::Critical) > 0 {
        tracing::warn!("the logs are not marked clean after a panic; the next start recovers them");
        return;
    }
    let (log_manager, broker_epoch) = (Arc::clone(&broker.node.log_manager), broker.node.broker_epoch().0);
    let close = move || log_manager.close(broker_epoch);
    if let Err(error) = file_work::begin(Task::isolated("close-logs"), close).await {
        tracing::error!(%error, "failed to close the logs cleanly");
    }
}

/// Waits for the requests in flight.
async fn drain(broker: &Broker, connections: &TaskTracker) {
    if tokio::time::timeout(COMPUTE_DRAIN_TIMEOUT, connections.wait()).await.is_err() {
        broker.node.compute.close();
    }
    if tokio::time::timeout(DRAIN_TIMEOUT, connections.wait()).await.is_err() {
        tracing::warn!(
            connections = connections.len(),
            "closed connections that still had requests in flight"
        );
    }
}
