//! Carries out a script on a leader, a follower and a bucket, and keeps the list in step.

use bytes::Bytes;
use model::{
    BatchBuilder, BatchHeader, EndTxnMarker, LeaderEpoch, Millis, Offset, ProducerEpoch, ProducerId,
    TransactionMarker,
};
use storage::epoch_cache::LeaderEpochCache;
use storage::log::{CleanupPolicy, SegmentToCopy, TieredConfig, TieredStart};
use storage::producer_state::{ProducerError, ProducerState};
use storage::sim_fs::SimFs;
use storage::validate::ValidBatch;
use storage::{AppendError, AppendInfo, CopyPosition, LogConfig, ManagedLog, StorageError};
use timebase::Monotonic;

use super::checks::{Bucket, Rules, View};
use super::list::{Batch, Kind, List, Producer, Record};
use super::replica::{Failure, Outcome, Owner, Replica, partition, restore};
use super::script::{DAY_MS, MINUTE_MS, Policy, Role, Setting, Step, Stop, TRANSACTIONAL, Timestamps, Topic};

const KEYS: u8 = 5;
/// A producer is sure to be remembered for this long, even if its timestamps are old.
const RETRY_WITHIN_MS: i64 = 30 * MINUTE_MS;

#[derive(Clone, Copy)]
enum Mishap {
    Stop(Stop, u64),
    FullDisk(u64),
}

struct Node {
    replica: Replica,
    /// Its batches below this offset are those of the list. `None` if all are.
    diverges_at: Option<i64>,
    /// A backup, and where that diverges from the list.
    backup: Option<(SimFs, i64)>,
    next_mishap: Option<Mishap>,
    /// A write has failed since its start, so it may refuse any change.
    has_failed: bool,
}

pub(super) struct World {
    topic: Topic,
    config: LogConfig,
    now: i64,
    leader_epoch: i32,
    /// The leader, and then the follower.
    nodes: [Node; 2],
    list: List,
    bucket: Bucket,
    committed: i64,
    rules: Rules,
}

impl World {
    pub(super) fn new(topic: Topic) -> Self {
        let tiered = TieredConfig {
            is_read_only: false,
            local_retention_ms: -1,
            local_retention_bytes: 1,
            copy_lag_ms: 0,
            copy_lag_bytes: 0,
        };
        let config = LogConfig {
            segment_bytes: topic.segment_bytes,
            index_interval_bytes: 150,
            cleanup_policy: cleanup_policy(topic.policy),
            tiered: (topic.policy == Policy::Tiered).then_some(tiered),
            retention_ms: if topic.policy == Policy::Tiered { -1 } else { DAY_MS },
            min_cleanable_dirty_ratio: 0.0,
            delete_retention_ms: MINUTE_MS,
            file_delete_delay_ms: 0,
            flush_messages: 1,
            verifies_transactions: false,
            ..LogConfig::default()
        };
        let now = 100 * DAY_MS;
        let node = |()| Node {
            replica: Replica::new(&config, Millis(now)),
            diverges_at: None,
            backup: None,
            next_mishap: None,
            has_failed: false,
        };
        let nodes = [(); 2].map(node);
        let (list, bucket) = Default::default();
        Self { topic, config, now, leader_epoch: 0, nodes, list, bucket, committed: 0, rules: Rules::NOTHING }
    }

    pub(super) fn step(&mut self, step: Step) {
        match step {
            Step::Settle => self.settle(),
            Step::Commit { alone } => {
                if alone {
                    self.step(Step::Flush(Role::Leader));
                }
                self.commit(alone);
            }
            Step::Failover => self.fail_over(),
            Step::Pass(ms) => {
                self.now += ms;
                self.nodes.iter().for_each(|node| node.replica.fs.set_time(Millis(self.now)));
            }
            Step::Set(setting) => self.set(setting),
            Step::Restart(role, stop) => self.restart(role, self.replica(role).stop(stop)),
            Step::StopWithin(role, stop, changes) => {
                self.node(role).next_mishap = Some(Mishap::Stop(stop, changes));
            }
            Step::FailWithin(role, writes) => self.node(role).next_mishap = Some(Mishap::FullDisk(writes)),
            Step::LoseFile { stop, pick, is_removed } => {
                let image = self.replica(Role::Follower).stop(stop);
                self.replica(Role::Follower).lose_file(&image, pick, is_removed);
                self.restart(Role::Follower, image);
            }
            Step::Backup(role) => {
                let backup = (self.replica(role).stop(Stop::Kill), self.agreed_end(role));
                self.node(role).backup = Some(backup);
            }
            Step::Restore => self.restore(),
            Step::Write { producer, commits, dice } => {
                self.act(Role::Leader, |it| it.write(producer, commits, dice));
            }
            Step::End(producer) => self.act(Role::Leader, |it| it.end(producer)),
            Step::Retry { producer, back } => self.act(Role::Leader, |it| it.retry(producer, back)),
            Step::Fetch(max_bytes) => self.act(Role::Follower, |it| it.fetch(max_bytes)),
            Step::DeleteRecords(share) => self.act(Role::Leader, |it| it.delete_records(share)),
            Step::Upload => self.act(Role::Leader, Self::upload),
            Step::Retention(role) => self.act(role, |it| it.enforce_retention(role)),
            Step::Compaction(role) => self.act(role, |it| it.compact(role)),
            Step::Flush(role) => self.act_on(role, |replica, _| replica.flush()),
            Step::Maintain(role) => self.act_on(role, Replica::maintain),
            Step::ExpireProducers(role) => self.act_on(role, |it, now| it.logs.remove_expired_producers(now)),
            Step::Copy(role) | Step::Move(role) => self.act(role, |it| {
                let finishes = matches!(step, Step::Move(_));
                it.nodes[role as usize].replica.copy(finishes, &it.config, Millis(it.now))
            }),
        }
    }

    fn node(&mut self, role: Role) -> &mut Node {
        &mut self.nodes[role as usize]
    }

    fn replica(&self, role: Role) -> &Replica {
        &self.nodes[role as usize].replica
    }

    fn view(&self, role: Role) -> View<'_> {
        let Node { replica, diverges_at, .. } = &self.nodes[role as usize];
        let Self { list, bucket, rules, .. } = self;
        View { role, log: &replica.log, diverges_at: *diverges_at, list, bucket, rules, now: self.now }
    }

    /// Returns the end of the batches that the replica shares with the list.
    fn agreed_end(&self, role: Role) -> i64 {
        let node = &self.nodes[role as usize];
        node.replica.lock().log_end_offset().0.min(node.diverges_at.unwrap_or(i64::MAX))
    }

    fn durable_end(&self, role: Role) -> i64 {
        let durable_end = self.replica(role).lock().durable_end().0;
        durable_end.min(self.agreed_end(role))
    }

    fn act_on(&mut self, role: Role, action: impl FnOnce(&Replica, Millis)) {
        self.act(role, |it| {
            action(it.replica(role), Millis(it.now));
            Ok(())
        });
    }

    /// Runs an action that changes only this replica's disk, with the mishap that awaits it.
    fn act(&mut self, role: Role, action: impl FnOnce(&mut Self) -> Outcome) {
        let was_in_sync = self.durable_end(role) >= self.committed;
        let node = self.node(role);
        let counts = node.replica.fs.counts();
        let diverged_at = node.diverges_at;
        match node.next_mishap {
            Some(Mishap::Stop(stop, changes)) => node.replica.arm(stop, changes),
            Some(Mishap::FullDisk(writes)) => {
                node.replica.fs.fail_write(writes, platform::Errno::NOSPC);
                node.has_failed = true;
            }
            None => {}
        }
        let outcome = action(self);
        let node = self.node(role);
        if node.replica.fs.counts().writes != counts.writes {
            node.next_mishap = None;
        }
        if let Err(error) = outcome {
            assert!(node.has_failed, "{role:?}: {error}");
            if let Some(error) = error.downcast_ref() {
                node.replica.log.check_disk(error);
            }
        }
        let offline = || node.replica.is_offline().then(|| node.replica.stop(Stop::Kill));
        if let Some(image) = node.replica.disarm().or_else(offline) {
            // The stop may have undone a truncation.
            node.diverges_at = node.diverges_at.or(diverged_at);
            self.start(role, image, was_in_sync);
        } else {
            self.view(role).check();
        }
    }

    fn restart(&mut self, role: Role, image: SimFs) {
        self.start(role, image, self.durable_end(role) >= self.committed);
    }

    fn start(&mut self, role: Role, image: SimFs, was_in_sync: bool) {
        let node = &mut self.nodes[role as usize];
        node.replica.restart_from(image, was_in_sync, &self.config, Millis(self.now));
        node.has_failed = false;
        let end = node.replica.lock().log_end_offset().0;
        assert!(!was_in_sync || end >= self.committed, "{role:?} ends at {end}, before {}", self.committed);
        match role {
            Role::Leader => self.begin_epoch(),
            Role::Follower => node.diverges_at = Some(node.diverges_at.map_or(end, |at| at.min(end))),
        }
        self.view(role).check();
    }

    fn restore(&mut self) {
        let node = self.node(Role::Follower);
        let Some((backup, diverges_at)) = &node.backup else { return };
        let image = restore(backup, node.replica.starts);
        node.diverges_at = Some(*diverges_at);
        self.start(Role::Follower, image, false);
    }

    fn fail_over(&mut self) {
        if self.nodes[1].diverges_at.is_none() && self.durable_end(Role::Follower) >= self.committed {
            self.nodes.swap(0, 1);
            self.begin_epoch();
            self.view(Role::Leader).check();
        }
    }

    /// The leader's log becomes the truth.
    fn begin_epoch(&mut self) {
        self.leader_epoch += 1;
        let [leader, follower] = &mut self.nodes;
        let end = leader.replica.lock().log_end_offset().0;
        leader.replica.lock().assign_epoch_start(LeaderEpoch(self.leader_epoch));
        leader.replica.log.set_high_watermark(Offset(self.committed));
        self.list.truncate(end);
        follower.diverges_at = Some(follower.diverges_at.map_or(end, |at| at.min(end)));
        for (_, diverges_at) in self.nodes.iter_mut().filter_map(|node| node.backup.as_mut()) {
            *diverges_at = end.min(*diverges_at);
        }
    }

    fn commit(&mut self, alone: bool) {
        let of_follower = if alone { i64::MAX } else { self.durable_end(Role::Follower) };
        self.committed = self.committed.max(self.durable_end(Role::Leader).min(of_follower));
        self.replica(Role::Leader).log.set_high_watermark(Offset(self.committed));
        self.view(Role::Leader).check();
    }

    fn settle(&mut self) {
        self.step(Step::Flush(Role::Leader));
        let mut fetches = 0..200;
        while self.nodes[1].diverges_at.is_some() || self.agreed_end(Role::Follower) < self.list.end() {
            fetches.next().expect("the follower makes no progress");
            self.act(Role::Follower, |it| it.fetch(100_000));
        }
        self.step(Step::Flush(Role::Follower));
        self.commit(false);
        self.act(Role::Follower, |it| it.fetch(1));
    }

    fn set(&mut self, setting: Setting) {
        match setting {
            _ if self.config.tiered.is_some() => {}
            Setting::Policy(policy) => self.config.cleanup_policy = cleanup_policy(policy),
            Setting::RetentionMs(ms) => self.config.retention_ms = ms,
            Setting::RetentionBytes(bytes) => self.config.retention_bytes = bytes,
            Setting::MinLagMs(ms) => self.config.min_compaction_lag_ms = ms,
            Setting::DeleteRetentionMs(ms) => self.config.delete_retention_ms = ms,
        }
        self.nodes.iter().for_each(|node| node.replica.lock().update_config(self.config.clone()));
    }

    fn append(&self, bytes: &Bytes) -> Result<AppendInfo, AppendError> {
        let leader = self.replica(Role::Leader);
        if leader.lock().awaits_checkpoint(bytes, Millis(self.now)) {
            leader.logs.note_in_checkpoints(&leader.log)?;
        }
        let header = BatchHeader::parse(bytes).unwrap();
        let batch = ValidBatch { header, bytes: bytes.clone(), log_append_time: None };
        leader.lock().append_as_leader(&batch, LeaderEpoch(self.leader_epoch), Millis(self.now))
    }

    fn push(
        &mut self,
        info: AppendInfo,
        kind: Kind,
        producer: Option<Producer>,
        records: Vec<Record>,
        bytes: Bytes,
    ) {
        assert_eq!((info.base_offset.0, info.is_duplicate), (self.list.end(), false));
        let (base, end) = (info.base_offset.0, info.last_offset.0 + 1);
        let (leader_epoch, appended_at) = (self.leader_epoch, self.now);
        self.list.batches.push(Batch {
            base,
            end,
            kind,
            producer,
            leader_epoch,
            appended_at,
            is_decided: kind == Kind::Plain,
            records,
            bytes,
        });
    }

    fn records(&self, dice: u8) -> Vec<Record> {
        let record = |index: u8| {
            let dice = dice.wrapping_mul(2 * index + 1).wrapping_add(index);
            let timestamp = match self.topic.timestamps {
                Timestamps::Ordered => self.now,
                Timestamps::Unordered => {
                    self.now + [0, 0, -3 * DAY_MS, -MINUTE_MS, 0, DAY_MS, 0][usize::from(dice % 7)]
                }
                Timestamps::Missing => -1,
            };
            Record {
                offset: self.list.end() + i64::from(index),
                key: dice % KEYS,
                is_tombstone: dice % 4 == 3,
                timestamp,
            }
        };
        (0..=dice % 3).map(record).collect()
    }

    fn write(&mut self, id: i64, commits: bool, dice: u8) -> Outcome {
        let open = self.list.open_transaction(id);
        let kind = if id < TRANSACTIONAL {
            Kind::Transactional { commits: open.unwrap_or(commits) }
        } else {
            Kind::Plain
        };
        let records = self.records(dice);
        let mut producer = (id <= TRANSACTIONAL).then(|| self.list.next_of(id));
        loop {
            let bytes = encode(&records, kind, producer);
            match (self.append(&bytes), producer) {
                (Ok(info), _) => {
                    self.push(info, kind, producer, records, bytes);
                    return Ok(());
                }
                // The log knows the producer only from a later marker, so the client takes a new epoch.
                (Err(AppendError::Producer(ProducerError::OutOfOrderSequence { .. })), Some(it))
                    if it.sequence > 0
                        && open.is_none()
                        && id < TRANSACTIONAL
                        && self.may_forget_data_of(id) =>
                {
                    producer = Some(Producer { id, epoch: it.epoch + 1, sequence: 0 });
                }
                (Err(error), _) => return Err(refused(error)),
            }
        }
    }

    fn may_forget_data_of(&self, producer: i64) -> bool {
        let data = self.list.latest_of(producer).find(|batch| batch.kind != Kind::Marker);
        data.is_none_or(|batch| !self.is_remembered(batch))
    }

    fn is_remembered(&self, batch: &Batch) -> bool {
        let start = self.replica(Role::Leader).lock().earliest_offset().0;
        batch.base >= start && self.now - batch.appended_at < RETRY_WITHIN_MS
    }

    /// Producers with odd ids use transaction version 2, whose markers raise the epoch.
    fn end(&mut self, id: i64) -> Outcome {
        let Some(commits) = self.list.open_transaction(id) else { return Ok(()) };
        let version = if id % 2 == 1 { 2 } else { 1 };
        let epoch = self.list.next_of(id).epoch + version - 1;
        let marker = if commits { TransactionMarker::Commit } else { TransactionMarker::Abort };
        let marker = EndTxnMarker { marker, coordinator_epoch: self.leader_epoch };
        let (who, leader_epoch) = ((ProducerId(id), ProducerEpoch(epoch)), LeaderEpoch(self.leader_epoch));
        let appended = self.replica(Role::Leader).lock().append_marker(
            who,
            marker,
            version,
            leader_epoch,
            Millis(self.now),
        );
        let producer = Producer { id, epoch, sequence: -1 };
        self.push(appended.map_err(refused)?, Kind::Marker, Some(producer), Vec::new(), Bytes::new());
        self.list.decide(id);
        Ok(())
    }

    /// A batch that the log must remember is a duplicate.
    fn retry(&mut self, id: i64, back: usize) -> Outcome {
        let epoch = self.list.next_of(id).epoch;
        let is_current =
            |it: &&Batch| it.kind != Kind::Marker && it.producer.is_some_and(|it| it.epoch == epoch);
        let Some(batch) = self.list.latest_of(id).take_while(is_current).nth(back) else { return Ok(()) };
        // Snapshots and compaction keep only each producer's last batch.
        let is_local = batch.base >= self.replica(Role::Leader).lock().log_start_offset().0;
        if !self.is_remembered(batch) || back > 0 && (self.rules.has_compacted || !is_local) {
            return Ok(());
        }
        let info = self.append(&batch.bytes).map_err(refused)?;
        assert_eq!((info.base_offset.0, info.is_duplicate), (batch.base, true), "the verdict on a retry");
        Ok(())
    }

    fn delete_records(&mut self, share: u8) -> Outcome {
        let offset = self.committed * (i64::from(share) + 1) / 256;
        self.rules.deleted_below = self.rules.deleted_below.max(offset);
        let leader = self.replica(Role::Leader);
        leader.lock().delete_records_before(Offset(offset))?;
        Ok(ManagedLog::store_log_starts(vec![leader.log.clone()])?)
    }

    fn enforce_retention(&mut self, role: Role) -> Outcome {
        let before = self.view(role).records();
        let replica = self.replica(role);
        let copied = self.bucket.end().min(replica.log.high_watermark());
        replica.lock().set_copied_up_to(copied);
        let owner = Owner(self.config.clone());
        let old_start = replica.lock().earliest_offset().0;
        replica.logs.enforce_retention(&owner, &|_| role == Role::Leader, Millis(self.now));
        let start = replica.log.lock()?.earliest_offset().0;
        if start > old_start {
            assert!(
                self.config.cleanup_policy.delete && start <= self.committed,
                "retention deleted up to {start}"
            );
            let deleted = before.iter().filter(|record| record.offset < start);
            let age_min = if self.config.retention_ms < 0 { i64::MAX } else { self.config.retention_ms };
            let young =
                deleted.filter(|_| self.config.retention_bytes < 0).find(|it| self.is_younger(it, age_min));
            assert_eq!(young, None, "retention deleted a record too early");
            self.rules.deleted_below = self.rules.deleted_below.max(start);
        }
        Ok(())
    }

    fn compact(&mut self, role: Role) -> Outcome {
        let before = self.view(role).records();
        self.rules.note_compaction(&self.config);
        self.replica(role).compact(Millis(self.now));
        drop(self.replica(role).log.lock()?);
        let after = self.view(role).records();
        let lag_ms = self.config.min_compaction_lag_ms;
        let mut removed = before.iter().filter(|record| !after.contains(record));
        let young = removed
            .find(|it| !self.config.cleanup_policy.compact || lag_ms > 0 && self.is_younger(it, lag_ms));
        assert_eq!(young, None, "compaction removed a record too early");
        Ok(())
    }

    /// A record without a timestamp is as old as its append. As in Kafka, a timestamp in its segment overrules that, and markers have one.
    fn is_younger(&self, record: &Record, age_ms: i64) -> bool {
        if record.timestamp >= 0 {
            return self.now - record.timestamp < age_ms;
        }
        let is_old_marker = |it: &Batch| it.kind == Kind::Marker && self.now - it.appended_at >= age_ms;
        self.now - self.list.holding(record.offset).appended_at < age_ms
            && !self.list.batches.iter().any(is_old_marker)
    }

    fn upload(&mut self) -> Outcome {
        if self.config.tiered.is_none() {
            return Ok(());
        }
        self.replica(Role::Leader).sync(Millis(self.now));
        while let Some(segment) = self.next_to_copy()? {
            self.bucket.add(segment);
        }
        Ok(())
    }

    fn next_to_copy(&self) -> Result<Option<SegmentToCopy>, Failure> {
        let mut log = self.replica(Role::Leader).log.lock()?;
        let committed = Offset(self.committed);
        let stable = log.first_unstable_offset(committed).map_or(committed, |first| first.min(committed));
        while !log.prepare_copy(self.bucket.end())? {}
        Ok(log.next_to_copy(self.bucket.end(), stable, Millis(self.now))?)
    }

    /// One exchange of the replica fetcher with the leader.
    fn fetch(&mut self, max_bytes: usize) -> Outcome {
        let now = Millis(self.now);
        let is_in_sync = self.durable_end(Role::Follower) >= self.committed;
        let [Node { replica: leader, .. }, node] = &mut self.nodes;
        let follower = &node.replica;
        if let Some(offset) = node.diverges_at {
            follower.log.truncate_to(Offset(offset))?;
            node.diverges_at = None;
            return Ok(());
        }
        let offset = follower.lock().log_end_offset();
        let start = leader.lock().earliest_offset();
        let local_start = leader.lock().log_start_offset();
        if offset < start {
            return Ok(follower.log.restart_at(start, now)?);
        }
        if offset < local_start {
            return Ok(follower
                .log
                .restart_after_remote_log(tiered_start(&self.bucket, start, local_start), now)?);
        }
        let is_empty = follower.lock().latest_epoch().is_none() || offset == Offset(0);
        let copy =
            CopyPosition { reader: 2, session: (self.leader_epoch, follower.starts), offset, is_empty };
        if is_in_sync {
            leader.lock().release_copy(copy.reader);
        } else if !leader.log.admit_copy(copy, Monotonic(now.0))? {
            follower.logs.restart_move(&partition())?;
            return Ok(follower.log.restart_at(Offset(0), now)?);
        }
        let mut records = Vec::new();
        if let Some(slice) = leader.lock().read(offset, Offset(i64::MAX), max_bytes, true).unwrap().slice {
            slice.read_to(&mut records).unwrap();
        }
        if BatchHeader::parse(&records).is_ok_and(|first| first.base_offset < offset) {
            assert_eq!(offset, start, "the follower ends within a batch");
            follower.log.restart_at(offset, now)?;
        }
        let records = Bytes::from(records);
        if follower.lock().awaits_checkpoint(&records, now) {
            follower.logs.note_in_checkpoints(&follower.log)?;
        }
        let mut log = follower.lock();
        log.delete_records_before(start)?;
        log.append_fetched(records, Offset(self.committed), now)?;
        follower.log.set_high_watermark(log.log_end_offset().min(Offset(self.committed)));
        Ok(())
    }
}

fn tiered_start(bucket: &Bucket, log_start_offset: Offset, leader_local_start: Offset) -> TieredStart {
    let segment = bucket.holding(Offset(leader_local_start.0 - 1));
    let mut epochs = LeaderEpochCache::default();
    for entry in &segment.epochs {
        epochs.assign(entry.epoch, entry.start_offset);
    }
    let producers = ProducerState::decode(&segment.producer_snapshot).unwrap();
    TieredStart { local_log_start_offset: segment.end_offset, log_start_offset, epochs, producers }
}

fn cleanup_policy(policy: Policy) -> CleanupPolicy {
    let compact = matches!(policy, Policy::Compact | Policy::CompactAndDelete);
    CleanupPolicy { compact, delete: policy != Policy::Compact }
}

/// The model's producers are correct, so only a disk may refuse their batches.
fn refused(error: AppendError) -> Failure {
    match error {
        AppendError::Storage(
            error @ (StorageError::Io { .. } | StorageError::TextFile(_) | StorageError::Failed { .. }),
        ) => error.into(),
        error => panic!("a valid batch was refused: {error}"),
    }
}

fn encode(records: &[Record], kind: Kind, producer: Option<Producer>) -> Bytes {
    let mut builder = BatchBuilder::new();
    if let Some(Producer { id, epoch, sequence }) = producer {
        builder = builder.with_producer(ProducerId(id), ProducerEpoch(epoch), sequence);
    }
    if kind != Kind::Plain {
        builder = builder.transactional();
    }
    for record in records {
        let value = (!record.is_tombstone).then_some(&b"value"[..]);
        builder.push(record.timestamp, Some(&[record.key]), value, &[]);
    }
    builder.build()
}
