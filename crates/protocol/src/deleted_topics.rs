//! Ottla's tagged fields of CreateTopics, which list and restore deleted topics.
//!
//! A restore request asks for 0 partitions, so a broker that does not know the tag rejects the request
//! instead of creating a new topic.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

/// Tag that lists restorable topics. It is empty in the request, which names no topics, and holds
/// [`DeletedTopics`] in the response.
pub const LIST_TAG: u32 = 20_000;
/// Tag on a topic in the request: the 16-byte ID of the deleted topic to restore.
pub const DELETED_ID_TAG: u32 = 20_001;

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
    /// Time left in which the topic can be restored.
    #[kafka(versions = "0+")]
    pub left_ms: i64,
    pub unknown_tags: UnknownTags,
}
