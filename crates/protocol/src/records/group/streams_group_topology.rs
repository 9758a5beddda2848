//! StreamsGroupTopology, a record schema of Apache Kafka (API key 23).

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 23, versions = "0")]
pub struct StreamsGroupTopologyKey {
    #[kafka(versions = "0")]
    pub group_id: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 23, versions = "0", flexible = "0+")]
pub struct StreamsGroupTopologyValue {
    #[kafka(versions = "0+")]
    pub epoch: i32,
    #[kafka(versions = "0+")]
    pub subtopologies: Vec<Subtopology>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Subtopology {
    #[kafka(versions = "0+")]
    pub subtopology_id: Str,
    #[kafka(versions = "0+")]
    pub source_topics: Vec<Str>,
    #[kafka(versions = "0+")]
    pub source_topic_regex: Vec<Str>,
    #[kafka(versions = "0+")]
    pub state_changelog_topics: Vec<TopicInfo>,
    #[kafka(versions = "0+")]
    pub repartition_sink_topics: Vec<Str>,
    #[kafka(versions = "0+")]
    pub repartition_source_topics: Vec<TopicInfo>,
    #[kafka(versions = "0+")]
    pub copartition_groups: Vec<CopartitionGroup>,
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
    pub topic_configs: Vec<TopicConfig>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct CopartitionGroup {
    /// Indexes into the subtopology's field of the same name.
    #[kafka(versions = "0+")]
    pub source_topics: Vec<i16>,
    /// Indexes into the subtopology's field of the same name.
    #[kafka(versions = "0+")]
    pub source_topic_regex: Vec<i16>,
    /// Indexes into the subtopology's field of the same name.
    #[kafka(versions = "0+")]
    pub repartition_source_topics: Vec<i16>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopicConfig {
    #[kafka(versions = "0+")]
    pub key: Str,
    #[kafka(versions = "0+")]
    pub value: Str,
    pub unknown_tags: UnknownTags,
}
