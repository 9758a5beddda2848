//! StreamsGroupTopologyDescriptionUpdate, API key 93: version 0, flexible from 0.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 93, versions = "0", flexible = "0+")]
pub struct StreamsGroupTopologyDescriptionUpdateRequest {
    #[kafka(versions = "0+")]
    pub group_id: Str,
    /// Must be a current member; otherwise the request fails with `UNKNOWN_MEMBER_ID`.
    #[kafka(versions = "0+")]
    pub member_id: Str,
    #[kafka(versions = "0+")]
    pub topology_epoch: i32,
    #[kafka(versions = "0+")]
    pub topology_description: TopologyDescription,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopologyDescription {
    #[kafka(versions = "0+")]
    pub subtopologies: Vec<TopologyDescriptionSubtopology>,
    #[kafka(versions = "0+")]
    pub global_stores: Vec<TopologyDescriptionGlobalStore>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopologyDescriptionSubtopology {
    #[kafka(versions = "0+")]
    pub subtopology_id: Str,
    #[kafka(versions = "0+")]
    pub nodes: Vec<TopologyDescriptionNode>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopologyDescriptionNode {
    #[kafka(versions = "0+")]
    pub name: Str,
    /// 1 = source, 2 = processor, 3 = sink.
    #[kafka(versions = "0+")]
    pub node_type: i8,
    /// Source nodes only; can be empty if the topics are chosen at run time.
    #[kafka(versions = "0+")]
    pub source_topics: Vec<Str>,
    /// Sink nodes only; can be `None` if the topic is chosen at run time.
    #[kafka(versions = "0+", nullable = "0+")]
    pub sink_topic: Option<Str>,
    /// Processor nodes only.
    #[kafka(versions = "0+")]
    pub stores: Vec<Str>,
    /// Names of the downstream nodes. Upstream edges are not sent.
    #[kafka(versions = "0+")]
    pub successors: Vec<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopologyDescriptionGlobalStore {
    #[kafka(versions = "0+")]
    pub source: TopologyDescriptionNode,
    #[kafka(versions = "0+")]
    pub processor: TopologyDescriptionNode,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 93, versions = "0", flexible = "0+")]
pub struct StreamsGroupTopologyDescriptionUpdateResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    pub unknown_tags: UnknownTags,
}
