//! Rules for tests.

use crate::commands::automatic_min_isr;
use metadata::{BrokerImage, ConfigImage, ConfigResource, ConfigResourceKind, MetadataImage, MinIsr};
use model::{ApiError, ErrorCode};

use crate::{ConfigRules, TopicRules};

/// A broker with any dynamic value for this key acknowledges from its page cache.
pub(crate) const FLUSH_MESSAGES: &str = "log.flush.interval.messages";

/// Accepts `list` (default `x`) and any key except `bad`. A topic's name selects its rules: `unclean`,
/// `cached` (acknowledged from the page cache), `min2`, `kept` (restorable for one second after deletion).
pub(crate) struct TestRules;

impl ConfigRules for TestRules {
    fn validate(&self, _: &ConfigResource, name: &str, _: Option<&str>) -> Result<(), ApiError> {
        if name == "bad" { Err(ErrorCode::InvalidConfig.into()) } else { Ok(()) }
    }
    fn validate_together(
        &self,
        _: &MetadataImage,
        _: &ConfigResource,
        _: &[(&str, &str)],
    ) -> Result<(), ApiError> {
        Ok(())
    }
    fn topic_defaults(&self, _: &MetadataImage, broker: Option<&BrokerImage>) -> ConfigImage {
        broker.map_or_default(|broker| broker.topic_defaults.clone())
    }
    fn topic_value(&self, defaults: &ConfigImage, overrides: &ConfigImage, name: &str) -> Option<String> {
        (name != "bad").then(|| {
            overrides
                .get(name)
                .or(defaults.get(name))
                .unwrap_or(if name == "list" { "x" } else { "-1" })
                .to_owned()
        })
    }
    fn reserved_topics(&self) -> Vec<String> {
        // The tests of internal topics call theirs `t`.
        vec!["_schemas".to_owned(), "t".to_owned()]
    }
    fn is_list(&self, _: ConfigResourceKind, name: &str) -> bool {
        name == "list"
    }
    fn default_value(&self, _: &ConfigResource, name: &str) -> Option<String> {
        (name == "list").then(|| "x".to_owned())
    }
    fn topic_rules(&self, image: &MetadataImage, topic: &str) -> TopicRules {
        TopicRules {
            min_insync_replicas: match topic {
                _ if topic.contains("min2") => MinIsr::Fixed(2),
                _ => automatic_min_isr::for_elections(image, &ConfigImage::default(), MinIsr::Fixed(1)),
            },
            unclean_leader_election: topic.contains("unclean"),
            file_delete_delay_ms: if topic.contains("kept") { 1000 } else { 0 },
        }
    }
    fn acks_are_durable(
        &self,
        image: &MetadataImage,
        (topic, _): (&str, Option<&ConfigImage>),
        broker: &BrokerImage,
    ) -> bool {
        let dynamic = image.configs(&ConfigResource::broker(broker.id)).and_then(|it| it.get(FLUSH_MESSAGES));
        !topic.contains("cached")
            && dynamic.is_none()
            && broker.flush_messages.is_none_or(|messages| messages == 1)
    }
}
