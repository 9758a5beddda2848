//! StreamsGroupDescribe, API key 89: versions 0 to 1, flexible from 0.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 89, versions = "0-1", flexible = "0+")]
pub struct StreamsGroupDescribeRequest {
    #[kafka(versions = "0+")]
    pub group_ids: Vec<Str>,
    #[kafka(versions = "0+")]
    pub include_authorized_operations: bool,
    #[kafka(versions = "1+")]
    pub include_topology_description: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 89, versions = "0-1", flexible = "0+")]
pub struct StreamsGroupDescribeResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub groups: Vec<DescribedGroup>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribedGroup {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    #[kafka(versions = "0+")]
    pub group_id: Str,
    #[kafka(versions = "0+")]
    pub group_state: Str,
    #[kafka(versions = "0+")]
    pub group_epoch: i32,
    #[kafka(versions = "0+")]
    pub assignment_epoch: i32,
    /// May be `None` if `error_code` is set.
    #[kafka(versions = "0+", nullable = "0+")]
    pub topology: Option<Box<Topology>>,
    #[kafka(versions = "0+")]
    pub members: Vec<Member>,
    /// Bit `n` is set if the caller may perform the ACL operation with code `n` (KIP-430).
    #[kafka(versions = "0+", default = -2147483648)]
    pub authorized_operations: i32,
    /// Present exactly when `topology_description_status` is 3.
    #[kafka(versions = "1+", nullable = "1+")]
    pub topology_description: Option<Box<TopologyDescription>>,
    /// 0 = not requested, 1 = not stored, 2 = lookup failed, 3 = available.
    #[kafka(versions = "1+")]
    pub topology_description_status: i8,
    /// Assignor for the next rebalance, which need not be the one that produced the current assignment.
    /// `None` if `error_code` is set.
    #[kafka(versions = "1+", nullable = "1+", ignorable)]
    pub assignor_name: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Topology {
    #[kafka(versions = "0+")]
    pub epoch: i32,
    /// Resolved form, with partition counts and with patterns expanded to topics. `None` until the group is
    /// initialized and its source topics exist with valid partition counts.
    #[kafka(versions = "0+", nullable = "0+")]
    pub subtopologies: Option<Vec<Subtopology>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Member {
    #[kafka(versions = "0+")]
    pub member_id: Str,
    #[kafka(versions = "0+")]
    pub member_epoch: i32,
    #[kafka(versions = "0+", nullable = "0+")]
    pub instance_id: Option<Str>,
    #[kafka(versions = "0+", nullable = "0+")]
    pub rack_id: Option<Str>,
    #[kafka(versions = "0+")]
    pub client_id: Str,
    #[kafka(versions = "0+")]
    pub client_host: Str,
    #[kafka(versions = "0+")]
    pub topology_epoch: i32,
    /// Shared by all members in one Kafka Streams instance.
    #[kafka(versions = "0+")]
    pub process_id: Str,
    /// Address for interactive queries, if the application has one.
    #[kafka(versions = "0+", nullable = "0+")]
    pub user_endpoint: Option<Box<Endpoint>>,
    #[kafka(versions = "0+")]
    pub client_tags: Vec<KeyValue>,
    /// Summed over each task's changelogs.
    #[kafka(versions = "0+")]
    pub task_offsets: Vec<TaskOffset>,
    /// Summed over each task's changelogs.
    #[kafka(versions = "0+")]
    pub task_end_offsets: Vec<TaskOffset>,
    #[kafka(versions = "0+")]
    pub assignment: Assignment,
    #[kafka(versions = "0+")]
    pub target_assignment: Assignment,
    /// Whether the member still uses the classic protocol.
    #[kafka(versions = "0+")]
    pub is_classic: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Subtopology {
    #[kafka(versions = "0+")]
    pub subtopology_id: Str,
    #[kafka(versions = "0+")]
    pub source_topics: Vec<Str>,
    #[kafka(versions = "0+")]
    pub repartition_sink_topics: Vec<Str>,
    #[kafka(versions = "0+")]
    pub state_changelog_topics: Vec<TopicInfo>,
    #[kafka(versions = "0+")]
    pub repartition_source_topics: Vec<TopicInfo>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Endpoint {
    #[kafka(versions = "0+")]
    pub host: Str,
    #[kafka(versions = "0+")]
    pub port: u16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct KeyValue {
    #[kafka(versions = "0+")]
    pub key: Str,
    #[kafka(versions = "0+")]
    pub value: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TaskOffset {
    #[kafka(versions = "0+")]
    pub subtopology_id: Str,
    #[kafka(versions = "0+")]
    pub partition: i32,
    #[kafka(versions = "0+")]
    pub offset: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Assignment {
    #[kafka(versions = "0+")]
    pub active_tasks: Vec<TaskIds>,
    #[kafka(versions = "0+")]
    pub standby_tasks: Vec<TaskIds>,
    #[kafka(versions = "0+")]
    pub warmup_tasks: Vec<TaskIds>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopicInfo {
    #[kafka(versions = "0+")]
    pub name: Str,
    /// 0 leaves the count open, as changelog topics always do.
    #[kafka(versions = "0+")]
    pub partitions: i32,
    /// 0 selects the default.
    #[kafka(versions = "0+")]
    pub replication_factor: i16,
    #[kafka(versions = "0+")]
    pub topic_configs: Vec<KeyValue>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TaskIds {
    #[kafka(versions = "0+")]
    pub subtopology_id: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<i32>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopologyDescription {
    #[kafka(versions = "1+")]
    pub subtopologies: Vec<TopologyDescriptionSubtopology>,
    #[kafka(versions = "1+")]
    pub global_stores: Vec<TopologyDescriptionGlobalStore>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopologyDescriptionSubtopology {
    #[kafka(versions = "1+")]
    pub subtopology_id: Str,
    #[kafka(versions = "1+")]
    pub nodes: Vec<TopologyDescriptionNode>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopologyDescriptionNode {
    #[kafka(versions = "1+")]
    pub name: Str,
    /// 1 = source, 2 = processor, 3 = sink.
    #[kafka(versions = "1+")]
    pub node_type: i8,
    /// Source nodes only; can be empty if the topics are chosen at run time.
    #[kafka(versions = "1+")]
    pub source_topics: Vec<Str>,
    /// Sink nodes only; can be `None` if the topic is chosen at run time.
    #[kafka(versions = "1+", nullable = "1+")]
    pub sink_topic: Option<Str>,
    /// Processor nodes only.
    #[kafka(versions = "1+")]
    pub stores: Vec<Str>,
    /// Names of the downstream nodes. Upstream edges are not sent.
    #[kafka(versions = "1+")]
    pub successors: Vec<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopologyDescriptionGlobalStore {
    #[kafka(versions = "1+")]
    pub source: TopologyDescriptionNode,
    #[kafka(versions = "1+")]
    pub processor: TopologyDescriptionNode,
    pub unknown_tags: UnknownTags,
}
