//! The broker's side of cluster membership: heartbeats to the active controller, and controlled shutdown.
//!
//! ```text
//! registered ── heartbeats: "caught up to offset n" ─▶ unfenced
//!            ── SIGTERM: "wants to stop" ─▶ leadership handed over ─▶ clients have noticed ─▶ fenced, may stop
//!            ── decommissioned ─▶ no registration, no heartbeats ── decommission cancelled ─▶ registered
//! ```

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use backoff::Backoff;
use config::keys;
use controller::{BrokerHeartbeat, BrokerRegistration, HeartbeatReply};
use metadata::{MetadataDelta, MetadataImage};
use model::{ApiError, BrokerEpoch, BrokerId, ErrorCode, Uuid};
use node::Node;
use node::cordons;
use node::topics::TRANSACTION_STATE;
use parking_lot::Mutex;
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use protocol::tags;
use tokio::sync::{Notify, watch};

use crate::disk_state::DiskState;
use crate::disk_usage::DiskUsage;
use crate::drainer::Drainer;
use crate::log_ends::LogEndReporter;
use crate::registration::register;
use crate::stopped_peers::{until_quorum_gone, until_successors_gone};

/// Heartbeat interval while the broker waits to be unfenced or for permission to stop.
const EAGER_INTERVAL: Duration = Duration::from_millis(50);
/// Delay after a failed heartbeat. It doubles with each further failure, up to the heartbeat interval.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// Interval between checks whether the broker is unfenced.
const UNFENCED_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// Interval at which a decommissioned broker checks whether it may join again.
const REJOIN_INTERVAL: Duration = Duration::from_millis(500);
/// Timeout of one heartbeat; there may be no active controller.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(2);
/// The first version of the request with cordoned directories.
const HEARTBEAT_VERSION: i16 = 2;
/// A broker that may not stop for this long stops all the same: what it leads is led by others once its session ends.
const CONTROLLED_SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(30);
/// Shorter timeout that applies when no heartbeat is answered, because there is no active controller.
const NO_RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a broker that leaves the cluster stays listed, and keeps answering, after it has handed over its leaderships.
///
/// Some clients look for a new coordinator only when the old one answers NOT_COORDINATOR. If that broker has left the metadata before,
/// librdkafka waits for it in `send_offsets_to_transaction`, whatever the timeout, and sarama rejoins its group. By default, consumers
/// send a heartbeat every three seconds.
pub const HANDOVER_NOTICE: Duration = Duration::from_millis(3_500);

/// State shared between the broker and its heartbeat task.
#[derive(Debug)]
pub struct Lifecycle {
    node: Arc<Node>,
    disk_usage: Arc<DiskUsage>,
    log_ends: LogEndReporter,
    drainer: Drainer,
    /// The cordoned directories as of the last metadata change.
    cordoned: Mutex<Vec<Uuid>>,
    /// A hung disk blocks the whole node.
    is_blocked: AtomicBool,
    is_stopping: watch::Sender<bool>,
    may_stop: watch::Sender<bool>,
    /// Number of heartbeats that were answered.
    answers: watch::Sender<u64>,
    /// Triggers an immediate heartbeat that the controller is waiting for.
    heartbeat_requested: Notify,
}

impl Lifecycle {
    pub(crate) fn new(node: &Arc<Node>, disk_usage: &Arc<DiskUsage>) -> Self {
        Self {
            node: Arc::clone(node),
            disk_usage: Arc::clone(disk_usage),
            log_ends: LogEndReporter::new(node),
            drainer: Drainer::new(node),
            cordoned: Mutex::new(cordons::cordoned_log_dirs(node)),
            is_blocked: AtomicBool::new(false),
            is_stopping: watch::Sender::new(false),
            may_stop: watch::Sender::new(false),
            answers: watch::Sender::new(0),
            heartbeat_requested: Notify::new(),
        }
    }

    /// Sends the next heartbeat now, because its contents have changed.
    pub fn request_heartbeat(&self) {
        self.heartbeat_requested.notify_one();
    }

    pub(crate) fn is_blocked(&self) -> bool {
        self.is_blocked.load(Ordering::Relaxed)
    }

    /// Sets whether all log directories hand over their partitions, whatever the state of their own disks.
    pub(crate) fn set_blocked(&self, is_blocked: bool) {
        if self.is_blocked.swap(is_blocked, Ordering::Relaxed) != is_blocked {
            self.request_heartbeat();
        }
    }

    /// Reports the log ends that the controller asks for. Never returns.
    pub(crate) async fn report_log_ends(&self) {
        self.log_ends.measure_on_request(|| self.request_heartbeat()).await;
    }

    /// Drains the partitions that the controller asks for. Never returns.
    pub(crate) async fn drain_on_request(&self) {
        self.drainer.drain_on_request(|| self.request_heartbeat()).await;
    }

    /// Returns once no heartbeat has been answered for `NO_RESPONSE_TIMEOUT`.
    async fn controller_unresponsive(&self) {
        let mut answers = self.answers.subscribe();
        while let Ok(Ok(())) = tokio::time::timeout(NO_RESPONSE_TIMEOUT, answers.changed()).await {}
    }

    /// Sends a heartbeat at once if the controller is waiting for one after this change.
    pub fn apply(&self, image: &MetadataImage, delta: &MetadataDelta) {
        let cordoned = cordons::cordoned_log_dirs(&self.node);
        let has_new_cordons = std::mem::replace(&mut *self.cordoned.lock(), cordoned.clone()) != cordoned;
        if has_new_cordons || is_other_leaving(self.node.node_id, image, delta) {
            self.request_heartbeat();
        }
        if was_decommissioned(self.node.node_id, self.node.broker_epoch(), image, delta) {
            self.give_up_epoch();
        }
        self.follow_decommission(image);
    }

    /// Gives up this broker's epoch when it is decommissioned, and takes the new one when it has joined again. The services that
    /// apply `image` after this one see the change.
    pub(crate) fn follow_decommission(&self, image: &MetadataImage) {
        let node = &self.node;
        let Some(own) = &node.registration else { return };
        match image.broker(node.node_id) {
            None if node.is_registered() && node.is_decommissioned(image) => self.give_up_epoch(),
            Some(broker) if !node.is_registered() && broker.incarnation_id == own.incarnation_id => {
                node.registered_epoch.store(broker.epoch.0, Ordering::Release);
            }
            Some(_) if !node.is_registered() => node.supervisor.fail(format!(
                "this broker is decommissioned, and another process has registered as broker {}; do not start this one again",
                node.node_id
            )),
            _ => {}
        }
    }

    fn give_up_epoch(&self) {
        self.node.registered_epoch.store(-1, Ordering::Release);
        self.request_heartbeat();
    }

    /// Waits until the decommission of this broker is cancelled, and registers it again.
    async fn rejoin(&self, own: &BrokerRegistration) {
        let node = &self.node;
        tracing::warn!(
            "this broker is decommissioned and can be stopped; to let it join again, run `ottla broker decommission {} --cancel`",
            node.node_id
        );
        let registration = BrokerRegistration { is_fenced: true, previous_epoch: None, ..own.clone() };
        while !node.is_registered() {
            tokio::time::sleep(REJOIN_INTERVAL).await;
            let image = node.image();
            if image.broker(node.node_id).is_none()
                && !node.is_decommissioned(&image)
                && let Err(error) =
                    register(&node.config, &node.controller, &node.controller_channel, &registration).await
            {
                tracing::warn!(%error, "failed to register again; retrying");
            }
        }
        tracing::info!(epoch = %node.broker_epoch(), "the decommission was cancelled; this broker has registered again");
    }

    /// Sends heartbeats until the broker stops.
    pub(crate) async fn send_heartbeats(&self) {
        let interval_ms = self.node.config.get_int(keys::BROKER_HEARTBEAT_INTERVAL_MS).unsigned_abs();
        let interval = Duration::from_millis(interval_ms.into());
        let policy = Backoff::new(RETRY_INTERVAL, interval);
        let mut backoff = policy;
        let mut has_handed_over = false;
        loop {
            if let Some(own) = self.node.registration.as_ref().filter(|_| !self.node.is_registered())
                && self.node.shutdown.run_until_cancelled(Box::pin(self.rejoin(own))).await.is_none()
            {
                return;
            }
            let is_stopping = *self.is_stopping.borrow();
            let wait = match self.heartbeat(is_stopping).await {
                Ok(HeartbeatReply { should_shut_down: true, .. }) => {
                    self.may_stop.send_replace(true);
                    return;
                }
                Ok(answer) => {
                    backoff = policy;
                    self.answers.send_modify(|answers| *answers += 1);
                    self.drainer.drain_soon(&answer.to_drain);
                    if is_stopping
                        && answer.to_drain.is_empty()
                        && !std::mem::replace(&mut has_handed_over, true)
                    {
                        // The next heartbeat makes the controller unlist this broker.
                        self.node.shutdown.run_until_cancelled(self.wait_for_clients()).await;
                    }
                    if is_stopping || answer.is_fenced { EAGER_INTERVAL.min(interval) } else { interval }
                }
                Err(error) => {
                    tracing::warn!(%error, "failed to send a heartbeat to the controller");
                    backoff.next_pause()
                }
            };
            tokio::select! {
                () = tokio::time::sleep(wait) => {}
                () = self.heartbeat_requested.notified() => {}
                () = self.node.shutdown.cancelled() => return,
            }
        }
    }

    /// Gives clients time to learn from this broker that it has handed over. Without clients, returns at once.
    async fn wait_for_clients(&self) {
        // Other nodes report no software. Nor do some clients, but only transactional ones depend on the wait.
        let has_clients = self.node.metrics.software.all().iter().any(|software| software.connections() > 0)
            || self.node.image().topic(TRANSACTION_STATE).is_some();
        if has_clients {
            let session_timeout = self.node.config.get_duration(keys::BROKER_SESSION_TIMEOUT_MS);
            tokio::time::sleep(HANDOVER_NOTICE.min(session_timeout / 2)).await;
        }
    }

    async fn heartbeat(&self, wants_shut_down: bool) -> Result<HeartbeatReply, ApiError> {
        let dirs = self.node.log_manager.dirs();
        let offline = dirs.iter().filter(|dir| dir.is_offline());
        let heartbeat = BrokerHeartbeat {
            id: self.node.node_id,
            epoch: self.node.broker_epoch(),
            metadata_offset: self.node.image().offset(),
            wants_fence: false,
            wants_shut_down,
            offline_log_dirs: offline.map(|dir| dir.id()).collect(),
            cordoned_log_dirs: Some(cordons::cordoned_log_dirs(&self.node)),
            full_log_dirs: self.full_log_dirs(),
            // A blocked node can send its followers nothing.
            drained: self.drainer.take_report().filter(|_| !self.is_blocked()),
        };
        if self.node.controller.is_active() {
            if self.disk_usage.is_wanted(heartbeat.id) {
                self.disk_usage.report_soon();
            }
            self.log_ends.exchange_in_process();
            return self.heartbeat_in_process(&heartbeat).await;
        }
        let mut request = BrokerHeartbeatRequest {
            broker_id: heartbeat.id.0,
            broker_epoch: heartbeat.epoch.0,
            current_metadata_offset: heartbeat.metadata_offset.0,
            want_fence: heartbeat.wants_fence,
            want_shut_down: heartbeat.wants_shut_down,
            offline_log_dirs: heartbeat.offline_log_dirs,
            cordoned_log_dirs: heartbeat.cordoned_log_dirs,
            ..BrokerHeartbeatRequest::default()
        };
        if !heartbeat.full_log_dirs.is_empty() {
            request.unknown_tags.set(tags::FULL_LOG_DIRS, &heartbeat.full_log_dirs);
        }
        if let Some(drained) = &heartbeat.drained {
            request.unknown_tags.set(tags::DRAINS, drained);
        }
        self.log_ends.write_request(&mut request.unknown_tags);
        let response =
            self.node.controller_channel.send(HEARTBEAT_TIMEOUT, HEARTBEAT_VERSION, &request).await?;
        if response.unknown_tags.has(tags::DISK_USAGE_WANTED) {
            self.disk_usage.report_soon();
        }
        self.log_ends.read_response(&response.unknown_tags);
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => Ok(HeartbeatReply {
                is_caught_up: response.is_caught_up,
                is_fenced: response.is_fenced,
                should_shut_down: response.should_shut_down,
                to_drain: response.unknown_tags.read(tags::DRAINS).unwrap_or_default(),
            }),
            code => Err(code.into()),
        }
    }

    /// Gives up when this node is not the active controller any more. On a blocked node the command never gets its turn, and the
    /// successor needs a heartbeat to move this broker's leaderships.
    async fn heartbeat_in_process(&self, heartbeat: &BrokerHeartbeat) -> Result<HeartbeatReply, ApiError> {
        let resigned = async {
            while self.node.controller.is_active() {
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
        };
        tokio::select! {
            biased;
            reply = self.node.controller.broker_heartbeat(heartbeat) => reply,
            () = resigned => Err(ErrorCode::NotController.into()),
        }
    }

    /// Returns the log directories that take no writes, because they are full or stalled, or because the whole node is blocked.
    /// The only broker of a cluster reports none: no replica could take over, and the metadata record would use up reserved space.
    pub fn full_log_dirs(&self) -> Vec<Uuid> {
        if self.node.image().brokers().all(|broker| broker.id == self.node.node_id) {
            return Vec::new();
        }
        let (logs, is_blocked) = (&self.node.log_manager, self.is_blocked());
        logs.dirs()
            .iter()
            .filter(|dir| DiskState::of(dir).hands_over(is_blocked))
            .map(|dir| dir.id())
            .collect()
    }

    /// Returns when this broker may lead partitions, or is decommissioned.
    pub async fn unfenced(&self) {
        let is_fenced =
            || self.node.live.applied_image().broker(self.node.node_id).is_none_or(|broker| broker.fenced);
        while self.node.is_registered() && is_fenced() {
            tokio::time::sleep(UNFENCED_POLL_INTERVAL).await;
        }
    }

    /// Returns whether another broker could take over this one's leaderships. A decommissioned broker has none.
    fn has_successors(&self) -> bool {
        self.node.is_registered()
            && self.node.image().brokers().any(|other| other.id != self.node.node_id && other.is_active())
    }

    /// Waits until all other brokers are down or shutting down, as when the whole cluster is stopped.
    async fn without_successors(&self) {
        while self.has_successors() {
            tokio::time::sleep(EAGER_INTERVAL).await;
        }
    }

    /// Performs a controlled shutdown: hands over this broker's leaderships and returns when it may stop.
    /// Returns at once if there is no other broker. The result is whether it gave up on a controller that does not respond.
    pub async fn leave(&self) -> bool {
        if !self.has_successors() {
            return false;
        }
        tracing::info!("starting controlled shutdown; moving leadership to other brokers");
        let mut may_stop = self.may_stop.subscribe();
        self.is_stopping.send_replace(true);
        self.heartbeat_requested.notify_one();
        tokio::select! {
            _ = may_stop.wait_for(|may_stop| *may_stop) => tracing::info!("controlled shutdown completed"),
            () = tokio::time::sleep(CONTROLLED_SHUTDOWN_TIMEOUT) => {
                tracing::warn!("controlled shutdown timed out; stopping anyway");
            }
            () = self.without_successors() => {
                tracing::info!("no other broker can take over leadership; stopping");
            }
            () = Box::pin(until_successors_gone(&self.node)) => {
                tracing::info!("leadership was handed over, and no other active broker is reachable; stopping");
            }
            () = Box::pin(until_quorum_gone(&self.node)) => {
                tracing::warn!("too few controllers are reachable for a quorum; stopping without controlled shutdown");
            }
            () = self.controller_unresponsive() => {
                tracing::warn!("no active controller responds; stopping without controlled shutdown");
                return true;
            }
        }
        false
    }
}

/// Returns whether another broker has entered controlled shutdown. It waits until all others have seen the new
/// leaders.
fn is_other_leaving(node_id: BrokerId, image: &MetadataImage, delta: &MetadataDelta) -> bool {
    let others = delta.brokers_changed.iter().filter(|id| **id != node_id);
    others.filter_map(|id| image.broker(*id)).any(|broker| broker.in_controlled_shutdown && !broker.fenced)
}

/// Returns whether a decommission ended the registration with `epoch` in this step. If the same step cancelled the decommission,
/// the image has no trace of it. A broker that an operator merely unregistered stays out until it is restarted.
fn was_decommissioned(
    id: BrokerId,
    epoch: BrokerEpoch,
    image: &MetadataImage,
    delta: &MetadataDelta,
) -> bool {
    let is_removed = delta.brokers_changed.contains(&id) && image.broker(id).is_none();
    is_removed && (0..=image.offset().0).contains(&epoch.0) && delta.may_change_node_states()
}

#[cfg(test)]
mod tests {
    use metadata::{MetadataRecord, NodeState, node_state_record};
    use model::{Millis, Offset};
    use protocol::records::metadata::register_broker_record::RegisterBrokerRecord;
    use protocol::records::metadata::unregister_broker_record::UnregisterBrokerRecord;

    use super::*;

    fn register(broker_id: i32, in_controlled_shutdown: bool) -> MetadataRecord {
        let fenced = false;
        RegisterBrokerRecord { broker_id, fenced, in_controlled_shutdown, ..Default::default() }.into()
    }

    #[test]
    fn a_decommission_that_is_cancelled_as_it_finishes_ends_the_registration() {
        let (id, epoch) = (BrokerId(1), BrokerEpoch(0));
        let is_ended_by = |records: &[MetadataRecord]| {
            let mut image = MetadataImage::default();
            image.apply(&[register(1, false)], Offset(0)).unwrap();
            let delta = image.apply(records, Offset(3)).unwrap();
            was_decommissioned(id, epoch, &image, &delta)
        };
        let unregister =
            || UnregisterBrokerRecord { broker_id: 1, broker_epoch: 0, ..Default::default() }.into();
        let finished = NodeState::Decommissioned { since: Millis(0), directories: vec![Uuid([1; 16])] };
        assert!(is_ended_by(&[
            unregister(),
            node_state_record(id, Some(&finished)),
            node_state_record(id, None)
        ]));
        assert!(!is_ended_by(&[unregister()]));
        assert!(!is_ended_by(&[node_state_record(id, None)]));
    }

    #[test]
    fn controlled_shutdown_of_another_broker_triggers_a_heartbeat() {
        let mut image = MetadataImage::default();
        let mut heartbeat_requested = |records: &[MetadataRecord]| {
            let delta = image.apply(records, Offset(1)).unwrap();
            is_other_leaving(BrokerId(1), &image, &delta)
        };
        assert!(!heartbeat_requested(&[register(1, false), register(2, false)]));
        assert!(!heartbeat_requested(&[register(1, true)]), "its own");
        assert!(heartbeat_requested(&[register(2, true)]));
        assert!(!heartbeat_requested(&[]));
    }
}
