//! The leader's handling of followers, whose fetches acknowledge records and determine the ISR.

use model::{BrokerEpoch, BrokerId, LeaderEpoch, Millis, Offset, Uuid};
use storage::log::Log;

use super::drain::Successors;
use super::open::{OpenPartition, Role};
use super::read::{check_replica, offsets};
use super::{Partition, PartitionError, PartitionRead, ReadRequest, State};
use crate::isr::FollowerFetch;
use crate::leader::{Effects, Event};
use crate::throttle::{Rate, Throttled};

/// The state that a follower reports in a fetch.
#[derive(Clone, Copy, Debug)]
pub struct ReplicaState {
    pub id: BrokerId,
    /// −1 if the follower sends none.
    pub broker_epoch: BrokerEpoch,
    pub log_start_offset: Offset,
    /// End offset of the follower's fsynced records.
    pub durable_end: Offset,
}

/// An ISR change to send to the controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IsrProposal {
    pub topic_id: Uuid,
    pub partition: i32,
    pub leader_epoch: LeaderEpoch,
    pub partition_epoch: i32,
    /// The members with their broker epochs. The leader's is −1, since it knows its own.
    pub isr: Vec<(BrokerId, BrokerEpoch)>,
    /// The removed members cannot reach this broker, and they have every acknowledged record, so one of them may lead instead.
    pub may_hand_over: bool,
}

/// The controller's response to a proposal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IsrResponse {
    Accepted {
        leader_epoch: LeaderEpoch,
        isr: Vec<BrokerId>,
        partition_epoch: i32,
    },
    /// The change was definitely not applied. It may be proposed again if it is still needed.
    Refused,
    /// The leader's view of the partition is stale. A metadata update will correct it.
    Outdated,
}

impl Partition {
    /// Like [`Self::locate`], for a follower. Its position is recorded first, so that the response includes the
    /// resulting high watermark. `throttled_bytes` is the size of the throttled records that the response already has.
    ///
    /// # Errors
    /// Same as [`Self::locate`]; `NotReplica`; `StaleBrokerEpoch` for a fetch from an earlier incarnation of
    /// the broker.
    pub fn locate_for_replica(
        &self,
        replica: ReplicaState,
        request: ReadRequest,
        throttled_bytes: usize,
        now: Millis,
    ) -> Result<PartitionRead, PartitionError> {
        self.locate_unsent(replica, request, None, throttled_bytes, now)
    }

    /// Like [`Self::locate_for_replica`], but skips the records before `sent_end`, which are on their way to the follower. They do not
    /// count as replicated. With `sent_end`, a follower outside the ISR gets no records.
    ///
    /// # Errors
    /// Same as [`Self::locate_for_replica`].
    pub fn locate_unsent(
        &self,
        replica: ReplicaState,
        request: ReadRequest,
        sent_end: Option<Offset>,
        throttled_bytes: usize,
        now: Millis,
    ) -> Result<PartitionRead, PartitionError> {
        let mut state = self.leading(request.current_leader_epoch, now)?;
        let min_isr = state.config.min_insync_replicas;
        let is_excluded = !state.image.isr.contains(&replica.id)
            && self.host.brokers.directory_bars_from_isr(&state.image, replica.id, min_isr);
        let throttles = self.settings.throttles.load();
        let is_listed = throttles.leader.contains(self.id.partition, self.host.node_id);
        let rate = self.host.throttles.leader.rate(is_listed, state.image.move_throttle(replica.id));
        let is_throttled = rate.is_some() || throttles.follower.contains(self.id.partition, replica.id);
        let is_eligible_leader = state.image.elr.contains(&replica.id);
        let open = self.open_mut(&mut state)?;
        let leader = open.leader().ok_or(PartitionError::Deleted)?;
        let known = leader.follower_epoch(replica.id).ok_or(PartitionError::NotReplica(replica.id))?;
        if replica.broker_epoch < known {
            return Err(PartitionError::StaleBrokerEpoch { requested: replica.broker_epoch, current: known });
        }
        let is_member = leader.isr().committed().contains(&replica.id);
        let mut log = open.log.lock()?;
        let mut diverging = check_replica(&mut log, open.high_watermark(), request)?;
        if !is_member && !is_eligible_leader {
            diverging = check_empty_replica(&mut log, open.high_watermark(), replica, request).or(diverging);
        }
        // A follower that could be elected before it has stored a deletion would undo it.
        let has_deletions = replica.log_start_offset.max(Offset(0)) >= log.earliest_offset();
        drop(log);
        if let Some(read) = diverging {
            return Ok(read);
        }
        if let Some(refetch) = self.check_tombstones(&state, replica, request)? {
            return Ok(refetch);
        }
        let is_eligible = is_member
            || has_deletions
                && !is_excluded
                && self.host.brokers.is_eligible(replica.id, replica.broker_epoch)
                && !self.join_awaits_drain(&mut state, replica.id, request.offset);
        let open = self.open_mut(&mut state)?;
        let fetch = FollowerFetch {
            id: replica.id,
            log_end_offset: request.offset,
            durable_end: replica.durable_end.min(request.offset),
            log_start_offset: replica.log_start_offset,
            broker_epoch: replica.broker_epoch,
            is_eligible,
            is_throttled,
            now: (self.host.monotonic_clock)(),
        };
        let effects = open.step(Event::FollowerFetched(fetch));
        let is_exempt = || open.leader().is_some_and(|it| it.isr().is_exempt_from_throttle(replica.id));
        let rate = rate.filter(|_| !is_exempt());
        self.apply_effects(&mut state, effects);
        state.waiters.wake_deleted();
        let request = match sent_end {
            None => request,
            Some(offset) if is_member => {
                ReadRequest { offset, last_fetched_epoch: LeaderEpoch::NONE, ..request }
            }
            Some(_) => ReadRequest { max_bytes: 0, min_one_batch: false, ..request },
        };
        let mut read = match rate {
            Some(rate) => self.locate_throttled(&mut state, request, rate, throttled_bytes, now)?,
            None => self.read_open(&mut state, request, now)?,
        };
        drop(state);
        // An in-sync follower reads what this process has just written, unless that trust has expired.
        read.old_read.iter_mut().for_each(|old| old.is_critical = !is_member);
        // A follower outside the ISR may join with any fetch, so `has_more` keeps it checked on each one.
        Ok(PartitionRead { has_more: read.has_more || !is_member, is_in_sync: is_member, ..read })
    }

    fn locate_throttled(
        &self,
        state: &mut State,
        request: ReadRequest,
        rate: Rate,
        throttled_bytes: usize,
        now: Millis,
    ) -> Result<PartitionRead, PartitionError> {
        if let Some(pause) = self.host.throttles.leader.pause(rate) {
            let open = self.open_mut(state)?;
            let offsets = offsets(&mut *open.log.lock()?, open.high_watermark());
            let throttled = Some(Throttled::Paused(pause));
            return Ok(PartitionRead { throttled, ..PartitionRead::empty(offsets, None) });
        }
        let max_bytes = request.max_bytes.min(rate.response_bytes_max().saturating_sub(throttled_bytes));
        let read = self.read_open(state, ReadRequest { max_bytes, ..request }, now)?;
        Ok(PartitionRead { throttled: Some(Throttled::Limited(rate)), ..read })
    }

    /// Checks for lagging followers. Call this several times per `replica.lag.time.max.ms`.
    pub fn check_lagging_followers(&self, now: Millis) {
        let mut state = self.lock();
        if state.image.replicas.len() < 2 || self.check_leading(&state).is_err() {
            return;
        }
        // Followers that have never fetched lag too.
        if let Err(error) = self.ensure_open(&mut state, now) {
            tracing::warn!(partition = %self.id, %error, "failed to open a log");
            return;
        }
        let tick = Event::Tick { now: (self.host.monotonic_clock)() };
        let effects = state.open.as_mut().map_or_default(|open| open.step(tick));
        self.apply_effects(&mut state, effects);
    }

    /// Returns the ISR change to send to the controller, if there is one.
    #[must_use]
    pub fn isr_proposal(&self) -> Option<IsrProposal> {
        let state = self.lock();
        self.check_leading(&state).ok()?;
        let leader = state.open.as_ref()?.leader()?;
        let isr = leader.isr();
        Some(IsrProposal {
            topic_id: self.topic_id,
            partition: self.id.partition,
            leader_epoch: state.leader_epoch(),
            partition_epoch: isr.partition_epoch(),
            isr: isr.proposed()?,
            may_hand_over: isr.is_dropping_silent() && self.is_drained(&state, Successors::AlsoEligible),
        })
    }

    /// Applies the controller's response to a proposal.
    pub fn apply_isr_response(&self, proposal: &IsrProposal, answer: IsrResponse) {
        let mut state = self.lock();
        if state.leader_epoch() != proposal.leader_epoch {
            return;
        }
        let Some(OpenPartition { role: Role::Leader(leader), .. }) = &mut state.open else { return };
        let before = leader.isr().committed().len();
        if leader.isr().partition_epoch() != proposal.partition_epoch {
            return;
        }
        let effects = match answer {
            IsrResponse::Accepted { leader_epoch, isr, partition_epoch }
                if leader_epoch == proposal.leader_epoch =>
            {
                tracing::info!(partition = %self.id, ?isr, partition_epoch, "in-sync replicas changed");
                leader.isr_accepted(&isr, partition_epoch)
            }
            IsrResponse::Refused => leader.isr_refused(),
            IsrResponse::Accepted { .. } | IsrResponse::Outdated => Effects::default(),
        };
        self.counters.count_isr_change(before, leader.isr().committed().len());
        self.apply_effects(&mut state, effects);
    }
}

/// Sends a follower back to this log's start if its own log is empty and starts later. Without an epoch, its offset proves
/// nothing: after an unclean election, this log may have other records before it, which the follower would never get.
fn check_empty_replica(
    log: &mut Log,
    high_watermark: Offset,
    replica: ReplicaState,
    request: ReadRequest,
) -> Option<PartitionRead> {
    let is_empty =
        request.last_fetched_epoch == LeaderEpoch::NONE && replica.log_start_offset == request.offset;
    let start = log.earliest_offset();
    (is_empty && request.offset > start)
        .then(|| PartitionRead::empty(offsets(log, high_watermark), Some((LeaderEpoch::NONE, start))))
}

#[cfg(test)]
mod tests;
