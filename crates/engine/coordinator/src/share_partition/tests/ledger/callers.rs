//! Workers that are not members. They keep every receipt, and send any of them at any time.

use std::collections::HashSet;

use model::Offset;

use super::{LOCK_DURATION_MS, Queue, Stage};
use crate::share_partition::AcknowledgeType::{self, Accept, Reject, Release};
use crate::share_partition::{Claim, ClaimStatus};

pub(super) const CALLER: &str = "caller";

#[derive(Debug, Default)]
pub(super) struct Callers {
    receipts: Vec<Receipt>,
    /// The number of leader changes.
    load: u32,
    /// The acknowledgements that the current leader has confirmed.
    confirmed: HashSet<(u64, i64, AcknowledgeType)>,
    pub(super) inherited: u64,
    pub(super) repeated: u64,
    pub(super) refused: u64,
}

#[derive(Clone, Copy, Debug)]
struct Receipt {
    offset: i64,
    delivery_count: i16,
    fetch: u64,
    load: u32,
    until_ms: i64,
}

impl Callers {
    pub(super) fn change_leader(&mut self) {
        self.load += 1;
        self.confirmed.clear();
    }
}

impl Queue {
    pub(super) fn note_receipt(&mut self, offset: i64, delivery_count: i16) {
        let until_ms = self.now_ms + LOCK_DURATION_MS;
        let receipt =
            Receipt { offset, delivery_count, fetch: self.fetches, load: self.callers.load, until_ms };
        self.callers.receipts.push(receipt);
    }

    pub(super) fn send_receipts(&mut self) {
        for _ in 0..6 {
            let count = self.callers.receipts.len();
            let age =
                if self.rng.below(4) == 0 { self.rng.below(count.max(1)) } else { self.rng.below(10usize) };
            if let Some(receipt) = self.callers.receipts.iter().rev().nth(age).copied() {
                let kind = [Accept, Accept, Accept, Release, Reject][self.rng.below(5usize)];
                self.send_receipt(receipt, kind);
            }
        }
    }

    fn send_receipt(&mut self, receipt: Receipt, kind: AcknowledgeType) {
        let Receipt { offset, delivery_count, fetch, load, until_ms } = receipt;
        let job = self.jobs.get_mut(&offset).unwrap();
        let may_inherit = load + 1 == self.callers.load && self.now_ms < until_ms;
        let is_latest = job.last_fetch == fetch;
        // A delivery that was held when the leader changed has not counted.
        let is_inherited =
            may_inherit && is_latest && !job.is_redriven && job.deliveries + 1 == delivery_count;
        let expected = match job.stage {
            Stage::Held { .. } if is_latest => ClaimStatus::Applied,
            Stage::Held { .. } => ClaimStatus::Refused,
            _ if self.callers.confirmed.contains(&(fetch, offset, kind)) => ClaimStatus::Repeated,
            Stage::Open { .. } if is_inherited => {
                self.callers.inherited += 1;
                job.deliveries = delivery_count;
                ClaimStatus::Applied
            }
            _ => ClaimStatus::Refused,
        };
        let claim = Claim { offset: Offset(offset), delivery_count, holder: fetch, kind, may_inherit };
        let (statuses, effects) = self.partition.acknowledge_claims(self.now(), &[claim]);
        assert_eq!(statuses, [expected], "{receipt:?} {kind:?} {:?}", self.jobs[&offset]);
        match expected {
            ClaimStatus::Applied => {
                let (again, _) = self.partition.acknowledge_claims(self.now(), &[claim]);
                assert_eq!(again, [ClaimStatus::Pending], "it is not durable yet");
                self.callers.confirmed.insert((fetch, offset, kind));
                self.expect_outcome(offset, kind);
            }
            ClaimStatus::Repeated => self.callers.repeated += 1,
            _ => self.callers.refused += 1,
        }
        self.apply(effects);
    }
}
