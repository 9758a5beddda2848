//! The interface through which a shard handles consumer, share and streams groups.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use protocol::messages::list_groups::ListedGroup;
use timebase::Now;

use super::MemberDeadlines;
use crate::group::cluster::Cluster;
use crate::group::event_log::Transition;
use crate::group::timers::{Entry, Timer, Timers};
use crate::shard::CoordinatorRecord;

/// A group on its coordinator: the persisted state plus the deadlines, which are lost with the leadership.
pub(in crate::group) trait ModernGroup: fmt::Debug + Send {
    /// Returns the state name used by ListGroups and metrics.
    fn state(&self) -> &'static str;

    fn member_count(&self) -> usize;

    fn listed(&self) -> ListedGroup;

    /// Returns all topics that any member subscribes to.
    fn topics(&self) -> BTreeSet<Arc<str>>;

    /// Returns the `GroupShard::topics_version` at which the group last checked its topics.
    fn topics_version(&self) -> u64;

    /// Gives every member a full session after the shard was loaded.
    fn loaded(&mut self, now: Now, cluster: &Cluster, timers: &mut Timers);

    fn deadlines(&self) -> &MemberDeadlines;

    fn deadlines_mut(&mut self) -> &mut MemberDeadlines;

    /// Restarts the session of a member that has shown it is alive.
    fn renew_session(&mut self, member_id: &str, within: (Now, &Cluster), timers: &mut Timers);

    /// Starts a member's rebalance timeout. Not every group type has one.
    fn start_rebalance_timeout(&mut self, _member_id: &str, _now: Now, _timers: &mut Timers) {}

    /// Handles a due timer entry, and returns whether its member must be evicted. The timeout is restarted,
    /// because writing the member's removal may fail.
    fn should_evict(&mut self, entry: &Entry, (now, cluster): (Now, &Cluster), timers: &mut Timers) -> bool {
        if !self.deadlines_mut().fires(now.monotonic, entry, timers) {
            return false;
        }
        match &entry.timer {
            Timer::Rebalance(member_id) => self.start_rebalance_timeout(member_id, now, timers),
            Timer::Session(member_id) => self.renew_session(member_id, (now, cluster), timers),
            Timer::Join | Timer::Sync => {}
        }
        true
    }

    /// Returns whether the group is deleted automatically once it is empty and its last offset has expired.
    fn expires(&self) -> bool {
        true
    }

    /// Returns the tombstones that delete the group and its members.
    fn tombstones(&self) -> Vec<CoordinatorRecord>;

    /// Asserts the invariants that hold between calls.
    fn check(&self);
}

/// A group that is built by replaying its records.
pub(in crate::group) trait Replayed: ModernGroup + Sized {
    type Change: GroupChange;

    fn new(group_id: Arc<str>) -> Self;

    /// Returns what `change` means for the log, if anything. Call it before [`Self::apply`].
    fn transition(&self, change: &Self::Change) -> Option<Transition>;

    /// Applies a record's change.
    fn apply(&mut self, change: &Self::Change);

    /// Sets timers for a record appended on the leader: a session for a new member, and a rebalance timeout
    /// for a member that has to act.
    fn arm(&mut self, change: &Self::Change, within: (Now, &Cluster), timers: &mut Timers);
}

/// The change that one record makes to a group.
pub(in crate::group) trait GroupChange {
    fn is_tombstone(&self) -> bool;

    /// Returns whether the change deletes the group.
    fn is_end(&self) -> bool;
}
