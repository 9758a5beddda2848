//! Acknowledgements by workers that are not members. Each of their deliveries has its own holder, a random number, so that a receipt
//! matches no other delivery of its record.

use std::collections::HashSet;
use std::sync::Arc;

use model::Offset;
use tokio::time::Instant;

use super::changes::Changes;
use super::effect::Redeemed;
use super::run::{Lock, Run, State};
use super::{AcknowledgeType, Effect, SharePartition};

/// At least this many receipts are remembered after their write, so that a repeated acknowledgement succeeds too.
const REMEMBERED_MIN: usize = 4_096;
/// How far beyond the window a record of the previous leader's delivery can be.
const INHERITED_DISTANCE_MAX: i64 = 20_000;

/// The acknowledgement of one record.
#[derive(Clone, Copy, Debug)]
pub struct Claim {
    pub offset: Offset,
    /// Includes the claimed delivery.
    pub delivery_count: i16,
    pub holder: u64,
    pub kind: AcknowledgeType,
    /// Whether the previous load of the state has made the delivery, and its lock has not expired. That load has then made no later one.
    pub may_inherit: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClaimStatus {
    /// The claim succeeds with the write that was returned, or at once if it is a renewal or a cancellation.
    Applied,
    /// The same claim has succeeded before.
    Repeated,
    /// A write for this delivery is in progress. Repeat the claim after it.
    Pending,
    Refused,
}

/// The latest claims that were written, and those before them.
#[derive(Debug, Default)]
pub(super) struct RecentClaims([HashSet<Redeemed>; 2]);

impl RecentClaims {
    pub(super) fn add(&mut self, redeemed: &[Redeemed]) {
        let [latest, older] = &mut self.0;
        if latest.len() >= REMEMBERED_MIN {
            std::mem::swap(latest, older);
            latest.clear();
        }
        latest.extend(redeemed);
    }
}

/// Returns the member id under which a holder acquires records. It is longer than that of any member.
#[must_use]
pub fn holder_id(holder: u64) -> Arc<str> {
    format!("without membership (delivery {holder:016x})").into()
}

impl SharePartition {
    /// Applies each of `claims` on its own. Returns their statuses in the same order.
    pub fn acknowledge_claims(&mut self, now: Instant, claims: &[Claim]) -> (Vec<ClaimStatus>, Vec<Effect>) {
        let mut changes = Changes::default();
        let mut statuses = Vec::with_capacity(claims.len());
        for of_holder in claims.chunk_by(|one, other| one.holder == other.holder) {
            let member_id = holder_id(of_holder[0].holder);
            statuses
                .extend(of_holder.iter().map(|claim| self.apply_claim(now, claim, &member_id, &mut changes)));
        }
        // Claims come in any order.
        changes.batches.sort_unstable_by_key(|batch| batch.first_offset);
        let wake = claims.iter().any(|claim| claim.kind == AcknowledgeType::Cancel).then_some(Effect::Wake);
        (statuses, self.persist(changes).into_iter().chain(wake).collect())
    }

    fn apply_claim(
        &mut self,
        now: Instant,
        claim: &Claim,
        member_id: &Arc<str>,
        changes: &mut Changes,
    ) -> ClaimStatus {
        let Claim { offset, holder, kind, .. } = *claim;
        let is_renewal = kind == AcknowledgeType::Renew;
        if !(0..i64::MAX).contains(&offset.0) || (is_renewal && !self.config.is_renewing) {
            return ClaimStatus::Refused;
        }
        let range = offset.0..offset.0 + 1;
        let run = self.window.within(range.clone()).next().map(|(_, run)| run.clone());
        match run.as_ref().map(|run| &run.state) {
            Some(State::Acquired(lock)) if lock.member_id == *member_id => {}
            Some(State::Settling { lock: Some(lock), .. }) if lock.member_id == *member_id => {
                return ClaimStatus::Pending;
            }
            Some(State::Acquired(_) | State::Settling { .. }) => return ClaimStatus::Refused,
            _ if self.recent_claims.0.iter().any(|it| it.contains(&(holder, offset, kind))) => {
                return ClaimStatus::Repeated;
            }
            _ if self.is_inheritable(claim, run.as_ref()) => self.inherit(now, claim, member_id),
            _ => return ClaimStatus::Refused,
        }
        if is_renewal {
            self.renew(now, range);
        } else if kind == AcknowledgeType::Cancel {
            self.window.change(range, |_, run| run.cancel_delivery());
        } else {
            self.settle(range, changes, |this, run| this.outcome(now, kind, run));
            changes.receipts.push((holder, offset, kind));
        }
        ClaimStatus::Applied
    }

    /// Returns whether the record is as it was before the claimed delivery. A redrive resets the count, which then proves nothing.
    fn is_inheritable(&self, claim: &Claim, run: Option<&Run>) -> bool {
        let is_unread = (0..INHERITED_DISTANCE_MAX).contains(&(claim.offset.0 - self.window.end()));
        let unread = Run::NEW;
        run.or(is_unread.then_some(&unread)).is_some_and(|run| {
            claim.may_inherit
                && matches!(run.state, State::Available { .. })
                && !run.is_redriven
                && run.delivery_count.checked_add(1) == Some(claim.delivery_count)
        })
    }

    fn inherit(&mut self, now: Instant, claim: &Claim, member_id: &Arc<str>) {
        let deadline = self.config.lock_deadline(now);
        let end = claim.offset.0 + 1;
        self.window.extend(end, Run::NEW);
        self.window.change(claim.offset.0..end, |_, run| {
            run.state = State::Acquired(Lock { member_id: Arc::clone(member_id), deadline });
            run.delivery_count = claim.delivery_count;
        });
        self.due_at(deadline);
    }
}
