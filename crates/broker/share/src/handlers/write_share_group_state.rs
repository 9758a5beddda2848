//! WriteShareGroupState, versions 0 to 1 (KIP-932): a partition leader persists a share group's delivery
//! state.
//!
//! Version 1 (KIP-1226) adds the number of completed records from the start offset on.

use std::ops::RangeInclusive;

use network::connection::Reply;
use protocol::Decoder;
use protocol::messages::write_share_group_state::WriteShareGroupStateRequest;

use super::share_states;
use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=1;

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    share_states::handle::<WriteShareGroupStateRequest>(context, input)
}
