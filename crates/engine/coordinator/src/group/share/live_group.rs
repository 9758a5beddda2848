//! A share group on its coordinator: the persisted state plus the soft state that is lost with the
//! leadership.

use std::collections::BTreeSet;
use std::sync::Arc;

use rpds::RedBlackTreeMapSync;
use timebase::{Monotonic, Now};

use super::draft::Draft;
use super::group::HardState;
use super::member::{Member, MemberInfo};
use super::record::Change;
use crate::group::cluster::Cluster;
use crate::group::event_log::{Identity, Reason, Transition};
use crate::group::modern::{Context, GroupType, LiveGroup, Replayed};
use crate::group::timers::Timers;
use crate::shard::CoordinatorRecord;

pub(in crate::group) type ShareGroup = LiveGroup<HardState>;

/// How long workers that are not members count as present after a leader has reported them.
const ATTENDANCE_MS: i64 = 45_000;

#[derive(Debug, Default)]
pub(in crate::group) struct SoftState {
    /// Time of the last progress on the states that are being initialised.
    states_changed_at: Monotonic,
    /// Time of the last report of workers that are not members.
    attended_at: Option<Monotonic>,
}

impl ShareGroup {
    /// Returns whether pending state initialisation has timed out.
    pub(in crate::group) fn has_waited_for_states(&self, context: &Context<'_>) -> bool {
        context.now.monotonic.ms_since(self.soft.states_changed_at)
            >= context.config.share_initialize_retry_interval_ms
    }

    /// Returns whether a deletion of states is in progress, and has not timed out.
    pub(in crate::group) fn is_deleting_states(&self, context: &Context<'_>) -> bool {
        !self.hard.states.deleting.is_empty() && !self.has_waited_for_states(context)
    }

    pub(in crate::group) fn attend(&mut self, now: Now) {
        self.soft.attended_at = Some(now.monotonic);
    }

    /// Returns whether the group has workers that are not members.
    pub(in crate::group) fn is_attended(&self, now: Now) -> bool {
        self.soft.attended_at.is_some_and(|time| now.monotonic.ms_since(time) < ATTENDANCE_MS)
    }

    /// Returns the writes that remove members. Each write leaves the group consistent.
    pub(in crate::group) fn removals(
        &self,
        context: &Context<'_>,
        member_ids: &[Arc<str>],
    ) -> Vec<Vec<CoordinatorRecord>> {
        let mut draft = Draft::new(self.hard.clone());
        draft.remove_all(context, member_ids);
        // `group.share.max.size` is at most 1000, and that many removals fit into one batch.
        vec![draft.records]
    }
}

impl GroupType for HardState {
    const NAME: &'static str = "share";
    const EXPIRES: bool = false;

    type Member = Member;
    type Soft = SoftState;

    fn group_id(&self) -> &Arc<str> {
        &self.group_id
    }

    fn members_by_id(&self) -> &RedBlackTreeMapSync<Arc<str>, Arc<Member>> {
        &self.members
    }

    fn state_name(&self) -> &'static str {
        self.state()
    }

    fn subscribed_topics(&self) -> BTreeSet<Arc<str>> {
        self.topics()
    }

    fn session_timeout_ms(&self, _: &Member, cluster: &Cluster) -> i32 {
        cluster.share.of(&self.group_id).session_timeout_ms
    }

    fn loaded(soft: &mut SoftState, now: Now) {
        // Initialisation requests from the previous leader may still be in progress.
        soft.states_changed_at = now.monotonic;
    }

    fn tombstones(&self) -> Vec<CoordinatorRecord> {
        let mut draft = Draft::new(self.clone());
        draft.remove_group();
        draft.records
    }

    fn check_with(&self, _: &SoftState) {
        self.check();
    }
}

impl Replayed for ShareGroup {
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
                    Some(after) => (after.topics != before.topics).then_some(Transition::Changed(member_id)),
                    None => Some(Transition::Removed(identity(member_id, before))),
                }
            }
            Change::Epoch(Some(next)) => {
                let has_same_topics = next.metadata_hash == self.hard.epoch.metadata_hash;
                let fallback =
                    if has_same_topics { Reason::PartitionsInitialized } else { Reason::TopicsChanged };
                Some(Transition::NewEpoch { epoch: next.epoch, fallback })
            }
            _ => None,
        }
    }

    fn apply(&mut self, change: &Change) {
        self.hard.apply(change);
    }

    fn arm(&mut self, change: &Change, now: Now, cluster: &Cluster, timers: &mut Timers) {
        match change {
            Change::Member(member_id, None) => self.deadlines.forget(member_id),
            Change::Member(member_id, Some(_)) => self.ensure_session(member_id, now, cluster, timers),
            Change::States(Some(_)) => self.soft.states_changed_at = now.monotonic,
            _ => {}
        }
    }
}

fn identity(member_id: Arc<str>, info: &MemberInfo) -> Identity {
    Identity {
        member_id,
        instance_id: None,
        client_id: Arc::clone(&info.client_id),
        client_host: Arc::clone(&info.client_host),
    }
}
