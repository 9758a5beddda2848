//! A consumer group on its coordinator: the persisted state plus the soft state that is lost with the
//! leadership.

use std::collections::BTreeSet;
use std::sync::Arc;

use rpds::RedBlackTreeMapSync;
use timebase::Now;

use super::draft::Draft;
use super::group::HardState;
use super::member::{Member, MemberInfo, MemberState};
use super::record::Change;
use crate::group::cluster::Cluster;
use crate::group::event_log::{Identity, Reason, Transition};
use crate::group::modern::{GroupType, LiveGroup, Replayed};
use crate::group::timers::Timers;
use crate::shard::CoordinatorRecord;

pub(in crate::group) type ConsumerGroup = LiveGroup<HardState>;

impl ConsumerGroup {
    /// Starts the member's rebalance timeout unless it is already running.
    pub(in crate::group) fn ensure_rebalance_timeout(
        &mut self,
        member_id: &str,
        now: Now,
        timers: &mut Timers,
    ) {
        if !self.deadlines.has_rebalance(member_id) {
            self.start_rebalance_timeout(member_id, now, timers);
        }
    }

    pub(in crate::group) fn done(&mut self, member_id: &str) {
        self.deadlines.rebalance_is_done(member_id);
    }
}

impl GroupType for HardState {
    const NAME: &'static str = "consumer";

    type Member = Member;
    type Soft = ();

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
        self.topics()
    }

    fn session_timeout_ms(&self, member: &Member, cluster: &Cluster) -> i32 {
        match &member.info.classic {
            Some(classic) => classic.session_timeout_ms,
            None => cluster.consumer.of(&self.group_id).session_timeout_ms,
        }
    }

    fn rebalance_timeout_ms(member: &Member) -> Option<i32> {
        Some(member.info.rebalance_timeout_ms)
    }

    fn is_revoking(member: &Member) -> bool {
        !member.is_classic() && member.current.state == MemberState::UnrevokedPartitions
    }

    fn tombstones(&self) -> Vec<CoordinatorRecord> {
        let mut draft = Draft::new(self.clone());
        draft.remove_group();
        draft.records
    }

    fn check_with(&self, (): &()) {
        self.check();
    }
}

impl Replayed for ConsumerGroup {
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
                    Some(after) => {
                        let affects_assignment = after.subscription != before.subscription
                            || after.server_assignor != before.server_assignor
                            || (after.instance_id.is_some() && after.rack_id != before.rack_id);
                        affects_assignment.then_some(Transition::Changed(member_id))
                    }
                    None => Some(Transition::Removed(identity(member_id, before))),
                }
            }
            Change::Epoch(Some(next)) => {
                Some(Transition::NewEpoch { epoch: next.epoch, fallback: Reason::TopicsChanged })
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
            Change::Current(member_id, Some(current)) => {
                let Some(member) = self.hard.member(member_id).cloned() else { return };
                self.ensure_session(member_id, now, cluster, timers);
                if member.is_classic() || current.state == MemberState::UnrevokedPartitions {
                    self.start_rebalance_timeout(member_id, now, timers);
                } else {
                    self.done(member_id);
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
