//! A streams group on its coordinator: the persisted state plus the soft state that is lost with the
//! leadership.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::Millis;
use rpds::RedBlackTreeMapSync;
use timebase::Now;

use super::draft::Draft;
use super::group::HardState;
use super::member::{Member, MemberInfo, MemberState};
use super::record::Change;
use super::soft::SoftState;
use crate::group::cluster::Cluster;
use crate::group::event_log::{Identity, Reason, Transition};
use crate::group::modern::{GroupType, LiveGroup, Replayed};
use crate::group::timers::Timers;
use crate::shard::CoordinatorRecord;

/// Maximum number of members removed per write. A write is one batch, and batch size is limited.
const REMOVED_MAX: usize = 1_000;

pub(in crate::group) type StreamsGroup = LiveGroup<HardState>;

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
    fn begin(&mut self, now: Now, cluster: &Cluster) {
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

impl GroupType for HardState {
    const NAME: &'static str = "streams";

    type Member = Member;
    type Soft = SoftState;

    fn group_id(&self) -> &Arc<str> {
        &self.group_id
    }

    fn members_by_id(&self) -> &RedBlackTreeMapSync<Arc<str>, Arc<Member>> {
        &self.members
    }

    fn state_name(&self) -> &'static str {
        self.state().name()
    }

    fn subscribed_topics(&self) -> BTreeSet<Arc<str>> {
        self.source_topics()
    }

    fn session_timeout_ms(&self, _: &Member, cluster: &Cluster) -> i32 {
        cluster.streams.of(&self.group_id).session_timeout_ms
    }

    fn rebalance_timeout_ms(member: &Member) -> Option<i32> {
        Some(member.info.rebalance_timeout_ms)
    }

    fn is_revoking(member: &Member) -> bool {
        member.current.state == MemberState::UnrevokedTasks
    }

    fn tombstones(&self) -> Vec<CoordinatorRecord> {
        let mut draft = Draft::new(self.clone(), SoftState::default());
        draft.remove_group();
        draft.records
    }

    fn check_with(&self, soft: &SoftState) {
        self.check();
        let id = &self.group_id;
        assert!(soft.offsets.size() <= self.member_count() + 1, "{id}: task offsets of an unknown member");
    }
}

impl Replayed for StreamsGroup {
    type Change = Change;

    fn new(group_id: Arc<str>) -> Self {
        Self::with(HardState::new(group_id))
    }

    fn transition(&self, change: &Change) -> Option<Transition> {
        match change {
            Change::Member(member_id, after) => {
                let member_id = Arc::clone(member_id);
                let Some(before) = self.hard.member(&member_id).map(|member| &member.info) else {
                    return after.as_ref().map(|info| Transition::Joined(identity(member_id, info)));
                };
                match after {
                    Some(_) => Some(Transition::Changed(member_id)),
                    None => Some(Transition::Removed(identity(member_id, before))),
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
        self.soft.has_begun = matches!(change, Change::Member(_, Some(_)))
            && self.hard.member_count() == 0
            && self.hard.target.computed_at == Millis(0);
        self.hard.apply(change);
    }

    fn arm(&mut self, change: &Change, now: Now, cluster: &Cluster, timers: &mut Timers) {
        match change {
            Change::Member(member_id, None) => self.forget(member_id),
            Change::Member(_, Some(_)) if self.soft.has_begun => self.begin(now, cluster),
            Change::Current(member_id, Some(current)) => {
                self.ensure_session(member_id, now, cluster, timers);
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

fn identity(member_id: Arc<str>, info: &MemberInfo) -> Identity {
    Identity {
        member_id,
        instance_id: info.instance_id.clone(),
        client_id: Arc::clone(&info.client_id),
        client_host: Arc::clone(&info.client_host),
    }
}
