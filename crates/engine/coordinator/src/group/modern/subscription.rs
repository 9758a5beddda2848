//! The size limit of a member's subscription.

use model::{ApiError, ErrorCode};
use protocol::Str;

/// A subscription is sorted, hashed and encoded under the shard's lock. A larger one would not fit a record batch of the
/// default size either.
const TOPICS_MAX: usize = 100_000;

pub(in crate::group) fn validate_topic_count(names: Option<&[Str]>) -> Result<(), ApiError> {
    if names.is_none_or(|names| names.len() <= TOPICS_MAX) {
        return Ok(());
    }
    let message = format!("SubscribedTopicNames can't have more than {TOPICS_MAX} topics.");
    Err(ApiError::new(ErrorCode::InvalidRequest, message))
}
