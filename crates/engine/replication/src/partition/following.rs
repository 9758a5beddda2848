//! The partition as a follower: builds fetch positions and applies the leader's responses.
//!
//! Every operation here is rejected once the leader epoch that it was issued for is no longer current.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use model::{BatchHeader, BrokerId, LeaderEpoch, Millis, Offset, Uuid};
use storage::fs::serving::run_blocking;
use storage::log::{Log, StorageError};
use storage::log_manager::LogManager;

use super::compaction::Truncation;
use super::open::{OpenPartition, Role};
use super::{Closed, Partition, PartitionError, Signal, State, StateGuard, failed};
use crate::follower::{Epochs, FetchPosition, high_watermark, truncation_offset};
use crate::throttle::Rate;

/// The leader's offsets, included in each fetch response.
#[derive(Clone, Copy, Debug)]
pub struct LeaderOffsets {
    pub high_watermark: Offset,
    pub log_start_offset: Offset,
}

impl Epochs for Log {
    fn log_end_offset(&self) -> Offset {
        Log::log_end_offset(self)
    }

    fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> (LeaderEpoch, Offset) {
        Log::end_offset_for_epoch(self, epoch)
    }

    fn latest_epoch(&self) -> Option<LeaderEpoch> {
        Log::latest_epoch(self)
    }
}

impl Partition {
    /// Returns the leader that this broker follows and its epoch, or `None` if this broker leads, has no
    /// replica, or there is no leader.
    #[must_use]
    pub fn followed_leader(&self) -> Option<(BrokerId, LeaderEpoch)> {
        let state = self.lock();
        let leader = state.image.leader?;
        let follows = leader != self.host.node_id
            && matches!(state.closed, None | Some(Closed::Hung))
            && state.image.replicas.contains(&self.host.node_id);
        follows.then_some((leader, state.leader_epoch()))
    }

    /// Returns whether the log is to be discarded, by the first [`Self::fetch_position`] after this replica has left the ISR.
    #[must_use]
    pub fn is_condemned(&self) -> bool {
        self.lock().open.as_ref().is_some_and(|open| open.log.is_condemned())
    }

    /// Returns the position to fetch from. Opens the log.
    ///
    /// # Errors
    /// The leader epoch is stale, or the log cannot be opened.
    pub fn fetch_position(
        &self,
        leader_epoch: LeaderEpoch,
        now: Millis,
    ) -> Result<FetchPosition, PartitionError> {
        let mut state = self.following(leader_epoch, now)?;
        let is_electable = self.is_electable(&state);
        let is_reported_lost = state.image.directory(self.host.node_id) == Some(Uuid::LOST_DIR);
        let open = self.open_mut(&mut state)?;
        if open.log.is_condemned() && is_reported_lost && !is_electable {
            run_blocking(|| self.discard(open, "it is damaged, and cannot be repaired in place", now))?;
            limit(open, Offset(0));
            self.host.log_manager.condemn(&open.log, false);
        }
        let log = open.log.lock()?;
        Ok(FetchPosition {
            leader_epoch,
            offset: log.log_end_offset(),
            last_fetched_epoch: log.latest_epoch().unwrap_or(LeaderEpoch::NONE),
            log_start_offset: open.log.durable_start(log.earliest_offset()),
            durable_end: log.durable_end(),
        })
    }

    /// Appends the leader's records, if any, and applies its offsets. If the leader counts only fsynced
    /// records and some are not, requests a flush and returns the log end offset.
    ///
    /// # Errors
    /// The leader epoch is stale, the records are corrupt or do not follow the log's end, or the disk fails.
    pub fn append_as_follower(
        &self,
        leader_epoch: LeaderEpoch,
        records: Bytes,
        leader: LeaderOffsets,
        now: Millis,
    ) -> Result<Option<Offset>, PartitionError> {
        self.host.log_manager.release_descriptors();
        let mut state = self.following(leader_epoch, now)?;
        let is_electable = self.is_electable(&state);
        let open = self.open_mut(&mut state)?;
        let committed = is_electable.then(|| open.high_watermark());
        let mut log = open.log.lock()?;
        let end = log.log_end_offset();
        if end == leader.log_start_offset
            && (may_have_diverged(&log, leader_epoch, committed) || ends_within_first(&log, &records))
        {
            drop(log);
            run_blocking(|| self.restart(open, end, now))?;
            log = open.log.lock()?;
        }
        if log.awaits_checkpoint(&records, now) {
            drop(log);
            self.note_in_checkpoints(state)?;
            return self.append_as_follower(leader_epoch, records, leader, now);
        }
        // Deleting comes first. It may be the only way to free space, and new records must not join a segment that is then all deleted.
        if leader.log_start_offset > log.earliest_offset() {
            let start = leader.log_start_offset.min(end);
            log.delete_records_before(start).map_err(|error| failed(&open.log, error))?;
        }
        if !records.is_empty() {
            let first_epoch =
                BatchHeader::parse(&records).map_or(leader_epoch, |it| it.partition_leader_epoch);
            if let Err(error) = log.append_fetched(records, leader.high_watermark, now) {
                drop(log);
                run_blocking(|| self.drop_epochs_after(open, first_epoch, is_electable))?;
                return Err(failed(&open.log, error));
            }
        }
        let end = log.log_end_offset();
        self.counters.missing.store((leader.high_watermark.0 - end.0).max(0), Ordering::Relaxed);
        drop(log);
        let to_flush = self.advance(&mut state, leader.high_watermark, end);
        Ok(to_flush)
    }

    pub(crate) fn log_manager(&self) -> &Arc<LogManager> {
        &self.host.log_manager
    }

    /// Returns the rate at which this replica may fetch, if it is throttled and not in sync.
    #[must_use]
    pub fn follower_rate(&self) -> Option<Rate> {
        let (state, me) = (self.lock(), self.host.node_id);
        let is_listed = self.settings.throttles.load().follower.contains(self.id.partition, me);
        let rate = self.host.throttles.follower.rate(is_listed, state.image.move_throttle(me));
        rate.filter(|_| !state.image.isr.contains(&me))
    }

    /// Returns how long the followers on this broker that have this rate must pause.
    pub(crate) fn follower_pause(&self, rate: Rate) -> Option<Duration> {
        self.host.throttles.follower.pause(rate)
    }

    /// Counts fetched bytes for metrics, and for the follower throttle if they were fetched at a `rate`.
    pub(crate) fn record_fetched_bytes(&self, bytes: usize, rate: Option<Rate>) {
        self.counters.replication_bytes_in.add(bytes as u64);
        if let Some(rate) = rate {
            self.host.throttles.follower.charge(rate, bytes);
        }
    }

    /// Advances the high watermark and requests a flush if one is due.
    fn advance(&self, state: &mut State, of_leader: Offset, end: Offset) -> Option<Offset> {
        let (flush_messages, open) = (state.config.flush_messages, state.open.as_mut()?);
        let Role::Follower { high_watermark: known, flush_requested_at } = &mut open.role else {
            return None;
        };
        let new = high_watermark(*known, of_leader, end);
        let is_due = *flush_requested_at < end && end.0 - flush_requested_at.0 >= flush_messages;
        if is_due {
            *flush_requested_at = end;
            open.log.request_flush();
        }
        let counts_durable = flush_messages == 1;
        if new != *known {
            *known = new;
            state.committed(new);
        }
        let open = state.open.as_ref()?;
        let durable_end = open.log.lock().ok()?.durable_end();
        (counts_durable && durable_end < end).then_some(end)
    }

    /// Requests a flush of unsynced records if the leader counts only fsynced ones. Returns the end offset to
    /// wait for.
    ///
    /// # Errors
    /// Same as [`Self::fetch_position`].
    pub fn flush_as_follower(
        &self,
        leader_epoch: LeaderEpoch,
        now: Millis,
    ) -> Result<Option<Offset>, PartitionError> {
        let mut state = self.following(leader_epoch, now)?;
        let open = self.open_mut(&mut state)?;
        let end = open.log.lock()?.log_end_offset();
        let known = open.high_watermark();
        Ok(self.advance(&mut state, known, end))
    }

    /// Returns whether all records before `end` are fsynced. If not, registers `signal` to be notified when
    /// they are, or when the partition is closed.
    ///
    /// # Errors
    /// The partition is closed.
    pub fn is_durable_or_register(&self, end: Offset, signal: &Arc<Signal>) -> Result<bool, PartitionError> {
        let mut state = self.lock();
        let Some(open) = state.open.as_ref() else { return Err(PartitionError::Offline) };
        let log = open.log.lock()?;
        // The log may have been truncated meanwhile, so wait only up to its end.
        let end = end.min(log.log_end_offset());
        let is_durable = log.durable_end() >= end;
        drop(log);
        if !is_durable {
            state.waiters.register_durable(end, signal);
        }
        Ok(is_durable)
    }

    /// Returns the durable end of a follower's log. If that is not the log's end, registers `signal` to be notified when it advances.
    ///
    /// # Errors
    /// The partition is closed, or the leader epoch is stale: the log may then hold another leader's records.
    pub(crate) fn watch_durable_end(
        &self,
        leader_epoch: LeaderEpoch,
        signal: &Arc<Signal>,
    ) -> Result<Offset, PartitionError> {
        let mut state = self.lock();
        let current = state.leader_epoch();
        if current != leader_epoch {
            return Err(PartitionError::FencedLeaderEpoch { requested: leader_epoch, current });
        }
        let log = state.open.as_ref().ok_or(PartitionError::Offline)?.log.lock()?;
        let (durable_end, end) = (log.durable_end(), log.log_end_offset());
        drop(log);
        if durable_end < end {
            state.waiters.register_durable(Offset(durable_end.0 + 1), signal);
        }
        Ok(durable_end)
    }

    /// Truncates the log to the last offset at which it agrees with the leader's, according to `diverging`.
    /// Blocks on disk I/O.
    ///
    /// # Errors
    /// The leader epoch is stale, or the truncation fails.
    pub fn truncate_as_follower(
        &self,
        leader_epoch: LeaderEpoch,
        diverging: (LeaderEpoch, Offset),
        now: Millis,
    ) -> Result<(), PartitionError> {
        let mut state = self.following(leader_epoch, now)?;
        let is_electable = self.is_electable(&state);
        let open = self.open_mut(&mut state)?;
        let log = open.log.lock()?;
        let offset = truncation_offset(&*log, diverging);
        let (start_before, end_before) = (log.earliest_offset(), log.log_end_offset());
        drop(log);
        if self.discard_if_incomplete(open, Truncation { diverging, offset, is_electable }, now)? {
            limit(open, Offset(0));
            self.note_truncated(&mut state, end_before, offset.min(end_before));
            return Ok(());
        }
        let end = open.log.truncate_to(offset).map_err(|error| {
            if matches!(error, StorageError::Damaged { .. }) && !open.log.is_condemned() {
                self.host.log_manager.condemn(&open.log, true);
            }
            failed(&open.log, error)
        })?;
        let high_watermark = open.high_watermark();
        // A former leader that wrote nothing loses only its epoch.
        if end < end_before {
            tracing::info!(partition = %self.id, %leader_epoch, from = %end_before, to = %end, "truncated a log that diverged from the leader's");
        }
        let is_ordered = self.host.configs.truncation(self.topic_id, self.id.partition).is_some();
        if end.max(start_before) < high_watermark && !is_ordered {
            let records = high_watermark.0 - end.max(start_before).0;
            tracing::warn!(partition = %self.id, records, %high_watermark, to = %end, "truncated committed records after an unclean leader election");
        }
        limit(open, end);
        if !is_ordered {
            self.note_truncated(&mut state, end_before, end);
        }
        Ok(())
    }

    /// Handles a fetch that the leader found out of range: restarts the log at the leader's log start offset, if that is past its end. Blocks on disk I/O.
    ///
    /// # Errors
    /// Same as [`Self::truncate_as_follower`].
    pub fn restart_at(
        &self,
        leader_epoch: LeaderEpoch,
        log_start_offset: Offset,
        now: Millis,
    ) -> Result<(), PartitionError> {
        let mut state = self.following(leader_epoch, now)?;
        let is_electable = self.is_electable(&state);
        let open = self.open_mut(&mut state)?;
        if open.log.lock()?.log_end_offset() < log_start_offset {
            return self.restart(open, log_start_offset, now);
        }
        self.drop_epochs_after(open, leader_epoch, is_electable)
    }

    /// Truncates the records of later epochs than `leader_epoch`, which the leader has at or after this log's end. No checksum covers an
    /// epoch, so they are damaged. A replica that the cluster counts on first waits to be removed from the ISR.
    fn drop_epochs_after(
        &self,
        open: &mut OpenPartition,
        leader_epoch: LeaderEpoch,
        is_electable: bool,
    ) -> Result<(), PartitionError> {
        let log = open.log.lock()?;
        let (end, ahead) =
            (log.log_end_offset(), log.epochs().entries().iter().find(|it| it.epoch > leader_epoch).copied());
        drop(log);
        if let Some(ahead) = ahead.filter(|it| it.start_offset == end || !is_electable) {
            let damage = format!(
                "{} has leader epoch {} from offset {}, but the leader has {leader_epoch}",
                self.id, ahead.epoch, ahead.start_offset
            );
            open.log.dir().note_damage(&damage, "fetching those records again");
            let end = open.log.truncate_to(ahead.start_offset).map_err(|error| failed(&open.log, error))?;
            limit(open, end);
        }
        Ok(())
    }

    fn is_electable(&self, state: &State) -> bool {
        state.image.is_electable(self.host.node_id)
    }

    /// Locks the state and opens the log, after checking that this broker is a follower in `leader_epoch`.
    pub(super) fn following(
        &self,
        leader_epoch: LeaderEpoch,
        now: Millis,
    ) -> Result<StateGuard<'_>, PartitionError> {
        let mut state = self.lock();
        if state.open.as_ref().is_some_and(|open| open.log.dir().is_offline()) {
            Self::shut(&mut state, Closed::Offline);
        }
        state.check_open()?;
        let current = state.leader_epoch();
        if current != leader_epoch {
            return Err(PartitionError::FencedLeaderEpoch { requested: leader_epoch, current });
        }
        if state.image.leader.is_none_or(|leader| leader == self.host.node_id)
            || !state.image.replicas.contains(&self.host.node_id)
        {
            return Err(PartitionError::NotReplica(self.host.node_id));
        }
        self.ensure_open(&mut state, now)?;
        Ok(state)
    }
}

/// Returns whether `log`, which ends at the leader's log start, may have diverged unnoticed: the leader forgets the epochs of deleted
/// records. Such a log could keep a transaction open forever. `committed` is the high watermark of a replica in the ISR or ELR.
fn may_have_diverged(log: &Log, leader_epoch: LeaderEpoch, committed: Option<Offset>) -> bool {
    let end = log.log_end_offset();
    log.earliest_offset() < end && log.latest_epoch() < Some(leader_epoch) && committed < Some(end)
}

/// Returns whether `log` ends within the first batch of `records`. Only an empty log can take that batch.
fn ends_within_first(log: &Log, records: &[u8]) -> bool {
    BatchHeader::parse(records).is_ok_and(|first| first.base_offset < log.log_end_offset())
        && log.size_bytes() > 0
}

/// Caps the follower's offsets at `end` after a truncation.
fn limit(open: &mut OpenPartition, end: Offset) {
    if let Role::Follower { high_watermark, flush_requested_at, .. } = &mut open.role {
        *high_watermark = (*high_watermark).min(end);
        *flush_requested_at = (*flush_requested_at).min(end);
        open.log.set_high_watermark(*high_watermark);
    }
}

#[cfg(test)]
mod tests {
    use metadata::PartitionImage;
    use model::{BatchBuilder, TopicPartition};
    use storage::log::LogConfig;
    use storage::sim_fs::SimFs;

    use super::*;
    use crate::testing::{NOW, TOPIC_ID, host, log_manager};

    #[test]
    fn a_follower_fetches_a_batch_again_whose_epoch_the_next_one_contradicts() {
        let (me, leader, leader_epoch) = (BrokerId(1), BrokerId(2), LeaderEpoch(5));
        for (isr, expected) in [(vec![leader], Offset(1)), (vec![leader, me], Offset(2))] {
            let image = PartitionImage {
                replicas: vec![me, leader],
                isr,
                leader: Some(leader),
                leader_epoch,
                ..Default::default()
            };
            let (id, config) = (TopicPartition::new("orders", 0), LogConfig::default());
            let host = host(log_manager(&SimFs::new()), &config);
            let partition = Partition::new(id, TOPIC_ID, host, Arc::new(image), Arc::new(config.into()));
            let append = |(offset, epoch)| {
                let mut batch = BatchBuilder::new()
                    .with_base_offset(Offset(offset))
                    .with_leader_epoch(LeaderEpoch(epoch));
                batch.push(NOW.0, None, Some(b"x"), &[]);
                let offsets = LeaderOffsets { high_watermark: Offset(3), log_start_offset: Offset(0) };
                partition.append_as_follower(leader_epoch, batch.build(), offsets, NOW).is_ok()
            };
            assert_eq!([(0, 4), (1, 5), (2, 4)].map(append), [true, true, false]);
            assert_eq!(partition.fetch_position(leader_epoch, NOW).unwrap().offset, expected);
        }
    }
}
