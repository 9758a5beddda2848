//! Stateless validation of a ShareGroupHeartbeat, with Kafka's error messages.

use model::{ApiError, ErrorCode};
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;

use crate::group::modern::epoch::{JOIN_EPOCH, LEAVE_EPOCH};
use crate::group::modern::subscription::validate_topic_count;

/// The length of a UUID, in UTF-16 code units as Java counts.
const MEMBER_ID_UNITS_MAX: usize = 36;

/// # Errors
/// INVALID_REQUEST
pub(in crate::group) fn validate(request: &ShareGroupHeartbeatRequest) -> Result<(), ApiError> {
    let refuse = |message: &str| Err(ApiError::new(ErrorCode::InvalidRequest, message));
    let is_blank = |text: &str| text.trim().is_empty();
    let member_id = &*request.member_id;
    if member_id.is_empty() || member_id.encode_utf16().count() > MEMBER_ID_UNITS_MAX {
        return refuse("Invalid member id in the request.");
    }
    if is_blank(member_id) {
        return refuse("MemberId can't be empty.");
    }
    if is_blank(&request.group_id) {
        return refuse("GroupId can't be empty.");
    }
    if request.rack_id.as_deref().is_some_and(is_blank) {
        return refuse("RackId can't be empty.");
    }
    if request.member_epoch == JOIN_EPOCH && request.subscribed_topic_names.as_ref().is_none_or(Vec::is_empty)
    {
        return refuse("SubscribedTopicNames must be set in first request.");
    }
    if request.member_epoch < LEAVE_EPOCH {
        return refuse("MemberEpoch is invalid.");
    }
    validate_topic_count(request.subscribed_topic_names.as_deref())
}
