//! Session and rebalance deadlines of group members.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use timebase::Monotonic;

use crate::group::timers::{Deadline, Entry, Timer, Timers};

/// The deadlines of one group's members. This is soft state: a new leader of the shard gives every member a
/// full session timeout.
#[derive(Debug)]
pub(in crate::group) struct MemberDeadlines {
    group_id: Arc<str>,
    members: HashMap<Arc<str>, Deadlines>,
}

#[derive(Debug, Default)]
struct Deadlines {
    /// Expires if the member sends no heartbeat.
    session: Deadline,
    /// Expires if the member does not revoke its partitions in time or, in the classic protocol, does not
    /// join or sync.
    rebalance: Deadline,
}

impl MemberDeadlines {
    pub(in crate::group) fn new(group_id: Arc<str>) -> Self {
        Self { group_id, members: HashMap::new() }
    }

    /// Sets the member's session deadline to `due`.
    pub(in crate::group) fn expect_heartbeat(
        &mut self,
        member_id: &Arc<str>,
        due: Monotonic,
        timers: &mut Timers,
    ) {
        let deadlines = self.members.entry(Arc::clone(member_id)).or_default();
        timers.set(&mut deadlines.session, due, &self.group_id, Timer::Session(Arc::clone(member_id)));
    }

    /// Sets the member's rebalance deadline to `due`.
    pub(in crate::group) fn expect_rebalance(
        &mut self,
        member_id: &Arc<str>,
        due: Monotonic,
        timers: &mut Timers,
    ) {
        let deadlines = self.members.entry(Arc::clone(member_id)).or_default();
        timers.set(&mut deadlines.rebalance, due, &self.group_id, Timer::Rebalance(Arc::clone(member_id)));
    }

    /// Clears the member's rebalance deadline.
    pub(in crate::group) fn rebalance_is_done(&mut self, member_id: &str) {
        if let Some(deadlines) = self.members.get_mut(member_id) {
            deadlines.rebalance.clear();
        }
    }

    pub(in crate::group) fn has_session(&self, member_id: &str) -> bool {
        self.members.get(member_id).is_some_and(|deadlines| deadlines.session.is_set())
    }

    pub(in crate::group) fn has_rebalance(&self, member_id: &str) -> bool {
        self.members.get(member_id).is_some_and(|deadlines| deadlines.rebalance.is_set())
    }

    pub(in crate::group) fn forget(&mut self, member_id: &str) {
        self.members.remove(member_id);
    }

    /// Returns whether the timer entry's member has missed its deadline. If so, the deadline is cleared.
    pub(in crate::group) fn fires(&mut self, now: Monotonic, entry: &Entry, timers: &mut Timers) -> bool {
        let deadline = match &entry.timer {
            Timer::Session(member_id) => self.members.get_mut(member_id).map(|member| &mut member.session),
            Timer::Rebalance(member_id) => {
                self.members.get_mut(member_id).map(|member| &mut member.rebalance)
            }
            Timer::Join | Timer::Sync => None,
        };
        deadline.is_some_and(|deadline| deadline.fires(now, entry, timers))
    }

    pub(in crate::group) fn is_armed(&self, entry: &Entry) -> bool {
        let deadline = match &entry.timer {
            Timer::Session(member_id) => self.members.get(member_id).map(|member| &member.session),
            Timer::Rebalance(member_id) => self.members.get(member_id).map(|member| &member.rebalance),
            Timer::Join | Timer::Sync => None,
        };
        deadline.is_some_and(|deadline| deadline.is_armed_for(entry.at))
    }

    /// Asserts that the deadlines are consistent, that each of `members` has a session deadline, and that no
    /// other id has a deadline.
    pub(in crate::group) fn check<'a>(&self, members: impl Iterator<Item = &'a Arc<str>>) {
        let (id, members) = (&self.group_id, members.collect::<BTreeSet<_>>());
        for member_id in &members {
            assert!(self.has_session(member_id), "{id}: {member_id} never expires");
        }
        for (member_id, deadlines) in &self.members {
            assert!(members.contains(member_id), "{id}: deadline for unknown member {member_id}");
            deadlines.session.check();
            deadlines.rebalance.check();
        }
    }
}
