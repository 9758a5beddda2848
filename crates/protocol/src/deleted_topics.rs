//! Ottla's tagged fields of CreateTopics, which list and undelete deleted topics.
//!
//! An undelete request asks for 0 partitions, so a broker that does not know the tag rejects the request
//! instead of creating a new topic.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct DeletedTopics {
    #[kafka(versions = "0+")]
    pub topics: Vec<DeletedTopic>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DeletedTopic {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: i32,
    /// Time left in which the topic can be undeleted.
    #[kafka(versions = "0+")]
    pub left_ms: i64,
    pub unknown_tags: UnknownTags,
}
