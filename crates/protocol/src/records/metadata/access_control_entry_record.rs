//! AccessControlEntryRecord, a record schema of Apache Kafka (API key 18).

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 18, versions = "0", flexible = "0+")]
pub struct AccessControlEntryRecord {
    #[kafka(versions = "0+")]
    pub id: Uuid,
    /// ACL resource type code: 2 = topic, 3 = group, 4 = cluster, 5 = transactional ID, 6 = delegation token,
    /// 7 = user.
    #[kafka(versions = "0+")]
    pub resource_type: i8,
    #[kafka(versions = "0+")]
    pub resource_name: Str,
    /// 3 = literal, 4 = prefixed.
    #[kafka(versions = "0+")]
    pub pattern_type: i8,
    #[kafka(versions = "0+")]
    pub principal: Str,
    #[kafka(versions = "0+")]
    pub host: Str,
    #[kafka(versions = "0+")]
    pub operation: i8,
    /// 2 = deny, 3 = allow.
    #[kafka(versions = "0+")]
    pub permission_type: i8,
    pub unknown_tags: UnknownTags,
}
