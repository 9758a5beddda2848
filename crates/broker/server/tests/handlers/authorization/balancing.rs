//! The private Balancing API: its permissions, and the requests that it refuses.

use model::ErrorCode::{self, ClusterAuthorizationFailed, InvalidRequest};
use protocol::balancing::operation::{
    CANCEL_DECOMMISSION, DESCRIBE, END_MAINTENANCE, REPORT_DISK_USAGE, START_DECOMMISSION, START_MAINTENANCE,
};
use protocol::balancing::{self, BalancingRequest};
use protocol::messages::alter_partition_reassignments::AlterPartitionReassignmentsRequest;
use security::acl::Operation::{Alter, ClusterAction, Describe};
use security::acl::ResourceType::Cluster;

use super::secured::{Listener, Secured};

fn request(operation: i8, node_ids: &[i32]) -> BalancingRequest {
    BalancingRequest { operation, node_ids: node_ids.to_vec(), ..BalancingRequest::default() }
}

#[test]
fn each_operation_needs_its_permission_and_valid_arguments() {
    let mut node = Secured::start();
    let mut user = node.user(Listener::Broker);
    let changes = [START_MAINTENANCE, END_MAINTENANCE, START_DECOMMISSION, CANCEL_DECOMMISSION];
    let reports = [DESCRIBE, balancing::operation::DRY_RUN];
    for (needed, operations) in
        [(Alter, &changes[..]), (Describe, &reports), (ClusterAction, &[REPORT_DISK_USAGE])]
    {
        node.allow_all_but(&[(needed, Cluster)], "");
        for operation in operations {
            assert_eq!(user.error(&request(*operation, &[1])), ClusterAuthorizationFailed, "{operation}");
        }
    }
    node.allow_only(&[(Describe, Cluster)]);
    assert!(user.ok(&request(DESCRIBE, &[])).nodes.is_empty());

    node.allow_only(&[(Alter, Cluster)]);
    assert_eq!(user.ok(&request(START_MAINTENANCE, &[1])).nodes.len(), 1);
    assert!(user.ok(&request(END_MAINTENANCE, &[1])).nodes.is_empty());
    for (request, error) in [
        (request(START_MAINTENANCE, &[]), InvalidRequest),
        (request(START_DECOMMISSION, &[1]), InvalidRequest),
        (request(START_DECOMMISSION, &[9]), ErrorCode::BrokerIdNotRegistered),
        (
            BalancingRequest { throttle_bytes_per_second: 0, ..request(START_DECOMMISSION, &[9]) },
            InvalidRequest,
        ),
        (request(99, &[1]), ErrorCode::UnsupportedVersion),
    ] {
        assert_eq!(user.error(&request), error, "{request:?}");
    }
    let mut reassignment = AlterPartitionReassignmentsRequest::default();
    balancing::set_throttle(&mut reassignment, 0);
    assert_eq!(user.error(&reassignment), InvalidRequest);
}
