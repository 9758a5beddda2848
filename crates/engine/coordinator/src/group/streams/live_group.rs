//! A streams group on its coordinator: the persisted state plus the soft state that is lost with the
//! leadership.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::Millis;
use protocol::messages::list_groups::ListedGroup;
use timebase::Now;

use super::draft::Draft;
use super::group::HardState;
use super::member::{Member, MemberState};
use super::record::Change;
use super::soft::SoftState;
use crate::group::cluster::Cluster;
use crate::group::event_log::{Identity, Reason, Transition};
use crate::group::modern::{MemberDeadlines, ModernGroup, Replayed};
use crate::group::timers::Timers;
use crate::shard::CoordinatorRecord;

/// Maximum number of members removed per write. A write is one batch, and batch size is limited.
const REMOVED_MAX: usize = 1_000;

#[derive(Debug)]
pub(in crate::group) struct StreamsGroup {
    pub(in crate::group) hard: HardState,
    pub(in crate::group) soft: SoftState,
    deadlines: MemberDeadlines,
    /// The `GroupShard::topics_version` at which the group last checked its topics.
    pub(in crate::group) topics_version: u64,
    /// Whether the last applied change added the first member to a new or empty group.
    has_begun: bool,
}

impl StreamsGroup {
    /// Adopts the soft state that a member's request produced.
    pub(in crate::group) fn take_soft(&mut self, soft: SoftState, member_id: &str) {
        self.soft = soft;
        // Drop the offsets reported by members whose records were never written.
        if self.soft.offsets.size() > self.hard.member_count() + 1 {
            let is_known = |id: &str| *id == *member_id || self.hard.member(id).is_some();
            let offsets = self.soft.offsets.iter().filter(|(id, _)| is_known(id));
            self.soft.offsets = offsets.map(|(id, offsets)| (Arc::clone(id), Arc::clone(offsets))).collect();
        }
    }

    fn forget(&mut self, member_id: &Arc<str>) {
        self.deadlines.forget(member_id);
        self.soft.offsets.remove_mut(member_id);
        if self.hard.member_count() == 0 {
            self.soft.shutdown_by = None;
        }
    }

    /// The first assignment waits for more members.
    fn begin(&mut self, (now, cluster): (Now, &Cluster)) {
        let delay_ms = cluster.streams.of(&self.hard.group_id).initial_rebalance_delay_ms;
        if self.soft.assigns_from.is_none_or(|at| at <= now.monotonic) && delay_ms > 0 {
            self.soft.assigns_from = Some(now.deadline_in(delay_ms));
        }
    }

    /// Returns the writes that remove members. Each write leaves the group consistent.
    pub(in crate::group) fn removals(&self, member_ids: &[Arc<str>]) -> Vec<Vec<CoordinatorRecord>> {
        let mut draft = Draft::new(self.hard.clone(), SoftState::default());
        let writes = member_ids.chunks(REMOVED_MAX).map(|some| {
            draft.remove_all(some);
            std::mem::take(&mut draft.records)
        });
        writes.collect()
    }
}

impl ModernGroup for StreamsGroup {
    fn state(&self) -> &'static str {
        self.hard.state().name()
    }

    fn member_count(&self) -> usize {
        self.hard.member_count()
    }

    fn listed(&self) -> ListedGroup {
        self.hard.listed()
    }

    fn topics(&self) -> BTreeSet<Arc<str>> {
        self.hard.source_topics()
    }

    fn topics_version(&self) -> u64 {
        self.topics_version
    }

    fn deadlines(&self) -> &MemberDeadlines {
        &self.deadlines
    }

    fn deadlines_mut(&mut self) -> &mut MemberDeadlines {
        &mut self.deadlines
    }

    fn renew_session(&mut self, member_id: &str, (now, cluster): (Now, &Cluster), timers: &mut Timers) {
        let Some(member_id) = self.hard.member_key(member_id) else { return };
        let timeout_ms = cluster.streams.of(&self.hard.group_id).session_timeout_ms;
        self.deadlines.expect_heartbeat(&member_id, now.deadline_in(timeout_ms), timers);
    }

    fn start_rebalance_timeout(&mut self, member_id: &str, now: Now, timers: &mut Timers) {
        let (Some(member_id), Some(member)) = (self.hard.member_key(member_id), self.hard.member(member_id))
        else {
            return;
        };
        let due = now.deadline_in(member.info.rebalance_timeout_ms.max(0));
        self.deadlines.expect_rebalance(&member_id, due, timers);
    }

    fn loaded(&mut self, now: Now, cluster: &Cluster, timers: &mut Timers) {
        let members: Vec<(Arc<str>, Arc<Member>)> =
            self.hard.members().map(|(id, member)| (Arc::clone(id), Arc::clone(member))).collect();
        for (member_id, member) in &members {
            self.renew_session(member_id, (now, cluster), timers);
            if member.current.state == MemberState::UnrevokedTasks {
                self.start_rebalance_timeout(member_id, now, timers);
            }
        }
    }

    fn tombstones(&self) -> Vec<CoordinatorRecord> {
        let mut draft = Draft::new(self.hard.clone(), SoftState::default());
        draft.remove_group();
        draft.records
    }

    fn check(&self) {
        self.hard.check();
        self.deadlines.check(self.hard.members().map(|(member_id, _)| member_id));
        let id = &self.hard.group_id;
        assert!(
            self.soft.offsets.size() <= self.hard.member_count() + 1,
            "{id}: task offsets of an unknown member"
        );
    }
}

impl Replayed for StreamsGroup {
    type Change = Change;

    fn new(group_id: Arc<str>) -> Self {
        let deadlines = MemberDeadlines::new(Arc::clone(&group_id));
        let hard = HardState::new(group_id);
        Self { hard, soft: SoftState::default(), deadlines, topics_version: 0, has_begun: false }
    }

    fn transition(&self, change: &Change) -> Option<Transition> {
        match change {
            Change::Member(member_id, after) => {
                let member_id = Arc::clone(member_id);
                let Some(before) = self.hard.member(&member_id).map(|member| &member.info) else {
                    return after.is_some().then_some(Transition::Joined(member_id));
                };
                match after {
                    Some(_) => Some(Transition::Changed(member_id)),
                    None => Some(Transition::Removed(Identity {
                        member_id,
                        instance_id: before.instance_id.clone(),
                        client_id: Arc::clone(&before.client_id),
                        client_host: Arc::clone(&before.client_host),
                    })),
                }
            }
            Change::Epoch(Some(next)) => {
                let has_same_topics = next.metadata_hash == self.hard.epoch.metadata_hash;
                let fallback =
                    if has_same_topics { Reason::ConfigurationChanged } else { Reason::TopicsChanged };
                Some(Transition::NewEpoch { epoch: next.epoch, fallback })
            }
            _ => None,
        }
    }

    fn apply(&mut self, change: &Change) {
        // Replacing a static member can empty the group for a moment, but then the group already has an
        // assignment.
        self.has_begun = matches!(change, Change::Member(_, Some(_)))
            && self.hard.member_count() == 0
            && self.hard.target.computed_at == Millis(0);
        self.hard.apply(change);
    }

    fn arm(&mut self, change: &Change, (now, cluster): (Now, &Cluster), timers: &mut Timers) {
        match change {
            Change::Member(member_id, None) => self.forget(member_id),
            Change::Member(_, Some(_)) if self.has_begun => self.begin((now, cluster)),
            Change::Current(member_id, Some(current)) => {
                if !self.deadlines.has_session(member_id) {
                    self.renew_session(member_id, (now, cluster), timers);
                }
                if current.state == MemberState::UnrevokedTasks {
                    self.start_rebalance_timeout(member_id, now, timers);
                } else {
                    self.deadlines.rebalance_is_done(member_id);
                }
            }
            _ => {}
        }
    }
}
