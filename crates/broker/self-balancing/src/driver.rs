//! The loop that carries out decommissions and self-balancing. It runs on every controller, and acts on the active one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use membership::HANDOVER_NOTICE;
use metadata::{MetadataImage, NodeState};
use model::{ApiError, BrokerId, ErrorCode, Offset, clamp};
use node::clock;
use timebase::Monotonic;
use tokio::time::Instant;

use crate::planning::Plan;
use crate::situation::Settings;
use crate::{Balancing, Status, must_evacuate, partitions};

const TICK: Duration = Duration::from_millis(250);
/// The driver pauses for this many times as long as it has planned, so that it uses only a share of one core.
const PAUSE_PER_PLANNING_TIME: u32 = 3;
const PAUSE_MAX: Duration = Duration::from_secs(5);
/// Interval at which sizes are measured, and at which a plan is made even if the metadata has not changed.
const MEASURE_INTERVAL: Duration = Duration::from_secs(60);
/// A move is abandoned when its target has been down for this long. A restart is quicker, and keeps what was copied.
const TARGET_DOWN_MS_MAX: i64 = 2 * 60 * 1000;
/// Delay after a vote could not be removed. An operator's own voter changes wait during an attempt.
const VOTE_RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// A decommission counts as stuck when no replica has left for this long, plus twice the time that the running moves should take.
const STALL_MS_MIN: i64 = 10 * 60 * 1000;

/// The state of one period of work on the active controller.
#[derive(Default)]
struct Driver {
    /// What the last successful round saw, and when it started.
    last_round: Option<(Inputs, Instant)>,
    stalls: Stalls,
}

/// A round that sees the same inputs and sizes as the previous one has nothing to do.
#[derive(PartialEq)]
struct Inputs {
    /// A decommission has begun so recently that its broker must stay listed.
    is_handing_over: bool,
    offset: Offset,
    /// Brokers that have been down for too long to wait for as the target of a move.
    lost: BTreeSet<BrokerId>,
    /// Brokers that have been down for `ottla.balance.rebuild.after.ms`.
    overdue: BTreeSet<BrokerId>,
    /// Number of brokers that have reported their disk usage. Balancing waits for a report that arrives late.
    reported: usize,
}

pub(crate) async fn run(service: Arc<Balancing>) {
    // Removing a vote may wait for a voter that is down, and must not hold up the moves.
    futures_util::future::join(move_replicas(&service), remove_votes(&service)).await;
}

async fn move_replicas(service: &Balancing) {
    let mut driver: Option<Driver> = None;
    loop {
        let image = service.node.controller.image();
        let settings = service.settings(&image);
        let has_work = settings.is_enabled || has_work(service, &image);
        let is_driving = has_work && service.node.controller.is_active();
        if !is_driving && driver.take().is_some() {
            service.disk_usage.clear();
            let mut status = service.status.lock();
            *status = Status { downtimes: std::mem::take(&mut status.downtimes), ..Status::default() };
        }
        if !has_work {
            *service.status.lock() = Status::default();
            drop(image);
            service.metadata_changed.notified().await;
            continue;
        }
        service.status.lock().downtimes.update(&image, clock::monotonic());
        let mut pause = TICK;
        if is_driving {
            let driver = driver.get_or_insert_default();
            pause = pause.max(driver.tick(service, image.offset(), settings).await);
            service.votes_to_remove.notify_one();
        }
        tokio::time::sleep(pause).await;
    }
}

fn has_work(service: &Balancing, image: &MetadataImage) -> bool {
    image.node_states().any(|(id, _)| image.avoids_leadership(id))
        || !service.node.controller.decommissioned_voters().is_empty()
        || partitions(image)
            .any(|(_, _, partition)| partition.is_moved_by_controller() || must_evacuate(image, partition))
}

fn is_handing_over(image: &MetadataImage) -> bool {
    image.node_states().any(|(_, state)| {
        matches!(state, NodeState::Decommissioning { since, replicas_at_start: 1.., .. }
            if clock::now().0.abs_diff(since.0) < clamp::millis_u64(HANDOVER_NOTICE))
    })
}

impl Driver {
    /// Runs a round if one is due, and returns how long to pause at least.
    async fn tick(&mut self, service: &Balancing, offset: Offset, settings: Settings) -> Duration {
        let inputs = {
            let reported = service.disk_usage.reported_count();
            let (status, now) = (service.status.lock(), clock::monotonic());
            let rebuild_after_ms =
                settings.rebuild_after_ms.filter(|_| settings.is_enabled).unwrap_or(i64::MAX);
            let lost = status.downtimes.at_least(TARGET_DOWN_MS_MAX.min(rebuild_after_ms), now);
            let is_handing_over = is_handing_over(&service.node.controller.image());
            Inputs {
                is_handing_over,
                offset,
                lost,
                overdue: status.downtimes.at_least(rebuild_after_ms, now),
                reported,
            }
        };
        if self
            .last_round
            .as_ref()
            .is_some_and(|(seen, at)| *seen == inputs && at.elapsed() < MEASURE_INTERVAL)
        {
            return Duration::ZERO;
        }
        let started = Instant::now();
        let round = self.round(service, settings, &inputs.lost).await;
        let error = round.as_ref().err().filter(|error| error.code != ErrorCode::NotController);
        service.node.failures.note("move replicas between brokers", error);
        match round {
            Ok(planning_time) => {
                self.last_round = Some((inputs, started));
                (planning_time * PAUSE_PER_PLANNING_TIME).min(PAUSE_MAX)
            }
            Err(error) if error.code == ErrorCode::NotController => Duration::ZERO,
            Err(error) => {
                tracing::warn!(%error, "failed to move replicas; retrying");
                PAUSE_MAX
            }
        }
    }

    /// Returns the time that planning took.
    async fn round(
        &mut self,
        service: &Balancing,
        settings: Settings,
        lost: &BTreeSet<BrokerId>,
    ) -> Result<Duration, ApiError> {
        let controller = &service.node.controller;
        let moves = controller.supervise_moves(lost, settings.bytes_per_second).await?;
        if moves > 0 {
            tracing::warn!(
                moves,
                "abandoned moves whose target is down, full or leaving; they are planned again"
            );
        }
        if !is_handing_over(&controller.image()) {
            for id in controller.finish_decommissions().await? {
                tracing::info!(node = %id, "decommissioned a node: it has no replicas and no registration");
            }
        }
        let image = controller.image();
        if !settings.is_enabled
            && !partitions(&image).any(|(_, _, partition)| must_evacuate(&image, partition))
        {
            // A decommission that is cancelled and started again has not stalled in between.
            self.stalls = Stalls::default();
            let mut status = service.status.lock();
            (status.pending_moves, status.stuck_replicas) = (0, BTreeMap::new());
            return Ok(Duration::ZERO);
        }
        let reports = service.disk_usage.collect(MEASURE_INTERVAL).await;
        let began = Instant::now();
        let plan = service.plan(settings, reports).await;
        let (batch, planning_time) = (plan.next_batch(), began.elapsed());
        let started = controller.start_moves(&batch, settings.bytes_per_second).await?;
        let pending = plan.moves.len().saturating_sub(started);
        if let Some(first) = batch.first().filter(|_| started > 0) {
            service.moves_started.fetch_add(started as u64, Ordering::Relaxed);
            tracing::info!(
                moves = started,
                pending,
                reason = first.reason.name(),
                "started to move partitions"
            );
        }
        self.publish(service, &plan, pending);
        Ok(planning_time)
    }

    /// Makes the outcome of a plan visible to progress reports, and logs the brokers that have become stuck.
    fn publish(&mut self, service: &Balancing, plan: &Plan, pending_moves: usize) {
        let mut stuck = self.stalls.update(plan, clock::monotonic());
        stuck.extend(plan.stuck.iter().map(|((id, obstacle), replicas)| (*id, replicas.describe(*obstacle))));
        let mut status = service.status.lock();
        for (id, reason) in stuck.iter().filter(|(id, _)| !status.stuck_replicas.contains_key(*id)) {
            tracing::warn!(broker = %id, "failed to empty a broker: {reason}");
        }
        status.sizes = Arc::clone(&plan.sizes);
        (status.pending_moves, status.stuck_replicas) = (pending_moves, stuck);
        status.was_balancing = plan.is_balancing;
    }
}

/// Removes the votes of decommissioned nodes. This node's own comes last: it resigns, and its successor removes it.
async fn remove_votes(service: &Balancing) {
    loop {
        service.votes_to_remove.notified().await;
        let controller = &service.node.controller;
        let mut voters = controller.decommissioned_voters();
        voters.sort_by_key(|voter| voter.id == service.node.node_id);
        let mut stuck = BTreeMap::new();
        for voter in voters {
            match controller.remove_voter(voter.id, voter.directory_id).await {
                Ok(()) => tracing::info!(node = %voter.id, "removed the vote of a decommissioned node"),
                Err(error) if error.code == ErrorCode::NotController => break,
                Err(error) => {
                    tracing::warn!(node = %voter.id, %error, "failed to remove the vote of a decommissioned node; retrying");
                    stuck.insert(voter.id, format!("its vote cannot be removed: {error}"));
                }
            }
        }
        let has_failed = !stuck.is_empty();
        service.status.lock().stuck_votes = stuck;
        if has_failed {
            tokio::time::sleep(VOTE_RETRY_INTERVAL).await;
        }
    }
}

/// The number of replicas on each leaving broker, and when it last changed.
#[derive(Default)]
pub(crate) struct Stalls(BTreeMap<BrokerId, (usize, Monotonic)>);

impl Stalls {
    /// Returns the leaving brokers whose moves take far longer than their throttle explains, each with advice.
    pub(crate) fn update(&mut self, plan: &Plan, now: Monotonic) -> BTreeMap<BrokerId, String> {
        let (mut replicas, mut expected_ms) = (BTreeMap::<BrokerId, usize>::new(), 0i64);
        for (topic, index, partition) in partitions(&plan.image) {
            for id in partition.replicas.iter().filter(|id| plan.image.is_leaving(**id)) {
                *replicas.entry(*id).or_default() += 1;
            }
            if partition.is_moving() {
                let bytes = clamp::size_i64(plan.size_bytes(topic.id, index));
                let rate = partition.move_terms.bytes_per_second.max(1);
                expected_ms = expected_ms.saturating_add(bytes.saturating_mul(1000) / rate);
            }
        }
        self.0.retain(|id, (count, _)| replicas.get(id) == Some(&*count));
        for (id, count) in replicas {
            self.0.entry(id).or_insert((count, now));
        }
        let limit_ms = STALL_MS_MIN.saturating_add(expected_ms.saturating_mul(2));
        let stalled = self.0.iter().filter(|(_, (_, since))| now.ms_since(*since) >= limit_ms);
        let advice = |since: Monotonic| {
            format!(
                "no replica has left for {} minutes; raise the throttle if producers write faster than it allows, and cancel any \
                 manual reassignment that does not finish",
                now.ms_since(since) / 60_000
            )
        };
        stalled.map(|(id, (_, since))| (*id, advice(*since))).collect()
    }
}
