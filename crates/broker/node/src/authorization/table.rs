//! The permissions that each API requires. This table both authorizes requests and generates the one in
//! `docs/permissions.md`. Each entry needs a request in `server/tests/handlers/authorization`, which proves that it
//! is enforced.

use network::api_id::ApiId;
use protocol::ApiKey;
use security::acl::{Operation, ResourceType};

/// An operation that must be allowed on resources of a type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Permission {
    pub operation: Operation,
    pub resource_type: ResourceType,
    pub on_denial: OnDenial,
    /// Condition under which the permission is required; empty if it always is.
    pub condition: &'static str,
}

/// How a request is answered when the principal lacks a permission.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnDenial {
    /// The whole request fails. If several such permissions have the same resource type, any one of them
    /// suffices.
    Refused,
    /// Only the affected topic, group or other resource gets the error; the rest are served.
    PerResource,
    /// The resource is treated as nonexistent.
    Hidden,
    /// This permission replaces the one before it: always if its condition starts with "alternatively", and
    /// otherwise under that condition.
    Other,
}

use OnDenial::{Hidden, Other, PerResource, Refused};

const fn permission(operation: Operation, resource_type: ResourceType, on_denial: OnDenial) -> Permission {
    Permission { operation, resource_type, on_denial, condition: "" }
}

impl Permission {
    const fn when(self, condition: &'static str) -> Self {
        Self { condition, ..self }
    }
}

/// The permissions of Ottla's private API for its schema registry. The route of a call selects
/// among them, and a subject counts as its topic.
const SCHEMA_REGISTRY_PERMISSIONS: &[Permission] = &[
    permission(Operation::ClusterAction, ResourceType::Cluster, Refused)
        .when("for a change that a broker forwards"),
    permission(Operation::Read, ResourceType::Topic, PerResource)
        .when("to read its schemas; Write also suffices"),
    permission(Operation::Write, ResourceType::Topic, PerResource).when("to register"),
    permission(Operation::Delete, ResourceType::Topic, PerResource).when("to delete"),
    permission(Operation::DescribeConfigs, ResourceType::Topic, PerResource).when("to read settings"),
    permission(Operation::DescribeConfigs, ResourceType::Cluster, Other)
        .when("for global settings and contexts"),
    permission(Operation::AlterConfigs, ResourceType::Topic, PerResource).when("to change settings"),
    permission(Operation::AlterConfigs, ResourceType::Cluster, Other)
        .when("for global settings, contexts and IMPORT"),
    permission(Operation::Describe, ResourceType::Topic, Hidden),
];

/// The permissions of Ottla's private Diagnostics API. The section selects among them.
const DIAGNOSTICS_PERMISSIONS: &[Permission] = &[
    permission(Operation::Alter, ResourceType::Cluster, Refused).when("for a node's metrics and log"),
    permission(Operation::ClusterAction, ResourceType::Cluster, Refused)
        .when("for a console session, and a client's fetches"),
    permission(Operation::Describe, ResourceType::Cluster, Refused)
        .when("for a broker's history and other users' clients"),
    permission(Operation::Describe, ResourceType::Topic, Other).when("for a topic's history"),
    permission(Operation::Describe, ResourceType::Group, Hidden).when("for lag history, states and jobs"),
    permission(Operation::Describe, ResourceType::Topic, Hidden),
    permission(Operation::Read, ResourceType::Topic, Hidden).when("for the timestamps of records"),
];

/// The permissions of Ottla's private Balancing API. The operation selects among them.
const BALANCING_PERMISSIONS: &[Permission] = &[
    permission(Operation::Alter, ResourceType::Cluster, Refused).when("for a change"),
    permission(Operation::Describe, ResourceType::Cluster, Refused).when("for progress and a dry run"),
    permission(Operation::ClusterAction, ResourceType::Cluster, Refused)
        .when("for a broker's report of its disk usage"),
];

/// The permissions of Ottla's private Mirroring API. The operation selects among them.
const MIRRORING_PERMISSIONS: &[Permission] = &[
    permission(Operation::Alter, ResourceType::Cluster, Refused)
        .when("to change or verify a mirror, and on a source for `--reverse` and `copy=users`"),
    permission(Operation::Describe, ResourceType::Cluster, Refused).when("for its state, and on a source"),
    permission(Operation::ClusterAction, ResourceType::Cluster, Refused).when("between nodes"),
];

/// The permissions of Ottla's private Tables API and of the Iceberg catalog. They apply to the table's topic.
const TABLES_PERMISSIONS: &[Permission] = &[
    permission(Operation::Read, ResourceType::Topic, PerResource).when("to enable, preview or load a table"),
    permission(Operation::AlterConfigs, ResourceType::Topic, PerResource)
        .when("to enable, flush or resume it"),
    permission(Operation::Delete, ResourceType::Topic, PerResource).when("to drop it"),
    permission(Operation::Describe, ResourceType::Topic, Hidden),
    permission(Operation::ClusterAction, ResourceType::Cluster, Refused).when("between nodes"),
];

/// The permissions of Ottla's private Governance API.
const GOVERNANCE_PERMISSIONS: &[Permission] = &[
    permission(Operation::Alter, ResourceType::Cluster, Refused).when("for a change"),
    permission(Operation::Describe, ResourceType::Cluster, Hidden)
        .when("for the roles and tenants of others"),
    permission(Operation::Describe, ResourceType::Topic, Hidden),
];

const LOWER_OFFSETS_PERMISSIONS: &[Permission] =
    &[permission(Operation::ClusterAction, ResourceType::Cluster, Refused)];

/// The permissions of Ottla's private Queues API. The operation selects among them.
const QUEUES_PERMISSIONS: &[Permission] = &[
    permission(Operation::Read, ResourceType::Group, Refused).when("to redrive or forget failed jobs"),
    permission(Operation::Read, ResourceType::Topic, Refused).when("likewise"),
    permission(Operation::Describe, ResourceType::Group, Refused).when("to list them"),
    permission(Operation::Describe, ResourceType::Topic, Refused).when("likewise"),
    permission(Operation::ClusterAction, ResourceType::Cluster, Refused).when("between nodes"),
];

macro_rules! table {
    ($($($api:ident)|+ => [$($operation:ident $type:ident $on_denial:ident $($condition:literal)?),*];)*) => {
        /// Returns the permissions that the API requires on a broker listener, or on a controller listener if
        /// only those serve it. Empty for the APIs that set up a connection.
        #[must_use]
        pub fn permissions(api: impl Into<ApiId>) -> &'static [Permission] {
            match api.into() {
                ApiId::SchemaRegistry => SCHEMA_REGISTRY_PERMISSIONS,
                ApiId::Diagnostics => DIAGNOSTICS_PERMISSIONS,
                ApiId::Balancing => BALANCING_PERMISSIONS,
                ApiId::Mirroring => MIRRORING_PERMISSIONS,
                ApiId::Tables => TABLES_PERMISSIONS,
                ApiId::Governance => GOVERNANCE_PERMISSIONS,
                ApiId::LowerOffsets => LOWER_OFFSETS_PERMISSIONS,
                ApiId::Queues => QUEUES_PERMISSIONS,
                $(ApiId::Kafka($(ApiKey::$api)|+) => const { &[$(
                    permission(Operation::$operation, ResourceType::$type, $on_denial)$(.when($condition))?
                ),*] },)*
            }
        }
    };
}

table! {
    Produce => [
        Write Topic PerResource,
        Write TransactionalId Refused "for transactional records",
        Alter Cluster Refused "for imports that preserve offsets"
    ];
    Fetch => [
        Read Topic PerResource,
        ClusterAction Cluster Refused "for followers and metadata observers"
    ];
    ListOffsets => [
        Describe Topic PerResource,
        ClusterAction Cluster Hidden "to see uncommitted offsets, as a replica"
    ];
    Metadata => [
        Describe Topic PerResource "omitted when listing all topics",
        Create Topic PerResource "to auto-create the topic",
        Create Cluster Other "alternatively",
        Describe Cluster Hidden "to see the authorized operations"
    ];
    DescribeTopicPartitions => [Describe Topic PerResource "omitted when listing all topics"];
    OffsetForLeaderEpoch => [
        Describe Topic PerResource,
        ClusterAction Cluster Other "alternatively"
    ];
    DeleteRecords => [Delete Topic PerResource];
    DescribeProducers => [Read Topic PerResource];
    CreateTopics => [
        Create Topic PerResource,
        Create Cluster Other "alternatively",
        ClusterAction Cluster Other "for a broker's own request to a controller",
        DescribeConfigs Topic Hidden "to see the resulting configuration"
    ];
    DeleteTopics => [
        Delete Topic PerResource,
        Delete Cluster Other "alternatively",
        Describe Topic Hidden "to see the name of a topic that is given by id"
    ];
    CreatePartitions => [Alter Topic PerResource];
    OffsetCommit => [Read Group Refused, Read Topic PerResource];
    OffsetFetch => [Describe Group PerResource, Describe Topic PerResource "omitted when listing all topics"];
    OffsetDelete => [Delete Group Refused, Read Topic PerResource];
    FindCoordinator => [
        Describe Group PerResource,
        Describe TransactionalId PerResource,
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
    DescribeGroups => [Describe Group PerResource];
    ConsumerGroupDescribe | ShareGroupDescribe | StreamsGroupDescribe => [
        Describe Group PerResource,
        Describe Topic PerResource "for all topics of the group; the error is reported on the group"
    ];
    ListGroups => [Describe Group Hidden, Describe Cluster Other "alternatively"];
    DeleteGroups => [Delete Group PerResource];
    StreamsGroupHeartbeat => [
        Read Group Refused,
        Describe Topic Refused "for all topics of the topology",
        Create Topic Hidden "for internal topics that are missing",
        Create Cluster Other "alternatively"
    ];
    StreamsGroupTopologyDescriptionUpdate => [Read Group Refused];
    ShareFetch | ShareAcknowledge => [Read Group Refused, Read Topic PerResource];
    DescribeShareGroupOffsets => [Describe Group PerResource, Describe Topic PerResource];
    AlterShareGroupOffsets => [Read Group Refused, Read Topic PerResource];
    DeleteShareGroupOffsets => [Delete Group Refused, Read Topic PerResource];
    InitProducerId => [
        Write TransactionalId Refused "with a transactional id",
        IdempotentWrite Cluster Refused "without one",
        Write Topic Other "alternatively, on any topic"
    ];
    AddPartitionsToTxn => [
        Write TransactionalId Refused "up to version 3",
        Write Topic PerResource "up to version 3",
        ClusterAction Cluster Refused "from version 4 on"
    ];
    AddOffsetsToTxn => [Write TransactionalId Refused, Read Group Refused];
    EndTxn => [Write TransactionalId Refused];
    TxnOffsetCommit => [Write TransactionalId Refused, Read Group Refused, Read Topic PerResource];
    WriteTxnMarkers => [Alter Cluster Refused, ClusterAction Cluster Refused "alternatively"];
    DescribeTransactions => [Describe TransactionalId PerResource, Describe Topic Hidden];
    ListTransactions => [Describe TransactionalId Hidden];
    DescribeConfigs => [
        DescribeConfigs Topic PerResource,
        DescribeConfigs Group PerResource,
        DescribeConfigs Cluster PerResource "for brokers, their loggers and client metrics"
    ];
    AlterConfigs => [
        AlterConfigs Topic PerResource,
        AlterConfigs Group PerResource,
        AlterConfigs Cluster PerResource "for brokers and client metrics"
    ];
    IncrementalAlterConfigs => [
        AlterConfigs Topic PerResource,
        AlterConfigs Group PerResource,
        AlterConfigs Cluster PerResource "for brokers, their loggers and client metrics",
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
pub fn operation_on(api: impl Into<ApiId>, resource_type: ResourceType) -> Option<Operation> {
    permissions(api)
        .iter()
        .find(|permission| permission.resource_type == resource_type)
        .map(|permission| permission.operation)
}
