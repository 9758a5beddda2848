//! DeleteTopics, API key 20: versions 0 to 6, flexible from 4.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20, versions = "1-6", legacy = "0", flexible = "4+")]
pub struct DeleteTopicsRequest {
    #[kafka(versions = "6+")]
    pub topics: Vec<DeleteTopicState>,
    #[kafka(versions = "0-5", ignorable)]
    pub topic_names: Vec<Str>,
    #[kafka(versions = "0+")]
    pub timeout_ms: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DeleteTopicState {
    #[kafka(versions = "6+", nullable = "6+")]
    pub name: Option<Str>,
    #[kafka(versions = "6+")]
    pub topic_id: Uuid,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20, versions = "1-6", legacy = "0", flexible = "4+")]
pub struct DeleteTopicsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "1+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub responses: Vec<DeletableTopicResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DeletableTopicResult {
    #[kafka(versions = "0+", nullable = "6+", default = Some(Default::default()))]
    pub name: Option<Str>,
    #[kafka(versions = "6+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "5+", nullable = "5+", ignorable)]
    pub error_message: Option<Str>,
    pub unknown_tags: UnknownTags,
}
