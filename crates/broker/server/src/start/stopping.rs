//! The shutdown sequence.

use std::sync::Arc;
use std::time::Duration;

use network::file_work;
use supervisor::{Policy, Task};
use tokio_util::task::TaskTracker;

use super::listening::Acceptors;
use super::mode::Mode;
use super::systemd;
use crate::broker::Broker;

/// How long requests in the compute pool may continue at a stop before they are abandoned.
const COMPUTE_DRAIN_TIMEOUT: Duration = Duration::from_secs(1);
/// Further time that other requests get before their connections are closed.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);
/// Timeout for the work that closing its connection does not interrupt, such as an append.
const LOCAL_WORK_TIMEOUT: Duration = Duration::from_secs(10);
const COMPUTE_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Timeout for closing the metadata log, and then for any remaining work. All acknowledged data is on disk by
/// then.
pub(super) const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn shut_down(
    broker: &Arc<Broker>,
    acceptors: Acceptors,
    connections: &TaskTracker,
    mode: Mode<'_>,
) {
    tracing::info!("stopping");
    if !mode.is_ephemeral() {
        systemd::report_state(systemd::STOPPING);
    }
    let has_timed_out = broker.node.is_broker() && broker.services.membership.lifecycle.leave().await;
    broker.node.controller.resign().await;
    // A hung disk may have trapped the thread of one.
    _ = tokio::time::timeout(DRAIN_TIMEOUT, acceptors.close()).await;
    broker.node.shutdown.cancel();
    broker.services.all.iter().for_each(|service| service.stop());
    connections.close();
    if mode.is_ephemeral() {
        // An idle consumer's fetch would add half a second to the end of every test.
        broker.node.compute.close();
    } else {
        // The wait for the controller has used half of the ten seconds after which Docker kills a container.
        drain(broker, connections, if has_timed_out { Duration::ZERO } else { DRAIN_TIMEOUT }).await;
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

/// Gives the requests in flight a short time to complete, and then waits only for this node's own work.
///
/// A request that waits for another node may never complete. No follower can fetch from here any more, so the partitions that were not
/// handed over commit nothing, and the controllers and coordinators may have stopped too. Clients retry when their connection closes.
async fn drain(broker: &Broker, connections: &TaskTracker, further_time: Duration) {
    let node = &broker.node;
    _ = tokio::time::timeout(COMPUTE_DRAIN_TIMEOUT, connections.wait()).await;
    node.compute.close();
    if tokio::time::timeout(further_time, connections.wait()).await.is_err() && !node.connections.is_empty() {
        tracing::info!(connections = node.connections.len(), "closing connections with unanswered requests");
        node.connections.close_all();
    }
    let local_work = async {
        connections.wait().await;
        while !node.compute.is_idle() {
            tokio::time::sleep(COMPUTE_POLL_INTERVAL).await;
        }
    };
    if tokio::time::timeout(LOCAL_WORK_TIMEOUT, local_work).await.is_err() {
        tracing::warn!(connections = connections.len(), "timed out waiting for requests in flight");
    }
}
