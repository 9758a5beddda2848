//! A consumer group on its coordinator: the persisted state plus the soft state that is lost with the
//! leadership.

use std::collections::BTreeSet;
use std::sync::Arc;

use protocol::messages::list_groups::ListedGroup;
use timebase::Now;

use super::draft::Draft;
use super::group::HardState;
use super::member::{Member, MemberState};
use super::record::Change;
use crate::group::cluster::Cluster;
use crate::group::event_log::{Identity, Reason, Transition};
use crate::group::modern::{MemberDeadlines, ModernGroup, Replayed};
use crate::group::timers::Timers;
use crate::shard::CoordinatorRecord;

#[derive(Debug)]
pub(in crate::group) struct ConsumerGroup {
    pub(in crate::group) hard: HardState,
    deadlines: MemberDeadlines,
    /// The `GroupShard::topics_version` at which the group last checked its topics.
    pub(in crate::group) topics_version: u64,
}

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

impl ModernGroup for ConsumerGroup {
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
        self.hard.topics()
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
        let (Some(member_id), Some(member)) = (self.hard.member_key(member_id), self.hard.member(member_id))
        else {
            return;
        };
        let timeout_ms = match &member.info.classic {
            Some(classic) => classic.session_timeout_ms,
            None => cluster.consumer.of(&self.hard.group_id).session_timeout_ms,
        };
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
            if !member.is_classic() && member.current.state == MemberState::UnrevokedPartitions {
                self.start_rebalance_timeout(member_id, now, timers);
            }
        }
    }

    fn tombstones(&self) -> Vec<CoordinatorRecord> {
        let mut draft = Draft::new(self.hard.clone());
        draft.remove_group();
        draft.records
    }

    fn check(&self) {
        self.hard.check();
        self.deadlines.check(self.hard.members().map(|(member_id, _)| member_id));
    }
}

impl Replayed for ConsumerGroup {
    type Change = Change;

    fn new(group_id: Arc<str>) -> Self {
        let deadlines = MemberDeadlines::new(Arc::clone(&group_id));
        Self { hard: HardState::new(group_id), deadlines, topics_version: 0 }
    }

    fn transition(&self, change: &Change) -> Option<Transition> {
        match change {
            Change::Member(member_id, after) => {
                let member_id = Arc::clone(member_id);
                let Some(before) = self.hard.member(&member_id).map(|member| &member.info) else {
                    return after.is_some().then_some(Transition::Joined(member_id));
                };
                match after {
                    Some(after) => {
                        let affects_assignment = after.subscription != before.subscription
                            || after.server_assignor != before.server_assignor;
                        affects_assignment.then_some(Transition::Changed(member_id))
                    }
                    None => Some(Transition::Removed(Identity {
                        member_id,
                        instance_id: before.instance_id.clone(),
                        client_id: Arc::clone(&before.client_id),
                        client_host: Arc::clone(&before.client_host),
                    })),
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

    fn arm(&mut self, change: &Change, (now, cluster): (Now, &Cluster), timers: &mut Timers) {
        match change {
            Change::Member(member_id, None) => self.deadlines.forget(member_id),
            Change::Current(member_id, Some(current)) => {
                let Some(member) = self.hard.member(member_id).cloned() else { return };
                if !self.deadlines.has_session(member_id) {
                    self.renew_session(member_id, (now, cluster), timers);
                }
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
