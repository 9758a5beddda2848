//! Applies the acknowledgements of workers that are not members.

use coordinator::share_partition::{AcknowledgeType, Claim, ClaimStatus};
use model::ErrorCode;
use node::clock;
use protocol::receipts::Receipt;
use storage::fs::serving;
use tokio::time::Instant;

use super::{Acknowledged, GroupPartition, State, retriable};

impl GroupPartition {
    /// Returns the status of each receipt, and the result of the write that stores those that were applied.
    ///
    /// # Errors
    /// The share partition is not open.
    pub(crate) fn acknowledge_receipts(
        &self,
        receipts: impl Iterator<Item = (Receipt, AcknowledgeType)>,
    ) -> Result<(Vec<ClaimStatus>, Acknowledged), ErrorCode> {
        let now = clock::now();
        let mut state = serving::lock(&self.state);
        let open = match &mut *state {
            State::Open(open) => open,
            State::Loading => return Err(retriable(None)),
            State::Closed(member_error) => return Err(retriable(*member_error)),
        };
        let previous_load_id = open.previous_load_id.filter(|id| *id != 0);
        let claim = |(Receipt { offset, delivery_count, delivery, .. }, kind): (Receipt, _)| Claim {
            offset,
            delivery_count,
            holder: delivery.holder,
            kind,
            may_inherit: Some(delivery.load_id) == previous_load_id && now < delivery.expires_at,
        };
        let claims: Vec<_> = receipts.map(claim).collect();
        let (statuses, effects) = open.core.acknowledge_claims(Instant::now(), &claims);
        Ok((statuses, self.apply_and_confirm(open, effects)))
    }
}
