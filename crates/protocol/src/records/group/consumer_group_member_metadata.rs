//! ConsumerGroupMemberMetadata, a record schema of Apache Kafka (API key 5).

use bytes::Bytes;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 5, versions = "0")]
pub struct ConsumerGroupMemberMetadataKey {
    #[kafka(versions = "0")]
    pub group_id: Str,
    #[kafka(versions = "0")]
    pub member_id: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 5, versions = "0", flexible = "0+")]
pub struct ConsumerGroupMemberMetadataValue {
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub instance_id: Option<Str>,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub rack_id: Option<Str>,
    #[kafka(versions = "0+")]
    pub client_id: Str,
    #[kafka(versions = "0+")]
    pub client_host: Str,
    #[kafka(versions = "0+")]
    pub subscribed_topic_names: Vec<Str>,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub subscribed_topic_regex: Option<Str>,
    #[kafka(versions = "0+", default = -1)]
    pub rebalance_timeout_ms: i32,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub server_assignor: Option<Str>,
    /// Present only for a member that uses the classic protocol.
    #[kafka(versions = "0+", nullable = "0+", tagged = "0+", tag = 0, default = Some(Default::default()))]
    pub classic_member_metadata: Option<Box<ClassicMemberMetadata>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ClassicMemberMetadata {
    #[kafka(versions = "0+")]
    pub session_timeout_ms: i32,
    #[kafka(versions = "0+")]
    pub supported_protocols: Vec<ClassicProtocol>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ClassicProtocol {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub metadata: Bytes,
    pub unknown_tags: UnknownTags,
}
