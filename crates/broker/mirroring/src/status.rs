//! The state of a mirror's partitions on one broker, and on all of them.

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::{MirrorPhase, MirrorTopic};
use model::clamp;
use network::file_work;
use node::clock;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::calls::{self, NodeCall};
use crate::checkpoint::{Checkpoint, Extent};
use crate::forward;
use crate::progress::Deletions;
use crate::running::{Led, Notice, Running};

/// How long records that the source deleted before they were copied affect the cluster's health.
const LOSS_ALERT_MS: i64 = 3_600_000;
/// A partition with more open transactions is reported without them.
const OPEN_TRANSACTIONS_MAX: usize = 100;

/// The transactions that have records in a partition's log, but no commit or abort marker yet.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct OpenTransactions {
    /// The producer id and the first offset of each.
    pub(crate) starts: Vec<(i64, i64)>,
    /// The log end offset, read after `starts`. The list holds for the replicas only once the high watermark has reached it.
    ///
    /// For example, the high watermark is 12, and the log ends at 15. A transaction with its marker at 14 is not listed, but a new leader
    /// may lack that marker.
    pub(crate) log_end: i64,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct PartitionStatus {
    pub(crate) topic: String,
    pub(crate) generation: i64,
    pub(crate) index: i32,
    pub(crate) leader_epoch: i32,
    pub(crate) stable_offset: i64,
    pub(crate) high_watermark: i64,
    /// `None` unless the partition is being copied from a source that responds.
    pub(crate) source_end: Option<i64>,
    /// The source's end when it was last seen, or 0.
    pub(crate) last_source_end: i64,
    /// Read after the high watermark, and only if the stable offset is lower.
    pub(crate) open: Option<OpenTransactions>,
    /// For how long nothing has been written to the source directly.
    pub(crate) quiet_ms: u64,
    pub(crate) has_caught_up: bool,
    /// The first copy has missed a tombstone. The topic must stay in its first copy, so that a new leader compares the keys again.
    pub(crate) lacks_deletions: bool,
    /// The leader forwards nothing any more.
    pub(crate) is_drained: bool,
    pub(crate) error: Option<String>,
    pub(crate) failure: Option<String>,
}

impl PartitionStatus {
    pub(crate) fn lag(&self) -> Option<i64> {
        self.source_end.map(|end| (end - self.high_watermark).max(0))
    }
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct BrokerStatus {
    pub(crate) recovery_point_age_ms: Option<u64>,
    /// `None` without a recovery point.
    pub(crate) extent: Option<Extent>,
    pub(crate) notices: Vec<String>,
    pub(crate) partitions: Vec<PartitionStatus>,
}

/// The responses of all brokers.
#[derive(Debug, Default)]
pub(crate) struct Statuses {
    /// The highest age in milliseconds, and the topics that all brokers cover. `None` if a broker has none.
    pub(crate) recovery_point: Option<(u64, Extent)>,
    pub(crate) notices: Vec<String>,
    partitions: BTreeMap<String, BTreeMap<i32, PartitionStatus>>,
}

impl Statuses {
    /// Returns `None` if the partition's leader has not responded, or there is none.
    pub(crate) fn get(&self, topic: &str, state: &MirrorTopic, index: i32) -> Option<&PartitionStatus> {
        self.partitions.get(topic)?.get(&index).filter(|status| status.generation == state.generation)
    }

    pub(crate) fn add(&mut self, status: PartitionStatus) {
        let of_topic = self.partitions.entry(status.topic.clone()).or_default();
        // A former leader may not know yet that it was replaced.
        if of_topic.get(&status.index).is_none_or(|known| known.leader_epoch < status.leader_epoch) {
            of_topic.insert(status.index, status);
        }
    }
}

/// Returns the mirror's problems that this broker knows. `has_errors` adds those that raise no alert: the last errors of its tasks, old
/// losses, and the warnings about access rules that are left out.
pub(crate) fn notices(running: &Running, has_errors: bool) -> Vec<String> {
    let text = |notice: &Notice| match notice {
        Notice::Problem(text) => Some(text.clone()),
        Notice::Error(text) => has_errors.then(|| text.clone()),
    };
    let mut all: Vec<String> = running.notices.lock().values().flatten().filter_map(text).collect();
    all.extend(running.losses.lock().iter().cloned());
    if running.is_lead() {
        let Checkpoint { conflicts, omissions, losses, .. } =
            Checkpoint::of(&running.node().image(), &running.name);
        let is_shown = |at_ms: i64| has_errors || clock::now().0 - at_ms < LOSS_ALERT_MS;
        let stored = losses.into_iter().filter(|(at_ms, _)| is_shown(*at_ms)).map(|(_, text)| text);
        all.extend(stored.chain(conflicts).chain(forward::exposure(running)));
        all.extend(omissions.into_iter().filter(|_| has_errors));
        all.sort();
        all.dedup();
    }
    all
}

pub(crate) async fn of_this_broker(running: &Arc<Running>) -> BrokerStatus {
    let mirror = Arc::clone(running);
    let partitions = file_work::run(move || {
        mirror.led(&mirror.node().image()).iter().map(|led| of_partition(&mirror, led)).collect()
    });
    let partitions = partitions.await;
    let recovery_point = running.groups.lock().recovery_point.clone();
    BrokerStatus {
        recovery_point_age_ms: recovery_point.as_ref().map(|point| clamp::millis_u64(point.age())),
        extent: recovery_point.map(|point| point.extent),
        notices: notices(running, true),
        partitions,
    }
}

fn open_transactions(led: &Led) -> Option<OpenTransactions> {
    let open = led.partition.open_transactions(led.epoch, clock::now()).ok()?;
    let starts =
        open.iter().filter_map(|it| Some((it.producer_id.0, it.current_txn_first_offset?.0))).collect();
    let log_end = led.partition.offsets(led.epoch, clock::now()).ok()?.log_end_offset.0;
    (open.len() <= OPEN_TRANSACTIONS_MAX).then_some(OpenTransactions { starts, log_end })
}

fn of_partition(running: &Running, led: &Led) -> PartitionStatus {
    let is_draining = matches!(led.state.phase, MirrorPhase::Promoting(promotion) if promotion.is_draining);
    // The offsets come first: a direct write that they include is then reflected in `quiet_ms`, or the next status shows it.
    let offsets = led.partition.offsets(led.epoch, clock::now());
    let (stable_offset, high_watermark) =
        offsets.as_ref().map_or((-1, -1), |it| (it.last_stable_offset.0, it.high_watermark.0));
    let open = (stable_offset < high_watermark).then(|| open_transactions(led)).flatten();
    running.with_progress(led.id(), |progress| PartitionStatus {
        topic: led.partition.id().topic.to_string(),
        generation: led.state.generation,
        index: led.index(),
        leader_epoch: led.epoch.0,
        stable_offset,
        high_watermark,
        source_end: progress.source_end.filter(|_| progress.is_current && offsets.is_ok()),
        quiet_ms: clamp::millis_u64(progress.writes.quiet_for(Instant::now())),
        last_source_end: progress.source_end.unwrap_or(0),
        open,
        has_caught_up: progress.has_caught_up && progress.deletions == Deletions::Complete,
        lacks_deletions: progress.deletions == Deletions::Missed,
        is_drained: is_draining && progress.writes.in_flight == 0,
        error: offsets.err().map(|error| crate::local_log::failed(&error)).or_else(|| progress.error.clone()),
        failure: progress.failure.clone(),
    })
}

pub(crate) async fn gather(running: &Arc<Running>) -> Statuses {
    let own = async { Ok(of_this_broker(running).await) };
    let asked =
        calls::to_all(running, &running.host.status_peers, NodeCall::Status(running.name.to_string()), own);
    let mut all = Statuses { recovery_point: Some((0, Extent::all())), ..Statuses::default() };
    for status in asked.await {
        let status =
            status.unwrap_or_else(|error| BrokerStatus { notices: vec![error], ..BrokerStatus::default() });
        all.recovery_point =
            all.recovery_point.zip(status.recovery_point_age_ms).map(|((a, mut extent), b)| {
                extent.intersect(status.extent.unwrap_or_else(Extent::all));
                (a.max(b), extent)
            });
        all.notices.extend(status.notices);
        status.partitions.into_iter().for_each(|partition| all.add(partition));
    }
    all.notices.sort();
    all.notices.dedup();
    all
}
