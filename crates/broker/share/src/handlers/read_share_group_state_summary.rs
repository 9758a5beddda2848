//! ReadShareGroupStateSummary, versions 0 to 1 (KIP-932): returns a share group's progress in a partition,
//! for describing the group.
//!
//! Version 1 (KIP-1226) adds the number of completed records from the start offset on.

use std::ops::RangeInclusive;

use network::connection::Reply;
use protocol::Decoder;
use protocol::messages::read_share_group_state_summary::ReadShareGroupStateSummaryRequest;

use super::share_states;
use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=1;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    share_states::handle::<ReadShareGroupStateSummaryRequest>(context, input)
}
