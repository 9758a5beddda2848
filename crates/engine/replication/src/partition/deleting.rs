//! DeleteRecords: advances the log start offset on the leader, from where followers learn it through their
//! fetches.
//!
//! ```text
//! log start raised here ─▶ each follower's fetch is answered at once ─▶ each reports its log start ─▶ low watermark
//! ```
//!
//! Until the low watermark has caught up, a follower that becomes leader would bring the records back. So would a power
//! loss, which is why each replica counts and reports only its checkpointed log start offset.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use model::{BrokerEpoch, LeaderEpoch, Millis, Offset};
use storage::ManagedLog;
use tokio::time::{Instant, timeout_at};

use super::{Partition, PartitionError, Signal, State, failed, offsets};
use crate::leader::Event;

/// Polling interval while waiting for the low watermark. A dead broker's replica stops counting, but no event
/// signals that here.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

impl Partition {
    /// Returns the offset that must be committed before records below `before` can be deleted, and requests
    /// its flush. Returns `None` if there is nothing to wait for. A `before` of `None` means all written
    /// records, including uncommitted ones that were acknowledged to an `acks=1` producer.
    #[must_use]
    pub fn to_be_committed(&self, before: Option<Offset>, now: Millis) -> Option<Offset> {
        let mut state = self.leading(LeaderEpoch::NONE, now).ok()?;
        let open = state.open.as_mut()?;
        let leader = open.leader().filter(|leader| !leader.is_under_min_isr())?;
        let end = before.unwrap_or_else(|| leader.log_end_offset());
        if end <= leader.high_watermark() || end > leader.log_end_offset() {
            return None;
        }
        let effects = open.step(Event::CommitAwaited);
        self.apply_effects(&mut state, effects);
        Some(end)
    }

    /// Deletes the records below `before`, or all committed records if it is `None`. Returns the new log
    /// start offset, which [`Self::store_log_starts`] makes durable. Followers catch up later; see
    /// [`Self::wait_for_low_watermark`].
    ///
    /// # Errors
    /// `OffsetOutOfRange` for uncommitted offsets; this broker is not the leader, or the disk fails.
    pub fn delete_records(&self, before: Option<Offset>, now: Millis) -> Result<Offset, PartitionError> {
        let mut state = self.leading(LeaderEpoch::NONE, now)?;
        let open = self.open_mut(&mut state)?;
        let mut log = open.log.lock()?;
        let known = offsets(&mut log, open.high_watermark());
        let before = before.unwrap_or(known.high_watermark);
        if before < Offset(0) || before > known.high_watermark {
            return Err(PartitionError::OffsetOutOfRange {
                offset: before,
                log_start_offset: known.log_start_offset,
                log_end_offset: known.log_end_offset,
            });
        }
        let start = log.delete_records_before(before).map_err(|error| failed(&open.log, error))?;
        drop(log);
        state.waiters.watchers.log_start_moved();
        Ok(start)
    }

    /// Durably checkpoints the log start offsets of these partitions, with one write per log directory. Blocks on disk I/O.
    ///
    /// # Errors
    /// The first disk error. Partitions in other directories are not affected.
    pub fn store_log_starts<'a>(
        partitions: impl IntoIterator<Item = &'a Arc<Self>>,
    ) -> Result<(), PartitionError> {
        let log = |partition: &Arc<Self>| partition.lock().open.as_ref().map(|open| Arc::clone(&open.log));
        ManagedLog::store_log_starts(partitions.into_iter().filter_map(log).collect())
            .map_err(PartitionError::Storage)
    }

    /// Returns whether the log start offset has advanced since it was last checkpointed.
    #[must_use]
    pub fn has_unstored_log_start(&self) -> bool {
        let state = self.lock();
        let Some(open) = &state.open else { return false };
        open.log.lock().is_ok_and(|log| open.log.durable_start(log.earliest_offset()) < log.earliest_offset())
    }

    /// Waits until the [low watermark](Self::low_watermark) has reached `offset`, and returns it.
    ///
    /// # Errors
    /// `TimedOut`, or this broker is no longer the leader.
    pub async fn wait_for_low_watermark(
        &self,
        offset: Offset,
        deadline: Instant,
    ) -> Result<Offset, PartitionError> {
        let signal = Arc::new(Signal::default());
        loop {
            {
                let mut state = self.lock();
                self.check_leading(&state)?;
                match self.low_watermark_of(&state) {
                    Some(low_watermark) if low_watermark >= offset => return Ok(low_watermark),
                    _ => state.waiters.register_deleted(&signal),
                }
            }
            let again = deadline.min(Instant::now() + POLL_INTERVAL);
            if timeout_at(again, signal.notified()).await.is_err() {
                self.lock().waiters.unregister(&signal);
                if again == deadline {
                    return Err(PartitionError::TimedOut);
                }
            }
        }
    }

    /// Returns the low watermark: the smallest durable log start offset among the replicas that are live or can be elected,
    /// and no higher than that of `min.insync.replicas` replicas, so that a deletion is as safe as a record. It is −1 until all of them have reported theirs.
    #[must_use]
    pub fn low_watermark(&self) -> Option<Offset> {
        self.low_watermark_of(&self.lock())
    }

    fn low_watermark_of(&self, state: &State) -> Option<Offset> {
        let open = state.open.as_ref()?;
        let own = open.log.durable_start(open.log.lock().ok()?.earliest_offset());
        let leader = open.leader()?;
        let followers = leader.isr().followers();
        let may_lead = |id| state.image.is_electable(id);
        let awaited = followers
            .iter()
            .filter(|it| may_lead(it.id) || self.host.brokers.is_eligible(it.id, BrokerEpoch(-1)));
        let mut starts: Vec<Offset> = followers.iter().map(|follower| follower.log_start_offset).collect();
        starts.sort_unstable_by_key(|start| Reverse(*start));
        starts.truncate(leader.min_isr().saturating_sub(1));
        Some(awaited.map(|follower| follower.log_start_offset).chain(starts).fold(own, Offset::min))
    }
}

#[cfg(test)]
mod tests {
    use metadata::PartitionImage;
    use model::{BatchBuilder, BrokerId, TopicPartition};
    use storage::log::LogConfig;
    use storage::sim_fs::SimFs;
    use storage::validate::{ValidationRules, validate};

    use super::*;
    use crate::partition::{ReadRequest, ReplicaState};
    use crate::testing::{FENCED, NOW, TOPIC_ID, host, log_manager};

    /// Returns a leader that is alone in its ISR, and has deleted its only record.
    fn trimmed(follower: BrokerId, elr: Vec<BrokerId>) -> Arc<Partition> {
        let (config, me) = (LogConfig { flush_messages: i64::MAX, ..LogConfig::default() }, BrokerId(1));
        let image = PartitionImage {
            replicas: vec![me, follower],
            isr: vec![me],
            elr,
            leader: Some(me),
            ..Default::default()
        };
        let mut batch = BatchBuilder::new();
        batch.push(NOW.0, None, Some(b"x"), &[]);
        let batch = validate(&batch.build(), &ValidationRules::of(&config, true), NOW).unwrap();
        let (id, host) = (TopicPartition::new("orders", 0), host(log_manager(&SimFs::new()), &config));
        let partition = Partition::new(id, TOPIC_ID, host, Arc::new(image), Arc::new(config.into()));
        partition.append_as_leader(&batch, false, NOW).unwrap();
        assert_eq!(partition.delete_records(None, NOW).unwrap(), Offset(1));
        Partition::store_log_starts([&partition]).unwrap();
        partition
    }

    #[test]
    fn deletion_waits_for_a_fenced_replica_only_if_that_can_be_elected() {
        assert_eq!(trimmed(FENCED, Vec::new()).low_watermark(), Some(Offset(1)));
        assert_eq!(trimmed(FENCED, vec![FENCED]).low_watermark(), Some(Offset::NONE));
    }

    /// The first leader of an undeleted partition has no eligible replicas, and its disk may be lost.
    #[test]
    fn deletion_waits_for_the_minimum_number_of_replicas() {
        let partition = trimmed(FENCED, Vec::new());
        partition
            .settings
            .config
            .store(LogConfig { min_insync_replicas: metadata::MinIsr::Fixed(2), ..LogConfig::default() });
        assert_eq!(partition.low_watermark(), Some(Offset::NONE));
    }

    #[test]
    fn follower_joins_the_isr_only_with_the_deletion() {
        let (id, end) = (BrokerId(2), Offset(1));
        let partition = trimmed(id, Vec::new());
        for (log_start_offset, joins) in [(Offset(0), false), (end, true)] {
            let replica =
                ReplicaState { id, broker_epoch: BrokerEpoch(1), log_start_offset, durable_end: end };
            partition.locate_for_replica(replica, ReadRequest::by_leader(end, 1), 0, NOW).unwrap();
            assert_eq!(partition.isr_proposal().is_some(), joins);
        }
    }
}
