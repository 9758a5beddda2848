//! Keeps a group's share partitions open for requests that have no session.
//!
//! Such a group can be moved or deleted while they are open, because it has no members. Its coordinator then has them
//! [reset](SharePartitions::reset).

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use model::{ErrorCode, Uuid, clamp};
use tokio::time::Instant;

use super::{GroupPartition, ShareGroup, SharePartitions, TimerTarget};

/// The lease of a request that takes no locks. It is also the time in which a lock's expiry is written.
const LEASE_MIN: Duration = Duration::from_secs(5);

/// The purpose of a lease.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Lease {
    /// A worker takes or renews locks within this time.
    Worker(Duration),
    Operator,
}

impl SharePartitions {
    /// Opens a group if necessary, and keeps it open for long enough.
    ///
    /// # Errors
    /// `SHARE_SESSION_LIMIT_REACHED`: as many groups are open as there may be sessions.
    pub(crate) fn lease(&self, group_id: &str, lease: Lease) -> Result<Arc<ShareGroup>, ErrorCode> {
        let mut groups = self.groups.lock();
        if !groups.by_id.contains_key(group_id) && groups.by_id.len() < self.sessions_max {
            groups.insert(&self.live, group_id);
        }
        let known = groups.by_id.get_mut(group_id).ok_or(ErrorCode::ShareSessionLimitReached)?;
        let mut until = Instant::now() + LEASE_MIN;
        if let Lease::Worker(wait) = lease {
            until += wait + clamp::timeout(known.group.settings().partition.record_lock_duration_ms);
            known.attended_until = known.attended_until.max(Some(until));
        }
        if known.leased_until.is_none() {
            self.timer.set(until, TimerTarget::Lease(Arc::clone(&known.group.id)));
        }
        known.leased_until = known.leased_until.max(Some(until));
        Ok(Arc::clone(&known.group))
    }

    pub(super) fn check_lease(&self, group_id: Arc<str>) {
        let mut groups = self.groups.lock();
        let Some(known) = groups.by_id.get_mut(&group_id) else { return };
        known.leased_until = known.leased_until.filter(|until| *until > Instant::now());
        let until = known.leased_until;
        drop(groups);
        match until {
            Some(until) => self.timer.set(until, TimerTarget::Lease(group_id)),
            None => self.close_if_empty(&group_id),
        }
    }

    /// Returns the groups that have workers who are not members, with their open partitions.
    pub(crate) fn attended(&self, now: Instant) -> Vec<(Arc<str>, Vec<Arc<GroupPartition>>)> {
        let groups = self.groups.lock();
        let attended = groups.by_id.iter().filter(|(_, known)| known.attended_until > Some(now));
        attended.map(|(id, known)| (Arc::clone(id), known.partitions.values().cloned().collect())).collect()
    }

    /// Closes a group's share partitions of `topic_ids`, whose states were replaced or deleted.
    pub(crate) fn reset(&self, group_id: &str, topic_ids: &BTreeSet<Uuid>) {
        let mut groups = self.groups.lock();
        let Some(known) = groups.by_id.get_mut(group_id) else { return };
        let closed: Vec<_> =
            known.partitions.extract_if(|(topic_id, _), _| topic_ids.contains(topic_id)).collect();
        if known.partitions.is_empty() {
            known.leased_until = None;
        }
        drop(groups);
        closed.into_iter().for_each(|(_, partition)| partition.close(Some(ErrorCode::NotLeaderOrFollower)));
        self.close_if_empty(group_id);
    }
}
