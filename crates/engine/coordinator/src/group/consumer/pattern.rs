//! Pattern subscriptions, which the broker resolves to topics.

use std::collections::BTreeSet;
use std::sync::Arc;

use metadata::MetadataImage;
use model::{ApiError, ErrorCode, Millis};
use regex::Regex;

use crate::group::VisibleTopics;

/// The topics that match a pattern: a ConsumerGroupRegularExpression record.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::group) struct Matched {
    pub(in crate::group) topics: BTreeSet<Arc<str>>,
    /// The metadata offset at which the pattern was resolved. It is not resolved again until groups see newer
    /// metadata.
    pub(in crate::group) version: i64,
    pub(in crate::group) matched_at: Millis,
}

/// Limits the cost of a pattern, which is matched against every topic in the cluster.
const PATTERN_BYTES_MAX: usize = 4_096;

/// # Errors
/// INVALID_REGULAR_EXPRESSION, with the reason.
pub(super) fn compile(pattern: &str) -> Result<Regex, ApiError> {
    if pattern.len() > PATTERN_BYTES_MAX {
        let message = format!("SubscribedTopicRegex has more than {PATTERN_BYTES_MAX} bytes.");
        return Err(ApiError::new(ErrorCode::InvalidRegularExpression, message));
    }
    topic_pattern::compile(pattern).map_err(|why| {
        let message = format!("SubscribedTopicRegex `{pattern}` is not a valid regular expression: {why}.");
        ApiError::new(ErrorCode::InvalidRegularExpression, message)
    })
}

/// Returns the visible topics that currently match. A pattern that does not compile matches nothing; such a
/// pattern comes from a record and was validated earlier.
pub(super) fn find(
    pattern: &str,
    image: &MetadataImage,
    visible_topics: &VisibleTopics,
    now: Millis,
) -> Matched {
    let topics = match compile(pattern) {
        Ok(regex) => {
            let matching =
                image.topics().filter(|topic| regex.is_match(&topic.name) && visible_topics.has(&topic.name));
            matching.map(|topic| Arc::clone(&topic.name)).collect()
        }
        Err(error) => {
            tracing::error!(pattern, %error, "failed to compile a consumer group's subscription regex");
            BTreeSet::new()
        }
    };
    Matched { topics, version: image.offset().0, matched_at: now }
}
