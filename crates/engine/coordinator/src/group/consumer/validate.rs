//! Stateless validation of a ConsumerGroupHeartbeat, with Kafka's error messages.

use model::{ApiError, ErrorCode};
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;

use crate::group::GroupConfig;
use crate::group::modern::epoch::{JOIN_EPOCH, LEAVE_EPOCH, LEAVE_STATIC_EPOCH};
use crate::group::modern::subscription::validate_topic_count;

/// # Errors
/// INVALID_REQUEST or UNSUPPORTED_ASSIGNOR.
pub(in crate::group) fn validate(
    request: &ConsumerGroupHeartbeatRequest,
    requires_member_id: bool,
    config: &GroupConfig,
) -> Result<(), ApiError> {
    let refuse = |message: &str| Err(ApiError::new(ErrorCode::InvalidRequest, message));
    let is_blank = |text: Option<&str>| text.is_some_and(|text| text.trim().is_empty());
    if (requires_member_id || request.member_epoch != JOIN_EPOCH) && is_blank(Some(&request.member_id)) {
        return refuse("MemberId can't be empty.");
    }
    if is_blank(Some(&request.group_id)) {
        return refuse("GroupId can't be empty.");
    }
    if is_blank(request.instance_id.as_deref()) {
        return refuse("InstanceId can't be empty.");
    }
    if is_blank(request.rack_id.as_deref()) {
        return refuse("RackId can't be empty.");
    }
    validate_topic_count(request.subscribed_topic_names.as_deref())?;
    match request.member_epoch {
        JOIN_EPOCH => {
            if request.rebalance_timeout_ms == -1 {
                return refuse("RebalanceTimeoutMs must be provided in first request.");
            }
            if request.topic_partitions.as_ref().is_none_or(|partitions| !partitions.is_empty()) {
                return refuse("TopicPartitions must be empty when (re-)joining.");
            }
            if request.subscribed_topic_names.is_none() && request.subscribed_topic_regex.is_none() {
                return refuse(
                    "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.",
                );
            }
        }
        LEAVE_STATIC_EPOCH if request.instance_id.is_none() => return refuse("InstanceId can't be null."),
        epoch if epoch > JOIN_EPOCH || epoch == LEAVE_EPOCH || epoch == LEAVE_STATIC_EPOCH => {}
        _ => return refuse("MemberEpoch is invalid."),
    }
    if let Some(name) = &request.server_assignor
        && !config.consumer_assignors.iter().any(|assignor| assignor.name() == &**name)
    {
        let known: Vec<&str> = config.consumer_assignors.iter().map(|assignor| assignor.name()).collect();
        let known = known.join(", ");
        let message = format!("ServerAssignor {name} is not supported. Supported assignors: {known}.");
        return Err(ApiError::new(ErrorCode::UnsupportedAssignor, message));
    }
    Ok(())
}
