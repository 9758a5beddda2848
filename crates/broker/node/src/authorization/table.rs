//! The permissions that each API requires. This table both authorizes requests and generates the one in
//! `docs/security.md`.

use protocol::ApiKey;
use security::acl::{Operation, ResourceType};

/// An operation that must be allowed on resources of a type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Right {
    pub operation: Operation,
    pub resource_type: ResourceType,
    pub without: Without,
    /// Condition under which the permission is required; empty if it always is.
    pub condition: &'static str,
}

/// How a request is answered when the principal lacks a permission.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Without {
    /// The whole request fails. If several such permissions have the same resource type, any one of them
    /// suffices.
    Refused,
    /// Only the affected topic, group or other resource gets the error; the rest are served.
    Marked,
    /// The resource is treated as nonexistent.
    Hidden,
    /// This permission is an alternative to another one of the API.
    Other,
}

use Without::{Hidden, Marked, Other, Refused};

const fn right(operation: Operation, resource_type: ResourceType, without: Without) -> Right {
    Right { operation, resource_type, without, condition: "" }
}

impl Right {
    const fn when(self, condition: &'static str) -> Self {
        Self { condition, ..self }
    }
}

macro_rules! table {
    ($($($api:ident)|+ => [$($operation:ident $type:ident $without:ident $($condition:literal)?),*];)*) => {
        /// Returns the permissions that the API requires on a broker listener, or on a controller listener if
        /// only those serve it. Empty for the APIs that set up a connection.
        #[must_use]
        pub fn rights(api: ApiKey) -> &'static [Right] {
            match api {
                $($(ApiKey::$api)|+ => const { &[$(
                    right(Operation::$operation, ResourceType::$type, $without)$(.when($condition))?
                ),*] },)*
            }
        }
    };
}

table! {
    Produce => [
        Write Topic Marked,
        Write TransactionalId Refused "for transactional records",
        Alter Cluster Refused "for imports that preserve offsets"
    ];
    Fetch => [
        Read Topic Marked,
        ClusterAction Cluster Refused "for followers and metadata observers"
    ];
    ListOffsets => [Describe Topic Marked];
    Metadata => [
        Describe Topic Marked "omitted when listing all topics",
        Create Topic Marked "to auto-create the topic",
        Create Cluster Other "alternatively",
        Describe Cluster Hidden "to see the authorized operations"
    ];
    DescribeTopicPartitions => [Describe Topic Marked "omitted when listing all topics"];
    OffsetForLeaderEpoch => [
        Describe Topic Marked,
        ClusterAction Cluster Other "alternatively"
    ];
    DeleteRecords => [Delete Topic Marked];
    DescribeProducers => [Read Topic Marked];
    CreateTopics => [
        Create Topic Marked,
        Create Cluster Other "alternatively",
        DescribeConfigs Topic Hidden "to see the resulting configuration"
    ];
    DeleteTopics => [
        Delete Topic Marked,
        Delete Cluster Other "alternatively",
        Describe Topic Hidden "to see the name of a topic that is given by id"
    ];
    CreatePartitions => [Alter Topic Marked];
    OffsetCommit => [Read Group Refused, Read Topic Marked];
    OffsetFetch => [Describe Group Marked, Describe Topic Marked "omitted when listing all topics"];
    OffsetDelete => [Delete Group Refused, Read Topic Marked];
    FindCoordinator => [
        Describe Group Marked,
        Describe TransactionalId Marked,
        ClusterAction Cluster Refused "for the state of share groups"
    ];
    JoinGroup | SyncGroup | Heartbeat | LeaveGroup => [Read Group Refused];
    ConsumerGroupHeartbeat => [
        Read Group Refused,
        Describe Topic Refused "for topics that are subscribed to by name",
        Describe Topic Hidden "for topics that match a pattern"
    ];
    ShareGroupHeartbeat => [
        Read Group Refused,
        Describe Topic Refused "for topics that are subscribed to by name"
    ];
    DescribeGroups => [Describe Group Marked];
    ConsumerGroupDescribe | ShareGroupDescribe | StreamsGroupDescribe => [
        Describe Group Marked,
        Describe Topic Marked "for all topics of the group; the error is reported on the group"
    ];
    ListGroups => [Describe Group Hidden, Describe Cluster Other "alternatively"];
    DeleteGroups => [Delete Group Marked];
    StreamsGroupHeartbeat => [
        Read Group Refused,
        Describe Topic Refused "for all topics of the topology",
        Create Topic Hidden "for internal topics that are missing",
        Create Cluster Other "alternatively"
    ];
    StreamsGroupTopologyDescriptionUpdate => [Read Group Refused];
    ShareFetch | ShareAcknowledge => [Read Group Refused, Read Topic Marked];
    DescribeShareGroupOffsets => [Describe Group Marked, Describe Topic Marked];
    AlterShareGroupOffsets => [Read Group Refused, Read Topic Marked];
    DeleteShareGroupOffsets => [Delete Group Refused, Read Topic Marked];
    InitProducerId => [
        Write TransactionalId Refused "with a transactional id",
        IdempotentWrite Cluster Refused "without one",
        Write Topic Other "alternatively, on any topic"
    ];
    AddPartitionsToTxn => [
        Write TransactionalId Refused "up to version 3",
        Write Topic Marked "up to version 3",
        ClusterAction Cluster Refused "from version 4 on"
    ];
    AddOffsetsToTxn => [Write TransactionalId Refused, Read Group Refused];
    EndTxn => [Write TransactionalId Refused];
    TxnOffsetCommit => [Write TransactionalId Refused, Read Group Refused, Read Topic Marked];
    WriteTxnMarkers => [Alter Cluster Refused, ClusterAction Cluster Refused "alternatively"];
    DescribeTransactions => [Describe TransactionalId Marked, Describe Topic Hidden];
    ListTransactions => [Describe TransactionalId Hidden];
    DescribeConfigs => [
        DescribeConfigs Topic Marked,
        DescribeConfigs Group Marked,
        DescribeConfigs Cluster Marked "for brokers, their loggers and client metrics"
    ];
    AlterConfigs | IncrementalAlterConfigs => [
        AlterConfigs Topic Marked,
        AlterConfigs Group Marked,
        AlterConfigs Cluster Marked "for brokers, their loggers and client metrics",
        ClusterAction Cluster Other "for the loggers of a controller"
    ];
    DescribeClientQuotas | ListConfigResources => [DescribeConfigs Cluster Refused];
    AlterClientQuotas => [AlterConfigs Cluster Refused];
    DescribeCluster => [
        Describe Cluster Hidden "to see the authorized operations",
        Alter Cluster Refused "on a controller's listener"
    ];
    DescribeAcls | DescribeLogDirs | DescribeQuorum | DescribeUserScramCredentials | ListPartitionReassignments => [
        Describe Cluster Refused
    ];
    CreateAcls | DeleteAcls | AlterReplicaLogDirs | AlterPartitionReassignments | ElectLeaders
    | AlterUserScramCredentials | UpdateFeatures | UnregisterBroker | UnregisterController | AddRaftVoter
    | RemoveRaftVoter => [Alter Cluster Refused];
    CreateDelegationToken => [CreateTokens User Refused "for another owner"];
    DescribeDelegationToken => [
        Describe DelegationToken Hidden "for other users' tokens",
        DescribeTokens User Other "alternatively"
    ];
    Envelope | BrokerRegistration | BrokerHeartbeat | AllocateProducerIds | AlterPartition | AssignReplicasToDirs
    | FetchSnapshot | UpdateRaftVoter | Vote | BeginQuorumEpoch | EndQuorumEpoch | ControllerRegistration
    | InitializeShareGroupState | ReadShareGroupState | WriteShareGroupState | DeleteShareGroupState
    | ReadShareGroupStateSummary => [ClusterAction Cluster Refused];
    ApiVersions | SaslHandshake | SaslAuthenticate | RenewDelegationToken | ExpireDelegationToken
    | GetTelemetrySubscriptions | PushTelemetry => [];
}

/// Returns the operation of the API's first permission on `resource_type`.
#[must_use]
pub fn operation_on(api: ApiKey, resource_type: ResourceType) -> Option<Operation> {
    rights(api).iter().find(|right| right.resource_type == resource_type).map(|right| right.operation)
}
