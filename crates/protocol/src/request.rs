//! Maps each request type to its response type.

use crate::messages;
use crate::wire::Message;

/// A request with an associated response type.
pub trait Request: Message {
    type Response: Message;
}

macro_rules! requests {
    ($($module:ident: $request:ident => $response:ident;)*) => {$(
        impl Request for messages::$module::$request {
            type Response = messages::$module::$response;
        }
    )*};
}

requests! {
    add_offsets_to_txn: AddOffsetsToTxnRequest => AddOffsetsToTxnResponse;
    add_partitions_to_txn: AddPartitionsToTxnRequest => AddPartitionsToTxnResponse;
    add_raft_voter: AddRaftVoterRequest => AddRaftVoterResponse;
    allocate_producer_ids: AllocateProducerIdsRequest => AllocateProducerIdsResponse;
    alter_client_quotas: AlterClientQuotasRequest => AlterClientQuotasResponse;
    alter_configs: AlterConfigsRequest => AlterConfigsResponse;
    alter_partition: AlterPartitionRequest => AlterPartitionResponse;
    alter_partition_reassignments: AlterPartitionReassignmentsRequest => AlterPartitionReassignmentsResponse;
    alter_replica_log_dirs: AlterReplicaLogDirsRequest => AlterReplicaLogDirsResponse;
    alter_share_group_offsets: AlterShareGroupOffsetsRequest => AlterShareGroupOffsetsResponse;
    alter_user_scram_credentials: AlterUserScramCredentialsRequest => AlterUserScramCredentialsResponse;
    api_versions: ApiVersionsRequest => ApiVersionsResponse;
    assign_replicas_to_dirs: AssignReplicasToDirsRequest => AssignReplicasToDirsResponse;
    begin_quorum_epoch: BeginQuorumEpochRequest => BeginQuorumEpochResponse;
    broker_heartbeat: BrokerHeartbeatRequest => BrokerHeartbeatResponse;
    broker_registration: BrokerRegistrationRequest => BrokerRegistrationResponse;
    consumer_group_describe: ConsumerGroupDescribeRequest => ConsumerGroupDescribeResponse;
    consumer_group_heartbeat: ConsumerGroupHeartbeatRequest => ConsumerGroupHeartbeatResponse;
    controller_registration: ControllerRegistrationRequest => ControllerRegistrationResponse;
    create_acls: CreateAclsRequest => CreateAclsResponse;
    create_delegation_token: CreateDelegationTokenRequest => CreateDelegationTokenResponse;
    create_partitions: CreatePartitionsRequest => CreatePartitionsResponse;
    create_topics: CreateTopicsRequest => CreateTopicsResponse;
    delete_acls: DeleteAclsRequest => DeleteAclsResponse;
    delete_groups: DeleteGroupsRequest => DeleteGroupsResponse;
    delete_records: DeleteRecordsRequest => DeleteRecordsResponse;
    delete_share_group_offsets: DeleteShareGroupOffsetsRequest => DeleteShareGroupOffsetsResponse;
    delete_share_group_state: DeleteShareGroupStateRequest => DeleteShareGroupStateResponse;
    delete_topics: DeleteTopicsRequest => DeleteTopicsResponse;
    describe_acls: DescribeAclsRequest => DescribeAclsResponse;
    describe_client_quotas: DescribeClientQuotasRequest => DescribeClientQuotasResponse;
    describe_cluster: DescribeClusterRequest => DescribeClusterResponse;
    describe_configs: DescribeConfigsRequest => DescribeConfigsResponse;
    describe_delegation_token: DescribeDelegationTokenRequest => DescribeDelegationTokenResponse;
    describe_groups: DescribeGroupsRequest => DescribeGroupsResponse;
    describe_log_dirs: DescribeLogDirsRequest => DescribeLogDirsResponse;
    describe_producers: DescribeProducersRequest => DescribeProducersResponse;
    describe_quorum: DescribeQuorumRequest => DescribeQuorumResponse;
    describe_share_group_offsets: DescribeShareGroupOffsetsRequest => DescribeShareGroupOffsetsResponse;
    describe_topic_partitions: DescribeTopicPartitionsRequest => DescribeTopicPartitionsResponse;
    describe_transactions: DescribeTransactionsRequest => DescribeTransactionsResponse;
    describe_user_scram_credentials: DescribeUserScramCredentialsRequest => DescribeUserScramCredentialsResponse;
    elect_leaders: ElectLeadersRequest => ElectLeadersResponse;
    end_quorum_epoch: EndQuorumEpochRequest => EndQuorumEpochResponse;
    end_txn: EndTxnRequest => EndTxnResponse;
    envelope: EnvelopeRequest => EnvelopeResponse;
    expire_delegation_token: ExpireDelegationTokenRequest => ExpireDelegationTokenResponse;
    fetch: FetchRequest => FetchResponse;
    fetch_snapshot: FetchSnapshotRequest => FetchSnapshotResponse;
    find_coordinator: FindCoordinatorRequest => FindCoordinatorResponse;
    get_telemetry_subscriptions: GetTelemetrySubscriptionsRequest => GetTelemetrySubscriptionsResponse;
    heartbeat: HeartbeatRequest => HeartbeatResponse;
    incremental_alter_configs: IncrementalAlterConfigsRequest => IncrementalAlterConfigsResponse;
    init_producer_id: InitProducerIdRequest => InitProducerIdResponse;
    initialize_share_group_state: InitializeShareGroupStateRequest => InitializeShareGroupStateResponse;
    join_group: JoinGroupRequest => JoinGroupResponse;
    leave_group: LeaveGroupRequest => LeaveGroupResponse;
    list_config_resources: ListConfigResourcesRequest => ListConfigResourcesResponse;
    list_groups: ListGroupsRequest => ListGroupsResponse;
    list_offsets: ListOffsetsRequest => ListOffsetsResponse;
    list_partition_reassignments: ListPartitionReassignmentsRequest => ListPartitionReassignmentsResponse;
    list_transactions: ListTransactionsRequest => ListTransactionsResponse;
    metadata: MetadataRequest => MetadataResponse;
    offset_commit: OffsetCommitRequest => OffsetCommitResponse;
    offset_delete: OffsetDeleteRequest => OffsetDeleteResponse;
    offset_fetch: OffsetFetchRequest => OffsetFetchResponse;
    offset_for_leader_epoch: OffsetForLeaderEpochRequest => OffsetForLeaderEpochResponse;
    produce: ProduceRequest => ProduceResponse;
    push_telemetry: PushTelemetryRequest => PushTelemetryResponse;
    read_share_group_state: ReadShareGroupStateRequest => ReadShareGroupStateResponse;
    read_share_group_state_summary: ReadShareGroupStateSummaryRequest => ReadShareGroupStateSummaryResponse;
    remove_raft_voter: RemoveRaftVoterRequest => RemoveRaftVoterResponse;
    renew_delegation_token: RenewDelegationTokenRequest => RenewDelegationTokenResponse;
    sasl_authenticate: SaslAuthenticateRequest => SaslAuthenticateResponse;
    sasl_handshake: SaslHandshakeRequest => SaslHandshakeResponse;
    share_acknowledge: ShareAcknowledgeRequest => ShareAcknowledgeResponse;
    share_fetch: ShareFetchRequest => ShareFetchResponse;
    share_group_describe: ShareGroupDescribeRequest => ShareGroupDescribeResponse;
    share_group_heartbeat: ShareGroupHeartbeatRequest => ShareGroupHeartbeatResponse;
    streams_group_describe: StreamsGroupDescribeRequest => StreamsGroupDescribeResponse;
    streams_group_heartbeat: StreamsGroupHeartbeatRequest => StreamsGroupHeartbeatResponse;
    streams_group_topology_description_update: StreamsGroupTopologyDescriptionUpdateRequest => StreamsGroupTopologyDescriptionUpdateResponse;
    sync_group: SyncGroupRequest => SyncGroupResponse;
    txn_offset_commit: TxnOffsetCommitRequest => TxnOffsetCommitResponse;
    unregister_broker: UnregisterBrokerRequest => UnregisterBrokerResponse;
    unregister_controller: UnregisterControllerRequest => UnregisterControllerResponse;
    update_features: UpdateFeaturesRequest => UpdateFeaturesResponse;
    update_raft_voter: UpdateRaftVoterRequest => UpdateRaftVoterResponse;
    vote: VoteRequest => VoteResponse;
    write_share_group_state: WriteShareGroupStateRequest => WriteShareGroupStateResponse;
    write_txn_markers: WriteTxnMarkersRequest => WriteTxnMarkersResponse;
}
