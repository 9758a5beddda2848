//! Share groups (KIP-932) on the partitions that this broker leads: member sessions and in-flight records.
//!
//! A share partition is opened when a member first fetches it. It is closed when its group's last session
//! ends, when leadership moves, or when the share coordinator reports that the group's state has been
//! replaced. Requests without a session keep the group open with a lease. Lock order: a session, the groups, a share partition, its account or the saved retry delays.

mod accounts;
mod group;
mod group_partition;
mod leases;
mod queue;
mod retry_delays;
mod sessions;
mod settings;
mod timer;

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use config::{Config, keys};
use metadata::{ConfigResourceKind, MetadataDelta};
use model::{BrokerId, ErrorCode, LeaderEpoch, Uuid};
use node::live_configs::LiveConfigs;
use node::reader::PartitionReader;
use parking_lot::Mutex;
use replication::{Partition, ReplicaManager};
use tokio::runtime::Handle;
use tokio::time::Instant;

use crate::dead_letters::DeadLetters;
use crate::failure_reports::Survey;
use crate::share_states::ShareStates;
pub(crate) use accounts::{Accounts, Problem, Statement};
pub(crate) use group::{AcknowledgementCounters, ShareGroup};
use group_partition::SharedServices;
pub(crate) use group_partition::{
    Acknowledged, AcquireRequest, Acquired, FailedJobsChange, GroupPartition, ObservedState, Records,
    retriable, to_member_error,
};
pub(crate) use leases::Lease;
use retry_delays::RetryDelays;
use sessions::{GroupSessions, MemberSession};
pub(crate) use sessions::{PartitionKey, ShareSession, Stage};
pub(crate) use settings::ShareSettings;
use timer::TimerQueue;

#[derive(Debug)]
pub(crate) struct SharePartitions {
    live: Arc<LiveConfigs>,
    replicas: Arc<ReplicaManager>,
    /// `group.share.max.share.sessions`
    sessions_max: usize,
    timer: Arc<TimerQueue<TimerTarget>>,
    pub retry_delays: Arc<RetryDelays>,
    pub accounts: Accounts,
    pub survey: Arc<Survey>,
    groups: Mutex<Groups>,
    pub acknowledgements: AcknowledgementCounters,
}

/// The target of a timer.
#[derive(Debug)]
enum TimerTarget {
    Partition(Weak<GroupPartition>),
    /// A group whose last session ended while writes were still pending.
    Group(Arc<str>),
    /// A group whose lease may have ended.
    Lease(Arc<str>),
}

/// Interval between attempts to close a group that has no sessions.
const CLOSE_INTERVAL: Duration = Duration::from_millis(20);

#[derive(Debug, Default)]
struct Groups {
    by_id: HashMap<Arc<str>, GroupEntry>,
    /// The members that have a session on each connection.
    by_connection: HashMap<u64, Vec<MemberKey>>,
    session_count: usize,
}

/// Group id and member id.
type MemberKey = (Arc<str>, Arc<str>);

#[derive(Debug)]
struct GroupEntry {
    group: Arc<ShareGroup>,
    sessions: GroupSessions,
    partitions: HashMap<PartitionKey, Arc<GroupPartition>>,
    /// The time until which the group stays open without sessions. A timer clears it.
    leased_until: Option<Instant>,
    /// The time until which workers that are not members count as present.
    attended_until: Option<Instant>,
}

/// The group, member and session that a request belongs to.
#[derive(Clone, Debug)]
pub(crate) struct Membership {
    pub group: Arc<ShareGroup>,
    pub member_id: Arc<str>,
    pub session: Arc<Mutex<ShareSession>>,
}

impl SharePartitions {
    #[must_use]
    pub(crate) fn new(
        config: &Config,
        live: &Arc<LiveConfigs>,
        replicas: &Arc<ReplicaManager>,
        survey: Survey,
    ) -> Self {
        let sessions_max = config.get_size(keys::GROUP_SHARE_MAX_SHARE_SESSIONS);
        Self {
            live: Arc::clone(live),
            replicas: Arc::clone(replicas),
            sessions_max,
            timer: Arc::default(),
            retry_delays: Arc::default(),
            accounts: Accounts::default(),
            survey: Arc::new(survey),
            groups: Mutex::default(),
            acknowledgements: AcknowledgementCounters::default(),
        }
    }

    /// Opens a session for a member on a connection. `worker` names its client in findings.
    ///
    /// # Errors
    /// `SHARE_SESSION_LIMIT_REACHED`
    pub(crate) fn open_session(
        &self,
        (group_id, member_id): (&str, &str),
        connection: u64,
        worker: &str,
    ) -> Result<Membership, ErrorCode> {
        let mut groups = self.groups.lock();
        let groups = &mut *groups;
        if !groups.by_id.contains_key(group_id) {
            if groups.session_count >= self.sessions_max {
                return Err(ErrorCode::ShareSessionLimitReached);
            }
            groups.insert(&self.live, group_id);
        }
        let Some(known) = groups.by_id.get_mut(group_id) else {
            return Err(ErrorCode::UnknownServerError);
        };
        let count = &mut groups.session_count;
        let (opened, old_connection) = known.sessions.open(member_id, connection, |replaces| {
            *count -= usize::from(replaces);
            let has_room = *count < self.sessions_max;
            *count += usize::from(has_room);
            has_room
        })?;
        known.group.workers.lock().insert(Arc::clone(&opened.0), worker.into());
        let key = (Arc::clone(&known.group.id), Arc::clone(&opened.0));
        let membership = known.membership(opened);
        if old_connection != Some(connection) {
            if let Some(old_connection) = old_connection {
                groups.forget_session(old_connection, (group_id, member_id));
            }
            groups.by_connection.entry(connection).or_default().push(key);
        }
        Ok(membership)
    }

    /// Looks up the session for a subsequent request, or for the final one (epoch -1).
    ///
    /// # Errors
    /// `SHARE_SESSION_NOT_FOUND`, `INVALID_SHARE_SESSION_EPOCH`
    pub(crate) fn continue_session(
        &self,
        (group_id, member_id): (&str, &str),
        epoch: i32,
    ) -> Result<Membership, ErrorCode> {
        let mut groups = self.groups.lock();
        let known = groups.by_id.get_mut(group_id).ok_or(ErrorCode::ShareSessionNotFound)?;
        let session = known.sessions.continue_session(member_id, epoch)?;
        Ok(known.membership(session))
    }

    /// Ends a member's session and releases its acquired records.
    pub(crate) fn end_session(&self, group_id: &str, member_id: &str) {
        let ended = self.groups.lock().end(group_id, member_id, None);
        self.release(group_id, member_id, ended);
    }

    /// Ends the sessions that were opened on a connection that has closed.
    pub(crate) fn disconnected(&self, connection: u64) {
        let Some(members) = self.groups.lock().by_connection.remove(&connection) else { return };
        for (group_id, member_id) in members {
            let ended = self.groups.lock().end(&group_id, &member_id, Some(connection));
            self.release(&group_id, &member_id, ended);
        }
    }

    fn release(&self, group_id: &str, member_id: &str, ended: Option<Arc<Mutex<ShareSession>>>) {
        let Some(ended) = ended else { return };
        let mut ended = ended.lock();
        ended.has_ended = true;
        ended.open_partitions().for_each(|partition| partition.release(Instant::now(), member_id));
        drop(ended);
        self.close_if_empty(group_id);
    }

    fn close_if_empty(&self, group_id: &str) {
        let left = self.groups.lock().close_if_empty(group_id);
        if let Some(group_id) = left {
            self.timer.set(Instant::now() + CLOSE_INTERVAL, TimerTarget::Group(group_id));
        }
    }

    /// Returns the group's share partition, opening it if necessary.
    ///
    /// # Errors
    /// The topic or partition does not exist, or another broker leads it.
    pub(crate) fn partition(
        &self,
        group: &Arc<ShareGroup>,
        (topic_id, index): PartitionKey,
        states: &Arc<ShareStates>,
        dead_letters: &Arc<DeadLetters>,
        reader: &Arc<PartitionReader>,
    ) -> Result<Arc<GroupPartition>, ErrorCode> {
        if let Some(found) = self.open_partition(&group.id, (topic_id, index)) {
            return Ok(found);
        }
        let (partition, leader_epoch) = self.led((topic_id, index))?;
        let host = SharedServices {
            states: Arc::clone(states),
            dead_letters: Arc::clone(dead_letters),
            reader: Arc::clone(reader),
            timer: Arc::clone(&self.timer),
            retry_delays: Arc::clone(&self.retry_delays),
            survey: Arc::clone(&self.survey),
            runtime: Handle::current(),
        };
        let new = GroupPartition::new(Arc::clone(group), partition, leader_epoch, host, &self.accounts);
        let mut groups = self.groups.lock();
        let known = groups.by_id.get_mut(&group.id).filter(|known| Arc::ptr_eq(&known.group, group));
        // The last session may have ended meanwhile and closed the group; the next member creates a new one.
        let known = known.ok_or(ErrorCode::NotLeaderOrFollower)?;
        if let Some(other) = known.open_partition((topic_id, index)) {
            return Ok(other);
        }
        let closed = known.partitions.insert((topic_id, index), Arc::clone(&new));
        drop(groups);
        drop(closed);
        new.spawn("share-partition-load", Arc::clone(&new).load());
        Ok(new)
    }

    /// Returns a partition with its leader epoch.
    ///
    /// # Errors
    /// The topic or partition does not exist, or another broker leads it.
    pub(crate) fn led(
        &self,
        (topic_id, index): PartitionKey,
    ) -> Result<(Arc<Partition>, LeaderEpoch), ErrorCode> {
        let topic = self.replicas.topic_by_id(topic_id).ok_or(ErrorCode::UnknownTopicId)?;
        let partition = topic.partition(index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let (leader, leader_epoch) = partition.leader();
        if leader != Some(self.node_id()) {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        Ok((partition, leader_epoch))
    }

    /// Returns the group's share partition if it is already open.
    #[must_use]
    pub(crate) fn open_partition(&self, group_id: &str, key: PartitionKey) -> Option<Arc<GroupPartition>> {
        self.groups.lock().by_id.get(group_id)?.open_partition(key)
    }

    /// Applies a metadata change. The replica manager has already applied it.
    pub(crate) fn apply(&self, delta: &MetadataDelta) {
        self.apply_to_groups(delta);
        self.accounts.apply(delta);
        // Last, because closing a share partition saves its delays.
        self.retry_delays.apply(delta, self.node_id());
    }

    fn apply_to_groups(&self, delta: &MetadataDelta) {
        let mut groups = self.groups.lock();
        if groups.by_id.is_empty() {
            return;
        }
        let mut closed = Vec::new();
        for topic in &delta.topics_deleted {
            closed.extend(groups.take(topic.id, |_, _| Some(ErrorCode::UnknownTopicOrPartition)));
        }
        let node_id = self.node_id();
        for changed in &delta.topics_changed {
            closed.extend(groups.take(changed.topic.id, |index, partition| {
                let now = changed.topic.partition(index);
                // If the epoch has advanced by at most one, no other broker can have led in between.
                let goes_on = now.is_some_and(|now| {
                    now.leader == Some(node_id) && now.leader_epoch.0 <= partition.leader_epoch().0 + 1
                });
                (!goes_on).then_some(ErrorCode::NotLeaderOrFollower)
            }));
        }
        let is_setting = |kind| matches!(kind, ConfigResourceKind::Group | ConfigResourceKind::Broker);
        if delta.features_changed || delta.configs_changed.iter().any(|resource| is_setting(resource.kind)) {
            for (id, known) in &groups.by_id {
                known.group.set(ShareSettings::of(&self.live, id));
                known.partitions.values().for_each(|partition| partition.configure());
            }
        }
        drop(groups);
        closed.into_iter().for_each(|(partition, member_error)| partition.close(Some(member_error)));
    }

    /// Runs the timers, which release records whose locks have expired. Never returns.
    pub(crate) async fn run_timers(self: Arc<Self>) {
        loop {
            match self.timer.next().await {
                TimerTarget::Partition(partition) => {
                    partition.upgrade().into_iter().for_each(|it| it.expire(Instant::now()));
                }
                TimerTarget::Group(group_id) => self.close_if_empty(&group_id),
                TimerTarget::Lease(group_id) => self.check_lease(group_id),
            }
        }
    }

    /// Notes which windows are full, logs the discarded records, and forgets unused accounts.
    pub(crate) fn audit(&self, now: Instant) {
        self.groups()
            .iter()
            .flat_map(|(_, partitions)| partitions)
            .for_each(|partition| partition.audit(now));
        self.accounts.audit(now);
    }

    /// Returns the groups with their open partitions.
    #[must_use]
    pub(crate) fn groups(&self) -> Vec<(Arc<ShareGroup>, Vec<Arc<GroupPartition>>)> {
        let groups = self.groups.lock();
        let known = groups.by_id.values();
        known.map(|known| (Arc::clone(&known.group), known.partitions.values().cloned().collect())).collect()
    }

    /// Returns the number of sessions and the total number of partitions in them.
    #[must_use]
    pub(crate) fn session_counts(&self) -> (usize, usize) {
        let sessions: Vec<_> =
            self.groups.lock().by_id.values().flat_map(|known| known.sessions.iter().cloned()).collect();
        (sessions.len(), sessions.iter().map(|session| session.lock().len()).sum())
    }

    fn node_id(&self) -> BrokerId {
        self.replicas.host().node_id
    }
}

impl Groups {
    fn insert(&mut self, live: &LiveConfigs, group_id: &str) {
        let id: Arc<str> = Arc::from(group_id);
        let entry = GroupEntry {
            group: Arc::new(ShareGroup::new(Arc::clone(&id), ShareSettings::of(live, group_id))),
            sessions: GroupSessions::default(),
            partitions: HashMap::new(),
            leased_until: None,
            attended_until: None,
        };
        self.by_id.insert(id, entry);
    }

    fn end(
        &mut self,
        group_id: &str,
        member_id: &str,
        connection: Option<u64>,
    ) -> Option<Arc<Mutex<ShareSession>>> {
        let known = self.by_id.get_mut(group_id)?;
        let (ended, connection) = known.sessions.end(member_id, connection)?;
        known.group.workers.lock().remove(member_id);
        self.session_count -= 1;
        self.forget_session(connection, (group_id, member_id));
        Some(ended)
    }

    fn forget_session(&mut self, connection: u64, (group_id, member_id): (&str, &str)) {
        if let Some(members) = self.by_connection.get_mut(&connection) {
            members.retain(|(group, member)| (&**group, &**member) != (group_id, member_id));
            if members.is_empty() {
                self.by_connection.remove(&connection);
            }
        }
    }

    /// Removes a group that has neither sessions nor a lease. If writes are still pending, keeps it and returns its id.
    fn close_if_empty(&mut self, group_id: &str) -> Option<Arc<str>> {
        let known = self
            .by_id
            .get_mut(group_id)
            .filter(|known| known.sessions.is_empty() && known.leased_until.is_none())?;
        known.partitions.retain(|_, partition| !partition.close_if_idle());
        if !known.partitions.is_empty() {
            return Some(Arc::clone(&known.group.id));
        }
        self.by_id.remove(group_id);
        None
    }

    /// Removes the share partitions of a topic for which `member_error` returns an error for members. Close them only
    /// after unlocking the groups, because closing may wait for the log.
    fn take(
        &mut self,
        topic_id: Uuid,
        member_error: impl Fn(i32, &GroupPartition) -> Option<ErrorCode>,
    ) -> Vec<(Arc<GroupPartition>, ErrorCode)> {
        let mut taken = Vec::new();
        for known in self.by_id.values_mut() {
            known.partitions.retain(|(of, index), partition| {
                let member_error = if *of == topic_id { member_error(*index, partition) } else { None };
                taken.extend(member_error.map(|member_error| (Arc::clone(partition), member_error)));
                member_error.is_none()
            });
        }
        taken
    }
}

impl GroupEntry {
    fn membership(&self, (member_id, session): MemberSession) -> Membership {
        Membership { group: Arc::clone(&self.group), member_id, session }
    }

    fn open_partition(&self, key: PartitionKey) -> Option<Arc<GroupPartition>> {
        self.partitions.get(&key).filter(|partition| !partition.is_closed()).cloned()
    }
}
