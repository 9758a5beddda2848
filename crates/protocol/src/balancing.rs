//! Ottla's private API for maintenance, decommission and self-balancing. A broker forwards it to the active controller.
//!
//! Every operation can be repeated safely. It applies to all of the request's nodes or, after an error, to none.

use protocol_derive::Wire;

use crate::messages::alter_partition_reassignments::AlterPartitionReassignmentsRequest;
use crate::request::Request;
use crate::tags;
use crate::wire::{Str, UnknownTags};

/// The API key of [`BalancingRequest`], far above the keys that Kafka uses.
pub const BALANCING_API_KEY: i16 = 20_003;
/// The only version of the API. It grows by operations and tagged fields.
pub const VERSION: i16 = 0;
/// The throttle that stands for the cluster's `ottla.balance.throttle.bytes.per.second`.
pub const DEFAULT_THROTTLE: i64 = -1;
/// The throttle that stands for no limit.
pub const NO_THROTTLE: i64 = i64::MAX;
/// Maximum length of [`BalancingResponse::moves`] and of [`BalancingResponse::planned`].
pub const LISTED_MOVES_MAX: usize = 1000;

/// The values of [`BalancingRequest::operation`].
pub mod operation {
    /// Reports progress.
    pub const DESCRIBE: i8 = 0;
    /// Reports progress, and the moves that self-balancing would make now, even if it is off.
    pub const DRY_RUN: i8 = 1;
    pub const START_MAINTENANCE: i8 = 2;
    pub const END_MAINTENANCE: i8 = 3;
    /// Starts a decommission, or changes the throttle of one that is running.
    pub const START_DECOMMISSION: i8 = 4;
    /// Cancels a decommission and its running moves. A node that was already removed may join again with its old data directory.
    pub const CANCEL_DECOMMISSION: i8 = 5;
    /// A broker sends the sizes of its replicas, in a tagged field. It needs `CLUSTER_ACTION` on the cluster.
    pub const REPORT_DISK_USAGE: i8 = 6;
}

/// The values of [`NodeProgress::state`].
pub mod state {
    /// Leadership moves away from the broker. It has finished when `leaders` is 0.
    pub const MAINTENANCE: &str = "maintenance";
    /// Replicas move away from the broker, and then its vote and registration are removed.
    pub const DECOMMISSIONING: &str = "decommissioning";
    /// The node has been removed from the cluster.
    pub const DECOMMISSIONED: &str = "decommissioned";
    /// The broker has been down for `ottla.balance.rebuild.after.ms`, and its replicas are rebuilt elsewhere.
    pub const GONE: &str = "gone";
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20003, versions = "0", flexible = "0+")]
pub struct BalancingRequest {
    /// One of [`operation`]. Reports need DESCRIBE on the cluster, and changes need ALTER.
    #[kafka(versions = "0+")]
    pub operation: i8,
    /// The nodes to change. Empty for a report.
    #[kafka(versions = "0+")]
    pub node_ids: Vec<i32>,
    /// Rate limit of a decommission's moves on each broker: a positive number, [`DEFAULT_THROTTLE`] or [`NO_THROTTLE`].
    #[kafka(versions = "0+", default = -1)]
    pub throttle_bytes_per_second: i64,
    pub unknown_tags: UnknownTags,
}

/// The state after the operation.
#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 20003, versions = "0", flexible = "0+")]
pub struct BalancingResponse {
    /// NOT_CONTROLLER is retriable. After an error, the fields below the message have no meaning.
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    /// `ottla.balance.enable`
    #[kafka(versions = "0+")]
    pub is_self_balancing: bool,
    /// `ottla.balance.throttle.bytes.per.second`
    #[kafka(versions = "0+")]
    pub throttle_bytes_per_second: i64,
    /// Why self-balancing starts no moves at the moment, such as a manual reassignment or a broker that is down.
    #[kafka(versions = "0+", nullable = "0+")]
    pub waiting_for: Option<Str>,
    /// The nodes that are not in normal service, by id.
    #[kafka(versions = "0+")]
    pub nodes: Vec<NodeProgress>,
    /// Number of running reassignments, including manual ones.
    #[kafka(versions = "0+")]
    pub move_count: i32,
    /// The first running reassignments.
    #[kafka(versions = "0+")]
    pub moves: Vec<Move>,
    /// Number of moves in the plan of a dry run.
    #[kafka(versions = "0+")]
    pub planned_count: i32,
    /// Bytes that the plan of a dry run copies.
    #[kafka(versions = "0+")]
    pub planned_bytes: i64,
    /// The first moves in the plan of a dry run.
    #[kafka(versions = "0+")]
    pub planned: Vec<Move>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct NodeProgress {
    #[kafka(versions = "0+")]
    pub node_id: i32,
    /// One of [`state`]. A later release may add others.
    #[kafka(versions = "0+")]
    pub state: Str,
    /// When the node entered the state, in Unix milliseconds.
    #[kafka(versions = "0+")]
    pub since_ms: i64,
    /// Number of partitions that the broker still leads.
    #[kafka(versions = "0+")]
    pub leaders: i32,
    /// Number of replicas that the broker still has.
    #[kafka(versions = "0+")]
    pub replicas: i32,
    /// Number of replicas when its decommission started; otherwise the same as `replicas`.
    #[kafka(versions = "0+")]
    pub replicas_at_start: i32,
    /// Size of the remaining replicas at the last measurement, or -1 if unknown.
    #[kafka(versions = "0+", default = -1)]
    pub bytes: i64,
    /// The effective rate limit of its decommission.
    #[kafka(versions = "0+")]
    pub throttle_bytes_per_second: i64,
    #[kafka(versions = "0+")]
    pub is_voter: bool,
    /// Why the controller cannot finish, and what the operator can do about it.
    #[kafka(versions = "0+", nullable = "0+")]
    pub stuck: Option<Str>,
    pub unknown_tags: UnknownTags,
}

/// A running or planned reassignment.
#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Move {
    #[kafka(versions = "0+")]
    pub topic: Str,
    #[kafka(versions = "0+")]
    pub partition: i32,
    /// The replicas before the move.
    #[kafka(versions = "0+")]
    pub from: Vec<i32>,
    /// The replicas after the move. The same brokers in another order change only the preferred leader.
    #[kafka(versions = "0+")]
    pub to: Vec<i32>,
    /// `manual`, `decommission`, `rebuild`, `rack`, `disk`, `replicas` or `leader`. A later release may add others.
    #[kafka(versions = "0+")]
    pub reason: Str,
    /// Size of one replica at the last measurement, or -1 if unknown.
    #[kafka(versions = "0+", default = -1)]
    pub bytes: i64,
    /// The rate limit, or [`NO_THROTTLE`].
    #[kafka(versions = "0+")]
    pub throttle_bytes_per_second: i64,
    pub unknown_tags: UnknownTags,
}

impl Request for BalancingRequest {
    type Response = BalancingResponse;
}

/// Limits the rate at which the request's new replicas are copied: a positive number or [`DEFAULT_THROTTLE`]. The limit is part
/// of each reassignment and ends with it. A controller that does not serve [`BalancingRequest`] ignores it.
pub fn set_throttle(request: &mut AlterPartitionReassignmentsRequest, bytes_per_second: i64) {
    request.unknown_tags.set(tags::THROTTLE, &bytes_per_second);
}

/// Returns the value of [`set_throttle`], or [`NO_THROTTLE`] if the request has none.
pub fn throttle(request: &AlterPartitionReassignmentsRequest) -> i64 {
    request.unknown_tags.read(tags::THROTTLE).unwrap_or(NO_THROTTLE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reassignment_is_unthrottled_unless_it_asks() {
        let mut request = AlterPartitionReassignmentsRequest::default();
        assert_eq!(throttle(&request), NO_THROTTLE);
        set_throttle(&mut request, 1000);
        assert_eq!(throttle(&request), 1000);
    }
}
