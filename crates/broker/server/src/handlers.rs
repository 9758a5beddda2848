//! Request handlers, one file per API. The table here defines what the broker serves, and so what ApiVersions
//! advertises.
#![allow(clippy::needless_pass_by_value, reason = "every handler has the shape that dispatch calls")]

mod add_offsets_to_txn;
mod add_partitions_to_txn;
mod allocate_producer_ids;
mod alter_client_quotas;
pub(crate) mod alter_configs;
mod alter_partition;
mod alter_partition_reassignments;
mod alter_replica_log_dirs;
mod alter_share_group_offsets;
mod alter_user_scram_credentials;
mod api_versions;
mod assign_replicas_to_dirs;
mod broker_heartbeat;
mod broker_loggers;
mod broker_registration;
mod changed_configs;
mod config_rights;
mod consumer_group_describe;
mod consumer_group_heartbeat;
mod create_acls;
mod create_delegation_token;
mod create_partitions;
mod create_topics;
pub(crate) mod delegation_tokens;
mod delete_acls;
mod delete_groups;
mod delete_records;
mod delete_share_group_offsets;
mod delete_share_group_state;
mod delete_topics;
pub mod describe_acls;
mod describe_client_quotas;
mod describe_cluster;
mod describe_configs;
mod describe_delegation_token;
mod describe_groups;
mod describe_log_dirs;
mod describe_producers;
mod describe_quorum;
mod describe_share_group_offsets;
mod describe_topic_partitions;
mod describe_transactions;
mod describe_user_scram_credentials;
mod elect_leaders;
mod end_txn;
mod endpoints;
mod entries;
mod envelope;
mod errors;
mod expire_delegation_token;
pub(crate) mod fetch;
mod fetch_metadata;
mod fetch_snapshot;
mod find_coordinator;
mod gate;
mod get_telemetry_subscriptions;
mod groups;
mod heartbeat;
pub(crate) mod incremental_alter_configs;
mod init_producer_id;
mod initialize_share_group_state;
mod join_group;
mod leave_group;
mod list_config_resources;
mod list_groups;
mod list_offsets;
mod list_partition_reassignments;
mod list_transactions;
mod metadata;
mod mutation_quota;
mod offset_commit;
mod offset_delete;
mod offset_fetch;
mod offset_for_leader_epoch;
pub(crate) mod on_controller;
mod operations;
mod produce;
mod push_telemetry;
mod raft_voters;
mod read_share_group_state;
mod read_share_group_state_summary;
mod renew_delegation_token;
mod response_budget;
mod sasl_authenticate;
mod sasl_handshake;
mod share_acknowledge;
mod share_fetch;
mod share_group_describe;
mod share_group_heartbeat;
mod share_members;
mod share_states;
mod streams_group_describe;
mod streams_group_heartbeat;
mod streams_group_topology_description_update;
pub(crate) mod switching_on;
mod sync_group;
mod transactions;
mod txn_offset_commit;
mod unregister_broker;
mod unregister_controller;
mod update_features;
mod write_share_group_state;
mod write_txn_markers;

use std::ops::RangeInclusive;

use protocol::{ApiKey, Decoder};

use crate::context::RequestContext;
use crate::net::connection::Reply;

/// Returns the versions of `api` that are served on a broker listener or, with `on_controller`, on a
/// controller listener.
#[must_use]
pub fn versions_served(api: ApiKey, on_controller: bool) -> Option<RangeInclusive<i16>> {
    served_versions(api).filter(|_| on_controller::is_served(api, on_controller))
}

/// Returns the versions of `api` that are served on any listener.
#[must_use]
#[expect(clippy::too_many_lines, reason = "a table with a line for each API")]
pub fn served_versions(api: ApiKey) -> Option<RangeInclusive<i16>> {
    Some(match api {
        ApiKey::Produce => produce::VERSIONS,
        ApiKey::Fetch => fetch::VERSIONS,
        ApiKey::ListOffsets => list_offsets::VERSIONS,
        ApiKey::Metadata => metadata::VERSIONS,
        ApiKey::FindCoordinator => find_coordinator::VERSIONS,
        ApiKey::JoinGroup => join_group::VERSIONS,
        ApiKey::SyncGroup => sync_group::VERSIONS,
        ApiKey::Heartbeat => heartbeat::VERSIONS,
        ApiKey::LeaveGroup => leave_group::VERSIONS,
        ApiKey::OffsetCommit => offset_commit::VERSIONS,
        ApiKey::OffsetFetch => offset_fetch::VERSIONS,
        ApiKey::OffsetDelete => offset_delete::VERSIONS,
        ApiKey::DescribeGroups => describe_groups::VERSIONS,
        ApiKey::ConsumerGroupHeartbeat => consumer_group_heartbeat::VERSIONS,
        ApiKey::ConsumerGroupDescribe => consumer_group_describe::VERSIONS,
        ApiKey::ShareGroupHeartbeat => share_group_heartbeat::VERSIONS,
        ApiKey::ShareGroupDescribe => share_group_describe::VERSIONS,
        ApiKey::DescribeShareGroupOffsets => describe_share_group_offsets::VERSIONS,
        ApiKey::AlterShareGroupOffsets => alter_share_group_offsets::VERSIONS,
        ApiKey::DeleteShareGroupOffsets => delete_share_group_offsets::VERSIONS,
        ApiKey::StreamsGroupHeartbeat => streams_group_heartbeat::VERSIONS,
        ApiKey::StreamsGroupDescribe => streams_group_describe::VERSIONS,
        ApiKey::StreamsGroupTopologyDescriptionUpdate => streams_group_topology_description_update::VERSIONS,
        ApiKey::ListGroups => list_groups::VERSIONS,
        ApiKey::DeleteGroups => delete_groups::VERSIONS,
        ApiKey::ShareFetch => share_fetch::VERSIONS,
        ApiKey::ShareAcknowledge => share_acknowledge::VERSIONS,
        ApiKey::ApiVersions => api_versions::VERSIONS,
        ApiKey::SaslHandshake => sasl_handshake::VERSIONS,
        ApiKey::SaslAuthenticate => sasl_authenticate::VERSIONS,
        ApiKey::CreateTopics => create_topics::VERSIONS,
        ApiKey::DeleteTopics => delete_topics::VERSIONS,
        ApiKey::DeleteRecords => delete_records::VERSIONS,
        ApiKey::InitProducerId => init_producer_id::VERSIONS,
        ApiKey::AddPartitionsToTxn => add_partitions_to_txn::VERSIONS,
        ApiKey::AddOffsetsToTxn => add_offsets_to_txn::VERSIONS,
        ApiKey::EndTxn => end_txn::VERSIONS,
        ApiKey::DescribeTransactions => describe_transactions::VERSIONS,
        ApiKey::ListTransactions => list_transactions::VERSIONS,
        ApiKey::OffsetForLeaderEpoch => offset_for_leader_epoch::VERSIONS,
        ApiKey::DescribeConfigs => describe_configs::VERSIONS,
        ApiKey::AlterConfigs => alter_configs::VERSIONS,
        ApiKey::DescribeLogDirs => describe_log_dirs::VERSIONS,
        ApiKey::CreatePartitions => create_partitions::VERSIONS,
        ApiKey::IncrementalAlterConfigs => incremental_alter_configs::VERSIONS,
        ApiKey::DescribeQuorum => describe_quorum::VERSIONS,
        ApiKey::DescribeCluster => describe_cluster::VERSIONS,
        ApiKey::DescribeProducers => describe_producers::VERSIONS,
        ApiKey::DescribeTopicPartitions => describe_topic_partitions::VERSIONS,
        ApiKey::ListConfigResources => list_config_resources::VERSIONS,
        ApiKey::AlterClientQuotas => alter_client_quotas::VERSIONS,
        ApiKey::DescribeClientQuotas => describe_client_quotas::VERSIONS,
        ApiKey::ElectLeaders => elect_leaders::VERSIONS,
        ApiKey::AlterPartitionReassignments => alter_partition_reassignments::VERSIONS,
        ApiKey::ListPartitionReassignments => list_partition_reassignments::VERSIONS,
        ApiKey::AlterReplicaLogDirs => alter_replica_log_dirs::VERSIONS,
        ApiKey::UnregisterBroker => unregister_broker::VERSIONS,
        ApiKey::UnregisterController => unregister_controller::VERSIONS,
        ApiKey::DescribeAcls => describe_acls::VERSIONS,
        ApiKey::CreateAcls => create_acls::VERSIONS,
        ApiKey::DeleteAcls => delete_acls::VERSIONS,
        ApiKey::CreateDelegationToken => create_delegation_token::VERSIONS,
        ApiKey::RenewDelegationToken => renew_delegation_token::VERSIONS,
        ApiKey::ExpireDelegationToken => expire_delegation_token::VERSIONS,
        ApiKey::DescribeDelegationToken => describe_delegation_token::VERSIONS,
        ApiKey::DescribeUserScramCredentials => describe_user_scram_credentials::VERSIONS,
        ApiKey::AlterUserScramCredentials => alter_user_scram_credentials::VERSIONS,
        ApiKey::UpdateFeatures => update_features::VERSIONS,
        ApiKey::TxnOffsetCommit => txn_offset_commit::VERSIONS,
        ApiKey::Envelope => envelope::VERSIONS,
        ApiKey::AllocateProducerIds => allocate_producer_ids::VERSIONS,
        ApiKey::WriteTxnMarkers => write_txn_markers::VERSIONS,
        ApiKey::InitializeShareGroupState => initialize_share_group_state::VERSIONS,
        ApiKey::ReadShareGroupState => read_share_group_state::VERSIONS,
        ApiKey::WriteShareGroupState => write_share_group_state::VERSIONS,
        ApiKey::DeleteShareGroupState => delete_share_group_state::VERSIONS,
        ApiKey::ReadShareGroupStateSummary => read_share_group_state_summary::VERSIONS,
        ApiKey::AlterPartition => alter_partition::VERSIONS,
        ApiKey::BrokerRegistration => broker_registration::VERSIONS,
        ApiKey::BrokerHeartbeat => broker_heartbeat::VERSIONS,
        ApiKey::AssignReplicasToDirs => assign_replicas_to_dirs::VERSIONS,
        ApiKey::FetchSnapshot => fetch_snapshot::VERSIONS,
        ApiKey::AddRaftVoter => raft_voters::ADD_VERSIONS,
        ApiKey::RemoveRaftVoter => raft_voters::REMOVE_VERSIONS,
        ApiKey::UpdateRaftVoter => raft_voters::UPDATE_VERSIONS,
        ApiKey::GetTelemetrySubscriptions => get_telemetry_subscriptions::VERSIONS,
        ApiKey::PushTelemetry => push_telemetry::VERSIONS,
        _ => return None,
    })
}

/// Runs stage 1 of a request whose version is supported.
///
/// # Errors
/// When the request cannot be decoded.
#[expect(clippy::too_many_lines, reason = "a table with a line for each API")]
pub fn route(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    if let Some(refused) = gate::refuse(&context, &input)? {
        return Ok(refused);
    }
    match context.api_key {
        ApiKey::Produce => produce::handle(context, input),
        ApiKey::Fetch if context.on_controller => context.answer_later(input, fetch_metadata::handle),
        ApiKey::Fetch => fetch::handle(context, input),
        ApiKey::ListOffsets => context.answer_later(input, list_offsets::handle),
        ApiKey::Metadata => metadata::handle(context, input),
        ApiKey::FindCoordinator => find_coordinator::handle(context, input),
        ApiKey::JoinGroup => join_group::handle(context, input),
        ApiKey::SyncGroup => sync_group::handle(context, input),
        ApiKey::Heartbeat => heartbeat::handle(context, input),
        ApiKey::LeaveGroup => leave_group::handle(context, input),
        ApiKey::OffsetCommit => offset_commit::handle(context, input),
        ApiKey::OffsetFetch => offset_fetch::handle(context, input),
        ApiKey::OffsetDelete => offset_delete::handle(context, input),
        ApiKey::DescribeGroups => describe_groups::handle(context, input),
        ApiKey::ConsumerGroupHeartbeat => consumer_group_heartbeat::handle(context, input),
        ApiKey::ConsumerGroupDescribe => consumer_group_describe::handle(context, input),
        ApiKey::ShareGroupHeartbeat => share_group_heartbeat::handle(context, input),
        ApiKey::ShareGroupDescribe => share_group_describe::handle(context, input),
        ApiKey::DescribeShareGroupOffsets => {
            context.answer_later(input, describe_share_group_offsets::handle)
        }
        ApiKey::AlterShareGroupOffsets => context.answer_later(input, alter_share_group_offsets::handle),
        ApiKey::DeleteShareGroupOffsets => context.answer_later(input, delete_share_group_offsets::handle),
        ApiKey::StreamsGroupHeartbeat => streams_group_heartbeat::handle(context, input),
        ApiKey::StreamsGroupDescribe => streams_group_describe::handle(context, input),
        ApiKey::StreamsGroupTopologyDescriptionUpdate => {
            streams_group_topology_description_update::handle(context, input)
        }
        ApiKey::ListGroups => list_groups::handle(context, input),
        ApiKey::DeleteGroups => delete_groups::handle(context, input),
        ApiKey::ShareFetch => share_fetch::handle(context, input),
        ApiKey::ShareAcknowledge => share_acknowledge::handle(context, input),
        ApiKey::ApiVersions => Ok(api_versions::handle(&context, input)),
        ApiKey::SaslHandshake => context.answer(input, sasl_handshake::handle),
        ApiKey::SaslAuthenticate => context.answer(input, sasl_authenticate::handle),
        ApiKey::CreateTopics => create_topics::handle(context, input),
        ApiKey::DeleteTopics => delete_topics::handle(context, input),
        ApiKey::DeleteRecords => context.answer_later(input, delete_records::handle),
        ApiKey::InitProducerId => init_producer_id::handle(context, input),
        ApiKey::AddPartitionsToTxn => add_partitions_to_txn::handle(context, input),
        ApiKey::AddOffsetsToTxn => add_offsets_to_txn::handle(context, input),
        ApiKey::EndTxn => end_txn::handle(context, input),
        ApiKey::DescribeTransactions => describe_transactions::handle(context, input),
        ApiKey::ListTransactions => list_transactions::handle(context, input),
        ApiKey::OffsetForLeaderEpoch => context.answer_from_disk(input, offset_for_leader_epoch::handle),
        ApiKey::DescribeConfigs => context.answer(input, describe_configs::handle),
        ApiKey::AlterConfigs => alter_configs::handle(context, input),
        ApiKey::DescribeLogDirs => context.answer_from_disk(input, describe_log_dirs::handle),
        ApiKey::CreatePartitions => create_partitions::handle(context, input),
        ApiKey::IncrementalAlterConfigs => incremental_alter_configs::handle(context, input),
        ApiKey::DescribeQuorum => context.answer(input, describe_quorum::handle),
        ApiKey::DescribeCluster => context.answer(input, describe_cluster::handle),
        ApiKey::DescribeProducers => context.answer_from_disk(input, describe_producers::handle),
        ApiKey::DescribeTopicPartitions => context.answer(input, describe_topic_partitions::handle),
        ApiKey::ListConfigResources => context.answer(input, list_config_resources::handle),
        ApiKey::AlterClientQuotas => alter_client_quotas::handle(context, input),
        ApiKey::DescribeClientQuotas => context.answer(input, describe_client_quotas::handle),
        ApiKey::ElectLeaders => elect_leaders::handle(context, input),
        ApiKey::AlterPartitionReassignments => alter_partition_reassignments::handle(context, input),
        ApiKey::ListPartitionReassignments => context.answer(input, list_partition_reassignments::handle),
        ApiKey::AlterReplicaLogDirs => context.answer_from_disk(input, alter_replica_log_dirs::handle),
        ApiKey::UnregisterBroker => unregister_broker::handle(context, input),
        ApiKey::UnregisterController => unregister_controller::handle(context, input),
        ApiKey::DescribeAcls => describe_acls::handle(&context, input),
        ApiKey::CreateAcls => create_acls::handle(context, input),
        ApiKey::DeleteAcls => delete_acls::handle(context, input),
        ApiKey::CreateDelegationToken => context.answer_later(input, create_delegation_token::handle),
        ApiKey::RenewDelegationToken => context.answer_later(input, renew_delegation_token::handle),
        ApiKey::ExpireDelegationToken => context.answer_later(input, expire_delegation_token::handle),
        ApiKey::DescribeDelegationToken => context.answer_from_disk(input, describe_delegation_token::handle),
        ApiKey::DescribeUserScramCredentials => {
            context.answer(input, describe_user_scram_credentials::handle)
        }
        ApiKey::AlterUserScramCredentials => alter_user_scram_credentials::handle(context, input),
        ApiKey::UpdateFeatures => update_features::handle(context, input),
        ApiKey::TxnOffsetCommit => txn_offset_commit::handle(context, input),
        ApiKey::Envelope => envelope::handle(context, input),
        ApiKey::AllocateProducerIds => allocate_producer_ids::handle(context, input),
        ApiKey::WriteTxnMarkers => write_txn_markers::handle(context, input),
        ApiKey::InitializeShareGroupState => initialize_share_group_state::handle(context, input),
        ApiKey::ReadShareGroupState => read_share_group_state::handle(context, input),
        ApiKey::WriteShareGroupState => write_share_group_state::handle(context, input),
        ApiKey::DeleteShareGroupState => delete_share_group_state::handle(context, input),
        ApiKey::ReadShareGroupStateSummary => read_share_group_state_summary::handle(context, input),
        ApiKey::AlterPartition => alter_partition::handle(context, input),
        ApiKey::BrokerRegistration => broker_registration::handle(context, input),
        ApiKey::BrokerHeartbeat => broker_heartbeat::handle(context, input),
        ApiKey::AssignReplicasToDirs => assign_replicas_to_dirs::handle(context, input),
        ApiKey::FetchSnapshot => context.answer_from_disk(input, fetch_snapshot::handle),
        ApiKey::AddRaftVoter => raft_voters::add(context, input),
        ApiKey::RemoveRaftVoter => raft_voters::remove(context, input),
        ApiKey::UpdateRaftVoter => raft_voters::update(context, input),
        ApiKey::GetTelemetrySubscriptions => context.answer(input, get_telemetry_subscriptions::handle),
        // Decoding a large push is slow.
        ApiKey::PushTelemetry => context.answer_from_disk(input, push_telemetry::handle),
        other => Ok(Reply::Close(format!("{} is not served", other.name()))),
    }
}
