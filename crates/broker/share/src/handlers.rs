//! The APIs that this crate serves, with one handler per file.
#![allow(clippy::needless_pass_by_value, reason = "every handler has the shape that dispatch calls")]

mod alter_share_group_offsets;
mod delete_share_group_offsets;
mod delete_share_group_state;
mod describe_share_group_offsets;
mod initialize_share_group_state;
mod queues;
mod read_share_group_state;
mod read_share_group_state_summary;
mod share_acknowledge;
mod share_fetch;
mod share_group_describe;
mod share_group_heartbeat;
mod share_members;
mod share_states;
mod write_share_group_state;

use std::sync::Arc;

use node::api::{Api, ApiId};
use protocol::ApiKey;

use crate::Share;

pub(crate) fn apis(service: &Arc<Share>) -> Vec<Api> {
    vec![
        Api::of(
            service,
            ApiKey::ShareGroupHeartbeat,
            share_group_heartbeat::VERSIONS,
            share_group_heartbeat::handle,
        )
        .inline(),
        Api::of(
            service,
            ApiKey::ShareGroupDescribe,
            share_group_describe::VERSIONS,
            share_group_describe::handle,
        ),
        Api::of(
            service,
            ApiKey::DescribeShareGroupOffsets,
            describe_share_group_offsets::VERSIONS,
            |context, input| context.answer_later(input, describe_share_group_offsets::handle),
        ),
        Api::of(
            service,
            ApiKey::AlterShareGroupOffsets,
            alter_share_group_offsets::VERSIONS,
            |context, input| context.answer_later(input, alter_share_group_offsets::handle),
        ),
        Api::of(
            service,
            ApiKey::DeleteShareGroupOffsets,
            delete_share_group_offsets::VERSIONS,
            |context, input| context.answer_later(input, delete_share_group_offsets::handle),
        ),
        Api::of(service, ApiKey::ShareFetch, share_fetch::VERSIONS, share_fetch::handle).inline(),
        Api::of(service, ApiKey::ShareAcknowledge, share_acknowledge::VERSIONS, share_acknowledge::handle)
            .inline(),
        Api::of(
            service,
            ApiKey::InitializeShareGroupState,
            initialize_share_group_state::VERSIONS,
            initialize_share_group_state::handle,
        ),
        Api::of(
            service,
            ApiKey::ReadShareGroupState,
            read_share_group_state::VERSIONS,
            read_share_group_state::handle,
        ),
        Api::of(
            service,
            ApiKey::WriteShareGroupState,
            write_share_group_state::VERSIONS,
            write_share_group_state::handle,
        )
        .inline(),
        Api::of(
            service,
            ApiKey::DeleteShareGroupState,
            delete_share_group_state::VERSIONS,
            delete_share_group_state::handle,
        ),
        Api::of(
            service,
            ApiKey::ReadShareGroupStateSummary,
            read_share_group_state_summary::VERSIONS,
            read_share_group_state_summary::handle,
        ),
        Api::of(service, ApiId::Queues, queues::VERSIONS, |context, input| {
            context.answer_later(input, queues::handle)
        }),
    ]
}
