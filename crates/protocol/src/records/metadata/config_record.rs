//! ConfigRecord, a record schema of Apache Kafka (API key 4).

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 4, versions = "0", flexible = "0+")]
pub struct ConfigRecord {
    /// 2 = topic, 4 = broker, 8 = broker logger, 16 = client metrics, 32 = group.
    #[kafka(versions = "0+")]
    pub resource_type: i8,
    #[kafka(versions = "0+")]
    pub resource_name: Str,
    #[kafka(versions = "0+")]
    pub name: Str,
    /// `None` deletes the key.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub value: Option<Str>,
    pub unknown_tags: UnknownTags,
}
