//! Drains the partitions whose leadership the controller wants to move, so that no record with `acks=0` or `acks=1` is lost. The request and
//! the report are tagged fields of the heartbeats.

use std::sync::Arc;
use std::time::Duration;

use controller::PartitionId;
use network::file_work;
use node::Node;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

/// The time that followers get before a drain is checked again.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);
/// An older report is not sent, because the partitions' pauses could end before their elections.
const REPORT_AGE_MAX: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) struct Drainer {
    node: Arc<Node>,
    /// The partitions that the controller asked for last.
    wanted: Mutex<Vec<PartitionId>>,
    wanted_changed: Notify,
    /// The report for the next heartbeat, and the time at which its pauses began. If it is lost, the controller asks again.
    drained: Mutex<Option<(Vec<PartitionId>, Instant)>>,
}

impl Drainer {
    pub(crate) fn new(node: &Arc<Node>) -> Self {
        Self {
            node: Arc::clone(node),
            wanted: Mutex::default(),
            wanted_changed: Notify::new(),
            drained: Mutex::default(),
        }
    }

    /// Returns the report for a heartbeat, or `None` if no handover needs a drain.
    pub(crate) fn take_report(&self) -> Option<Vec<PartitionId>> {
        let recent = self.drained.lock().take().filter(|(_, began)| began.elapsed() < REPORT_AGE_MAX);
        self.node.replicas.host().early_acks.has_any().then(|| recent.map_or_default(|(drained, _)| drained))
    }

    pub(crate) fn drain_soon(&self, wanted: &[PartitionId]) {
        if !wanted.is_empty() {
            *self.wanted.lock() = wanted.to_vec();
            self.wanted_changed.notify_one();
        }
    }

    /// Drains the partitions that the controller asks for, and calls `request_heartbeat` when the report has changed. Never returns.
    pub(crate) async fn drain_on_request(&self, request_heartbeat: impl Fn()) {
        loop {
            tokio::select! {
                () = self.node.replicas.host().early_acks.first() => {}
                () = self.wanted_changed.notified() => self.drain().await,
            }
            request_heartbeat();
        }
    }

    async fn drain(&self) {
        let began = Instant::now();
        let node = Arc::clone(&self.node);
        let wanted = std::mem::take(&mut *self.wanted.lock());
        let wanted_count = wanted.len();
        let drain_all = move || wanted.into_iter().filter(|partition| drain(&node, *partition)).collect();
        let drained: Vec<PartitionId> = file_work::run(drain_all).await;
        if drained.len() < wanted_count {
            sleep(RETRY_INTERVAL).await;
        }
        *self.drained.lock() = Some((drained, began));
    }
}

/// Returns whether the partition may be handed over. One that is locked for disk work is left for the next time.
fn drain(node: &Node, (topic_id, index): PartitionId) -> bool {
    let partition = node.replicas.topic_by_id(topic_id).and_then(|topic| topic.partition(index));
    partition.is_none_or(|partition| !partition.is_busy() && partition.drain())
}

/// Drains a partition that this broker wants to hand over. Returns false if its followers do not catch up within `timeout`.
pub async fn drain_within(node: &Node, partition: PartitionId, timeout: Duration) -> bool {
    let deadline = Instant::now() + timeout;
    while !drain(node, partition) {
        if Instant::now() >= deadline {
            return false;
        }
        sleep(RETRY_INTERVAL).await;
    }
    true
}
