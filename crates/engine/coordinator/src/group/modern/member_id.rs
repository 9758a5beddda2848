//! Generates ids for members that do not supply one, and keeps each id with its instance id.

use model::{ApiError, ErrorCode, Uuid};

/// Returns a random UUID in Kafka's text format. `rng` supplies random bits.
pub(in crate::group) fn new_member_id(rng: &mut dyn FnMut() -> u128) -> String {
    Uuid::generate(rng).to_string()
}

/// Checks that a member that joins again does not claim another instance id. Replacing that instance would
/// overwrite the member's own assignment.
///
/// # Errors
/// INVALID_REQUEST
pub(in crate::group) fn validate_instance_id(
    member_id: &str,
    known: Option<&str>,
    claimed: Option<&str>,
) -> Result<(), ApiError> {
    let Some(claimed) = claimed.filter(|_| claimed != known) else { return Ok(()) };
    let message = format!(
        "Member {member_id} is already in the group, and cannot change its instance id to {claimed}."
    );
    Err(ApiError::new(ErrorCode::InvalidRequest, message))
}
