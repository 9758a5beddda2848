//! DescribeAcls, API key 29: versions 0 to 3, flexible from 2.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 29, versions = "1-3", legacy = "0", flexible = "2+")]
pub struct DescribeAclsRequest {
    /// ACL resource type code: 2 = topic, 3 = group, 4 = cluster, 5 = transactional ID, 6 = delegation token,
    /// 7 = user.
    #[kafka(versions = "0+")]
    pub resource_type_filter: i8,
    /// `None` matches everything.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub resource_name_filter: Option<Str>,
    /// 1 = any, 2 = every pattern that applies to the name, 3 = literal, 4 = prefixed.
    #[kafka(versions = "1+", default = 3)]
    pub pattern_type_filter: i8,
    /// `None` matches everything.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub principal_filter: Option<Str>,
    /// `None` matches everything.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub host_filter: Option<Str>,
    /// ACL operation code; 1 matches every operation.
    #[kafka(versions = "0+")]
    pub operation: i8,
    /// 1 = any, 2 = deny, 3 = allow.
    #[kafka(versions = "0+")]
    pub permission_type: i8,
    pub unknown_tags: UnknownTags,
}

/// Filter code that matches any resource type, pattern type, operation or permission.
const ANY: i8 = 1;

impl DescribeAclsRequest {
    /// Returns a request that matches every ACL. Set individual fields to narrow it.
    #[must_use]
    pub fn all() -> Self {
        Self {
            resource_type_filter: ANY,
            resource_name_filter: None,
            pattern_type_filter: ANY,
            principal_filter: None,
            host_filter: None,
            operation: ANY,
            permission_type: ANY,
            unknown_tags: UnknownTags::default(),
        }
    }
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 29, versions = "1-3", legacy = "0", flexible = "2+")]
pub struct DescribeAclsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub error_message: Option<Str>,
    #[kafka(versions = "0+")]
    pub resources: Vec<DescribeAclsResource>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribeAclsResource {
    /// ACL resource type code: 2 = topic, 3 = group, 4 = cluster, 5 = transactional ID, 6 = delegation token,
    /// 7 = user.
    #[kafka(versions = "0+")]
    pub resource_type: i8,
    #[kafka(versions = "0+")]
    pub resource_name: Str,
    /// 3 = literal, 4 = prefixed.
    #[kafka(versions = "1+", default = 3)]
    pub pattern_type: i8,
    #[kafka(versions = "0+")]
    pub acls: Vec<AclDescription>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct AclDescription {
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
