//! The APIs that this crate serves, with one handler per file.
#![allow(clippy::needless_pass_by_value, reason = "every handler has the shape that dispatch calls")]

mod describe_cluster;
mod describe_topic_partitions;
mod find_coordinator;
mod metadata;

use std::sync::Arc;

use node::api::{Api, Listeners};
use protocol::ApiKey;

use crate::Discovery;

pub(crate) fn apis(service: &Arc<Discovery>) -> Vec<Api> {
    vec![
        Api::of(service, ApiKey::Metadata, metadata::VERSIONS, metadata::handle),
        Api::of(service, ApiKey::FindCoordinator, find_coordinator::VERSIONS, find_coordinator::handle)
            .inline(),
        Api::new(ApiKey::DescribeCluster, describe_cluster::VERSIONS, |context, input| {
            context.answer(input, describe_cluster::handle)
        })
        .on(Listeners::All),
        Api::new(ApiKey::DescribeTopicPartitions, describe_topic_partitions::VERSIONS, |context, input| {
            context.answer(input, describe_topic_partitions::handle)
        }),
    ]
}
