//! Authorizes a request as a whole before its handler runs, so that authorization precedes validation.
//!
//! The handler checks the permissions on each topic, group or other resource with [`RequestContext::may`].

mod refusals;

use network::connection::Reply;
use node::api::ApiId;
use node::authorization::{OnDenial, Permission, permissions};
use node::context::RequestContext;
use protocol::messages::{
    add_offsets_to_txn::AddOffsetsToTxnRequest, add_partitions_to_txn::AddPartitionsToTxnRequest,
    add_raft_voter::AddRaftVoterRequest, allocate_producer_ids::AllocateProducerIdsRequest,
    alter_client_quotas::AlterClientQuotasRequest, alter_partition::AlterPartitionRequest,
    alter_partition_reassignments::AlterPartitionReassignmentsRequest,
    alter_replica_log_dirs::AlterReplicaLogDirsRequest,
    alter_share_group_offsets::AlterShareGroupOffsetsRequest,
    alter_user_scram_credentials::AlterUserScramCredentialsRequest,
    assign_replicas_to_dirs::AssignReplicasToDirsRequest, broker_heartbeat::BrokerHeartbeatRequest,
    broker_registration::BrokerRegistrationRequest, consumer_group_heartbeat::ConsumerGroupHeartbeatRequest,
    create_acls::CreateAclsRequest, delete_acls::DeleteAclsRequest,
    delete_share_group_offsets::DeleteShareGroupOffsetsRequest,
    delete_share_group_state::DeleteShareGroupStateRequest, describe_acls::DescribeAclsRequest,
    describe_client_quotas::DescribeClientQuotasRequest, describe_cluster::DescribeClusterRequest,
    describe_log_dirs::DescribeLogDirsRequest, describe_quorum::DescribeQuorumRequest,
    describe_user_scram_credentials::DescribeUserScramCredentialsRequest, elect_leaders::ElectLeadersRequest,
    end_txn::EndTxnRequest, envelope::EnvelopeRequest, fetch::FetchRequest,
    fetch_snapshot::FetchSnapshotRequest, heartbeat::HeartbeatRequest,
    init_producer_id::InitProducerIdRequest, initialize_share_group_state::InitializeShareGroupStateRequest,
    join_group::JoinGroupRequest, leave_group::LeaveGroupRequest,
    list_config_resources::ListConfigResourcesRequest,
    list_partition_reassignments::ListPartitionReassignmentsRequest, offset_commit::OffsetCommitRequest,
    offset_delete::OffsetDeleteRequest, read_share_group_state::ReadShareGroupStateRequest,
    read_share_group_state_summary::ReadShareGroupStateSummaryRequest,
    remove_raft_voter::RemoveRaftVoterRequest, share_acknowledge::ShareAcknowledgeRequest,
    share_fetch::ShareFetchRequest, share_group_heartbeat::ShareGroupHeartbeatRequest,
    streams_group_heartbeat::StreamsGroupHeartbeatRequest,
    streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateRequest,
    sync_group::SyncGroupRequest, txn_offset_commit::TxnOffsetCommitRequest,
    unregister_broker::UnregisterBrokerRequest, unregister_controller::UnregisterControllerRequest,
    update_features::UpdateFeaturesRequest, update_raft_voter::UpdateRaftVoterRequest,
    write_share_group_state::WriteShareGroupStateRequest, write_txn_markers::WriteTxnMarkersRequest,
};
use protocol::{ApiKey, Decoder};
use security::acl::{Operation, ResourceType};

use refusals::{Denied, Refusable};

macro_rules! gate {
    ($($api:ident => $request:ident;)*) => {
        /// The APIs that are checked here.
        pub const APIS: &[ApiKey] = &[$(ApiKey::$api,)*];

        fn authorize_request(context: &RequestContext, input: &Decoder) -> protocol::wire::Result<Option<Reply>> {
            match context.api_key.kafka() {
                $(Some(ApiKey::$api) => authorize_as::<$request>(context, input),)*
                _ => Ok(None),
            }
        }
    };
}

gate! {
    AddOffsetsToTxn => AddOffsetsToTxnRequest;
    AddPartitionsToTxn => AddPartitionsToTxnRequest;
    AddRaftVoter => AddRaftVoterRequest;
    AllocateProducerIds => AllocateProducerIdsRequest;
    AlterClientQuotas => AlterClientQuotasRequest;
    AlterPartition => AlterPartitionRequest;
    AlterPartitionReassignments => AlterPartitionReassignmentsRequest;
    AlterReplicaLogDirs => AlterReplicaLogDirsRequest;
    AlterShareGroupOffsets => AlterShareGroupOffsetsRequest;
    AlterUserScramCredentials => AlterUserScramCredentialsRequest;
    AssignReplicasToDirs => AssignReplicasToDirsRequest;
    BrokerHeartbeat => BrokerHeartbeatRequest;
    BrokerRegistration => BrokerRegistrationRequest;
    ConsumerGroupHeartbeat => ConsumerGroupHeartbeatRequest;
    CreateAcls => CreateAclsRequest;
    DeleteAcls => DeleteAclsRequest;
    DeleteShareGroupOffsets => DeleteShareGroupOffsetsRequest;
    DeleteShareGroupState => DeleteShareGroupStateRequest;
    DescribeAcls => DescribeAclsRequest;
    DescribeClientQuotas => DescribeClientQuotasRequest;
    DescribeCluster => DescribeClusterRequest;
    DescribeLogDirs => DescribeLogDirsRequest;
    DescribeQuorum => DescribeQuorumRequest;
    DescribeUserScramCredentials => DescribeUserScramCredentialsRequest;
    ElectLeaders => ElectLeadersRequest;
    EndTxn => EndTxnRequest;
    Envelope => EnvelopeRequest;
    Fetch => FetchRequest;
    FetchSnapshot => FetchSnapshotRequest;
    Heartbeat => HeartbeatRequest;
    InitProducerId => InitProducerIdRequest;
    InitializeShareGroupState => InitializeShareGroupStateRequest;
    JoinGroup => JoinGroupRequest;
    LeaveGroup => LeaveGroupRequest;
    ListConfigResources => ListConfigResourcesRequest;
    ListPartitionReassignments => ListPartitionReassignmentsRequest;
    OffsetCommit => OffsetCommitRequest;
    OffsetDelete => OffsetDeleteRequest;
    ReadShareGroupState => ReadShareGroupStateRequest;
    ReadShareGroupStateSummary => ReadShareGroupStateSummaryRequest;
    RemoveRaftVoter => RemoveRaftVoterRequest;
    ShareAcknowledge => ShareAcknowledgeRequest;
    ShareFetch => ShareFetchRequest;
    ShareGroupHeartbeat => ShareGroupHeartbeatRequest;
    StreamsGroupHeartbeat => StreamsGroupHeartbeatRequest;
    StreamsGroupTopologyDescriptionUpdate => StreamsGroupTopologyDescriptionUpdateRequest;
    SyncGroup => SyncGroupRequest;
    TxnOffsetCommit => TxnOffsetCommitRequest;
    UnregisterBroker => UnregisterBrokerRequest;
    UnregisterController => UnregisterControllerRequest;
    UpdateFeatures => UpdateFeaturesRequest;
    UpdateRaftVoter => UpdateRaftVoterRequest;
    WriteShareGroupState => WriteShareGroupStateRequest;
    WriteTxnMarkers => WriteTxnMarkersRequest;
}

/// Returns the error response if the client lacks a permission that the whole request needs.
///
/// # Errors
/// When the request cannot be decoded.
#[inline]
pub fn refuse(context: &RequestContext, input: &Decoder) -> protocol::wire::Result<Option<Reply>> {
    if context.skips_authorization_and_audit() {
        return Ok(None);
    }
    match context.api_key.kafka() {
        // Brokers serve these to any client, and authorize each topic or piece of cluster information
        // separately.
        Some(ApiKey::Fetch | ApiKey::DescribeCluster) if !context.on_controller => Ok(None),
        _ => authorize_request(context, input),
    }
}

fn authorize_as<Q: Refusable>(
    context: &RequestContext,
    input: &Decoder,
) -> protocol::wire::Result<Option<Reply>> {
    let request: Q = context.decode(input.clone())?;
    let resources = request.resources(context.api_version);
    let lacking = resources.into_iter().find(|(kind, name)| !has_permission(context, *kind, name));
    Ok(lacking.map(|(kind, _)| {
        let operation = needed(context.api_key, kind)
            .next_back()
            .map_or(Operation::All, |permission| permission.operation);
        let denied = Denied::new(context.api_key, operation, kind);
        context.reply(&request.refused(context.api_version, &denied))
    }))
}

/// Returns the request-level permissions for a resource type. Any one of them suffices.
fn needed(api: ApiId, kind: ResourceType) -> impl DoubleEndedIterator<Item = &'static Permission> {
    permissions(api).iter().filter(move |permission| {
        permission.resource_type == kind && permission.on_denial == OnDenial::Refused
    })
}

fn has_permission(context: &RequestContext, kind: ResourceType, name: &str) -> bool {
    let mut needed = needed(context.api_key, kind);
    let Some(last) = needed.next_back() else { return false };
    // Write permission on any topic implies IdempotentWrite.
    let may_write = || last.operation == Operation::IdempotentWrite && context.may_write_any_topic();
    // The handler limits an owner to its tenants.
    let may_as_owner = || {
        kind == ResourceType::Cluster
            && context.may_as_tenant_owner(&context.node.image(), last.operation)
            && context.may_or(true, last.operation, kind, name)
    };
    needed.any(|permission| context.may_quietly(permission.operation, kind, name))
        || may_write()
        || may_as_owner()
        || context.may_also(last.operation, kind, name)
}
