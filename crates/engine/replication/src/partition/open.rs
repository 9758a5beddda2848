//! A partition whose log is open, as leader or as follower.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use model::{BrokerId, LeaderEpoch, Millis, Offset, clamp};
use storage::fs::serving::{run_blocking, run_blocking_read};
use storage::log::StorageError;
use storage::log_manager::{LogGone, ManagedLog};
use timebase::Monotonic;

use super::{Partition, PartitionError, State, StateGuard};
use crate::leader::{Effect, Effects, Event, Leader, LeaderConfig, Leadership};
use metadata::{LeaderRecoveryState, PartitionImage};

#[derive(Debug)]
pub(super) struct OpenPartition {
    pub(super) log: Arc<ManagedLog>,
    pub(super) role: Role,
    /// When this broker began to lead, for as long as its high watermark may be below one that consumers have seen.
    pub(super) end_unknown_since: Option<Monotonic>,
}

#[derive(Debug)]
pub(super) enum Role {
    Leader(Leader),
    Follower {
        high_watermark: Offset,
        /// Log end offset at the last flush request.
        flush_requested_at: Offset,
    },
}

impl OpenPartition {
    pub(super) fn high_watermark(&self) -> Offset {
        match &self.role {
            Role::Leader(leader) => leader.high_watermark(),
            Role::Follower { high_watermark, .. } => *high_watermark,
        }
    }

    pub(super) fn leader(&self) -> Option<&Leader> {
        match &self.role {
            Role::Leader(leader) => Some(leader),
            Role::Follower { .. } => None,
        }
    }

    /// Returns whether this leader has yet to commit records that an earlier leader or process may have committed.
    pub(super) fn is_below_epoch_start(&self) -> bool {
        self.leader().is_some_and(|leader| leader.high_watermark() < leader.epoch_start())
    }

    /// Passes the event to the leader state. Does nothing on a follower.
    #[inline]
    pub(super) fn step(&mut self, event: Event) -> Effects {
        match &mut self.role {
            Role::Leader(leader) => leader.step(event),
            Role::Follower { .. } => Effects::default(),
        }
    }
}

impl Partition {
    /// Applies the partition's metadata: its leader, replicas and ISR. Stale metadata is ignored.
    pub fn follow(&self, image: &Arc<PartitionImage>) {
        let mut latest = self.stand_in.image.lock();
        if is_newer(image, &latest) {
            *latest = Arc::clone(image);
            drop(latest);
            self.apply_image(&mut self.lock(), image);
        }
    }

    pub(super) fn apply_image(&self, state: &mut State, image: &Arc<PartitionImage>) {
        let (known, now) = (&state.image, (self.host.monotonic_clock)());
        if !is_newer(image, known) {
            return;
        }
        let goes_on = (image.leader, image.leader_epoch) == (known.leader, known.leader_epoch);
        let keeps_leader = image.leader == known.leader && image.leader_epoch.0 == known.leader_epoch.0 + 1;
        state.image = Arc::clone(image);
        if goes_on {
            if !image.isr.contains(&self.host.node_id) {
                // Its consumers must return to the leader.
                state.waiters.watchers.wake_all();
            }
            self.replicas_changed(state, now);
            return;
        }
        let host = &self.host;
        state.paused_until = None;
        // A log that must be truncated is opened again on its next use, which may block.
        if let Some(mut open) = state.open.take().filter(|_| self.ordered_truncation(state).is_none()) {
            let config = self.leader_config(state);
            // If the log was deleted meanwhile, its next use reports that.
            if let Ok(role) = role(host.node_id, image, &open.log, open.high_watermark(), config, now) {
                open.role = role;
                let since = if keeps_leader { open.end_unknown_since } else { Some(now) };
                open.end_unknown_since = since.filter(|_| open.is_below_epoch_start());
                open.log.set_high_watermark(open.high_watermark());
                state.open = Some(open);
            }
        }
        state.waiters.wake_all();
        // Request a flush, so that earlier unsynced records can be committed.
        let effects = state.open.as_mut().map_or_default(|open| open.step(Event::CommitAwaited));
        self.apply_effects(state, effects);
    }

    /// Applies a change of the ISR or the replicas while this broker remains the leader.
    fn replicas_changed(&self, state: &mut State, now: Monotonic) {
        let image = Arc::clone(&state.image);
        // The end of a reassignment can raise the minimum ISR.
        self.update_leader_config(state);
        let Some(OpenPartition { role: Role::Leader(leader), .. }) = &mut state.open else { return };
        // The metadata can arrive before the controller's response to a proposal.
        let before = leader.isr().is_change_proposed().then(|| leader.isr().committed().len());
        let effects = leader.replicas_changed(
            self.host.node_id,
            &image.replicas,
            &image.isr,
            image.partition_epoch,
            now,
        );
        if let Some(before) = before {
            self.counters.count_isr_change(before, leader.isr().committed().len());
        }
        self.apply_effects(state, effects);
    }

    #[cold]
    pub(super) fn config_changed(&self, state: &mut State) {
        // Locking the log applies the change to it.
        state.open.iter().for_each(|open| drop(open.log.lock()));
        self.update_leader_config(state);
    }

    /// Passes the current configuration to the leader state, if there is one.
    fn update_leader_config(&self, state: &mut State) {
        let LeaderConfig { flush_messages, min_insync_replicas, .. } = self.leader_config(state);
        let Some(open) = &mut state.open else { return };
        let effects = open.step(Event::ConfigChanged { flush_messages, min_insync_replicas });
        self.apply_effects(state, effects);
    }

    pub(super) fn leader_config(&self, state: &State) -> LeaderConfig {
        LeaderConfig {
            flush_messages: state.config.flush_messages,
            min_insync_replicas: state.image.effective_min_isr(state.config.min_insync_replicas),
            lag_time_max_ms: self.host.lag_time_max_ms,
        }
    }

    /// Returns whether the replica's disk was replaced and it must not start an empty log yet.
    ///
    /// A new log is reported to the controller, which may then elect it. So it is created only while another broker leads and
    /// this one is out of the ISR. Until then the metadata keeps naming the old disk, which may still come back.
    fn awaits_lost_log(&self, state: &State) -> bool {
        let (me, log_manager) = (self.host.node_id, &self.host.log_manager);
        let is_lost =
            state.image.directory(me).is_some_and(|dir| !dir.is_reserved() && !log_manager.is_online(dir));
        let can_refetch = state.image.leader.is_some() && !state.image.isr.contains(&me);
        is_lost && !can_refetch && !log_manager.has_log(&self.id)
    }

    /// Opens or creates the local log, whether or not this broker is the leader.
    ///
    /// # Errors
    /// The partition is closed, has no replica here, or its log cannot be opened.
    pub fn open_local(&self, now: Millis) -> Result<Arc<ManagedLog>, PartitionError> {
        Ok(Arc::clone(&self.ensure_open(&mut self.lock(), now)?.log))
    }

    /// Opens the log unless it is open. Requests and background work alike get a log this way.
    #[inline]
    pub(super) fn ensure_open<'a>(
        &self,
        state: &'a mut State,
        now: Millis,
    ) -> Result<&'a mut OpenPartition, PartitionError> {
        if state.open.is_none() {
            state.open = Some(self.open_log(state, now)?);
        }
        self.open_mut(state)
    }

    fn open_log(&self, state: &State, now: Millis) -> Result<OpenPartition, PartitionError> {
        state.check_open()?;
        if !state.image.replicas.contains(&self.host.node_id) {
            return Err(PartitionError::NotReplica(self.host.node_id));
        }
        if self.awaits_lost_log(state) {
            return Err(PartitionError::Offline);
        }
        let config = self.settings.config.clone();
        let leader_config = self.leader_config(state);
        let log_manager = &self.host.log_manager;
        let opened =
            run_blocking_read(|| Ok(log_manager.get_or_create(&self.id, self.topic_id, config, now)));
        let would_block = |source| PartitionError::Storage(StorageError::Io { path: PathBuf::new(), source });
        let log = opened.map_err(would_block)??;
        // The log may have stayed open while its topic was deleted and undeleted.
        log.lock()?.update_config(self.settings.config.clone());
        if let Some(offset) = self.ordered_truncation(state) {
            let truncated =
                run_blocking_read(|| Ok(truncate_for_mirror(&log, offset, state.leader_epoch(), now)));
            truncated.map_err(would_block)??;
        }
        log.set_listener(self.this.clone() as _);
        let mut known = log.high_watermark();
        if leader_config.flush_messages == 1 {
            // As on a leader, records recovered after a crash count only once they are fsynced. Otherwise
            // they would count until this replica is elected.
            known = known.min(log.lock()?.durable_end());
        }
        let opened_at = (self.host.monotonic_clock)();
        let role = role(self.host.node_id, &state.image, &log, known, leader_config, opened_at)?;
        let mut open = OpenPartition { log, role, end_unknown_since: None };
        open.end_unknown_since = open.is_below_epoch_start().then_some(opened_at);
        open.log.set_high_watermark(open.high_watermark());
        // Records that a crash left only in the page cache need an fsync to be committed, even if no producer
        // writes.
        if open.step(Event::CommitAwaited).any(|effect| effect == Effect::Flush) {
            open.log.request_flush();
        }
        Ok(open)
    }

    /// Returns for how long the partition's end has been unknown. After `replica.lag.time.max.ms` it counts as known: too few
    /// replicas are in sync then, which may last.
    #[inline]
    pub(super) fn end_unknown_for(&self, open: &OpenPartition) -> Option<Duration> {
        let since = open.end_unknown_since?;
        let ms = (self.host.monotonic_clock)().ms_since(since);
        (ms < self.host.lag_time_max_ms).then(|| clamp::timeout(ms))
    }

    /// Checkpoints a new log before it rolls its second segment. Releases the lock first, since this blocks
    /// on disk I/O.
    pub(super) fn note_in_checkpoints(&self, state: StateGuard<'_>) -> Result<(), PartitionError> {
        let log = state.open.as_ref().map(|open| Arc::clone(&open.log)).ok_or(PartitionError::Deleted)?;
        drop(state);
        run_blocking(|| self.host.log_manager.note_in_checkpoints(&log)).map_err(PartitionError::Storage)
    }
}

fn is_newer(image: &PartitionImage, known: &PartitionImage) -> bool {
    image.partition_epoch > known.partition_epoch || image.leader_epoch > known.leader_epoch
}

/// Returns this broker's new role for the partition. A leader's epoch starts at its log end offset.
fn role(
    node_id: BrokerId,
    image: &PartitionImage,
    log: &ManagedLog,
    high_watermark: Offset,
    config: LeaderConfig,
    now: Monotonic,
) -> Result<Role, LogGone> {
    let mut log = log.lock()?;
    if image.leader != Some(node_id) {
        let high_watermark = high_watermark.min(log.log_end_offset());
        return Ok(Role::Follower { high_watermark, flush_requested_at: log.durable_end() });
    }
    log.assign_epoch_start(image.leader_epoch.max(LeaderEpoch(0)));
    if image.leader_recovery_state == LeaderRecoveryState::Recovering {
        for (producer_id, first_offset) in log
            .producer_state()
            .entries()
            .filter_map(|it| Some((it.producer_id.0, it.current_txn_first_offset?.0)))
        {
            tracing::warn!(
                partition = %log.partition(), producer_id, first_offset,
                "an unclean election may have lost the end of this transaction; it then gets the outcome of its producer's next one"
            );
        }
    }
    Ok(Role::Leader(Leader::new(Leadership {
        leader_id: node_id,
        replicas: &image.replicas,
        isr: &image.isr,
        partition_epoch: image.partition_epoch,
        log_end_offset: log.log_end_offset(),
        durable_end: log.durable_end(),
        high_watermark,
        config,
        now,
    })))
}

/// Truncates a leader's log to `offset`. Discards it entirely if the records before `offset` are incomplete without the later ones, or
/// are not local. Blocks on disk I/O.
fn truncate_for_mirror(
    log: &ManagedLog,
    offset: Offset,
    leader_epoch: LeaderEpoch,
    now: Millis,
) -> Result<(), PartitionError> {
    let (local_start, end, latest_epoch) = {
        let log = log.lock()?;
        (log.log_start_offset(), log.log_end_offset(), log.latest_epoch())
    };
    // Records of a later epoch were appended after the order was withdrawn.
    if end <= offset || latest_epoch > Some(leader_epoch) {
        return Ok(());
    }
    let truncated = if offset < log.compacted_below()?.max(local_start) {
        log.restart_at(Offset(0), now).map(|()| Offset(0))
    } else {
        log.truncate_to(offset)
    };
    let to = truncated.map_err(|error| super::failed(log, error))?;
    tracing::info!(partition = %log.partition(), from = %end, %to, "truncated a log to copy it from its mirror's source");
    Ok(())
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use model::{BatchBuilder, TopicPartition};
    use storage::epoch_cache::LeaderEpochCache;
    use storage::log::{LogConfig, TieredStart};
    use storage::producer_state::ProducerState;
    use storage::sim_fs::SimFs;
    use storage::validate::{ValidationRules, validate};

    use super::*;
    use crate::partition::{FetchIsolation, LeaderOffsets, ReadRequest};
    use crate::testing::{NOW, TOPIC_ID, host, log_manager, tiered_config};

    fn batch(base_offset: i64) -> Bytes {
        let mut batch =
            BatchBuilder::new().with_base_offset(Offset(base_offset)).with_leader_epoch(LeaderEpoch(0));
        batch.push(NOW.0, None, Some(b"ten bytes."), &[]);
        batch.build()
    }

    fn partition_led_by(leader: BrokerId, fs: &SimFs, config: &LogConfig) -> Arc<Partition> {
        let replicas = vec![BrokerId(1), BrokerId(2)];
        let isr = replicas.clone();
        let image = PartitionImage { replicas, isr, leader: Some(leader), ..PartitionImage::default() };
        let (id, config) = (TopicPartition::new("orders", 0), config.clone());
        Partition::new(id, TOPIC_ID, host(log_manager(fs), &config), Arc::new(image), Arc::new(config.into()))
    }

    #[test]
    fn a_new_log_closes_its_first_segment_where_it_is_full_though_nothing_of_it_is_flushed() {
        let segment_bytes = 2 * i32::try_from(batch(0).len()).unwrap();
        let config = LogConfig { segment_bytes, ..LogConfig::default() };
        let segments = |partition: &Partition| {
            let state = partition.lock();
            let log = state.open.as_ref().unwrap().log.lock().unwrap();
            (log.segment_count(), log.recovery_point())
        };
        let fs = SimFs::new();
        fs.set_flushes_manually(true);
        let leader = partition_led_by(BrokerId(1), &fs, &config);
        let valid = validate(&batch(0), &ValidationRules::of(&config, true), NOW).unwrap();
        for _ in 0..5 {
            leader.append_as_leader(&valid, true, NOW).unwrap();
        }
        assert_eq!(segments(&leader), (3, Offset(0)));

        for at_a_time in [1, 5] {
            let fs = SimFs::new();
            fs.set_flushes_manually(true);
            let follower = partition_led_by(BrokerId(2), &fs, &config);
            let batches: Vec<Bytes> = (0..5).map(batch).collect();
            for batches in batches.chunks(at_a_time) {
                let leader = LeaderOffsets { high_watermark: Offset(0), log_start_offset: Offset(0) };
                follower.append_as_follower(LeaderEpoch(0), batches.concat().into(), leader, NOW).unwrap();
            }
            assert_eq!(segments(&follower), (3, Offset(0)), "{at_a_time} at a time");
        }
    }

    #[test]
    fn conditional_append_needs_the_expected_epoch_and_log_end() {
        let config = LogConfig::default();
        let leader = partition_led_by(BrokerId(1), &SimFs::new(), &config);
        let valid = validate(&batch(0), &ValidationRules::of(&config, true), NOW).unwrap();
        let append = |epoch, end| leader.append_at(&valid, (LeaderEpoch(epoch), Offset(end)), NOW).is_ok();
        assert_eq!(
            [append(0, 0), append(0, 0), append(1, 1), append(0, 2), append(0, 1)],
            [true, false, false, false, true]
        );
    }

    #[test]
    fn the_high_watermark_of_a_replica_that_was_killed_does_not_go_back_when_it_is_elected() {
        let (fs, config) = (SimFs::new(), LogConfig { flush_messages: 1, ..LogConfig::default() });
        fs.set_flushes_manually(true);
        let killed = partition_led_by(BrokerId(2), &fs, &config);
        let leader = LeaderOffsets { high_watermark: Offset(1), log_start_offset: Offset(0) };
        killed.append_as_follower(LeaderEpoch(0), batch(0), leader, NOW).unwrap();
        killed.host.log_manager.write_checkpoints();

        let replica = partition_led_by(BrokerId(2), &fs.crash_of_process(), &config);
        assert_eq!(replica.fetch_position(LeaderEpoch(0), NOW).unwrap().offset, Offset(1));
        let was_committed = replica.lock().open.as_ref().unwrap().high_watermark() >= Offset(1);
        let mut image = PartitionImage::clone(&replica.lock().image);
        (image.leader, image.leader_epoch) = (Some(BrokerId(1)), LeaderEpoch(1));
        replica.follow(&Arc::new(image));
        assert_eq!(replica.is_committed(Offset(1)), was_committed);
    }

    #[test]
    fn the_end_is_unknown_after_a_crash_until_the_recovered_records_are_committed() {
        let (fs, config) = (SimFs::new(), LogConfig { flush_messages: i64::MAX, ..LogConfig::default() });
        let valid = validate(&batch(0), &ValidationRules::of(&config, true), NOW).unwrap();
        let killed = partition_led_by(BrokerId(1), &fs, &config);
        killed.append_as_leader(&valid, true, NOW).unwrap();
        let is_known = |partition: &Partition| {
            let is_known = partition.status().unwrap().is_end_known;
            let request = ReadRequest {
                isolation: FetchIsolation::HighWatermark,
                ..ReadRequest::by_leader(Offset(0), 1)
            };
            assert_eq!(partition.locate(request, NOW).unwrap().end_unknown_for.is_none(), is_known);
            is_known
        };
        let leader = partition_led_by(BrokerId(1), &fs.crash_of_process(), &config);
        assert_eq!([is_known(&leader), is_known(&leader)], [false; 2], "closed, then open");
        let image = PartitionImage::clone(&leader.lock().image);
        leader.follow(&Arc::new(PartitionImage {
            isr: vec![BrokerId(1)],
            partition_epoch: 1,
            ..image.clone()
        }));
        assert!(is_known(&leader));
        killed.follow(&Arc::new(PartitionImage {
            leader_epoch: LeaderEpoch(image.leader_epoch.0 + 1),
            ..image
        }));
        assert!(is_known(&killed), "no other broker has led in between");
    }

    /// The metadata no longer has the topic, so it yields the default configuration. The offsets recorded for
    /// the log now are all that is available if the topic is undeleted.
    #[test]
    fn a_log_that_is_opened_while_its_topic_is_being_deleted_keeps_what_is_in_remote_storage() {
        let (fs, id) = (SimFs::new(), TopicPartition::new("years", 0));
        let config = tiered_config();
        let before = log_manager(&fs).get_or_create(&id, TOPIC_ID, config.clone(), NOW).unwrap();
        let start = TieredStart {
            local_log_start_offset: Offset(100),
            log_start_offset: Offset(20),
            epochs: LeaderEpochCache::default(),
            producers: ProducerState::default(),
        };
        before.lock().unwrap().restart_after_remote_log(start, NOW).unwrap();
        before.store_offsets().unwrap();
        drop(before);

        let image = PartitionImage {
            replicas: vec![BrokerId(1)],
            leader: Some(BrokerId(1)),
            ..PartitionImage::default()
        };
        let host = host(log_manager(&fs), &LogConfig::default());
        let partition = Partition::new(id, TOPIC_ID, host, Arc::new(image), Arc::new(config.into()));
        let offsets = partition.offsets(LeaderEpoch::NONE, NOW).unwrap();
        assert_eq!((offsets.log_start_offset, offsets.local_log_start_offset), (Offset(20), Offset(100)));
    }
}
