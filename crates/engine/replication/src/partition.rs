//! One partition on this broker: its log, its role, and its waiters.
//!
//! Lock order: the partition's lock, then its log's. Neither is held across an `await`, and only while the log is opened, truncated or
//! restarted across an fsync. The log is opened on first use, so that a broker with many idle partitions starts at once and uses
//! few resources.

pub mod admission;
mod busy;
mod committed;
mod compaction;
mod consumer_view;
pub mod contacts;
mod copying;
mod deleting;
pub mod drain;
mod error;
mod following;
pub mod isr_changes;
mod lookup;
mod mirroring;
mod moving;
mod open;
mod read;
mod replicas;
pub(crate) mod restarting;
mod signal;
mod stand_in;
mod status;
mod tiered;
mod transactions;
pub mod unflushed_partitions;
mod waiters;
pub mod watch;

use std::fmt;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use metadata::PartitionImage;
use model::{BrokerEpoch, BrokerId, LeaderEpoch, Millis, Offset, TopicPartition, Uuid};
use parking_lot::{Mutex, MutexGuard};
use storage::ConfigView;
use storage::fs::read_limit::ReadLimited;
use storage::log::Writers;
use storage::log::{AppendError, AppendInfo, Log, LogConfig, StorageError};
use storage::log_manager::{LogListener, LogManager, ManagedLog};
use storage::validate::ValidBatch;
use timebase::Monotonic;

use crate::counters::PartitionCounters;
use crate::leader::{Effect, Effects, Event, Leader};
use crate::throttle::{ReplicationThrottles, TopicThrottles};
use crate::topic_settings::TopicSettings;
use admission::WriterQueues;
pub use consumer_view::{ConsumerView, Filler};
use contacts::FollowerContacts;
use drain::EarlyAcks;
pub use error::PartitionError;
pub use following::LeaderOffsets;
use isr_changes::IsrChanges;
pub use moving::Copied;
#[cfg(test)]
pub(crate) use moving::copy_round;
use open::OpenPartition;
use read::offsets;
pub use read::{FetchIsolation, PartitionOffsets, PartitionRead, ReadRequest};
pub use replicas::{IsrProposal, IsrResponse, ReplicaState};
pub use signal::Signal;
use stand_in::StandIn;
pub use status::{LogSize, PartitionStatus};
pub use tiered::{RemoteBatches, RemoteReadRequest, RemoteRecords};
use unflushed_partitions::UnflushedPartitions;
use waiters::Waiters;
use watch::Watchers;

/// The broker services that partitions share, such as logs and configuration.
#[derive(Debug)]
pub struct Host {
    pub node_id: BrokerId,
    pub log_manager: Arc<LogManager>,
    pub configs: Arc<dyn TopicConfigs>,
    pub brokers: Arc<dyn Brokers>,
    /// Queue of partitions with a proposed ISR change.
    pub isr_changes: IsrChanges,
    /// Queue of partitions with written records that still need a flush request.
    pub unflushed_partitions: UnflushedPartitions,
    pub writer_queues: WriterQueues,
    pub early_acks: EarlyAcks,
    pub throttles: ReplicationThrottles,
    pub follower_contacts: FollowerContacts,
    /// `replica.lag.time.max.ms`
    pub lag_time_max_ms: i64,
    /// Measures replica lag. The `now` arguments of a partition are wall-clock times for its log.
    pub monotonic_clock: fn() -> Monotonic,
    /// Not set: there is no remote storage.
    pub remote: OnceLock<Arc<dyn RemoteRecords>>,
}

/// The effective configuration of topics, and the dynamic configuration of this broker.
pub trait TopicConfigs: Send + Sync + fmt::Debug {
    fn log_config(&self, topic: &str) -> LogConfig;
    fn throttles(&self, topic: &str) -> TopicThrottles;
    /// Returns `leader.replication.throttled.rate` and `follower.replication.throttled.rate`.
    fn throttled_rates(&self) -> (i64, i64);

    /// Returns the offset to which a mirror has ordered the partition truncated, and the first leader epoch for which that holds.
    fn truncation(&self, _topic_id: Uuid, _partition: i32) -> Option<(Offset, LeaderEpoch)> {
        None
    }
}

/// The state of other brokers according to the metadata.
pub trait Brokers: Send + Sync + fmt::Debug {
    /// Returns whether the broker may join an ISR: it is registered with this epoch (−1 matches any), and is
    /// neither fenced nor shutting down.
    fn is_eligible(&self, id: BrokerId, epoch: BrokerEpoch) -> bool;

    /// Returns whether a full or replaced disk keeps the replica on broker `id` out of the partition's ISR.
    fn directory_bars_from_isr(
        &self,
        _partition: &PartitionImage,
        _id: BrokerId,
        _min_isr: metadata::MinIsr,
    ) -> bool {
        false
    }

    /// Returns whether `leader` is in maintenance or leaving, and `successor` would lead instead if it were in sync.
    fn yields_to(&self, _partition: &PartitionImage, _leader: BrokerId, _successor: BrokerId) -> bool {
        false
    }
}

/// A partition of the cluster. This broker leads it, follows its leader, or has no replica of it.
pub struct Partition {
    id: TopicPartition,
    topic_id: Uuid,
    host: Arc<Host>,
    settings: Arc<TopicSettings>,
    this: Weak<Self>,
    state: Mutex<State>,
    stand_in: StandIn,
    /// The last result of [`Self::is_busy`].
    was_busy: AtomicBool,
    pub counters: PartitionCounters,
}

type StateGuard<'a> = ReadLimited<MutexGuard<'a, State>>;

#[derive(Debug)]
struct State {
    /// The partition's latest metadata from the controller.
    image: Arc<PartitionImage>,
    /// Refreshed by [`Partition::lock`].
    config: ConfigView,
    /// The log and role, once the log is open.
    open: Option<OpenPartition>,
    waiters: Waiters,
    /// The partition was deleted, or its log directory failed.
    closed: Option<Closed>,
    /// The partition is queued in the host's `unflushed_partitions`.
    is_queued_for_flush: bool,
    /// The partition is queued in the host's `follower_contacts`.
    is_queued_for_contacts: bool,
    /// End offset of the records that this broker acknowledged without waiting for their commit (`acks=0` or `acks=1`).
    early_acknowledged_end: Offset,
    /// A drain pauses such writes until this time.
    paused_until: Option<Monotonic>,
    /// Only in a stand-in state: the real state has yet to release its log.
    is_release_pending: bool,
}

impl State {
    fn new(image: Arc<PartitionImage>, config: ConfigView) -> Self {
        Self {
            image,
            config,
            open: None,
            waiters: Waiters::default(),
            closed: None,
            is_queued_for_flush: false,
            is_queued_for_contacts: false,
            early_acknowledged_end: Offset(0),
            paused_until: None,
            is_release_pending: false,
        }
    }

    /// Forgets the log, and that its directory has failed. A later assignment starts like the first one.
    fn release_log(&mut self) {
        self.open = None;
        self.closed.take_if(|why| *why == Closed::Offline);
        self.early_acknowledged_end = Offset(0);
        self.waiters.wake_all();
    }

    fn check_open(&self) -> Result<(), PartitionError> {
        match self.closed {
            None => Ok(()),
            Some(Closed::Deleted) => Err(PartitionError::Deleted),
            Some(Closed::Offline) => Err(PartitionError::Offline),
            Some(Closed::Hung) => Err(PartitionError::Hung),
        }
    }

    /// Checks that the topic accepts appends from `writer`.
    fn admit(&self, writer: Writers) -> Result<(), PartitionError> {
        let allowed = self.config.writers;
        let is_allowed = writer == allowed || (writer, allowed) == (Writers::Coordinators, Writers::Everyone);
        if is_allowed { Ok(()) } else { Err(PartitionError::ReadOnly) }
    }

    /// Returns the leader epoch, or 0 if the partition has never had a leader.
    fn leader_epoch(&self) -> LeaderEpoch {
        self.image.leader_epoch.max(LeaderEpoch(0))
    }

    /// Passes a new high watermark to the log and wakes its waiters.
    fn committed(&mut self, high_watermark: Offset) {
        let Some(open) = &mut self.open else { return };
        if open.end_unknown_since.is_some() && !open.is_below_epoch_start() {
            open.end_unknown_since = None;
            self.waiters.watchers.wake_all();
        }
        open.log.set_high_watermark(high_watermark);
        self.waiters.wake_committed(high_watermark);
        if self.waiters.watchers.await_stable()
            && let Ok(mut log) = open.log.lock()
        {
            let last_stable_offset = offsets(&mut log, high_watermark).last_stable_offset;
            self.waiters.watchers.moved(FetchIsolation::TxnCommitted, last_stable_offset);
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Closed {
    Deleted,
    Offline,
    /// Only in a stand-in state.
    Hung,
}

impl Partition {
    #[must_use]
    pub fn new(
        id: TopicPartition,
        topic_id: Uuid,
        host: Arc<Host>,
        image: Arc<PartitionImage>,
        settings: Arc<TopicSettings>,
    ) -> Arc<Self> {
        Arc::new_cyclic(|this| Self {
            id,
            topic_id,
            host,
            this: this.clone(),
            state: Mutex::new(State::new(Arc::clone(&image), settings.config.view())),
            stand_in: StandIn::new(image),
            settings,
            was_busy: AtomicBool::new(false),
            counters: PartitionCounters::default(),
        })
    }

    #[must_use]
    pub fn id(&self) -> &TopicPartition {
        &self.id
    }

    #[must_use]
    pub fn topic_id(&self) -> Uuid {
        self.topic_id
    }

    #[must_use]
    pub fn leader(&self) -> (Option<BrokerId>, LeaderEpoch) {
        let state = self.lock();
        (state.image.leader, state.leader_epoch())
    }

    /// Appends a batch. On return the records are in the page cache, so they survive a process crash. A power
    /// loss may drop them until the high watermark passes them. `is_awaited` means that the caller will wait
    /// for that.
    ///
    /// # Errors
    /// This broker is not the leader, the producer's sequence number is wrong, or the disk fails.
    pub fn append_as_leader(
        &self,
        batch: &ValidBatch,
        is_awaited: bool,
        now: Millis,
    ) -> Result<AppendInfo, PartitionError> {
        let appended =
            self.append_with(Writers::Everyone, &batch.bytes, is_awaited, now, |log, leader_epoch| {
                let info = log.append_as_leader(batch, leader_epoch, now)?;
                let bytes = if info.is_duplicate { 0 } else { batch.bytes.len() as u64 };
                Ok((info, bytes))
            });
        appended.map(|(info, _)| info)
    }

    /// Like [`Self::append_as_leader`] with `is_awaited`, but only if the leader epoch and the log end offset are still
    /// `expected`, so that the batch follows the records that it was derived from.
    ///
    /// # Errors
    /// `OffsetTaken` if they are not; otherwise the same as [`Self::append_as_leader`].
    pub fn append_at(
        &self,
        batch: &ValidBatch,
        expected: (LeaderEpoch, Offset),
        now: Millis,
    ) -> Result<AppendInfo, PartitionError> {
        let appended = self.append_with(Writers::Everyone, &batch.bytes, true, now, |log, leader_epoch| {
            let log_end_offset = log.log_end_offset();
            if (leader_epoch, log_end_offset) != expected {
                return Err(AppendError::OffsetTaken { base_offset: expected.1, log_end_offset });
            }
            Ok((log.append_as_leader(batch, leader_epoch, now)?, batch.bytes.len() as u64))
        });
        appended.map(|(info, _)| info)
    }

    /// Calls `append` to write `batches` to the log of a partition that this broker leads. `append` returns
    /// the number of bytes written.
    fn append_with(
        &self,
        writer: Writers,
        batches: &[u8],
        is_awaited: bool,
        now: Millis,
        append: impl FnOnce(&mut Log, LeaderEpoch) -> Result<(AppendInfo, u64), AppendError>,
    ) -> Result<(AppendInfo, u64), PartitionError> {
        self.host.log_manager.release_descriptors();
        let mut state = self.leading(LeaderEpoch::NONE, now)?;
        state.admit(writer)?;
        let leader_epoch = state.leader_epoch();
        // The drain has begun since the writer was admitted.
        if !is_awaited && self.pauses_early_acks(&state) {
            return Err(PartitionError::NotLeader { leader_id: None, leader_epoch });
        }
        // A consumer that has caught up with the high watermark waits for these records too.
        let high_watermark = state.open.as_ref().map_or(Offset(0), OpenPartition::high_watermark);
        let is_commit_awaited = is_awaited || state.waiters.watchers.await_commit(high_watermark);
        let open = self.open_mut(&mut state)?;
        if is_awaited && open.leader().is_some_and(Leader::is_under_min_isr) {
            return Err(PartitionError::NotEnoughReplicas);
        }
        let mut log = open.log.lock()?;
        if log.awaits_checkpoint(batches, now) {
            drop(log);
            self.note_in_checkpoints(state)?;
            return self.append_with(writer, batches, is_awaited, now, append);
        }
        let appended = append(&mut log, leader_epoch);
        let (mut info, bytes) = appended.map_err(|error| self.append_failed(&open.log, error))?;
        info.log_start_offset = log.earliest_offset();
        let log_end_offset = log.log_end_offset();
        drop(log);
        let effects = open.step(Event::Appended { log_end_offset, bytes, is_awaited: is_commit_awaited });
        let is_flush_due = open.leader().is_some_and(Leader::needs_flush_request)
            && open.log.dir().device().backlog().is_flush_due(bytes);
        if !is_awaited {
            state.early_acknowledged_end = log_end_offset;
            self.host.early_acks.note();
        }
        self.apply_effects(&mut state, effects);
        state.waiters.watchers.moved(FetchIsolation::LogEnd, log_end_offset);
        drop(state);
        if is_flush_due {
            self.host.flush_unrequested();
        }
        Ok((info, bytes))
    }

    /// Runs `query` on the log of a partition that this broker leads.
    ///
    /// # Errors
    /// Same as [`Self::read`], or the error of `query`.
    pub fn with_log<T>(
        &self,
        current_leader_epoch: LeaderEpoch,
        now: Millis,
        query: impl FnOnce(&mut Log, PartitionOffsets) -> Result<T, StorageError>,
    ) -> Result<T, PartitionError> {
        let mut state = self.leading(current_leader_epoch, now)?;
        let open = self.open_mut(&mut state)?;
        let mut log = open.log.lock()?;
        let epoch_start = open.leader().map_or(Offset(0), Leader::epoch_start);
        let offsets = PartitionOffsets { epoch_start, ..offsets(&mut log, open.high_watermark()) };
        query(&mut log, offsets).map_err(|error| failed(&open.log, error))
    }

    /// # Errors
    /// Same as [`Self::read`].
    pub fn offsets(
        &self,
        current_leader_epoch: LeaderEpoch,
        now: Millis,
    ) -> Result<PartitionOffsets, PartitionError> {
        self.with_log(current_leader_epoch, now, |_, offsets| Ok(offsets))
    }

    pub(crate) fn with_watchers(&self, change: impl FnOnce(&mut Watchers)) {
        change(&mut self.lock().waiters.watchers);
    }

    /// Requests a flush of written records that no client waited for.
    pub fn flush_unrequested(&self) {
        let mut state = self.lock();
        state.is_queued_for_flush = false;
        if let Some(open) = &mut state.open {
            let effects = open.step(Event::CommitAwaited);
            self.apply_effects(&mut state, effects);
        }
    }

    /// Returns the log's size on disk, on a leader or a follower. Opens the log.
    #[must_use]
    pub fn size_bytes(&self, now: Millis) -> u64 {
        self.open_local(now).ok().and_then(|log| Some(log.lock().ok()?.size_bytes())).unwrap_or(0)
    }

    /// Closes a deleted partition. The caller must remove its files.
    pub fn close_deleted(&self) {
        Self::shut(&mut self.lock(), Closed::Deleted);
    }

    /// Returns whether the metadata assigns a replica to this broker. Does not wait for the partition's lock.
    pub(crate) fn is_replica(&self) -> bool {
        self.stand_in.image.lock().replicas.contains(&self.host.node_id)
    }

    /// Returns whether `image` assigns an offline replica anew. A snapshot or a batch of records can hide that it had left in between.
    pub(crate) fn is_reassigned_while_offline(&self, image: &PartitionImage) -> bool {
        let me = self.host.node_id;
        image.adding.contains(&me)
            && !image.is_electable(me)
            && !self.stand_in.image.lock().adding.contains(&me)
            && self.lock().closed == Some(Closed::Offline)
    }

    /// Releases the log after this broker lost its replica. The caller must remove its files.
    pub(crate) fn release_log(&self) {
        let mut state = self.lock();
        state.release_log();
        self.defer_release(&mut state);
        self.counters.missing.store(0, Ordering::Relaxed);
    }

    /// Closes the partition after its log directory failed. It stays unusable until the replica leaves this broker, or that restarts.
    pub fn close_offline(&self) {
        let mut state = self.lock();
        if state.image.replicas.contains(&self.host.node_id) {
            Self::shut(&mut state, Closed::Offline);
        }
    }

    fn shut(state: &mut State, why: Closed) {
        state.closed = state.closed.filter(|before| *before != Closed::Hung).or(Some(why));
        state.open = None;
        state.waiters.wake_all();
    }

    /// Locks the state and opens the log, after checking that this broker leads in the client's leader epoch,
    /// `requested`.
    fn leading(&self, requested: LeaderEpoch, now: Millis) -> Result<StateGuard<'_>, PartitionError> {
        let mut state = self.lock();
        if state.open.as_ref().is_some_and(|open| open.log.dir().is_offline()) {
            Self::shut(&mut state, Closed::Offline);
        }
        self.check_leading(&state)?;
        let current = state.leader_epoch();
        // Only −1 means that the client does not know the epoch.
        if requested != LeaderEpoch::NONE && requested < current {
            return Err(PartitionError::FencedLeaderEpoch { requested, current });
        }
        if requested > current {
            return Err(PartitionError::UnknownLeaderEpoch { requested, current });
        }
        self.ensure_open(&mut state, now)?;
        Ok(state)
    }

    fn check_leading(&self, state: &State) -> Result<(), PartitionError> {
        if state.image.leader == Some(self.host.node_id) || !matches!(state.closed, None | Some(Closed::Hung))
        {
            return state.check_open();
        }
        Err(PartitionError::NotLeader { leader_id: state.image.leader, leader_epoch: state.leader_epoch() })
    }

    fn open_mut<'a>(&self, state: &'a mut State) -> Result<&'a mut OpenPartition, PartitionError> {
        state.open.as_mut().ok_or(PartitionError::Deleted)
    }

    fn apply_effects(&self, state: &mut State, effects: Effects) {
        for effect in effects {
            match effect {
                Effect::AdvanceHighWatermark(high_watermark) => state.committed(high_watermark),
                Effect::Flush => state.open.iter().for_each(|open| open.log.request_flush()),
                Effect::AlterIsr => self.host.isr_changes.submit(&self.this),
            }
        }
        let leader = state.open.as_ref().and_then(OpenPartition::leader);
        if !state.is_queued_for_flush && leader.is_some_and(Leader::needs_flush_request) {
            state.is_queued_for_flush = true;
            self.host.unflushed_partitions.add(&self.this);
        }
        if !state.is_queued_for_contacts && leader.is_some_and(Leader::may_wait_for_followers) {
            self.queue_for_contact_check(state);
        }
    }

    fn append_failed(&self, log: &ManagedLog, error: AppendError) -> PartitionError {
        if let AppendError::Storage(error) = &error {
            log.check_disk(error);
            let (topic, partition) = (&self.id.topic, self.id.partition);
            if log.dir().refuses_records() || matches!(error, StorageError::Closed { .. }) {
                // The condition is logged once, for the whole directory or node.
                tracing::debug!(%topic, partition, %error, "append refused");
            } else {
                tracing::error!(%topic, partition, %error, "append failed");
            }
        }
        PartitionError::Append(error)
    }

    /// Rereads the durable end: the log may have been truncated since its flush began.
    fn note_flushed(&self, state: &mut State) {
        let Some(open) = &mut state.open else { return };
        let Ok(durable_end) = open.log.lock().map(|log| log.durable_end()) else {
            return state.waiters.wake_all();
        };
        let effects = open.step(Event::Flushed { durable_end });
        self.apply_effects(state, effects);
        state.waiters.wake_durable(durable_end);
    }
}

impl LogListener for Partition {
    fn flushed(&self, _: Offset) {
        self.note_flushed(&mut self.lock());
    }

    fn log_start_moved(&self) {
        self.lock().waiters.watchers.log_start_moved();
    }

    fn failed(&self, _: &io::Error) {
        let mut state = self.lock();
        // The report may come from the log of an earlier assignment.
        if state.open.as_ref().is_some_and(|open| open.log.dir().is_offline()) {
            Self::shut(&mut state, Closed::Offline);
        }
    }
}

fn failed(log: &ManagedLog, error: StorageError) -> PartitionError {
    log.check_disk(&error);
    PartitionError::Storage(error)
}

impl fmt::Debug for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Partition")
            .field("id", &self.id.to_string())
            .field("topic_id", &self.topic_id)
            .finish_non_exhaustive()
    }
}
