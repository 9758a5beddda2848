//! UnregisterControllerRecord, a record schema of Apache Kafka (API key 29).

use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 29, versions = "0", flexible = "0+")]
pub struct UnregisterControllerRecord {
    #[kafka(versions = "0+")]
    pub controller_id: i32,
    pub unknown_tags: UnknownTags,
}
