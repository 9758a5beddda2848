//! Error responses for requests that are denied as a whole, in Apache Kafka's form: either one top-level
//! error or one per entry.

mod share_and_streams;

use std::collections::BTreeSet;

use node::api::ApiId;
use node::context::denial;
use protocol::messages::{
    add_offsets_to_txn::*, add_partitions_to_txn::*, add_raft_voter::*, allocate_producer_ids::*,
    alter_client_quotas::*, alter_partition::*, alter_partition_reassignments::*, alter_replica_log_dirs::*,
    alter_user_scram_credentials::*, assign_replicas_to_dirs::*, broker_heartbeat::*, broker_registration::*,
    consumer_group_heartbeat::*, create_acls::*, delete_acls::*, describe_acls::*, describe_client_quotas::*,
    describe_cluster::*, describe_log_dirs::*, describe_quorum::*, describe_user_scram_credentials::*,
    elect_leaders::*, end_txn::*, envelope::*, fetch::*, fetch_snapshot::*, heartbeat::*,
    init_producer_id::*, join_group::*, leave_group::*, list_config_resources::*,
    list_partition_reassignments::*, offset_commit::*, offset_delete::*, remove_raft_voter::*,
    share_group_heartbeat::*, sync_group::*, txn_offset_commit::*, unregister_broker::*,
    unregister_controller::*, update_features::*, update_raft_voter::*, write_txn_markers::*,
};
use protocol::{Request, Str};
use security::acl::{CLUSTER_NAME, Operation, ResourceType};

/// A resource by type and name.
pub(super) type Resource<'a> = (ResourceType, &'a str);

/// The error code and message of a denial.
pub(super) struct Denied {
    pub(super) code: i16,
    message: Str,
}

impl Denied {
    pub(super) fn new(api: ApiId, operation: Operation, resource_type: ResourceType) -> Self {
        let denial = denial(resource_type);
        let message = match (resource_type, denial.message) {
            (ResourceType::Cluster, _) => format!("Request {} needs {operation} permission.", api.name()),
            (_, message) => message.unwrap_or_default(),
        };
        Self { code: denial.code.code(), message: message.into() }
    }

    fn message(&self) -> Option<Str> {
        Some(self.message.clone())
    }
}

/// A request that may be denied as a whole.
pub(super) trait Refusable: Request {
    /// Returns the resources that the request-level check covers.
    fn resources(&self, _version: i16) -> Vec<Resource<'_>> {
        vec![(ResourceType::Cluster, CLUSTER_NAME)]
    }

    fn refused(&self, version: i16, denied: &Denied) -> Self::Response;
}

/// Implements `Refusable` for requests whose response has one error code and perhaps a message. The resource
/// is the cluster, or those named by the listed fields.
macro_rules! one_error {
    ($($request:ident $(($($type:ident $field:ident),+))? => $response:ident { $($message:ident)? };)*) => {$(
        impl Refusable for $request {
            $(fn resources(&self, _version: i16) -> Vec<Resource<'_>> {
                vec![$((ResourceType::$type, &*self.$field)),+]
            })?

            fn refused(&self, _version: i16, denied: &Denied) -> $response {
                $response { error_code: denied.code, $($message: denied.message(),)? ..Default::default() }
            }
        }
    )*};
}

one_error! {
    AddOffsetsToTxnRequest (TransactionalId transactional_id, Group group_id) => AddOffsetsToTxnResponse {};
    AddRaftVoterRequest => AddRaftVoterResponse { error_message };
    AllocateProducerIdsRequest => AllocateProducerIdsResponse {};
    AlterPartitionRequest => AlterPartitionResponse {};
    AssignReplicasToDirsRequest => AssignReplicasToDirsResponse {};
    BrokerHeartbeatRequest => BrokerHeartbeatResponse {};
    BrokerRegistrationRequest => BrokerRegistrationResponse {};
    DescribeAclsRequest => DescribeAclsResponse { error_message };
    DescribeClusterRequest => DescribeClusterResponse { error_message };
    DescribeLogDirsRequest => DescribeLogDirsResponse {};
    DescribeQuorumRequest => DescribeQuorumResponse { error_message };
    EndTxnRequest (TransactionalId transactional_id) => EndTxnResponse {};
    EnvelopeRequest => EnvelopeResponse {};
    FetchSnapshotRequest => FetchSnapshotResponse {};
    HeartbeatRequest (Group group_id) => HeartbeatResponse {};
    LeaveGroupRequest (Group group_id) => LeaveGroupResponse {};
    ListConfigResourcesRequest => ListConfigResourcesResponse {};
    ListPartitionReassignmentsRequest => ListPartitionReassignmentsResponse { error_message };
    OffsetDeleteRequest (Group group_id) => OffsetDeleteResponse {};
    RemoveRaftVoterRequest => RemoveRaftVoterResponse { error_message };
    SyncGroupRequest (Group group_id) => SyncGroupResponse {};
    UnregisterBrokerRequest => UnregisterBrokerResponse { error_message };
    UnregisterControllerRequest => UnregisterControllerResponse { error_message };
    UpdateFeaturesRequest => UpdateFeaturesResponse { error_message };
    UpdateRaftVoterRequest => UpdateRaftVoterResponse {};
}

/// Implements `Refusable` for heartbeats, which are authorized on the group and on the subscribed topics.
macro_rules! with_subscription {
    ($($request:ident => $response:ident;)*) => {$(
        impl Refusable for $request {
            fn resources(&self, _version: i16) -> Vec<Resource<'_>> {
                let topics = self.subscribed_topic_names.iter().flatten();
                let topics = topics.map(|name| (ResourceType::Topic, &**name));
                std::iter::once((ResourceType::Group, &*self.group_id)).chain(topics).collect()
            }

            fn refused(&self, _version: i16, denied: &Denied) -> $response {
                $response { error_code: denied.code, ..Default::default() }
            }
        }
    )*};
}

with_subscription! {
    ConsumerGroupHeartbeatRequest => ConsumerGroupHeartbeatResponse;
    ShareGroupHeartbeatRequest => ShareGroupHeartbeatResponse;
}

impl Refusable for JoinGroupRequest {
    fn resources(&self, _version: i16) -> Vec<Resource<'_>> {
        vec![(ResourceType::Group, &*self.group_id)]
    }

    fn refused(&self, version: i16, denied: &Denied) -> JoinGroupResponse {
        let protocol_name = (version < 7).then(Str::default);
        JoinGroupResponse { error_code: denied.code, protocol_name, ..JoinGroupResponse::default() }
    }
}

impl Refusable for FetchRequest {
    /// Versions before 7 have no top-level error code. As in Kafka, each partition has the error until version 13.
    fn refused(&self, version: i16, denied: &Denied) -> FetchResponse {
        let partition = |requested: &FetchPartition| protocol::messages::fetch::PartitionData {
            partition_index: requested.partition,
            error_code: denied.code,
            high_watermark: -1,
            ..Default::default()
        };
        let responses = self.topics.iter().filter(|_| version < 13).map(|topic| FetchableTopicResponse {
            topic: topic.topic.clone(),
            partitions: topic.partitions.iter().map(partition).collect(),
            ..Default::default()
        });
        FetchResponse { error_code: denied.code, responses: responses.collect(), ..Default::default() }
    }
}

impl Refusable for InitProducerIdRequest {
    fn resources(&self, _version: i16) -> Vec<Resource<'_>> {
        let id = self.transactional_id.as_deref();
        vec![id.map_or((ResourceType::Cluster, CLUSTER_NAME), |id| (ResourceType::TransactionalId, id))]
    }

    fn refused(&self, _version: i16, denied: &Denied) -> InitProducerIdResponse {
        InitProducerIdResponse { error_code: denied.code, producer_epoch: -1, ..Default::default() }
    }
}

impl Refusable for AddPartitionsToTxnRequest {
    fn resources(&self, version: i16) -> Vec<Resource<'_>> {
        let id = &*self.v3_and_below_transactional_id;
        vec![if version < 4 {
            (ResourceType::TransactionalId, id)
        } else {
            (ResourceType::Cluster, CLUSTER_NAME)
        }]
    }

    fn refused(&self, version: i16, denied: &Denied) -> AddPartitionsToTxnResponse {
        if version >= 4 {
            return AddPartitionsToTxnResponse { error_code: denied.code, ..Default::default() };
        }
        let partition = |index: &i32| AddPartitionsToTxnPartitionResult {
            partition_index: *index,
            partition_error_code: denied.code,
            ..Default::default()
        };
        let topics = self.v3_and_below_topics.iter().map(|topic| AddPartitionsToTxnTopicResult {
            name: topic.name.clone(),
            results_by_partition: topic.partitions.iter().map(partition).collect(),
            ..Default::default()
        });
        AddPartitionsToTxnResponse { results_by_topic_v3_and_below: topics.collect(), ..Default::default() }
    }
}

impl Refusable for OffsetCommitRequest {
    fn resources(&self, _version: i16) -> Vec<Resource<'_>> {
        vec![(ResourceType::Group, &*self.group_id)]
    }

    fn refused(&self, _version: i16, denied: &Denied) -> OffsetCommitResponse {
        let partition = |requested: &OffsetCommitRequestPartition| OffsetCommitResponsePartition {
            partition_index: requested.partition_index,
            error_code: denied.code,
            ..Default::default()
        };
        let topics = self.topics.iter().map(|topic| OffsetCommitResponseTopic {
            name: topic.name.clone(),
            topic_id: topic.topic_id,
            partitions: topic.partitions.iter().map(partition).collect(),
            ..Default::default()
        });
        OffsetCommitResponse { topics: topics.collect(), ..Default::default() }
    }
}

impl Refusable for TxnOffsetCommitRequest {
    fn resources(&self, _version: i16) -> Vec<Resource<'_>> {
        vec![(ResourceType::TransactionalId, &*self.transactional_id), (ResourceType::Group, &*self.group_id)]
    }

    fn refused(&self, _version: i16, denied: &Denied) -> TxnOffsetCommitResponse {
        let partition = |requested: &TxnOffsetCommitRequestPartition| TxnOffsetCommitResponsePartition {
            partition_index: requested.partition_index,
            error_code: denied.code,
            ..Default::default()
        };
        let topics = self.topics.iter().map(|topic| TxnOffsetCommitResponseTopic {
            name: topic.name.clone(),
            topic_id: topic.topic_id,
            partitions: topic.partitions.iter().map(partition).collect(),
            ..Default::default()
        });
        TxnOffsetCommitResponse { topics: topics.collect(), ..Default::default() }
    }
}

impl Refusable for WriteTxnMarkersRequest {
    fn refused(&self, _version: i16, denied: &Denied) -> WriteTxnMarkersResponse {
        let partition = |index: &i32| WritableTxnMarkerPartitionResult {
            partition_index: *index,
            error_code: denied.code,
            ..Default::default()
        };
        let topic = |topic: &WritableTxnMarkerTopic| WritableTxnMarkerTopicResult {
            name: topic.name.clone(),
            partitions: topic.partition_indexes.iter().map(partition).collect(),
            ..Default::default()
        };
        let markers = self.markers.iter().map(|marker| WritableTxnMarkerResult {
            producer_id: marker.producer_id,
            topics: marker.topics.iter().map(topic).collect(),
            ..Default::default()
        });
        WriteTxnMarkersResponse { markers: markers.collect(), ..Default::default() }
    }
}

impl Refusable for CreateAclsRequest {
    fn refused(&self, _version: i16, denied: &Denied) -> CreateAclsResponse {
        let result = |_| AclCreationResult {
            error_code: denied.code,
            error_message: denied.message(),
            ..Default::default()
        };
        CreateAclsResponse { results: self.creations.iter().map(result).collect(), ..Default::default() }
    }
}

impl Refusable for DeleteAclsRequest {
    fn refused(&self, _version: i16, denied: &Denied) -> DeleteAclsResponse {
        let result = |_| DeleteAclsFilterResult {
            error_code: denied.code,
            error_message: denied.message(),
            ..Default::default()
        };
        DeleteAclsResponse { filter_results: self.filters.iter().map(result).collect(), ..Default::default() }
    }
}

impl Refusable for DescribeClientQuotasRequest {
    fn refused(&self, _version: i16, denied: &Denied) -> DescribeClientQuotasResponse {
        DescribeClientQuotasResponse {
            error_code: denied.code,
            error_message: None,
            entries: None,
            ..Default::default()
        }
    }
}

impl Refusable for DescribeUserScramCredentialsRequest {
    fn refused(&self, _version: i16, denied: &Denied) -> DescribeUserScramCredentialsResponse {
        let results = self.users.iter().flatten().map(|_| DescribeUserScramCredentialsResult {
            error_code: denied.code,
            error_message: None,
            ..Default::default()
        });
        DescribeUserScramCredentialsResponse {
            error_code: denied.code,
            error_message: None,
            results: results.collect(),
            ..Default::default()
        }
    }
}

impl Refusable for AlterClientQuotasRequest {
    fn refused(&self, _version: i16, denied: &Denied) -> AlterClientQuotasResponse {
        let part = |part: &RequestEntityData| ResponseEntityData {
            entity_type: part.entity_type.clone(),
            entity_name: part.entity_name.clone(),
            ..Default::default()
        };
        let entries = self.entries.iter().map(|entry| ResponseEntryData {
            error_code: denied.code,
            error_message: denied.message(),
            entity: entry.entity.iter().map(part).collect(),
            ..Default::default()
        });
        AlterClientQuotasResponse { entries: entries.collect(), ..Default::default() }
    }
}

impl Refusable for AlterUserScramCredentialsRequest {
    fn refused(&self, _version: i16, denied: &Denied) -> AlterUserScramCredentialsResponse {
        let deleted = self.deletions.iter().map(|deletion| &deletion.name);
        let users: BTreeSet<&Str> =
            deleted.chain(self.upsertions.iter().map(|upsertion| &upsertion.name)).collect();
        let results = users.into_iter().map(|user| AlterUserScramCredentialsResult {
            user: user.clone(),
            error_code: denied.code,
            error_message: denied.message(),
            ..Default::default()
        });
        AlterUserScramCredentialsResponse { results: results.collect(), ..Default::default() }
    }
}

impl Refusable for AlterReplicaLogDirsRequest {
    fn refused(&self, _version: i16, denied: &Denied) -> AlterReplicaLogDirsResponse {
        let partition = |index: &i32| AlterReplicaLogDirPartitionResult {
            partition_index: *index,
            error_code: denied.code,
            ..Default::default()
        };
        let topics = self.dirs.iter().flat_map(|dir| &dir.topics);
        let results = topics.map(|topic| AlterReplicaLogDirTopicResult {
            topic_name: topic.name.clone(),
            partitions: topic.partitions.iter().map(partition).collect(),
            ..Default::default()
        });
        AlterReplicaLogDirsResponse { results: results.collect(), ..Default::default() }
    }
}

impl Refusable for AlterPartitionReassignmentsRequest {
    fn refused(&self, _version: i16, denied: &Denied) -> AlterPartitionReassignmentsResponse {
        let partition = |requested: &ReassignablePartition| ReassignablePartitionResponse {
            partition_index: requested.partition_index,
            error_code: denied.code,
            error_message: denied.message(),
            ..Default::default()
        };
        let responses = self.topics.iter().map(|topic| ReassignableTopicResponse {
            name: topic.name.clone(),
            partitions: topic.partitions.iter().map(partition).collect(),
            ..Default::default()
        });
        AlterPartitionReassignmentsResponse {
            error_code: denied.code,
            error_message: denied.message(),
            responses: responses.collect(),
            ..Default::default()
        }
    }
}

impl Refusable for ElectLeadersRequest {
    fn refused(&self, version: i16, denied: &Denied) -> ElectLeadersResponse {
        let partition = |partition_id: &i32| PartitionResult {
            partition_id: *partition_id,
            error_code: denied.code,
            error_message: denied.message(),
            ..Default::default()
        };
        let results = self.topic_partitions.iter().flatten().map(|topic| ReplicaElectionResult {
            topic: topic.topic.clone(),
            partition_result: topic.partitions.iter().map(partition).collect(),
            ..Default::default()
        });
        ElectLeadersResponse {
            // Version 0 has no top-level error code.
            error_code: if version == 0 { 0 } else { denied.code },
            replica_election_results: results.collect(),
            ..Default::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use model::ErrorCode;
    use protocol::messages::elect_leaders::TopicPartitions;

    use super::*;

    #[test]
    fn denial_sets_every_error_field_that_clients_read() {
        let denied =
            Denied::new(protocol::ApiKey::ElectLeaders.into(), Operation::Alter, ResourceType::Cluster);
        assert_eq!(denied.message, "Request ElectLeaders needs ALTER permission.");
        let requested = TopicPartitions { topic: "t".into(), partitions: vec![0, 1], ..Default::default() };
        let request = ElectLeadersRequest { topic_partitions: Some(vec![requested]), ..Default::default() };
        let response = request.refused(2, &denied);
        let partitions = &response.replica_election_results[0].partition_result;
        let code = ErrorCode::ClusterAuthorizationFailed.code();
        assert!(
            response.error_code == code && partitions.iter().all(|partition| partition.error_code == code)
        );
        assert_eq!(partitions.len(), 2);
    }
}
