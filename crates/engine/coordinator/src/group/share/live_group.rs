//! A share group on its coordinator: the persisted state plus the soft state that is lost with the
//! leadership.

use std::collections::BTreeSet;
use std::sync::Arc;

use protocol::messages::list_groups::ListedGroup;
use timebase::{Monotonic, Now};

use super::draft::Draft;
use super::group::HardState;
use super::record::Change;
use crate::group::cluster::Cluster;
use crate::group::event_log::{Identity, Reason, Transition};
use crate::group::modern::{Context, MemberDeadlines, ModernGroup, Replayed};
use crate::group::timers::Timers;
use crate::shard::CoordinatorRecord;

#[derive(Debug)]
pub(in crate::group) struct ShareGroup {
    pub(in crate::group) hard: HardState,
    deadlines: MemberDeadlines,
    /// The `GroupShard::topics_version` at which the group last checked its topics.
    pub(in crate::group) topics_version: u64,
    /// Time of the last progress on the states that are being initialised.
    states_changed_at: Monotonic,
}

impl ShareGroup {
    /// Returns whether pending state initialisation has timed out.
    pub(in crate::group) fn has_waited_for_states(&self, context: &Context<'_>) -> bool {
        context.now.monotonic.ms_since(self.states_changed_at)
            >= context.config.share_initialize_retry_interval_ms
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

impl ModernGroup for ShareGroup {
    fn state(&self) -> &'static str {
        self.hard.state()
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
        if let Some(member_id) = self.hard.member_key(member_id) {
            let timeout_ms = cluster.share.of(&self.hard.group_id).session_timeout_ms;
            self.deadlines.expect_heartbeat(&member_id, now.deadline_in(timeout_ms), timers);
        }
    }

    fn loaded(&mut self, now: Now, cluster: &Cluster, timers: &mut Timers) {
        // Initialisation requests from the previous leader may still be in progress.
        self.states_changed_at = now.monotonic;
        let members: Vec<Arc<str>> =
            self.hard.members().map(|(member_id, _)| Arc::clone(member_id)).collect();
        members.iter().for_each(|member_id| self.renew_session(member_id, (now, cluster), timers));
    }

    fn expires(&self) -> bool {
        false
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

impl Replayed for ShareGroup {
    type Change = Change;

    fn new(group_id: Arc<str>) -> Self {
        let deadlines = MemberDeadlines::new(Arc::clone(&group_id));
        Self { hard: HardState::new(group_id), deadlines, topics_version: 0, states_changed_at: Monotonic(0) }
    }

    fn transition(&self, change: &Change) -> Option<Transition> {
        match change {
            Change::Member(member_id, after) => {
                let member_id = Arc::clone(member_id);
                let Some(before) = self.hard.member(&member_id).map(|member| &member.info) else {
                    return after.is_some().then_some(Transition::Joined(member_id));
                };
                match after {
                    Some(after) => (after.topics != before.topics).then_some(Transition::Changed(member_id)),
                    None => Some(Transition::Removed(Identity {
                        member_id,
                        instance_id: None,
                        client_id: Arc::clone(&before.client_id),
                        client_host: Arc::clone(&before.client_host),
                    })),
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

    fn arm(&mut self, change: &Change, (now, cluster): (Now, &Cluster), timers: &mut Timers) {
        match change {
            Change::Member(member_id, None) => self.deadlines.forget(member_id),
            Change::Member(member_id, Some(_)) if !self.deadlines.has_session(member_id) => {
                self.renew_session(member_id, (now, cluster), timers);
            }
            Change::States(Some(_)) => self.states_changed_at = now.monotonic,
            _ => {}
        }
    }
}
