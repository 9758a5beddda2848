//! InitializeShareGroupState, version 0 (KIP-932): a group coordinator sets or resets a share group's start
//! offset in a partition.

use std::ops::RangeInclusive;

use network::connection::Reply;
use protocol::Decoder;
use protocol::messages::initialize_share_group_state::InitializeShareGroupStateRequest;

use super::share_states;
use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    share_states::handle::<InitializeShareGroupStateRequest>(context, input)
}
