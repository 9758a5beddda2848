//! ACLs, credentials, cluster administration and requests between nodes.

use protocol::Request;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialUpsertion,
};
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::create_delegation_token::CreateDelegationTokenRequest;
use protocol::messages::describe_acls::DescribeAclsRequest;
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::describe_delegation_token::DescribeDelegationTokenRequest;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use protocol::messages::{
    add_raft_voter, allocate_producer_ids, alter_partition, assign_replicas_to_dirs, broker_heartbeat,
    broker_registration, describe_user_scram_credentials, envelope, fetch_snapshot,
    list_partition_reassignments, remove_raft_voter, unregister_broker, unregister_controller,
    update_raft_voter,
};
use security::acl::Operation::{Alter, ClusterAction, CreateTokens, Describe, Read};
use security::acl::ResourceType::{Cluster, DelegationToken, Topic, User};
use security::acl::{Operation, Permission};

use crate::authorization::case::Case;
use crate::authorization::secured::Listener::{Broker, Controller};
use crate::authorization::secured::{acl, delete_acls, describe_quorum};

pub(super) fn security() -> Vec<Case<'static>> {
    vec![
        Case::new(&[(Describe, Cluster)], |version| DescribeAclsRequest {
            pattern_type_filter: widest_pattern_filter(version),
            ..DescribeAclsRequest::all()
        }),
        Case::new(&[(Alter, Cluster)], |_| {
            let creation =
                AclCreation { principal: "User:other".into(), ..acl(Permission::Allow, (Read, Topic), "*") };
            new!(CreateAclsRequest { creations: vec![creation] })
        }),
        Case::new(&[(Alter, Cluster)], |version| {
            let mut request = delete_acls("User:user");
            request.filters[0].pattern_type_filter = widest_pattern_filter(version);
            request
        }),
        empty::<describe_user_scram_credentials::DescribeUserScramCredentialsRequest>(Describe),
        Case::new(&[(Alter, Cluster)], |_| {
            let (salt, salted_password) = (vec![1; 16].into(), vec![2; 32].into());
            let name = "other".into();
            let upsertion = new!(ScramCredentialUpsertion {
                name,
                mechanism: 1,
                iterations: 4096,
                salt,
                salted_password
            });
            new!(AlterUserScramCredentialsRequest { upsertions: vec![upsertion] })
        }),
        // Before the user requests a token, which it could see without any permission.
        Case::filtered(
            &[(Describe, DelegationToken)],
            |_| new!(DescribeDelegationTokenRequest { owners: None }),
            |response| !response.tokens.is_empty(),
        ),
        Case::new(&[(CreateTokens, User)], |_| {
            let (owner_principal_type, owner_principal_name) = (Some("User".into()), Some("other".into()));
            new!(CreateDelegationTokenRequest { owner_principal_type, owner_principal_name })
        })
        .since(3),
    ]
}

pub(super) fn administration() -> Vec<Case<'static>> {
    let log_dirs = |_| new!(DescribeLogDirsRequest { topics: None });
    let (describe, alter) = ([(Describe, Cluster)], [(Alter, Cluster)]);
    vec![
        Case::filtered(
            &describe,
            |_| new!(DescribeClusterRequest { include_cluster_authorized_operations: true }),
            |response| response.cluster_authorized_operations != 0,
        )
        .on(Broker),
        Case::new(&alter, |_| new!(DescribeClusterRequest { endpoint_type: 2 })).on(Controller).since(1),
        Case::new(&describe, |_| describe_quorum()),
        Case::new(&describe, log_dirs).since(3),
        // These versions have no field for the error. Clients take an empty list for a denial.
        Case::filtered(&describe, log_dirs, |response| !response.results.is_empty()).until(2),
        Case::new(&alter, |_| {
            let topics = vec![new!(AlterReplicaLogDirTopic { name: "data".into(), partitions: vec![0] })];
            new!(AlterReplicaLogDirsRequest {
                dirs: vec![new!(AlterReplicaLogDir { path: "unknown".into(), topics })]
            })
        })
        .may_fail(),
        empty::<list_partition_reassignments::ListPartitionReassignmentsRequest>(Describe),
        Case::new(&alter, |_| {
            let partitions = vec![new!(ReassignablePartition { replicas: Some(vec![1]) })];
            let topic = new!(ReassignableTopic { name: "data".into(), partitions });
            new!(AlterPartitionReassignmentsRequest { topics: vec![topic] })
        }),
        Case::new(&alter, |_| {
            let topic = new!(TopicPartitions { topic: "data".into(), partitions: vec![0] });
            new!(ElectLeadersRequest { topic_partitions: Some(vec![topic]) })
        })
        .may_fail(),
        Case::new(&alter, |version| {
            let mut update = new!(FeatureUpdateKey { feature: "streams.version".into() });
            match version {
                0 => update.allow_downgrade = true,
                _ => update.upgrade_type = 2,
            }
            new!(UpdateFeaturesRequest { feature_updates: vec![update] })
        }),
        empty::<unregister_broker::UnregisterBrokerRequest>(Alter),
        empty::<unregister_controller::UnregisterControllerRequest>(Alter),
        empty::<add_raft_voter::AddRaftVoterRequest>(Alter),
        empty::<remove_raft_voter::RemoveRaftVoterRequest>(Alter),
    ]
}

pub(super) fn between_nodes() -> Vec<Case<'static>> {
    vec![
        empty::<allocate_producer_ids::AllocateProducerIdsRequest>(ClusterAction),
        empty::<alter_partition::AlterPartitionRequest>(ClusterAction),
        empty::<assign_replicas_to_dirs::AssignReplicasToDirsRequest>(ClusterAction),
        empty::<broker_heartbeat::BrokerHeartbeatRequest>(ClusterAction),
        empty::<broker_registration::BrokerRegistrationRequest>(ClusterAction),
        empty::<envelope::EnvelopeRequest>(ClusterAction),
        empty::<fetch_snapshot::FetchSnapshotRequest>(ClusterAction),
        empty::<update_raft_voter::UpdateRaftVoterRequest>(ClusterAction),
    ]
}

/// Describes a request with default fields. Its denial proves that authorization precedes validation.
fn empty<Q: Request>(operation: Operation) -> Case<'static> {
    Case::new(&[(operation, Cluster)], |_| Q::default()).may_fail()
}

/// Returns ANY, or LITERAL for version 0, which has no other patterns.
fn widest_pattern_filter(version: i16) -> i8 {
    if version == 0 { 3 } else { 1 }
}
