//! The APIs that this crate serves, with one handler per file.
#![allow(clippy::needless_pass_by_value, reason = "every handler has the shape that dispatch calls")]

mod delete_records;
mod describe_producers;
mod fetch;
mod list_offsets;
mod offset_for_leader_epoch;
mod produce;

use std::sync::Arc;

use node::api::Api;
use protocol::ApiKey;

use crate::Records;

pub(crate) fn apis(service: &Arc<Records>) -> Vec<Api> {
    vec![
        Api::of(service, ApiKey::Produce, produce::VERSIONS, produce::handle),
        Api::of(service, ApiKey::Fetch, fetch::VERSIONS, fetch::handle).inline(),
        Api::new(ApiKey::ListOffsets, list_offsets::VERSIONS, |context, input| {
            context.answer_later(input, list_offsets::handle)
        })
        .inline(),
        Api::new(ApiKey::DeleteRecords, delete_records::VERSIONS, |context, input| {
            context.answer_later(input, delete_records::handle)
        }),
        Api::new(ApiKey::OffsetForLeaderEpoch, offset_for_leader_epoch::VERSIONS, |context, input| {
            context.answer_blocking(input, offset_for_leader_epoch::handle)
        })
        .inline(),
        Api::new(ApiKey::DescribeProducers, describe_producers::VERSIONS, |context, input| {
            context.answer_blocking(input, describe_producers::handle)
        }),
    ]
}
