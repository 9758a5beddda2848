//! Group epochs and the validation of member epochs.

use model::{ApiError, ErrorCode};

/// The epoch that a member sends to join.
pub(in crate::group) const JOIN_EPOCH: i32 = 0;
/// The epoch that a member sends to leave.
pub(in crate::group) const LEAVE_EPOCH: i32 = -1;
/// The epoch that a static member sends to leave temporarily.
pub(in crate::group) const LEAVE_STATIC_EPOCH: i32 = -2;

/// The epoch of a group that has never had a member, and of its empty target assignment.
pub(in crate::group) const FIRST_EPOCH: i32 = 1;

/// The group epoch, which increases whenever the assignment has to change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::group) struct GroupEpoch {
    pub(in crate::group) epoch: i32,
    pub(in crate::group) metadata_hash: i64,
}

impl Default for GroupEpoch {
    fn default() -> Self {
        Self { epoch: FIRST_EPOCH, metadata_hash: 0 }
    }
}

/// Validates a member's epoch. The previous epoch is accepted if `is_subset`, meaning that the member owns
/// only partitions assigned to it: it may have missed the response with its new epoch.
///
/// # Errors
/// FENCED_MEMBER_EPOCH, with Kafka's message.
pub(in crate::group) fn validate_epoch(
    kind: &str,
    received: i32,
    (current, previous): (i32, i32),
    is_subset: impl FnOnce() -> bool,
) -> Result<(), ApiError> {
    let comparison = match received {
        _ if received == current => return Ok(()),
        _ if received > current => "greater",
        _ if received == previous && is_subset() => return Ok(()),
        _ => "smaller",
    };
    let message = format!(
        "The {kind} group member has a {comparison} member epoch ({received}) than the one known by the group coordinator \
         ({current}). The member must abandon all its partitions and rejoin."
    );
    Err(ApiError::new(ErrorCode::FencedMemberEpoch, message))
}
