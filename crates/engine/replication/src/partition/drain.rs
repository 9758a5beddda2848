//! Guards the records that were acknowledged before their commit (`acks=0` or `acks=1`) against a voluntary change of leader.
//!
//! Before any such change, the leader *drains* the partition: it pauses those writes, and waits until every replica that could succeed it
//! has their records. The pause ends with the leadership, or by itself if the handover does not happen.
//!
//! | Handover | Who asks for the drain |
//! |---|---|
//! | Controlled shutdown, a stalled or full disk, maintenance, an election or a reassignment | The controller, in its response to a heartbeat |
//! | A replica joins the ISR, which ends a move or lets a broker in maintenance yield | The leader, before it proposes that ISR |
//! | A repair | The leader |
//! | Followers cannot reach the leader | Nobody, because they fetch nothing. The leader stays unless it is drained already |

use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};

use model::{BrokerEpoch, BrokerId, Offset};
use timebase::Monotonic;
use tokio::sync::Notify;

use super::open::OpenPartition;
use super::{Partition, State};
use crate::isr::Follower;

/// The length of a pause. It covers the report to the controller, the election, and the arrival of its metadata.
const PAUSE_MS: i64 = 5_000;

/// The replicas from which the next leader may be elected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Successors {
    /// After a replica has joined, the ISR has a member to elect.
    InSync,
    /// The eligible leader replicas too.
    AlsoEligible,
}

/// This broker's early acknowledgements, over all partitions.
#[derive(Debug, Default)]
pub struct EarlyAcks {
    has_any: AtomicBool,
    first: Notify,
    /// The end of the latest pause, or 0 if there has been none.
    paused_until: AtomicI64,
}

impl EarlyAcks {
    /// Returns whether this process has ever acknowledged a record before its commit. Until then, no handover needs a drain.
    #[must_use]
    pub fn has_any(&self) -> bool {
        self.has_any.load(Ordering::Relaxed)
    }

    /// Resolves once, for one caller, when [`Self::has_any`] has become true.
    pub async fn first(&self) {
        self.first.notified().await;
    }

    #[inline]
    pub(super) fn note(&self) {
        if !self.has_any() && !self.has_any.swap(true, Ordering::Relaxed) {
            self.first.notify_one();
        }
    }

    #[inline]
    pub(super) fn is_any_paused(&self, clock: fn() -> Monotonic) -> bool {
        let until = self.paused_until.load(Ordering::Relaxed);
        until != 0 && clock().0 < until
    }
}

impl Partition {
    /// Pauses the writes that are acknowledged before their commit, and returns whether a handover may follow. Call this until it does.
    #[must_use]
    pub fn drain(&self) -> bool {
        self.drain_locked(&mut self.lock(), Successors::AlsoEligible)
    }

    fn drain_locked(&self, state: &mut State, successors: Successors) -> bool {
        // A leader whose disk hangs or has failed can send nothing.
        if self.check_leading(state).is_err() {
            return true;
        }
        let until = (self.host.monotonic_clock)().plus_ms(PAUSE_MS);
        state.paused_until = Some(until);
        self.host.early_acks.paused_until.fetch_max(until.0, Ordering::Relaxed);
        self.is_drained(state, successors)
    }

    /// Returns whether every replica that could be elected has all acknowledged records. This does not depend on the leader's own fsync.
    pub(super) fn is_drained(&self, state: &State, successors: Successors) -> bool {
        let Some(leader) = state.open.as_ref().and_then(OpenPartition::leader) else { return true };
        let end = state.early_acknowledged_end.min(leader.log_end_offset());
        let may_succeed = |follower: &&Follower| {
            leader.isr().counts(follower)
                || successors == Successors::AlsoEligible
                    && state.image.elr.contains(&follower.id)
                    && self.host.brokers.is_eligible(follower.id, BrokerEpoch(-1))
        };
        let mut candidates = leader.isr().followers().iter().filter(may_succeed);
        end <= leader.high_watermark() || candidates.all(|follower| follower.log_end_offset >= end)
    }

    #[inline]
    pub(super) fn pauses_early_acks(&self, state: &State) -> bool {
        state.paused_until.is_some_and(|until| (self.host.monotonic_clock)() < until)
    }

    /// Returns whether a follower whose log ends at `end` must stay out of the ISR until the partition is drained, and begins that drain.
    pub(super) fn join_awaits_drain(&self, state: &mut State, follower: BrokerId, end: Offset) -> bool {
        let has_caught_up = state.open.as_ref().is_some_and(|open| end >= open.high_watermark());
        if !self.host.early_acks.has_any() || !has_caught_up || !self.join_ends_leadership(state, follower) {
            return false;
        }
        if self.is_far_behind(state, follower, end) {
            return true;
        }
        let log_end_offset =
            state.open.as_ref().and_then(OpenPartition::leader).map(|it| it.log_end_offset());
        let has_acknowledged = Some(end) >= log_end_offset.min(Some(state.early_acknowledged_end));
        !(self.drain_locked(state, Successors::InSync) && has_acknowledged)
    }

    /// Returns whether the follower lags so much that a drain would pause writes until it has caught up. Below the minimum ISR the high
    /// watermark does not advance, so a follower can reach it while it is far from the log end offset.
    fn is_far_behind(&self, state: &State, follower: BrokerId, end: Offset) -> bool {
        let Some(leader) = state.open.as_ref().and_then(OpenPartition::leader) else { return false };
        let since = (self.host.monotonic_clock)().plus_ms(-self.host.lag_time_max_ms);
        let is_lagging = |it: &Follower| it.id == follower && !it.has_caught_up_since(since);
        leader.is_under_min_isr()
            && end < leader.log_end_offset()
            && leader.isr().followers().iter().any(is_lagging)
    }

    /// Returns whether the controller would elect another leader along with this follower's admission to the ISR.
    fn join_ends_leadership(&self, state: &State, follower: BrokerId) -> bool {
        let image = &state.image;
        let me = self.host.node_id;
        let ends_move =
            image.is_moving() && image.adding.iter().all(|id| *id == follower || image.isr.contains(id));
        let preferred = image.replicas.iter().find(|id| !image.removing.contains(id));
        let is_replaced =
            image.removing.contains(&me) || image.is_moved_by_controller() && preferred != Some(&me);
        ends_move && is_replaced || self.host.brokers.yields_to(image, me, follower)
    }

    /// Logs the acknowledged records that a truncation from `end_before` to `end` has removed, and forgets them.
    pub(super) fn note_truncated(&self, state: &mut State, end_before: Offset, end: Offset) {
        let records = state.early_acknowledged_end.min(end_before).0 - end.0;
        if records > 0 {
            tracing::warn!(
                partition = %self.id, records, first_offset = %end,
                "truncated acknowledged records, because the leader changed before they were replicated; acks=all prevents that"
            );
        }
        state.early_acknowledged_end = state.early_acknowledged_end.min(end);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use metadata::PartitionImage;
    use model::{BatchBuilder, LeaderEpoch, TopicPartition};
    use storage::log::LogConfig;
    use storage::sim_fs::SimFs;
    use storage::validate::{ValidationRules, validate};

    use super::*;
    use crate::partition::{PartitionError, ReadRequest, ReplicaState};
    use crate::testing::{NOW, TOPIC_ID, host, log_manager};

    fn ids(ids: &[i32]) -> Vec<BrokerId> {
        ids.iter().copied().map(BrokerId).collect()
    }

    /// Returns a leader whose disk completes no fsync, with one record that it has acknowledged.
    fn leader(image: PartitionImage) -> Arc<Partition> {
        leader_with_minimum(image, 1)
    }

    fn leader_with_minimum(image: PartitionImage, minimum: usize) -> Arc<Partition> {
        let min_insync_replicas = metadata::MinIsr::Fixed(minimum);
        let fs = SimFs::new();
        fs.set_flushes_manually(true);
        let config = LogConfig { flush_messages: 1, min_insync_replicas, ..LogConfig::default() };
        let image = PartitionImage { replicas: ids(&[1, 2, 3]), leader: Some(BrokerId(1)), ..image };
        let host = host(log_manager(&fs), &config);
        let partition = Partition::new(
            TopicPartition::new("orders", 0),
            TOPIC_ID,
            host,
            Arc::new(image),
            Arc::new(config.into()),
        );
        append(&partition, false).unwrap();
        partition
    }

    fn append(partition: &Partition, is_awaited: bool) -> Result<(), PartitionError> {
        let mut batch = BatchBuilder::new();
        batch.push(NOW.0, None, Some(b"x"), &[]);
        let batch = validate(&batch.build(), &ValidationRules::of(&LogConfig::default(), true), NOW).unwrap();
        partition.append_as_leader(&batch, is_awaited, NOW).map(drop)
    }

    fn fetch(partition: &Partition, id: i32, end: i64) {
        let replica = ReplicaState {
            id: BrokerId(id),
            broker_epoch: BrokerEpoch(1),
            log_start_offset: Offset(0),
            durable_end: Offset(end),
        };
        let request =
            ReadRequest { last_fetched_epoch: LeaderEpoch(0), ..ReadRequest::by_leader(Offset(end), 1) };
        partition.locate_for_replica(replica, request, 0, NOW).unwrap();
    }

    #[test]
    fn a_drain_ends_when_every_possible_successor_has_the_acknowledged_records() {
        for (isr, elr) in [(ids(&[1, 2, 3]), Vec::new()), (ids(&[1, 2]), ids(&[3]))] {
            let partition = leader(PartitionImage { isr, elr, ..Default::default() });
            fetch(&partition, 2, 1);
            assert!(!partition.drain());
            append(&partition, true).unwrap();
            fetch(&partition, 3, 1);
            assert!(partition.drain(), "the record with acks=all is not acknowledged");
        }
    }

    #[test]
    fn a_drain_pauses_early_acknowledgements_until_the_leadership_ends() {
        let partition = leader(PartitionImage { isr: ids(&[1, 2]), ..Default::default() });
        assert!(partition.host.admits_all() && !partition.drain());
        assert!(!partition.host.admits_all());
        assert!(matches!(append(&partition, false), Err(PartitionError::NotLeader { .. })));
        let image = PartitionImage::clone(&partition.lock().image);
        partition.follow(&Arc::new(PartitionImage { leader_epoch: LeaderEpoch(1), ..image }));
        append(&partition, false).unwrap();
    }

    #[test]
    fn below_the_minimum_a_join_pauses_nothing_during_its_catch_up_and_awaits_no_eligible_replica() {
        let moving = PartitionImage {
            isr: ids(&[1]),
            elr: ids(&[2]),
            adding: ids(&[3]),
            removing: ids(&[1]),
            ..Default::default()
        };
        let partition = leader_with_minimum(moving, 2);
        fetch(&partition, 3, 0);
        assert!(partition.isr_proposal().is_none() && partition.host.admits_all());
        fetch(&partition, 3, 1);
        assert!(partition.isr_proposal().is_some() && !partition.host.admits_all());
    }

    #[test]
    fn a_replica_that_would_end_the_leadership_joins_only_after_a_drain() {
        for (removed, is_proposed_at_once) in [(1, false), (2, true)] {
            let moving = PartitionImage {
                isr: ids(&[1, 2]),
                adding: ids(&[3]),
                removing: ids(&[removed]),
                ..Default::default()
            };
            let partition = leader(moving);
            fetch(&partition, 2, 1);
            fetch(&partition, 3, 0);
            assert_eq!(partition.isr_proposal().is_some(), is_proposed_at_once);
            assert_eq!(partition.host.admits_all(), is_proposed_at_once);
            fetch(&partition, 3, 1);
            assert!(partition.isr_proposal().is_some());
        }
    }
}
