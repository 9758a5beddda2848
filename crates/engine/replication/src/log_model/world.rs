//! A leader, a follower and a bucket, and the steps that stop, start and elect the replicas.

use model::{LeaderEpoch, Millis, Offset};
use storage::LogConfig;
use storage::fs::Fs as _;
use storage::log::{CleanupPolicy, TieredConfig};
use storage::log_manager::Redundancy;
use storage::sim_fs::SimFs;

use super::checks::{Bucket, Rules, View};
use super::damage::{Backup, Harmed};
use super::list::List;
use super::replica::{Outcome, Replica, partition, restore_beginnings};
use super::script::{DAY_MS, MINUTE_MS, Policy, Role, Setting, Step, Stop, Topic};
use super::watch::{Mishap, Watch};

pub(super) struct Node {
    pub(super) replica: Replica,
    /// Set until a follower has truncated its log to the leader's.
    pub(super) divergence: Option<Divergence>,
    pub(super) backup: Option<Backup>,
    pub(super) harmed: Option<Harmed>,
    next_mishap: Option<Mishap>,
    /// A write has failed since its start, so it may refuse any change.
    has_failed: bool,
}

#[derive(Clone)]
pub(super) struct Divergence {
    /// The replica's batches below this offset are those of the list.
    pub(super) at: i64,
    /// The list that its later batches belong to. A replica without one cannot be elected.
    pub(super) history: Option<List>,
}

/// What a replica must still have after a stop.
#[derive(Clone, Copy)]
pub(super) struct Promise {
    pub(super) redundancy: Redundancy,
    pub(super) end: i64,
    /// The records below this offset must stay deleted.
    pub(super) start: i64,
    /// The log may be among the files of a deleted topic.
    pub(super) may_be_deleted: bool,
}

impl Promise {
    pub(super) const NONE: Self =
        Self { redundancy: Redundancy::OutOfSync, end: 0, start: 0, may_be_deleted: false };
}

pub(super) struct World {
    pub(super) topic: Topic,
    pub(super) config: LogConfig,
    pub(super) now: i64,
    pub(super) leader_epoch: i32,
    /// The leader, and then the follower.
    pub(super) nodes: [Node; 2],
    pub(super) list: List,
    pub(super) bucket: Bucket,
    pub(super) committed: i64,
    pub(super) rules: Rules,
    /// Decides the values, headers and compression of new records.
    pub(super) payload: u8,
    /// Varies the bounds of the checks' reads.
    steps: u64,
}

impl Node {
    fn new(config: &LogConfig, now: i64) -> Self {
        let replica = Replica::new(config, Millis(now));
        Self { replica, divergence: None, backup: None, harmed: None, next_mishap: None, has_failed: false }
    }

    /// Returns whether a mishap has struck its writes, or is about to.
    pub(super) fn may_fail(&self) -> bool {
        self.has_failed || self.next_mishap.is_some()
    }

    /// Cancels a full disk that awaits the replica.
    pub(super) fn free_disk(&mut self) {
        self.next_mishap.take_if(|it| matches!(it, Mishap::FullDisk { .. }));
    }

    pub(super) fn diverges_at(&self) -> Option<i64> {
        self.divergence.as_ref().map(|it| it.at)
    }

    /// Records that the replica's batches from `at` on may differ from the list, which they have been a part of so far.
    fn diverge(&mut self, at: i64, list: &List) {
        let divergence =
            self.divergence.get_or_insert_with(|| Divergence { at, history: Some(list.clone()) });
        divergence.at = divergence.at.min(at);
    }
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
        Self {
            nodes: [Node::new(&config, now), Node::new(&config, now)],
            topic,
            config,
            now,
            leader_epoch: 0,
            list: List::default(),
            bucket: Bucket::default(),
            committed: 0,
            rules: Rules::NOTHING,
            payload: 0,
            steps: 0,
        }
    }

    pub(super) fn run(&mut self, steps: &[Step]) {
        steps.iter().for_each(|step| self.step(*step));
    }

    pub(super) fn step(&mut self, step: Step) {
        self.steps += 1;
        match step {
            Step::Write { producer, commits, dice } => {
                self.act(Role::Leader, |it| it.write(producer, commits, dice));
            }
            Step::End(producer) => self.act(Role::Leader, |it| it.end(producer)),
            Step::Retry { producer, back } => self.act(Role::Leader, |it| it.retry(producer, back)),
            Step::Zombie(producer) => self.act(Role::Leader, |it| it.act_as_zombie(producer)),
            Step::WriteElsewhere(role) => self.act_on(role, Replica::write_elsewhere),
            Step::Fetch(max_bytes) => self.act(Role::Follower, |it| it.fetch(max_bytes)),
            Step::BeginFlush(role) => self.act_on(role, |it, _| it.begin_flush()),
            Step::Flush(role) => self.act_on(role, |it, _| it.flush()),
            Step::Commit { alone } => self.commit(alone),
            Step::Settle => self.settle(),
            Step::Failover => self.fail_over(),
            Step::UncleanElection => self.elect_uncleanly(),
            Step::DeleteRecords(share) => self.act(Role::Leader, |it| it.delete_records(share)),
            Step::Retention(role) => self.act(role, |it| it.enforce_retention(role)),
            Step::Compaction(role) => self.act(role, |it| it.compact(role, None)),
            Step::SetDuringCompaction(role, setting, reads) => {
                self.act(role, |it| it.compact(role, Some((setting, reads))));
            }
            Step::Maintain(role) => self.act_on(role, |it, now| it.maintain(now)),
            Step::ExpireProducers(role) => self.act_on(role, |it, now| it.logs.remove_expired_producers(now)),
            Step::Upload => self.act(Role::Leader, Self::upload),
            Step::Copy(role) | Step::Move(role) => self.act(role, |it| {
                let finishes = matches!(step, Step::Move(_));
                it.nodes[role as usize].replica.copy(finishes, &it.config, Millis(it.now))
            }),
            Step::DeleteAndUndelete(role, stop) => self.delete_and_undelete(role, stop),
            Step::Reassign => self.reassign(),
            Step::Pass(ms) => {
                self.now += ms;
                self.nodes.iter().for_each(|node| node.replica.fs.set_time(Millis(self.now)));
            }
            Step::Set(setting) => self.set(setting),
            Step::Restart(role, stop) => {
                let image = self.node(role).replica.stop(stop);
                self.start(role, &image, self.promise(role));
            }
            Step::StopWithin(role, stop, changes) => {
                self.node(role).next_mishap = Some(Mishap::Stop(stop, changes));
            }
            Step::FailWithin(role, after) | Step::RefuseWithin(role, after) => {
                let is_any = matches!(step, Step::RefuseWithin(..));
                self.node(role).next_mishap = Some(Mishap::FullDisk { after, is_any });
            }
            Step::Probe(role, steps) => self.node(role).next_mishap = Some(Mishap::Probe(steps)),
            Step::Damage { role, stop, file, harm } => self.damage(role, stop, file, harm),
            Step::Scrub(role) => self.act(role, |it| it.scrub(role)),
            Step::Misread(role, share, reads) => self.act(role, |it| it.misread(role, share, reads)),
            Step::Repair => self.repair(),
            Step::Backup(role, kind) => self.back_up(role, kind),
            Step::Restore { has_leader } => self.restore(has_leader),
        }
    }

    pub(super) fn node(&mut self, role: Role) -> &mut Node {
        &mut self.nodes[role as usize]
    }

    pub(super) fn replica(&self, role: Role) -> &Replica {
        &self.nodes[role as usize].replica
    }

    pub(super) fn view(&self, role: Role) -> View<'_> {
        let node = &self.nodes[role as usize];
        View {
            role,
            log: &node.replica.log,
            diverges_at: node.diverges_at(),
            is_harmed: node.harmed.is_some(),
            list: &self.list,
            bucket: &self.bucket,
            rules: &self.rules,
            now: self.now,
            dice: self.steps,
        }
    }

    /// Returns the end of the batches that the replica shares with the list.
    pub(super) fn agreed_end(&self, role: Role) -> i64 {
        let node = &self.nodes[role as usize];
        node.replica.lock().log_end_offset().0.min(node.diverges_at().unwrap_or(i64::MAX))
    }

    pub(super) fn durable_end(&self, role: Role) -> i64 {
        let durable_end = self.replica(role).lock().durable_end().0;
        durable_end.min(self.agreed_end(role))
    }

    pub(super) fn is_in_sync(&self, role: Role) -> bool {
        self.durable_end(role) >= self.committed
    }

    pub(super) fn is_electable(&self, role: Role) -> bool {
        let divergence = &self.nodes[role as usize].divergence;
        self.is_in_sync(role) && divergence.as_ref().is_none_or(|it| it.history.is_some())
    }

    pub(super) fn promise(&self, role: Role) -> Promise {
        let node = &self.nodes[role as usize];
        let earliest = node.replica.lock().earliest_offset();
        let redundancy = if self.is_in_sync(role) { Redundancy::InSync } else { Redundancy::OutOfSync };
        let mut promise = Promise { redundancy, end: self.durable_end(role), ..Promise::NONE };
        match &node.harmed {
            Some(_) if redundancy == Redundancy::OutOfSync => promise.end = 0,
            Some(harmed) => promise.end = promise.end.min(harmed.promised_end),
            // A truncation can lower the start.
            None => promise.start = node.replica.log.durable_start(earliest).0.min(self.agreed_end(role)),
        }
        promise
    }

    fn act_on(&mut self, role: Role, action: impl FnOnce(&mut Replica, Millis)) {
        self.act(role, |it| {
            let now = Millis(it.now);
            action(&mut it.node(role).replica, now);
            Ok(())
        });
    }

    pub(super) fn act(&mut self, role: Role, action: impl FnOnce(&mut Self) -> Outcome) {
        self.act_under(role, self.promise(role), action);
    }

    /// Runs an action that changes only this replica's disk, with the mishap that awaits it.
    fn act_under(&mut self, role: Role, mut promise: Promise, action: impl FnOnce(&mut Self) -> Outcome) {
        let node = self.node(role);
        let divergence = node.divergence.clone();
        let watch = Watch::begin(&node.replica.fs, node.next_mishap, node.replica.starts);
        node.has_failed |= matches!(node.next_mishap, Some(Mishap::FullDisk { .. }));
        let outcome = action(self);
        let is_harmed = self.nodes.iter().any(|node| node.harmed.is_some());
        let node = self.node(role);
        let images = watch.end(&mut node.next_mishap);
        if let Err(error) = outcome {
            assert!(node.has_failed || is_harmed, "{role:?}: {error}");
            node.free_disk();
            if let Some(error) = error.downcast_ref() {
                node.replica.log.check_disk(error);
            }
            restore_beginnings(&self.replica(role).logs, &self.bucket, Millis(self.now));
        }
        let node = self.node(role);
        // The action may have discarded the log, which only a replica that is out of sync does.
        if promise.redundancy != Redundancy::InSync {
            promise.end = 0;
            promise.start = 0;
        }
        // A stop may undo a truncation.
        let divergence = node.divergence.clone().or(divergence);
        let offline = || node.replica.is_offline().then(|| node.replica.fs.crash_of_process());
        let stopped = images.stopped.or_else(offline);
        for image in images.probed {
            self.probe(role, image, promise, divergence.as_ref().map(|it| it.at));
        }
        if let Some(image) = stopped {
            self.node(role).divergence = divergence;
            self.start(role, &image, promise);
        } else {
            self.view(role).check();
        }
    }

    /// Checks what would become of the replica if it started from `image`.
    fn probe(&self, role: Role, image: SimFs, promise: Promise, diverges_at: Option<i64>) {
        let starts = self.replica(role).starts + 1;
        match Replica::start(image, starts, promise, &self.config, &self.bucket, Millis(self.now)) {
            Ok(replica) => {
                replica.check_promise(promise);
                let diverges_at = diverges_at.into_iter().chain(self.old_batch_of(&replica, promise)).min();
                let view = self.view(role);
                let is_harmed = view.is_harmed || replica.is_torn_by_undelete(promise);
                View { log: &replica.log, diverges_at, is_harmed, ..view }.check();
            }
            Err(error) => assert!(self.nodes[role as usize].harmed.is_some(), "{role:?}: {error}"),
        }
    }

    /// Starts the replica from `image`. The mishap that awaits it can strike its recovery.
    pub(super) fn start(&mut self, role: Role, image: &SimFs, promise: Promise) {
        let node = &mut self.nodes[role as usize];
        node.has_failed = false;
        node.replica.starts += 1;
        let mut mishap = node.next_mishap.take_if(|it| !matches!(it, Mishap::FullDisk { .. }));
        let watch = Watch::begin(image, mishap, node.replica.starts);
        let started = Replica::start(
            image.clone(),
            node.replica.starts,
            promise,
            &self.config,
            &self.bucket,
            Millis(self.now),
        );
        let images = watch.end(&mut mishap);
        node.next_mishap = node.next_mishap.or(mishap);
        let diverges_at = node.diverges_at();
        for image in images.probed {
            self.probe(role, image, promise, diverges_at);
        }
        if let Some(image) = images.stopped {
            return self.start(role, &image, promise);
        }
        match started {
            Ok(replica) => {
                replica.check_promise(promise);
                if let Some(at) = self.old_batch_of(&replica, promise).filter(|_| role == Role::Follower) {
                    let node = self.node(role);
                    if node.diverges_at().is_none_or(|known| at < known) {
                        node.divergence = Some(Divergence { at, history: None });
                    }
                }
                if replica.is_torn_by_undelete(promise) {
                    self.node(role).harmed.get_or_insert_default();
                }
                self.node(role).replica = replica;
                self.rejoin(role);
            }
            Err(error) => self.handle_refusal(role, image, promise, &error),
        }
    }

    /// Returns the first offset after the promised ones that has another leader epoch than in the list. A crash can undo a truncation
    /// that no durable record follows, and the follower's next fetch repeats it.
    fn old_batch_of(&self, replica: &Replica, promise: Promise) -> Option<i64> {
        let log = replica.lock();
        let is_old = |offset: &i64| {
            let epoch = (*offset < self.list.end()).then(|| self.list.holding(*offset).leader_epoch);
            log.epoch_for_offset(Offset(*offset)).is_some_and(|own| Some(own.0) != epoch)
        };
        let end = log.log_end_offset().0.min(self.list.end() + 1);
        (promise.end.max(log.log_start_offset().0)..end).find(is_old)
    }

    /// Continues with a log that was just opened.
    fn rejoin(&mut self, role: Role) {
        let node = &mut self.nodes[role as usize];
        let end = node.replica.lock().log_end_offset().0;
        let has_lost_state = node.harmed.is_some() && node.replica.is_restored;
        match role {
            // Damage after the last checkpoint looks like a torn write.
            Role::Leader if has_lost_state || node.harmed.is_some() && end < self.committed => {
                self.elect_follower();
                return self.rejoin(Role::Follower);
            }
            // A copy may have regained batches that a recovery had cut off.
            Role::Follower if has_lost_state => {
                let at = node.diverges_at().unwrap_or(self.committed).min(end);
                node.divergence = Some(Divergence { at, history: None });
            }
            Role::Leader => self.begin_epoch(),
            Role::Follower => node.diverge(end, &self.list),
        }
        self.view(role).check();
    }

    /// Deletes the topic and undeletes it. With a `stop`, that happens before the log is opened again.
    fn delete_and_undelete(&mut self, role: Role, stop: Option<Stop>) {
        if self.nodes[role as usize].harmed.is_some() {
            return;
        }
        let promise = Promise { may_be_deleted: true, ..self.promise(role) };
        let starts = self.replica(role).starts;
        self.replica(role).forget_deleted();
        if let Some(stop) = stop {
            let image = self.node(role).replica.stop(stop);
            Replica::delete_unopened(&image, starts);
            return self.start(role, &image.crash_of_process(), promise);
        }
        self.node(role).free_disk();
        self.act_under(role, promise, |it| {
            it.nodes[role as usize].replica.delete_and_undelete(&it.config, Millis(it.now))
        });
        if self.replica(role).starts == starts {
            self.replica(role).check_promise(promise);
            self.rejoin(role);
        }
    }

    /// The follower's replica moves to another broker, and returns.
    fn reassign(&mut self) {
        if self.nodes.iter().any(|node| node.harmed.is_some()) {
            return;
        }
        let node = &mut self.nodes[Role::Follower as usize];
        node.free_disk();
        node.divergence = Some(Divergence { at: 0, history: None });
        self.act_under(Role::Follower, Promise::NONE, |it| {
            it.nodes[Role::Follower as usize].replica.recreate(&it.config, Millis(it.now))
        });
    }

    /// Gives the replica an empty disk, after the other has taken over.
    pub(super) fn replace_disk(&mut self, role: Role) {
        if role == Role::Leader {
            self.elect_follower();
        }
        let starts = self.replica(Role::Follower).starts;
        self.nodes[Role::Follower as usize] = Node::new(&self.config, self.now);
        self.node(Role::Follower).replica.starts = starts + 1;
    }

    fn fail_over(&mut self) {
        if self.is_electable(Role::Follower) {
            self.elect_follower();
        }
    }

    /// Elects a follower that lacks committed records. Compacted and uploaded records cannot be taken back.
    fn elect_uncleanly(&mut self) {
        let follower = &self.nodes[Role::Follower as usize];
        // Such a log refuses appends, and its next start may put its end back.
        let has_failed_halfway =
            follower.has_failed && self.agreed_end(Role::Follower) < self.rules.deleted_below;
        if follower.divergence.is_some()
            || has_failed_halfway
            || self.rules.has_compacted()
            || self.config.tiered.is_some()
            || self.nodes.iter().any(|node| node.harmed.is_some())
        {
            return;
        }
        self.step(Step::Flush(Role::Follower));
        let end = self.durable_end(Role::Follower);
        let is_between_batches = end == self.list.end() || self.list.holding(end).base == end;
        if self.nodes[Role::Follower as usize].divergence.is_some() || !is_between_batches {
            return;
        }
        self.committed = self.committed.min(end);
        self.rules.note_unclean_election(end);
        self.elect_follower();
        // It has deleted records that count as uncommitted again.
        self.node(Role::Follower).divergence.iter_mut().for_each(|it| it.history = None);
    }

    pub(super) fn elect_follower(&mut self) {
        self.nodes.swap(0, 1);
        // The journal of an earlier process could undo a truncation, and extend the list with old batches.
        self.nodes[0].replica.recover_other_log(Millis(self.now));
        if let Some(Divergence { at, history }) = self.nodes[0].divergence.take() {
            // Otherwise a power cut could undo an interrupted truncation, and extend the list with old batches.
            let leader = &self.nodes[0].replica;
            drop(leader.fs.sync_dir(&leader.log.dir().path().join(partition().to_string())));
            self.diverge_from(at);
            match history {
                Some(history) => self.list.switch_to(history, at),
                // It must take over from a damaged leader.
                None => _ = self.nodes[0].replica.log.truncate_to(Offset(at)).unwrap(),
            }
        }
        self.begin_epoch();
        self.view(Role::Leader).check();
    }

    /// The leader's log becomes the truth.
    fn begin_epoch(&mut self) {
        self.leader_epoch += 1;
        let leader = self.replica(Role::Leader);
        let end = leader.lock().log_end_offset().0;
        leader.lock().assign_epoch_start(LeaderEpoch(self.leader_epoch));
        leader.log.set_high_watermark(Offset(self.committed));
        self.diverge_from(end);
        self.list.truncate(end);
    }

    /// Prepares the follower and the backups for a change of the list from `offset` on.
    fn diverge_from(&mut self, offset: i64) {
        self.nodes[Role::Follower as usize].diverge(offset, &self.list);
        for backup in self.nodes.iter_mut().filter_map(|node| node.backup.as_mut()) {
            backup.diverges_at = backup.diverges_at.min(offset);
        }
    }

    /// A damaged leader needs a follower that has every committed record.
    fn commit(&mut self, alone: bool) {
        if alone {
            self.step(Step::Flush(Role::Leader));
        }
        let is_alone = alone && self.nodes[Role::Leader as usize].harmed.is_none();
        let of_follower = if is_alone { i64::MAX } else { self.durable_end(Role::Follower) };
        self.committed = self.committed.max(self.durable_end(Role::Leader).min(of_follower));
        self.replica(Role::Leader).log.set_high_watermark(Offset(self.committed));
        self.view(Role::Leader).check();
    }

    fn settle(&mut self) {
        self.repair();
        self.step(Step::Flush(Role::Leader));
        let mut fetches = 0..200;
        while self.nodes[1].divergence.is_some() || self.agreed_end(Role::Follower) < self.list.end() {
            fetches.next().expect("the follower makes no progress");
            self.step(Step::Fetch(100_000));
            self.repair();
        }
        self.step(Step::Flush(Role::Follower));
        self.commit(false);
        self.step(Step::Fetch(1));
    }

    pub(super) fn set(&mut self, setting: Setting) {
        if let Setting::Payload(payload) = setting {
            self.payload = payload;
        }
        self.config = changed(&self.config, setting);
        self.nodes.iter().for_each(|node| node.replica.lock().update_config(self.config.clone()));
    }
}

pub(super) fn changed(config: &LogConfig, setting: Setting) -> LogConfig {
    let mut config = config.clone();
    match setting {
        Setting::Payload(_) => {}
        Setting::SegmentBytes(bytes) => config.segment_bytes = bytes,
        Setting::SegmentMs(ms) => config.segment_ms = ms,
        Setting::IndexIntervalBytes(bytes) => config.index_interval_bytes = bytes,
        Setting::IndexBytes(bytes) => config.segment_index_bytes = bytes,
        _ if config.tiered.is_some() => {}
        Setting::Policy(policy) => config.cleanup_policy = cleanup_policy(policy),
        Setting::RetentionMs(ms) => config.retention_ms = ms,
        Setting::RetentionBytes(bytes) => config.retention_bytes = bytes,
        Setting::MinLagMs(ms) => config.min_compaction_lag_ms = ms,
        Setting::MaxLagMs(ms) => config.max_compaction_lag_ms = ms,
        Setting::DeleteRetentionMs(ms) => config.delete_retention_ms = ms,
    }
    config
}

fn cleanup_policy(policy: Policy) -> CleanupPolicy {
    let compact = matches!(policy, Policy::Compact | Policy::CompactAndDelete);
    let delete = !matches!(policy, Policy::Compact | Policy::Keep);
    CleanupPolicy { compact, delete }
}
