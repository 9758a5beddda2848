//! The new topics of this broker's clients that a tenant's rule has refused.
//!
//! An application often tries only once, and then stops. The broker that received the request keeps the refusal, because the doctor
//! does not ask dedicated controllers for findings.

use std::collections::VecDeque;

use findings::{Finding, checks};
use metadata::MetadataImage;
use model::ErrorCode;
use parking_lot::Mutex;
use protocol::messages::create_topics::CreateTopicsResponse;
use security::Principal;
use timebase::Monotonic;

use crate::clock;

/// A further topic replaces the oldest.
const TOPICS_MAX: usize = 20;
const REPORTED_MS: i64 = 60 * 60 * 1000;

/// The latest refusal of each topic, oldest first.
#[derive(Debug, Default)]
pub struct RefusedTopics(Mutex<VecDeque<Refusal>>);

#[derive(Debug)]
struct Refusal {
    topic: String,
    message: String,
    at: Monotonic,
}

impl RefusedTopics {
    /// Records the refusals in the response to a request that was no dry run, and logs those that are not repetitions.
    pub fn note_response(&self, principal: &Principal, response: &CreateTopicsResponse) {
        for answer in response.topics.iter().filter(|it| it.error_code == ErrorCode::PolicyViolation.code()) {
            let topic = &*answer.name;
            let reason = answer.error_message.as_deref().unwrap_or_default();
            if self.note(topic, principal, reason) {
                tracing::warn!(topic, principal = principal.to_string(), reason, "refused to create a topic");
            }
        }
    }

    /// Records a refusal, and returns whether it differs from the topic's last one.
    pub(super) fn note(&self, topic: &str, principal: &Principal, reason: &str) -> bool {
        let at = clock::monotonic();
        let message = format!("{:.200} could not create topic {topic}: {reason:.500}", principal.to_string());
        let mut refusals = self.0.lock();
        let last = refusals.iter().position(|it| it.topic == topic).and_then(|index| refusals.remove(index));
        let is_new = last.is_none_or(|last| last.message != message || at.ms_since(last.at) >= REPORTED_MS);
        if refusals.len() == TOPICS_MAX {
            refusals.pop_front();
        }
        refusals.push_back(Refusal { topic: topic.to_owned(), message, at });
        is_new
    }

    /// Reports the recent refusals of topics that still do not exist.
    #[must_use]
    pub fn findings(&self, image: &MetadataImage, now: Monotonic) -> Vec<Finding> {
        let mut refusals = self.0.lock();
        refusals.retain(|it| now.ms_since(it.at) < REPORTED_MS && image.topic(&it.topic).is_none());
        refusals.iter().map(|it| checks::TOPIC_REFUSED.finding(&it.topic, &it.message)).collect()
    }
}

#[test]
fn the_newest_refusals_are_reported_for_an_hour() {
    let refused = RefusedTopics::default();
    let note = |number: usize| refused.note(&format!("t{number}"), &Principal::user("app"), "too wide");
    assert!((0..=TOPICS_MAX).all(note) && !note(TOPICS_MAX));
    let image = MetadataImage::default();
    let findings = refused.findings(&image, clock::monotonic());
    assert_eq!(findings.len(), TOPICS_MAX);
    assert_eq!(findings[0].message, "User:app could not create topic t1: too wide");
    assert_eq!(refused.findings(&image, clock::monotonic().plus_ms(REPORTED_MS)), []);
}
