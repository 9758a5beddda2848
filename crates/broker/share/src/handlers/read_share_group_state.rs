//! ReadShareGroupState, version 0 (KIP-932): a partition's new leader loads a share group's delivery state.
//! Older leaders are fenced.

use std::ops::RangeInclusive;

use network::connection::Reply;
use protocol::Decoder;
use protocol::messages::read_share_group_state::ReadShareGroupStateRequest;

use super::share_states;
use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    share_states::handle::<ReadShareGroupStateRequest>(context, input)
}
