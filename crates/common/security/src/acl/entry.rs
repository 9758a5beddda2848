//! One ACL.

use std::fmt;
use std::sync::Arc;

use super::{HostPattern, Operation, PatternType, Permission, ResourceType};
use crate::Principal;

/// Allows or denies an operation by a principal, from given hosts, on the resources that match a pattern.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Acl {
    pub resource_type: ResourceType,
    pub resource_name: Arc<str>,
    pub pattern_type: PatternType,
    /// `User:*` matches every principal, regardless of its type.
    pub principal: Principal,
    pub host: HostPattern,
    pub operation: Operation,
    pub permission: Permission,
}

/// Formats the ACL as Kafka's tools and logs do.
impl fmt::Display for Acl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "(pattern=ResourcePattern(resourceType={}, name={}, patternType={}), entry=(principal={}, host={}, \
             operation={}, permissionType={}))",
            self.resource_type,
            self.resource_name,
            self.pattern_type,
            self.principal,
            self.host,
            self.operation,
            self.permission
        )
    }
}
