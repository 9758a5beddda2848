//! The state of a mirror's partitions on one broker, and on all of them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use metadata::{MirrorPhase, MirrorTopic};
use model::clamp;
use network::file_work;
use node::clock;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::calls::{self, NodeCall};
use crate::running::{Led, Notice, Running};

/// How long records that the source deleted before they were copied stay a problem.
const LOSS_REPORT_TIME: Duration = Duration::from_secs(3_600);
const NOTICES_MAX: usize = 50;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct PartitionStatus {
    pub(crate) topic: String,
    pub(crate) generation: i64,
    pub(crate) index: i32,
    pub(crate) leader_epoch: i32,
    pub(crate) stable_offset: i64,
    pub(crate) high_watermark: i64,
    /// `None` unless the partition is being copied from a source that responds.
    pub(crate) source_end: Option<i64>,
    /// For how long nothing has been written to the source directly.
    pub(crate) quiet_ms: u64,
    pub(crate) has_caught_up: bool,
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
    pub(crate) notices: Vec<String>,
    pub(crate) partitions: Vec<PartitionStatus>,
}

/// The responses of all brokers.
#[derive(Debug, Default)]
pub(crate) struct Statuses {
    /// The oldest, unless a broker has none.
    pub(crate) recovery_point_age_ms: Option<u64>,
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

/// Returns the mirror's problems that this broker knows, and with `has_errors` also the last errors of its tasks.
pub(crate) fn notices(running: &Running, has_errors: bool) -> Vec<String> {
    let text = |notice: &Notice| match notice {
        Notice::Problem(text) => Some(text.clone()),
        Notice::Error(text) => has_errors.then(|| text.clone()),
    };
    let mut all: Vec<String> =
        running.notices.lock().values().flatten().filter_map(text).take(NOTICES_MAX).collect();
    all.extend(
        running
            .losses
            .lock()
            .iter()
            .filter(|(at, _)| at.elapsed() < LOSS_REPORT_TIME)
            .map(|(_, text)| text.clone()),
    );
    all
}

pub(crate) async fn of_this_broker(running: &Arc<Running>) -> BrokerStatus {
    let mirror = Arc::clone(running);
    let partitions = file_work::run(move || {
        mirror.led(&mirror.node().image()).iter().map(|led| of_partition(&mirror, led)).collect()
    });
    let partitions = partitions.await;
    let recovery_point = running.groups.lock().recovery_point;
    BrokerStatus {
        recovery_point_age_ms: recovery_point.map(|at| clamp::millis_u64(at.elapsed())),
        notices: notices(running, true),
        partitions,
    }
}

fn of_partition(running: &Running, led: &Led) -> PartitionStatus {
    let is_draining = matches!(led.state.phase, MirrorPhase::Promoting(promotion) if promotion.is_draining);
    // The offsets come first: a direct write that they include is then reflected in `quiet_ms`, or the next status shows it.
    let offsets = led.partition.offsets(led.epoch, clock::now());
    let (stable_offset, high_watermark) =
        offsets.as_ref().map_or((-1, -1), |it| (it.last_stable_offset.0, it.high_watermark.0));
    running.with_progress(led.id(), |progress| PartitionStatus {
        topic: led.partition.id().topic.to_string(),
        generation: led.state.generation,
        index: led.index(),
        leader_epoch: led.epoch.0,
        stable_offset,
        high_watermark,
        source_end: progress.source_end.filter(|_| progress.is_current && offsets.is_ok()),
        quiet_ms: clamp::millis_u64(progress.writes.quiet_for(Instant::now())),
        has_caught_up: progress.has_caught_up,
        is_drained: is_draining && progress.writes.in_flight == 0,
        error: offsets.err().map(|error| crate::local_log::failed(&error)).or_else(|| progress.error.clone()),
        failure: progress.failure.clone(),
    })
}

pub(crate) async fn gather(running: &Arc<Running>) -> Statuses {
    let (image, call) = (running.node().image(), NodeCall::Status(running.name.to_string()));
    let mut asked = Vec::new();
    for broker in image.brokers().filter(|broker| !broker.fenced).map(|broker| broker.id) {
        let (image, call) = (&image, &call);
        asked.push(async move {
            if broker == running.node().node_id {
                Ok(of_this_broker(running).await)
            } else {
                calls::to_broker::<BrokerStatus>(&running.host.status_peers, image, broker, call).await
            }
        });
    }
    let mut all = Statuses { recovery_point_age_ms: Some(0), ..Statuses::default() };
    for status in join_all(asked).await {
        let status =
            status.unwrap_or_else(|error| BrokerStatus { notices: vec![error], ..BrokerStatus::default() });
        all.recovery_point_age_ms =
            all.recovery_point_age_ms.zip(status.recovery_point_age_ms).map(|(a, b)| a.max(b));
        all.notices.extend(status.notices);
        status.partitions.into_iter().for_each(|partition| all.add(partition));
    }
    all.notices.sort();
    all.notices.dedup();
    all
}
