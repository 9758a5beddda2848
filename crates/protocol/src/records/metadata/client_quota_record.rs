//! ClientQuotaRecord, a record schema of Apache Kafka (API key 14).

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 14, versions = "0", flexible = "0+")]
pub struct ClientQuotaRecord {
    #[kafka(versions = "0+")]
    pub entity: Vec<EntityData>,
    #[kafka(versions = "0+")]
    pub key: Str,
    #[kafka(versions = "0+")]
    pub value: f64,
    /// Deletes the quota; `value` is then unused.
    #[kafka(versions = "0+")]
    pub remove: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct EntityData {
    #[kafka(versions = "0+")]
    pub entity_type: Str,
    /// `None` selects the default entity of this type.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub entity_name: Option<Str>,
    pub unknown_tags: UnknownTags,
}
