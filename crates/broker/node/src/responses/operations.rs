//! Authorised operations as bit sets. Without an authorizer everything is allowed.

use security::acl::{CLUSTER_NAME, Operation, ResourceType};

use crate::context::RequestContext;

/// Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs.
const TOPIC: i32 = 0b1101_1111_1000;
/// Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite.
const CLUSTER: i32 = 0b1_1111_1010_0000;
/// Read, Delete, Describe, DescribeConfigs, AlterConfigs.
const GROUP: i32 = 0b1101_0100_1000;
/// Value returned when the client did not request the operations.
const NOT_REQUESTED: i32 = i32::MIN;

pub fn topic(context: &RequestContext, is_requested: bool, name: &str) -> i32 {
    allowed(context, is_requested, (ResourceType::Topic, name), TOPIC)
}

/// Returns the allowed cluster operations, or none if the client may not describe the cluster.
pub fn cluster(context: &RequestContext, is_requested: bool) -> i32 {
    if is_requested && !context.may_also(Operation::Describe, ResourceType::Cluster, CLUSTER_NAME) {
        return 0;
    }
    allowed(context, is_requested, (ResourceType::Cluster, CLUSTER_NAME), CLUSTER)
}

pub fn group(context: &RequestContext, is_requested: bool, id: &str) -> i32 {
    allowed(context, is_requested, (ResourceType::Group, id), GROUP)
}

fn allowed(
    context: &RequestContext,
    is_requested: bool,
    (kind, name): (ResourceType, &str),
    all: i32,
) -> i32 {
    match (is_requested, &context.authorization) {
        (false, _) => NOT_REQUESTED,
        (true, None) => all,
        (true, Some(_)) => context.allowed_operations(kind, name),
    }
}
