//! The broker's side of cluster membership: heartbeats to the active controller, and controlled shutdown.
//!
//! ```text
//! registered ── heartbeats: "caught up to offset n" ─▶ unfenced
//!            ── SIGTERM: "wants to stop" ─▶ leadership handed over, may stop
//! ```

use std::time::Duration;

use controller::{BrokerHeartbeat, HeartbeatAnswer};
use metadata::{MetadataDelta, MetadataImage};
use model::{ApiError, BrokerId, ErrorCode, Uuid};
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use tokio::sync::{Notify, watch};

use super::Broker;
use crate::config::keys;

/// Heartbeat interval while the broker waits to be unfenced or for permission to stop.
const EAGER_INTERVAL: Duration = Duration::from_millis(50);
/// Delay after a failed heartbeat. It doubles with each further failure, up to the heartbeat interval.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// Interval between checks whether the broker is unfenced.
const UNFENCED_LOOK: Duration = Duration::from_millis(5);
/// Timeout of one heartbeat; there may be no active controller.
const HEARTBEAT_MAX: Duration = Duration::from_secs(2);
/// The first version of the request with cordoned directories.
const HEARTBEAT_VERSION: i16 = 2;
/// How often a configuration change checks whether the controller has recorded its cordons.
const CORDON_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// A broker that may not stop for this long stops all the same: what it leads is led by others once its session ends.
const CONTROLLED_SHUTDOWN_MAX: Duration = Duration::from_secs(30);
/// Shorter timeout that applies when no heartbeat is answered, because there is no active controller.
const SILENCE_MAX: Duration = Duration::from_secs(5);

/// State shared between the broker and its heartbeat task.
#[derive(Debug)]
pub struct Lifecycle {
    node_id: BrokerId,
    is_stopping: watch::Sender<bool>,
    may_stop: watch::Sender<bool>,
    /// Number of heartbeats that were answered.
    answers: watch::Sender<u64>,
    /// Triggers an immediate heartbeat that the controller is waiting for.
    is_asked: Notify,
}

impl Lifecycle {
    #[must_use]
    pub fn new(node_id: BrokerId) -> Self {
        Self {
            node_id,
            is_stopping: watch::Sender::new(false),
            may_stop: watch::Sender::new(false),
            answers: watch::Sender::new(0),
            is_asked: Notify::new(),
        }
    }

    /// Sends the next heartbeat now, because its contents have changed.
    pub fn ask(&self) {
        self.is_asked.notify_one();
    }

    /// Returns once no heartbeat has been answered for `SILENCE_MAX`.
    async fn silence(&self) {
        let mut answers = self.answers.subscribe();
        while let Ok(Ok(())) = tokio::time::timeout(SILENCE_MAX, answers.changed()).await {}
    }

    /// Sends a heartbeat at once if another broker is in controlled shutdown: that broker waits until all
    /// others have seen the new leaders.
    pub fn image_changed(&self, image: &MetadataImage, delta: &MetadataDelta) {
        let others = delta.brokers_changed.iter().filter(|id| **id != self.node_id);
        let mut changed = others.filter_map(|id| image.broker(*id));
        if changed.any(|broker| broker.in_controlled_shutdown && !broker.fenced) {
            self.is_asked.notify_one();
        }
    }
}

impl Broker {
    /// Sends heartbeats until the broker stops.
    pub(crate) async fn keep_alive(&self) {
        let interval_ms = self.config.get_int(keys::BROKER_HEARTBEAT_INTERVAL_MS).unsigned_abs();
        let interval = Duration::from_millis(interval_ms.into());
        let mut retry = RETRY_INTERVAL;
        loop {
            let is_stopping = *self.lifecycle.is_stopping.borrow();
            let wait = match self.heartbeat(is_stopping).await {
                Ok(HeartbeatAnswer { should_shut_down: true, .. }) => {
                    self.lifecycle.may_stop.send_replace(true);
                    return;
                }
                Ok(answer) => {
                    retry = RETRY_INTERVAL;
                    self.lifecycle.answers.send_modify(|answers| *answers += 1);
                    if is_stopping || answer.is_fenced { EAGER_INTERVAL.min(interval) } else { interval }
                }
                Err(error) => {
                    tracing::warn!(%error, "the controller did not take a heartbeat");
                    let wait = retry.min(interval);
                    retry = retry.saturating_mul(2);
                    wait
                }
            };
            tokio::select! {
                () = tokio::time::sleep(wait) => {}
                () = self.lifecycle.is_asked.notified() => {}
                () = self.shutdown.cancelled() => return,
            }
        }
    }

    async fn heartbeat(&self, wants_shut_down: bool) -> Result<HeartbeatAnswer, ApiError> {
        let dirs = self.log_manager.dirs();
        let offline = dirs.iter().filter(|dir| dir.is_offline());
        let heartbeat = BrokerHeartbeat {
            id: self.node_id,
            epoch: self.broker_epoch,
            metadata_offset: self.image().offset(),
            wants_fence: false,
            wants_shut_down,
            offline_log_dirs: offline.map(|dir| dir.id()).collect(),
            cordoned_log_dirs: Some(self.cordoned_log_dirs()),
            full_log_dirs: self.full_log_dirs(),
        };
        if self.controller.is_active() {
            return self.controller.broker_heartbeat(&heartbeat).await;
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
            metadata::write_full_log_dirs(&mut request.unknown_tags, &heartbeat.full_log_dirs);
        }
        let response = self.controller_channel.send(HEARTBEAT_MAX, HEARTBEAT_VERSION, &request).await?;
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => Ok(HeartbeatAnswer {
                is_caught_up: response.is_caught_up,
                is_fenced: response.is_fenced,
                should_shut_down: response.should_shut_down,
            }),
            code => Err(code.into()),
        }
    }

    fn cordoned_log_dirs(&self) -> Vec<Uuid> {
        let dirs = self.log_manager.dirs().iter();
        dirs.filter(|dir| dir.is_cordoned() && !dir.is_offline()).map(|dir| dir.id()).collect()
    }

    /// Returns the full log directories to report. A broker that is alone reports none: nobody could take over, and the metadata
    /// record would use up reserved space.
    pub(super) fn full_log_dirs(&self) -> Vec<Uuid> {
        if self.image().brokers().all(|broker| broker.id == self.node_id) {
            return Vec::new();
        }
        let dirs = self.log_manager.dirs().iter();
        dirs.filter(|dir| dir.refuses_records() && !dir.is_offline()).map(|dir| dir.id()).collect()
    }

    /// Waits, for the time of one heartbeat at most, until the controller has recorded this broker's cordons. A client that changes
    /// `cordoned.log.dirs` and then creates a topic expects the change to apply.
    pub(crate) async fn cordons_recorded(&self) {
        let is_pending = || {
            self.image().broker(self.node_id).is_some_and(|broker| {
                broker.cordoned_log_dirs.as_deref().unwrap_or_default() != self.cordoned_log_dirs()
            })
        };
        let recorded = async {
            while is_pending() {
                tokio::time::sleep(CORDON_POLL_INTERVAL).await;
            }
        };
        let _timed_out = tokio::time::timeout(HEARTBEAT_MAX, recorded).await;
    }

    /// Returns when this broker may lead partitions.
    pub(crate) async fn unfenced(&self) {
        while self.image().broker(self.node_id).is_none_or(|broker| broker.fenced) {
            tokio::time::sleep(UNFENCED_LOOK).await;
        }
    }

    /// Returns whether another broker could take over this one's leaderships.
    fn has_successors(&self) -> bool {
        self.image().brokers().any(|other| other.id != self.node_id && other.is_active())
    }

    /// Waits until all other brokers are down or shutting down, as when the whole cluster is stopped.
    async fn without_successors(&self) {
        while self.has_successors() {
            tokio::time::sleep(EAGER_INTERVAL).await;
        }
    }

    /// Performs a controlled shutdown: hands over this broker's leaderships and returns when it may stop.
    /// Returns at once if there is no other broker.
    pub(crate) async fn leave(&self) {
        if !self.has_successors() {
            return;
        }
        tracing::info!("leaving the cluster: others are to lead what this broker leads");
        let mut may_stop = self.lifecycle.may_stop.subscribe();
        self.lifecycle.is_stopping.send_replace(true);
        self.lifecycle.is_asked.notify_one();
        tokio::select! {
            _ = may_stop.wait_for(|may_stop| *may_stop) => tracing::info!("left the cluster"),
            () = tokio::time::sleep(CONTROLLED_SHUTDOWN_MAX) => {
                tracing::warn!("the controller did not let this broker go, it stops all the same");
            }
            () = self.without_successors() => {
                tracing::info!("nobody is left who could lead what this broker leads");
            }
            () = self.lifecycle.silence() => {
                tracing::warn!("no active controller answers, this broker stops all the same");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use metadata::MetadataRecord;
    use model::Offset;
    use protocol::records::metadata::register_broker_record::RegisterBrokerRecord;

    use super::*;

    fn register(broker_id: i32, in_controlled_shutdown: bool) -> MetadataRecord {
        let fenced = false;
        RegisterBrokerRecord { broker_id, fenced, in_controlled_shutdown, ..Default::default() }.into()
    }

    #[tokio::test]
    async fn a_broker_that_leaves_makes_the_others_send_a_heartbeat() {
        let mut image = MetadataImage::default();
        let lifecycle = Lifecycle::new(BrokerId(1));
        let mut is_asked = async |records: &[MetadataRecord]| {
            let delta = image.apply(records, Offset(1)).unwrap();
            lifecycle.image_changed(&image, &delta);
            tokio::time::timeout(Duration::ZERO, lifecycle.is_asked.notified()).await.is_ok()
        };
        assert!(!is_asked(&[register(1, false), register(2, false)]).await);
        assert!(!is_asked(&[register(1, true)]).await, "its own");
        assert!(is_asked(&[register(2, true)]).await);
        assert!(!is_asked(&[]).await);
    }
}
