//! DeleteShareGroupState, version 0 (KIP-932): sent by a group coordinator that is deleting a share group or
//! its offsets.

use std::ops::RangeInclusive;

use network::connection::Reply;
use protocol::Decoder;
use protocol::messages::delete_share_group_state::DeleteShareGroupStateRequest;

use super::share_states;
use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=0;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    share_states::handle::<DeleteShareGroupStateRequest>(context, input)
}
