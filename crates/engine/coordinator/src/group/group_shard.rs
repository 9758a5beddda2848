//! Holds the groups of one partition of `__consumer_offsets` and routes requests to them.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt;
use std::sync::Arc;

use model::{Offset, ProducerId};
use protocol::records::group::offset_commit::{OffsetCommitKey, OffsetCommitValue};
use timebase::{ClockSteps, Monotonic, Now};

use super::classic::ClassicGroup;
use super::cluster::Cluster;
use super::consumer::{self, ConsumerGroup};
use super::event_log::{Eviction, GroupLog, ReplayLog};
use super::kind::{Group, Kind};
use super::migration;
use super::modern::{Context, GroupChange, ModernGroup};
use super::offsets::{CommittedOffset, Offsets};
use super::rebalances::{GroupEventKind, Rebalances};
use super::records::{self, GroupRecord};
use super::request::{GroupRequest, GroupResponse, LogStarts};
use super::share::ShareGroup;
use super::step::Step;
use super::streams::StreamsGroup;
use super::tag::{GroupTag, OnFailure};
use super::timers::{Entry, Timer, Timers};
use super::{GroupConfig, GroupEffect};
use crate::shard::{Replay, ReplayContent, Shard, Ticket};

/// A source of random bits for member ids.
pub(super) type RandomSource = Box<dyn FnMut() -> u128 + Send>;

/// The groups and offsets of one partition of `__consumer_offsets`.
pub struct GroupShard {
    pub(super) config: GroupConfig,
    pub(super) cluster: Cluster,
    /// Increases when topics are created, deleted or changed. A group rechecks its topics if it last saw a
    /// different version.
    pub(super) topics_version: u64,
    /// The id and log offset of the last consumer group tombstone that was replayed. If a classic group
    /// record with that id follows directly, the group was downgraded.
    ended_consumer_group: Option<(Arc<str>, Offset)>,
    pub(super) rng: RandomSource,
    pub(super) groups: HashMap<Arc<str>, Group>,
    pub(super) offsets: Offsets,
    pub(super) timers: Timers,
    pub(super) rebalances: Arc<Rebalances>,
    pub(super) replay_log: ReplayLog,
    /// Time of the next scan for expired offsets. `None` until the shard is loaded.
    pub(super) offsets_expire_at: Option<Monotonic>,
    pub(super) clock_steps: Arc<ClockSteps>,
}

/// The members to remove, by group.
type Expired = BTreeMap<Arc<str>, BTreeSet<Arc<str>>>;

impl GroupShard {
    /// `rng` supplies random bits.
    pub fn new(config: GroupConfig, rng: impl FnMut() -> u128 + Send + 'static) -> Self {
        Self {
            config,
            cluster: Cluster::default(),
            topics_version: 1,
            ended_consumer_group: None,
            rng: Box::new(rng),
            groups: HashMap::new(),
            offsets: Offsets::default(),
            timers: Timers::default(),
            rebalances: Arc::default(),
            replay_log: ReplayLog::default(),
            offsets_expire_at: None,
            clock_steps: Arc::default(),
        }
    }

    /// Sets the shard's view of the cluster.
    #[must_use]
    pub fn within(self, cluster: Cluster) -> Self {
        Self { cluster, ..self }
    }

    /// Sets the counters in which the shard records rebalances.
    #[must_use]
    pub fn counting(self, rebalances: Arc<Rebalances>) -> Self {
        Self { rebalances, ..self }
    }

    /// Uses the clock steps that the whole process has observed, including those before this shard was loaded.
    #[must_use]
    pub fn with_clock_steps(self, clock_steps: Arc<ClockSteps>) -> Self {
        Self { clock_steps, ..self }
    }

    /// Calls `act` with the classic group, if it exists.
    pub(super) fn with_group<T>(
        &mut self,
        now: Now,
        group_id: &str,
        effects: &mut Vec<GroupEffect>,
        act: impl FnOnce(&mut ClassicGroup, &mut Step<'_>) -> T,
    ) -> Option<T> {
        let Some(Group::Classic(group)) = self.groups.get_mut(group_id) else { return None };
        let mut step = Step {
            now,
            config: &self.config,
            rebalances: &self.rebalances,
            timers: &mut self.timers,
            effects,
        };
        Some(act(group, &mut step))
    }

    pub(super) fn classic(&self, group_id: &str) -> Option<&ClassicGroup> {
        if let Group::Classic(group) = self.groups.get(group_id)? { Some(group) } else { None }
    }

    pub(super) fn consumer(&self, group_id: &str) -> Option<&ConsumerGroup> {
        if let Group::Consumer(group) = self.groups.get(group_id)? { Some(group) } else { None }
    }

    pub(super) fn modern(&self, group_id: &str) -> Option<&dyn ModernGroup> {
        self.groups.get(group_id)?.modern()
    }

    pub(super) fn classic_groups(&self) -> impl Iterator<Item = &ClassicGroup> {
        self.groups.values().filter_map(
            |group| {
                if let Group::Classic(group) = group { Some(&**group) } else { None }
            },
        )
    }

    pub(super) fn modern_groups(&self) -> impl Iterator<Item = (&Arc<str>, &dyn ModernGroup)> {
        self.groups.iter().filter_map(|(group_id, group)| Some((group_id, group.modern()?)))
    }

    /// Returns the context for a request to a consumer, share or streams group.
    pub(super) fn context(&self, now: Now, group_id: &str) -> Context<'_> {
        let topics_version = self.modern(group_id).map(ModernGroup::topics_version);
        let has_new_topics = topics_version != Some(self.topics_version);
        Context { now, config: &self.config, cluster: &self.cluster, has_new_topics }
    }

    /// Drops a classic group that was never persisted once it has no members or offsets.
    pub(super) fn maybe_forget(&mut self, group_id: &str) {
        if self.classic(group_id).is_some_and(ClassicGroup::is_vacant) && !self.offsets.has_any(group_id) {
            self.groups.remove(group_id);
        }
    }

    /// Asserts the invariants that hold between calls.
    ///
    /// # Panics
    /// If an invariant is violated.
    pub fn check(&self) {
        self.offsets.check();
        for group in self.classic_groups() {
            group.check();
        }
        for (_, group) in self.modern_groups() {
            group.check();
        }
        for (group_id, _) in self.offsets.groups() {
            assert!(self.groups.contains_key(group_id), "offsets of unknown group {group_id}");
        }
    }

    fn fire(&mut self, now: Now, entry: &Entry, expired: &mut Expired, effects: &mut Vec<GroupEffect>) {
        let group_id = Arc::clone(&entry.group_id);
        if let Some(group) = self.groups.get_mut(&group_id).and_then(Group::modern_mut) {
            if group.should_evict(entry, now, &self.cluster, &mut self.timers)
                && let Timer::Session(member_id) | Timer::Rebalance(member_id) = &entry.timer
            {
                let is_silent = matches!(entry.timer, Timer::Session(_));
                let eviction = if is_silent { Eviction::SessionTimeout } else { Eviction::RebalanceTimeout };
                self.replay_log.evicting(&group_id, member_id, eviction);
                expired.entry(group_id).or_default().insert(Arc::clone(member_id));
            }
            return;
        }
        self.with_group(now, &group_id, effects, |group, step| group.on_timer(step, entry));
        self.maybe_forget(&group_id);
    }

    fn sweep_timers(&mut self) {
        let groups = &self.groups;
        self.timers.maybe_sweep(|entry| match groups.get(&entry.group_id) {
            Some(Group::Classic(group)) => group.is_armed(entry),
            Some(group) => group.modern().is_some_and(|group| group.deadlines().is_armed(entry)),
            None => false,
        });
    }

    fn replay_offset(
        &mut self,
        now: Now,
        key: &OffsetCommitKey,
        value: Option<&OffsetCommitValue>,
        record_offset: Offset,
        producer_id: Option<ProducerId>,
    ) {
        let Some(value) = value else { return self.offsets.remove(&key.group, &key.topic, key.partition) };
        let group_id = self.group_key(now, &key.group);
        let offset: CommittedOffset = records::committed_offset(value, record_offset);
        match producer_id {
            None => self.offsets.put(&group_id, &key.topic, key.partition, offset),
            Some(producer_id) => {
                self.offsets.put_pending(producer_id, &group_id, (&key.topic, key.partition), offset);
            }
        }
    }

    /// Returns the shared group id. If the group does not exist, creates an offsets-only group.
    pub(super) fn group_key(&mut self, now: Now, group_id: &str) -> Arc<str> {
        if let Some((group_id, _)) = self.groups.get_key_value(group_id) {
            return Arc::clone(group_id);
        }
        let group_id: Arc<str> = Arc::from(group_id);
        let group = ClassicGroup::new(Arc::clone(&group_id), now);
        self.groups.insert(Arc::clone(&group_id), Group::Classic(Box::new(group)));
        group_id
    }

    fn replay_group(&mut self, now: Now, offset: Offset, record: GroupRecord) {
        match record {
            GroupRecord::Offset { .. } => {}
            GroupRecord::Group { group_id, value: Some(value) } => {
                if self.modern(&group_id).is_some() {
                    self.groups.remove(&*group_id);
                }
                self.group_key(now, &group_id);
                if let Some(Group::Classic(group)) = self.groups.get_mut(&*group_id) {
                    // A record is also written, in the same generation, when a static member gets a new id.
                    let is_rebalanced = group.recorded_generation_id != Some(value.generation);
                    group.replay(&value);
                    if is_rebalanced && self.offsets_expire_at.is_some() {
                        let members = group.members.len();
                        self.rebalances.note(
                            &group.group_id,
                            now.wall,
                            GroupEventKind::RebalanceEnded { members },
                        );
                        if members > 0 {
                            self.rebalances.count_classic();
                        }
                    }
                    let ended = self.ended_consumer_group.take();
                    group.is_downgraded =
                        ended.is_some_and(|(id, at)| id == group.group_id && at.0 + 1 == offset.0);
                    if group.is_downgraded && self.offsets_expire_at.is_some() {
                        let mut effects = Vec::new();
                        let (config, timers) = (&self.config, &mut self.timers);
                        group.begin_after_downgrade(&mut Step {
                            now,
                            config,
                            rebalances: &self.rebalances,
                            timers,
                            effects: &mut effects,
                        });
                        assert!(effects.is_empty(), "a new group has no pending requests");
                    }
                }
            }
            GroupRecord::Group { group_id, value: None } => {
                if let Some(Group::Classic(group)) = self.groups.get(&*group_id) {
                    self.replay_log.converting(group.members.keys());
                    self.remove_group(now, &group_id);
                }
            }
            GroupRecord::Consumer { group_id, change } => {
                self.replay_modern::<ConsumerGroup>(now, &group_id, &change);
                if matches!(change, consumer::Change::Epoch(Some(_)))
                    && self.offsets_expire_at.is_some()
                    && self.consumer(&group_id).is_some_and(|group| group.hard.needs_assignment())
                {
                    self.rebalances.count_consumer();
                }
                // After compaction, only the tombstones remain of the consumer group.
                if change == consumer::Change::Epoch(None) {
                    self.ended_consumer_group = Some((Arc::from(&*group_id), offset));
                }
            }
            GroupRecord::Share { group_id, change } => {
                self.replay_modern::<ShareGroup>(now, &group_id, &change);
            }
            GroupRecord::Streams { group_id, change } => {
                self.replay_modern::<StreamsGroup>(now, &group_id, &change);
            }
        }
    }

    /// Replays a record of a consumer, share or streams group. The first record creates the group.
    fn replay_modern<G: Kind>(&mut self, now: Now, group_id: &str, change: &G::Change) {
        if self.groups.get_mut(group_id).and_then(G::within).is_none() {
            if change.is_tombstone() {
                return;
            }
            let group_id: Arc<str> = Arc::from(group_id);
            self.groups.insert(Arc::clone(&group_id), G::new(group_id).into_group());
        }
        let group_id = &self.group_key(now, group_id);
        if let Some(group) = self.groups.get_mut(group_id)
            && let group_type = group.type_name()
            && let Some(group) = G::within(group)
        {
            // Records replayed during loading are history: they are not logged and start no timers.
            let is_loaded = self.offsets_expire_at.is_some();
            let rebalances = &self.rebalances;
            let log = |members| GroupLog { group_id, group_type, members, time: now.wall, rebalances };
            if is_loaded && let Some(transition) = group.transition(change) {
                self.replay_log.replayed(log(group.member_count()), transition);
            }
            group.apply(change);
            if is_loaded {
                self.replay_log.applied(log(group.member_count()), || group.state());
                group.arm(change, now, &self.cluster, &mut self.timers);
            }
        }
        if change.is_end() {
            self.remove_group(now, group_id);
        }
    }

    /// Removes members of a consumer, share or streams group.
    pub(super) fn remove_members(
        &mut self,
        now: Now,
        group_id: &str,
        member_ids: &[Arc<str>],
        effects: &mut Vec<GroupEffect>,
    ) {
        let context = self.context(now, group_id);
        let writes = match self.groups.get(group_id) {
            Some(Group::Consumer(group)) => migration::removals(&group.hard, &context, member_ids),
            Some(Group::Share(group)) => group.removals(&context, member_ids),
            Some(Group::Streams(group)) => group.removals(member_ids),
            Some(Group::Classic(_)) | None => return,
        };
        let mut step = Step {
            now,
            config: &self.config,
            rebalances: &self.rebalances,
            timers: &mut self.timers,
            effects,
        };
        writes.into_iter().for_each(|records| step.write(records, Vec::new(), GroupTag::default()));
    }

    /// Removes a group. If it has offsets, an offsets-only group remains, as it would after a restart.
    fn remove_group(&mut self, now: Now, group_id: &str) {
        self.groups.remove(group_id);
        self.replay_log.forget(group_id);
        if self.offsets.has_any(group_id) {
            self.group_key(now, group_id);
        }
    }
}

impl Shard for GroupShard {
    type Request = GroupRequest;
    type Response = GroupResponse;
    type Tag = GroupTag;

    fn handle(&mut self, now: Now, ticket: Ticket, request: GroupRequest) -> Vec<GroupEffect> {
        let mut effects = Vec::with_capacity(1);
        self.replay_log.reset();
        self.offsets.is_being_reset = false;
        self.route(now, ticket, request, &mut effects);
        self.sweep_timers();
        effects
    }

    fn replay(&mut self, now: Now, record: Replay<'_>) {
        let producer_id = record.producer.map(|(producer_id, _)| producer_id);
        match record.content {
            ReplayContent::Record { key, value } => match records::decode(key, value) {
                Some(GroupRecord::Offset { key, value }) => {
                    self.replay_offset(now, &key, value.as_ref(), record.offset, producer_id);
                }
                Some(group) => self.replay_group(now, record.offset, group),
                None => {}
            },
            ReplayContent::EndTransaction { is_commit } => {
                if let Some(producer_id) = producer_id {
                    self.offsets.is_being_reset = false;
                    self.offsets.end_transaction(producer_id, is_commit);
                }
            }
        }
        for (group_id, jump) in self.offsets.jumps.drain(..).filter(|_| self.offsets_expire_at.is_some()) {
            self.rebalances.note_jump(&group_id, now.wall, jump);
        }
    }

    fn loaded(&mut self, now: Now) -> Vec<GroupEffect> {
        self.clock_steps.observe(now);
        let mut effects = Vec::new();
        for group in self.groups.values_mut() {
            let (config, timers) = (&self.config, &mut self.timers);
            if let Group::Classic(group) = group {
                group.loaded(&mut Step {
                    now,
                    config,
                    rebalances: &self.rebalances,
                    timers,
                    effects: &mut effects,
                });
            } else if let Some(group) = group.modern_mut() {
                group.loaded(now, &self.cluster, timers);
            }
        }
        self.offsets_expire_at = Some(now.deadline_in(self.config.offsets_retention_check_interval_ms));
        effects
    }

    fn expire(&mut self, now: Now) -> Vec<GroupEffect> {
        let mut effects = Vec::new();
        let mut expired = Expired::new();
        self.replay_log.reset();
        while let Some(entry) = self.timers.pop_due(now.monotonic) {
            self.fire(now, &entry, &mut expired, &mut effects);
        }
        for (group_id, member_ids) in expired {
            self.remove_members(now, &group_id, &member_ids.into_iter().collect::<Vec<_>>(), &mut effects);
        }
        if self.offsets_expire_at.is_some_and(|at| at <= now.monotonic) {
            self.offsets_expire_at = Some(now.deadline_in(self.config.offsets_retention_check_interval_ms));
            self.expire_offsets(now, &LogStarts::new(), &mut effects);
        }
        self.sweep_timers();
        effects
    }

    fn next_deadline(&self) -> Option<Monotonic> {
        self.timers.next().into_iter().chain(self.offsets_expire_at).min()
    }

    fn write_failed(&mut self, now: Now, tag: GroupTag) -> Vec<GroupEffect> {
        let mut effects = Vec::new();
        match tag.on_failure() {
            None => {}
            Some(OnFailure::Rejoin { group_id, generation_id }) => {
                self.with_group(now, &group_id, &mut effects, |group, step| {
                    group.assignment_was_not_written(step, generation_id);
                });
            }
            Some(OnFailure::RestoreStaticMember { group_id, old_member_id, new_member_id, old }) => {
                self.with_group(now, &group_id, &mut effects, |group, step| {
                    group.restore_static_member(step, &old_member_id, &new_member_id, old);
                });
            }
        }
        effects
    }
}

impl fmt::Debug for GroupShard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GroupShard")
            .field("groups", &self.groups.len())
            .field("timers", &self.timers.len())
            .finish_non_exhaustive()
    }
}
