//! DeleteAcls, API key 31: versions 0 to 3, flexible from 2.

use protocol_derive::Wire;

use super::describe_acls::DescribeAclsRequest;
use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 31, versions = "1-3", legacy = "0", flexible = "2+")]
pub struct DeleteAclsRequest {
    #[kafka(versions = "0+")]
    pub filters: Vec<DeleteAclsFilter>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DeleteAclsFilter {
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

/// Builds a filter that deletes the ACLs which the describe request would return.
impl From<DescribeAclsRequest> for DeleteAclsFilter {
    fn from(found: DescribeAclsRequest) -> Self {
        Self {
            resource_type_filter: found.resource_type_filter,
            resource_name_filter: found.resource_name_filter,
            pattern_type_filter: found.pattern_type_filter,
            principal_filter: found.principal_filter,
            host_filter: found.host_filter,
            operation: found.operation,
            permission_type: found.permission_type,
            unknown_tags: UnknownTags::default(),
        }
    }
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 31, versions = "1-3", legacy = "0", flexible = "2+")]
pub struct DeleteAclsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub filter_results: Vec<DeleteAclsFilterResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DeleteAclsFilterResult {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub error_message: Option<Str>,
    #[kafka(versions = "0+")]
    pub matching_acls: Vec<DeleteAclsMatchingAcl>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DeleteAclsMatchingAcl {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub error_message: Option<Str>,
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
