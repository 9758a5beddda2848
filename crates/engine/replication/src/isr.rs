//! The in-sync replica set (ISR) of a partition, as tracked by its leader.
//!
//! ```text
//!                    counts for the high watermark (the maximal ISR)
//! committed ISR ── proposed: one more ──▶ committed ISR and the one more ──▶ controller has agreed
//!               ── proposed: fewer ─────▶ committed ISR, all of it       ──▶ controller has agreed
//! ```
//!
//! Between a proposal and its response, the controller may elect from either the old or the new ISR. A record
//! is therefore committed only when both have it, so the larger set counts.
//!
//! A member leaves when it has lagged for `replica.lag.time.max.ms`. If its broker cannot reach the leader at all, it leaves
//! as soon as a dead broker would be fenced. The controller may answer that proposal by electing such a member instead.
//!
//! Pure: no clock, no lock, no I/O.

use std::collections::BTreeMap;
use std::ops::Range;

use model::{BrokerEpoch, BrokerId, Offset};
use timebase::Monotonic;

/// The leader's state for one follower.
#[derive(Clone, Copy, Debug)]
pub struct Follower {
    pub id: BrokerId,
    /// The follower's fetch offset, or −1 before its first fetch.
    pub log_end_offset: Offset,
    /// End offset of the follower's fsynced records.
    pub durable_end: Offset,
    pub log_start_offset: Offset,
    /// The broker epoch in the follower's last fetch, or −1 if it sent none.
    pub broker_epoch: BrokerEpoch,
    /// The time from which the follower is expected to fetch from this leader.
    expected_since: Monotonic,
    /// The last time at which the follower had all of the leader's records.
    caught_up_at: Monotonic,
    /// The leader's log end offset at an earlier fetch, and its time. A follower that reaches the offset
    /// counts as caught up at that time.
    mark: (Offset, Monotonic),
    /// The follower is about to join the ISR, so the high watermark must wait for it.
    is_joining: bool,
    /// The high watermark at the follower's last fetch, if there was one.
    last_high_watermark: Option<Offset>,
    /// The follower's last fetch began at or above the high watermark of the one before, with no restart in between.
    is_near: bool,
}

/// A follower's fetch.
#[derive(Clone, Copy, Debug)]
pub struct FollowerFetch {
    pub id: BrokerId,
    pub log_end_offset: Offset,
    pub durable_end: Offset,
    pub log_start_offset: Offset,
    pub broker_epoch: BrokerEpoch,
    /// The follower's broker is neither fenced nor shutting down, and has the registered broker epoch.
    /// Relevant only outside the ISR.
    pub is_eligible: bool,
    /// A throttle applies to the follower, on this broker or on its own. Relevant only outside the ISR.
    pub is_throttled: bool,
    pub now: Monotonic,
}

/// An ISR change that awaits the controller's response.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Proposal {
    /// The broker epoch is that of the fetch which showed the replica to be in sync. A later process may have lost records.
    Expand(BrokerId, BrokerEpoch),
    Shrink(Vec<BrokerId>),
    /// Like `Shrink`, for members that cannot reach the leader.
    DropSilent(Vec<BrokerId>),
}

/// The last contact of other brokers with this one, for any partition.
#[derive(Clone, Debug)]
pub(crate) struct Contacts {
    pub(crate) heard_at: BTreeMap<BrokerId, Monotonic>,
    /// The times at which this broker, as a follower, kept failing to fetch from another broker.
    pub(crate) unanswered: BTreeMap<BrokerId, Range<Monotonic>>,
    /// Earlier silence does not count, because this broker was not running.
    pub(crate) listening_since: Monotonic,
    /// Silence after which a follower counts as unable to reach this broker.
    pub(crate) timeout_ms: i64,
    pub(crate) now: Monotonic,
}

impl Contacts {
    fn silence_ms(&self, follower: &Follower) -> i64 {
        let since = self.listening_since.max(self.missed_since(follower));
        let last = self.heard_at.get(&follower.id).map_or(since, |heard_at| since.max(*heard_at));
        self.now.0.saturating_sub(last.0)
    }

    /// A former leader that did not answer this broker gets as little as a third of the timeout for its first fetch. Otherwise each
    /// change of leader between the two ends of a broken link would restart the wait.
    fn missed_since(&self, follower: &Follower) -> Monotonic {
        let expected = follower.expected_since;
        let recent =
            self.unanswered.get(&follower.id).filter(|it| it.end.plus_ms(self.timeout_ms) > expected);
        recent.map_or(expected, |it| it.start.clamp(expected.plus_ms(-self.timeout_ms * 2 / 3), expected))
    }
}

/// A partition's followers and its ISR.
#[derive(Clone, Debug)]
pub struct Isr {
    followers: Vec<Follower>,
    /// The ISR last confirmed by the controller, including the leader.
    committed: Vec<BrokerId>,
    partition_epoch: i32,
    proposal: Option<Proposal>,
}

/// A snapshot of the leader's own state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LeaderView {
    pub(crate) log_end_offset: Offset,
    pub(crate) high_watermark: Offset,
    /// Start offset of the current leader epoch.
    pub(crate) epoch_start: Offset,
    /// Only fsynced records count as replicated.
    pub(crate) counts_durable: bool,
    pub(crate) lag_time_max_ms: i64,
}

impl Follower {
    fn new(id: BrokerId, is_in_sync: bool, log_end_offset: Offset, now: Monotonic) -> Self {
        Self {
            id,
            log_end_offset: Offset::NONE,
            durable_end: Offset::NONE,
            log_start_offset: Offset::NONE,
            broker_epoch: BrokerEpoch(-1),
            expected_since: now,
            // An in-sync follower gets the full lag time to fetch from the new leader.
            caught_up_at: if is_in_sync { now } else { Monotonic(i64::MIN / 2) },
            mark: (log_end_offset, now),
            is_joining: false,
            last_high_watermark: None,
            is_near: false,
        }
    }

    /// Returns the offset up to which this follower counts as having replicated the log.
    #[must_use]
    pub fn counted(&self, counts_durable: bool) -> Offset {
        if counts_durable { self.log_end_offset.min(self.durable_end) } else { self.log_end_offset }
    }

    /// Returns whether the follower has had all records that the leader had at `time`, or later.
    pub(crate) fn has_caught_up_since(&self, time: Monotonic) -> bool {
        self.caught_up_at >= time
    }

    fn is_caught_up(&self, leader: LeaderView, now: Monotonic) -> bool {
        self.counted(leader.counts_durable) >= leader.log_end_offset
            || now.0.saturating_sub(self.caught_up_at.0) <= leader.lag_time_max_ms
    }

    fn note(&mut self, fetch: FollowerFetch, leader: LeaderView) {
        let offered = self.last_high_watermark.replace(leader.high_watermark);
        let offered = offered.filter(|_| fetch.broker_epoch == self.broker_epoch);
        self.is_near = offered.is_some_and(|offered| fetch.log_end_offset >= offered);
        self.log_end_offset = fetch.log_end_offset;
        self.durable_end = fetch.durable_end;
        self.log_start_offset = fetch.log_start_offset;
        self.broker_epoch = fetch.broker_epoch;
        let counted = self.counted(leader.counts_durable);
        if counted >= leader.log_end_offset {
            self.caught_up_at = self.caught_up_at.max(fetch.now);
            self.mark = (leader.log_end_offset, fetch.now);
        } else if counted >= self.mark.0 {
            // Under load a follower never has everything, but it now has all that existed at the mark.
            self.caught_up_at = self.caught_up_at.max(self.mark.1);
            self.mark = (leader.log_end_offset, fetch.now);
        }
    }
}

impl Isr {
    /// Both `replicas` and `isr` include the leader, `leader_id`.
    pub(crate) fn new(
        leader_id: BrokerId,
        replicas: &[BrokerId],
        isr: &[BrokerId],
        partition_epoch: i32,
        log_end_offset: Offset,
        now: Monotonic,
    ) -> Self {
        let others = replicas.iter().filter(|id| **id != leader_id);
        let follower = |id: &BrokerId| Follower::new(*id, isr.contains(id), log_end_offset, now);
        Self {
            followers: others.map(follower).collect(),
            committed: isr.to_vec(),
            partition_epoch,
            proposal: None,
        }
    }

    #[must_use]
    pub fn followers(&self) -> &[Follower] {
        &self.followers
    }

    /// Returns the ISR last confirmed by the controller, including the leader.
    #[must_use]
    pub fn committed(&self) -> &[BrokerId] {
        &self.committed
    }

    #[must_use]
    pub fn partition_epoch(&self) -> i32 {
        self.partition_epoch
    }

    /// Returns the follower in the ISR that has `offset` and satisfies `is_near` (KIP-392). Among several,
    /// picks the one with the highest log end offset, then the most recently caught up.
    pub(crate) fn nearest(&self, offset: Offset, is_near: impl Fn(BrokerId) -> bool) -> Option<BrokerId> {
        let has_it =
            |follower: &&Follower| follower.log_start_offset <= offset && offset <= follower.log_end_offset;
        let members = self.followers.iter().filter(|follower| self.committed.contains(&follower.id));
        let near = members.filter(has_it).filter(|follower| is_near(follower.id));
        near.max_by_key(|follower| (follower.log_end_offset, follower.caught_up_at, follower.id))
            .map(|follower| follower.id)
    }

    /// Returns the size of the maximal ISR.
    #[must_use]
    pub fn maximal_len(&self) -> usize {
        self.committed.len() + usize::from(matches!(self.proposal, Some(Proposal::Expand(..))))
    }

    #[must_use]
    pub fn replica_count(&self) -> usize {
        self.followers.len() + 1
    }

    #[must_use]
    pub fn is_change_proposed(&self) -> bool {
        self.proposal.is_some()
    }

    /// Returns whether the proposal removes members that cannot reach the leader.
    pub(crate) fn is_dropping_silent(&self) -> bool {
        matches!(self.proposal, Some(Proposal::DropSilent(_)))
    }

    /// Returns the proposed ISR with its broker epochs. The leader's own epoch is −1 here.
    #[must_use]
    pub fn proposed(&self) -> Option<Vec<(BrokerId, BrokerEpoch)>> {
        let mut ids: Vec<BrokerId> = match self.proposal.as_ref()? {
            Proposal::Expand(id, _) => self.committed.iter().copied().chain([*id]).collect(),
            Proposal::Shrink(gone) | Proposal::DropSilent(gone) => {
                self.committed.iter().filter(|id| !gone.contains(id)).copied().collect()
            }
        };
        ids.sort_unstable(); // the order that Apache Kafka reports and tools show
        let epoch = |id: BrokerId| {
            if let Some(Proposal::Expand(joining, epoch)) = self.proposal
                && joining == id
            {
                return epoch;
            }
            let follower = self.followers.iter().find(|follower| follower.id == id);
            follower.map_or(BrokerEpoch(-1), |follower| follower.broker_epoch)
        };
        Some(ids.into_iter().map(|id| (id, epoch(id))).collect())
    }

    /// Returns whether the replica counts for the high watermark.
    pub(crate) fn counts(&self, follower: &Follower) -> bool {
        follower.is_joining
            || matches!(self.proposal, Some(Proposal::Expand(id, _)) if id == follower.id)
            || self.committed.contains(&follower.id)
    }

    /// Records a fetch and returns whether it led to a new proposal. Unknown replicas are ignored.
    pub(crate) fn fetched(&mut self, fetch: FollowerFetch, leader: LeaderView) -> bool {
        let is_member = self.committed.contains(&fetch.id);
        let Some(follower) = self.followers.iter_mut().find(|follower| follower.id == fetch.id) else {
            return false;
        };
        follower.note(fetch, leader);
        // Withdrawing a shrink is safe even if the controller accepts it: the larger ISR keeps counting.
        self.proposal.take_if(|it| matches!(it, Proposal::DropSilent(silent) if silent.contains(&fetch.id)));
        // Producers must not wait for a follower that its throttle still holds back.
        let may_join = !is_member && fetch.is_eligible && (follower.is_near || !fetch.is_throttled);
        follower.is_joining = may_join && follower.is_caught_up(leader, fetch.now);
        let counted = follower.counted(leader.counts_durable);
        let is_in_sync = counted >= leader.high_watermark && counted >= leader.epoch_start;
        if is_member || !fetch.is_eligible || !is_in_sync || self.proposal.is_some() {
            return false;
        }
        self.proposal = Some(Proposal::Expand(fetch.id, fetch.broker_epoch));
        true
    }

    /// Returns whether a follower is in the ISR or about to join it, and so must not be throttled.
    pub(crate) fn is_exempt_from_throttle(&self, id: BrokerId) -> bool {
        let mut followers = self.followers.iter();
        followers.any(|follower| follower.id == id && (follower.is_near || self.counts(follower)))
    }

    /// Checks for lagging ISR members and returns whether that led to a new proposal.
    pub(crate) fn tick(&mut self, leader: LeaderView, now: Monotonic) -> bool {
        for follower in &mut self.followers {
            follower.is_joining &= follower.is_caught_up(leader, now);
        }
        if self.proposal.is_some() {
            return false;
        }
        let committed = &self.committed;
        let lagging = self
            .followers
            .iter()
            .filter(|follower| committed.contains(&follower.id) && !follower.is_caught_up(leader, now));
        let lagging: Vec<BrokerId> = lagging.map(|follower| follower.id).collect();
        let is_new = !lagging.is_empty();
        self.proposal = is_new.then_some(Proposal::Shrink(lagging));
        is_new
    }

    /// Stops waiting for followers that are gone, and returns whether that led to a new proposal. `is_eligible` returns
    /// whether a broker may join an ISR.
    pub(crate) fn check_contacts(
        &mut self,
        contacts: &Contacts,
        is_eligible: impl Fn(BrokerId, BrokerEpoch) -> bool,
    ) -> bool {
        let is_silent = |follower: &Follower| contacts.silence_ms(follower) > contacts.timeout_ms;
        for follower in self.followers.iter_mut().filter(|follower| follower.is_joining) {
            follower.is_joining = !is_silent(follower) && is_eligible(follower.id, follower.broker_epoch);
        }
        // One fault silences its followers at slightly different times. The controller must see all of them at once, to
        // decide between a smaller ISR and another leader.
        let suspects: Vec<BrokerId> = self.suspects(contacts).map(|follower| follower.id).collect();
        self.proposal.take_if(|it| matches!(it, Proposal::DropSilent(silent) if *silent != suspects));
        let is_new = self.proposal.is_none() && self.suspects(contacts).any(is_silent);
        if is_new {
            self.proposal = Some(Proposal::DropSilent(suspects));
        }
        is_new
    }

    /// Returns the members that have been silent for half the timeout.
    pub(crate) fn suspects<'a>(&'a self, contacts: &'a Contacts) -> impl Iterator<Item = &'a Follower> {
        let members = self.followers.iter().filter(|follower| self.committed.contains(&follower.id));
        members.filter(|follower| contacts.silence_ms(follower) > contacts.timeout_ms / 2)
    }

    /// Applies a new ISR or replica set from the metadata. Returns `false` if it is not newer than the
    /// current state.
    pub(crate) fn changed(
        &mut self,
        leader_id: BrokerId,
        replicas: &[BrokerId],
        isr: &[BrokerId],
        partition_epoch: i32,
        log_end_offset: Offset,
        now: Monotonic,
    ) -> bool {
        if partition_epoch <= self.partition_epoch {
            return false;
        }
        self.committed_by_controller(isr, partition_epoch);
        self.followers.retain(|follower| replicas.contains(&follower.id));
        for id in replicas.iter().filter(|id| **id != leader_id) {
            if !self.followers.iter().any(|follower| follower.id == *id) {
                self.followers.push(Follower::new(*id, isr.contains(id), log_end_offset, now));
            }
        }
        true
    }

    /// Applies an ISR that the controller accepted. Returns `false` if it is not newer than the current
    /// state.
    pub(crate) fn agreed(&mut self, isr: &[BrokerId], partition_epoch: i32) -> bool {
        let has_changed = partition_epoch > self.partition_epoch;
        if has_changed {
            self.committed_by_controller(isr, partition_epoch);
        } else if partition_epoch == self.partition_epoch {
            // The proposal changed nothing, because the ISR already matched it.
            self.proposal = None;
        }
        has_changed
    }

    fn committed_by_controller(&mut self, isr: &[BrokerId], partition_epoch: i32) {
        self.committed.clear();
        self.committed.extend_from_slice(isr);
        self.partition_epoch = partition_epoch;
        self.proposal = None;
        for follower in &mut self.followers {
            follower.is_joining &= !isr.contains(&follower.id);
        }
    }

    /// Drops a proposal that the controller definitively rejected.
    pub(crate) fn refused(&mut self) {
        self.proposal = None;
    }
}
