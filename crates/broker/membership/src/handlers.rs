//! The APIs that this crate serves, with one handler per file.
#![allow(clippy::needless_pass_by_value, reason = "every handler has the shape that dispatch calls")]

mod allocate_producer_ids;
mod alter_partition;
mod assign_replicas_to_dirs;
mod broker_heartbeat;
mod broker_registration;
mod describe_quorum;
mod fetch_metadata;
mod fetch_snapshot;
mod raft_voters;
mod unregister_broker;
mod unregister_controller;

use std::sync::Arc;

use node::api::{Api, Listeners};
use protocol::ApiKey;

use crate::Membership;

pub(crate) fn apis(service: &Arc<Membership>) -> Vec<Api> {
    vec![
        Api::new(ApiKey::Fetch, fetch_metadata::VERSIONS, |context, input| {
            context.answer_later(input, fetch_metadata::handle)
        })
        .inline()
        .on(Listeners::Controller),
        Api::new(ApiKey::DescribeQuorum, describe_quorum::VERSIONS, |context, input| {
            context.answer(input, describe_quorum::handle)
        })
        .forwarded(),
        Api::new(ApiKey::UnregisterBroker, unregister_broker::VERSIONS, unregister_broker::handle)
            .forwarded(),
        Api::new(
            ApiKey::UnregisterController,
            unregister_controller::VERSIONS,
            unregister_controller::handle,
        )
        .forwarded(),
        Api::new(ApiKey::AllocateProducerIds, allocate_producer_ids::VERSIONS, allocate_producer_ids::handle)
            .inline()
            .on(Listeners::Controller),
        Api::new(ApiKey::AlterPartition, alter_partition::VERSIONS, alter_partition::handle)
            .inline()
            .on(Listeners::Controller),
        Api::new(ApiKey::BrokerRegistration, broker_registration::VERSIONS, broker_registration::handle)
            .inline()
            .on(Listeners::Controller),
        Api::of(service, ApiKey::BrokerHeartbeat, broker_heartbeat::VERSIONS, broker_heartbeat::handle)
            .inline()
            .on(Listeners::Controller),
        Api::new(
            ApiKey::AssignReplicasToDirs,
            assign_replicas_to_dirs::VERSIONS,
            assign_replicas_to_dirs::handle,
        )
        .on(Listeners::Controller),
        Api::new(ApiKey::FetchSnapshot, fetch_snapshot::VERSIONS, |context, input| {
            context.answer_blocking(input, fetch_snapshot::handle)
        })
        .inline()
        .on(Listeners::Controller),
        Api::new(ApiKey::AddRaftVoter, raft_voters::ADD_VERSIONS, raft_voters::add).forwarded(),
        Api::new(ApiKey::RemoveRaftVoter, raft_voters::REMOVE_VERSIONS, raft_voters::remove).forwarded(),
        Api::new(ApiKey::UpdateRaftVoter, raft_voters::UPDATE_VERSIONS, raft_voters::update)
            .inline()
            .on(Listeners::Controller),
    ]
}
