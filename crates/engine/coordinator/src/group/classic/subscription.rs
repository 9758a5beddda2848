//! The topics that the members of a classic consumer group subscribe to.
//!
//! Member metadata is normally opaque to the broker. For protocol type `consumer` the format is known, and
//! the broker parses it so that offsets of subscribed topics neither expire nor are deleted, and to notice when a static
//! member returns with other topics.

use std::collections::HashSet;

use bytes::Bytes;
use protocol::records::data::consumer_protocol_subscription::ConsumerProtocolSubscription;
use protocol::{Decoder, Message, Str};

use super::group::ClassicGroup;
use super::member::Member;

const CONSUMER_PROTOCOL_TYPE: &str = "consumer";

impl ClassicGroup {
    pub(in crate::group) fn uses_consumer_protocol(&self) -> bool {
        self.protocol_type.as_deref() == Some(CONSUMER_PROTOCOL_TYPE)
    }

    /// Returns false if two members are known to subscribe to different topics. The order of the topics and the rest of the metadata,
    /// such as the owned partitions, can change with every restart.
    pub(super) fn have_same_topics(&self, one: &Member, other: &Member) -> bool {
        let topics = |member: &Member| {
            subscribed_topics(member.metadata(self.protocol_name.as_deref())).map(HashSet::<Str>::from_iter)
        };
        !self.uses_consumer_protocol() || topics(one) == topics(other)
    }

    /// Returns the subscribed topics, or `None` if they are unknown: the members are not consumers, or one
    /// member's metadata is not a subscription.
    pub(in crate::group) fn subscribed_topics(&self) -> Option<HashSet<Box<str>>> {
        if !self.uses_consumer_protocol() {
            return None;
        }
        if !self.members.is_empty() && self.protocol_name.is_none() {
            return None;
        }
        let mut topics = HashSet::new();
        for member in self.members.values() {
            let of_member = subscribed_topics(member.metadata(self.protocol_name.as_deref()))?;
            topics.extend(of_member.iter().map(|topic| Box::from(&**topic)));
        }
        Some(topics)
    }
}

/// Returns the topics in a consumer's JoinGroup metadata. It parses the prefix that all subscription versions share.
#[must_use]
pub fn subscribed_topics(metadata: Bytes) -> Option<Vec<Str>> {
    let mut input = Decoder::new(metadata);
    input.take(size_of::<i16>()).ok()?;
    ConsumerProtocolSubscription::read(&mut input, 0).ok().map(|subscription| subscription.topics)
}
