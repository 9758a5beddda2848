//! CreateAcls, API key 30: versions 0 to 3, flexible from 2.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 30, versions = "1-3", legacy = "0", flexible = "2+")]
pub struct CreateAclsRequest {
    #[kafka(versions = "0+")]
    pub creations: Vec<AclCreation>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct AclCreation {
    /// ACL resource type code: 2 = topic, 3 = group, 4 = cluster, 5 = transactional ID, 6 = delegation token,
    /// 7 = user.
    #[kafka(versions = "0+")]
    pub resource_type: i8,
    #[kafka(versions = "0+")]
    pub resource_name: Str,
    /// 3 = literal, 4 = prefixed.
    #[kafka(versions = "1+", default = 3)]
    pub resource_pattern_type: i8,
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

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 30, versions = "1-3", legacy = "0", flexible = "2+")]
pub struct CreateAclsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub results: Vec<AclCreationResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct AclCreationResult {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub error_message: Option<Str>,
    pub unknown_tags: UnknownTags,
}
