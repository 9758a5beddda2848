//! Resolves a group's dead-letter topic and checks that the cluster allows its use.

use config::keys::{self, group_entity, topic};
use config::{Value, broker_value};
use metadata::{ConfigResource, ConfigResourceKind, MetadataImage, SHARE_VERSION};
use model::{ApiError, BrokerId, ErrorCode};
use node::live_configs::LiveConfigs;

/// First level of `share.version` that has dead-letter queues.
const SHARE_VERSION_WITH_DEAD_LETTERS: i16 = 2;

/// The cluster's rules for dead-letter topics.
#[derive(Debug)]
pub(super) struct QueueRules<'a> {
    image: &'a MetadataImage,
    /// `errors.deadletterqueue.topic.name.prefix`; empty for no rule.
    prefix: String,
    /// `errors.deadletterqueue.auto.create.topics.enable`
    creates_topics: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Queue<'a> {
    pub(super) topic: &'a str,
    /// Whether keys and values are copied.
    pub(super) copies_records: bool,
}

/// Reason why a group's dead-letter topic cannot be used. Each message ends with the fix.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Misconfiguration {
    #[error("the group has no dead-letter topic; set errors.deadletterqueue.topic.name for it")]
    NoTopic,
    #[error("dead letters need share.version 2; run `ottla cluster features --set share.version=2`")]
    FeatureDisabled,
    #[error(
        "topic {0} has a reserved name; set errors.deadletterqueue.topic.name to one that does not start with __"
    )]
    ReservedName(String),
    #[error(
        "the name of topic {topic} lacks the required prefix; set errors.deadletterqueue.topic.name to one that starts with {prefix}"
    )]
    WrongPrefix { topic: String, prefix: String },
    #[error(
        "topic {0} does not exist; run `{command}`",
        command = model::shell::with_operand("ottla topic create", .0, " --set errors.deadletterqueue.group.enable=true")
    )]
    TopicMissing(String),
    #[error(
        "topic {0} does not accept dead letters; run `ottla config set topic:{word} errors.deadletterqueue.group.enable=true`",
        word = model::shell::quote(.0)
    )]
    TopicNotEnabled(String),
    #[error(
        "failed to create topic {topic}, so its letters wait: {cause}; remove the cause, or run `{command}` with allowed settings",
        command = model::shell::with_operand("ottla topic create", .topic, " --set errors.deadletterqueue.group.enable=true")
    )]
    NotCreated { topic: String, cause: String },
}

impl From<Misconfiguration> for ApiError {
    fn from(problem: Misconfiguration) -> Self {
        Self::new(ErrorCode::InvalidConfig, problem.to_string())
    }
}

/// Returns whether the cluster's `share.version` has dead-letter queues.
pub(super) fn is_supported(image: &MetadataImage) -> bool {
    image.feature_level(SHARE_VERSION) >= SHARE_VERSION_WITH_DEAD_LETTERS
}

/// Returns the group's `errors.deadletterqueue.topic.name`.
pub(super) fn topic_of<'a>(image: &'a MetadataImage, group_id: &str) -> Option<&'a str> {
    let name = group_value(image, group_id, group_entity::ERRORS_DEADLETTERQUEUE_TOPIC_NAME);
    name.filter(|name| !name.is_empty())
}

pub(super) fn copies_records(image: &MetadataImage, group_id: &str) -> bool {
    group_value(image, group_id, group_entity::ERRORS_DEADLETTERQUEUE_COPY_RECORD_ENABLE)
        .is_some_and(model::is_true)
}

impl<'a> QueueRules<'a> {
    pub(super) fn new(live: &LiveConfigs, image: &'a MetadataImage) -> Self {
        let dynamic = image.dynamic_broker_configs(BrokerId(live.config.node_id()));
        let value = |name: &str| keys::broker_key(name).map(|key| broker_value(&live.config, &dynamic, key));
        let prefix = match value(keys::ERRORS_DEADLETTERQUEUE_TOPIC_NAME_PREFIX) {
            Some(Value::Text(prefix)) => prefix,
            _ => String::new(),
        };
        let creates = value(keys::ERRORS_DEADLETTERQUEUE_AUTO_CREATE_TOPICS_ENABLE);
        Self { image, prefix, creates_topics: creates == Some(Value::Boolean(true)) }
    }

    /// Returns the group's dead-letter queue. Its topic may be missing if it can be created automatically.
    pub(super) fn queue_of(&self, group_id: &str) -> Result<Queue<'a>, Misconfiguration> {
        let topic = topic_of(self.image, group_id).ok_or(Misconfiguration::NoTopic)?;
        if !is_supported(self.image) {
            return Err(Misconfiguration::FeatureDisabled);
        }
        if topic.starts_with("__") {
            return Err(Misconfiguration::ReservedName(topic.to_owned()));
        }
        if !topic.starts_with(&self.prefix) {
            return Err(Misconfiguration::WrongPrefix {
                topic: topic.to_owned(),
                prefix: self.prefix.clone(),
            });
        }
        let exists = self.image.topic(topic).is_some();
        if exists && !self.is_allowed(topic) {
            return Err(Misconfiguration::TopicNotEnabled(topic.to_owned()));
        }
        if !exists && !self.creates_topics {
            return Err(Misconfiguration::TopicMissing(topic.to_owned()));
        }
        Ok(Queue { topic, copies_records: copies_records(self.image, group_id) })
    }

    fn is_allowed(&self, name: &str) -> bool {
        let set = self.image.configs(&ConfigResource::topic(name));
        set.and_then(|set| set.get(topic::ERRORS_DEADLETTERQUEUE_GROUP_ENABLE)).is_some_and(model::is_true)
    }
}

fn group_value<'a>(image: &'a MetadataImage, group_id: &str, name: &str) -> Option<&'a str> {
    image.configs(&ConfigResource::new(ConfigResourceKind::Group, group_id))?.get(name)
}

#[cfg(test)]
mod tests {
    use metadata::MetadataRecord;
    use model::Offset;
    use protocol::records::metadata::config_record::ConfigRecord;
    use protocol::records::metadata::feature_level_record::FeatureLevelRecord;
    use protocol::records::metadata::topic_record::TopicRecord;

    use super::*;

    fn set(kind: ConfigResourceKind, resource: &str, name: &str, value: &str) -> MetadataRecord {
        ConfigRecord {
            resource_type: kind.id(),
            resource_name: resource.into(),
            name: name.into(),
            value: Some(value.into()),
            ..ConfigRecord::default()
        }
        .into()
    }

    #[test]
    fn dead_letter_topic_must_exist_be_enabled_and_have_the_prefix() {
        let topic = |name: &str, id| -> MetadataRecord {
            let topic_id = model::Uuid::from_u128(id);
            TopicRecord { name: name.into(), topic_id, ..TopicRecord::default() }.into()
        };
        let group = |id: &str, name: &str| {
            set(ConfigResourceKind::Group, id, "errors.deadletterqueue.topic.name", name)
        };
        let allows =
            |name: &str| set(ConfigResourceKind::Topic, name, "errors.deadletterqueue.group.enable", "true");
        let mut image = MetadataImage::default();
        let records = [
            topic("dlq.a", 1),
            allows("dlq.a"),
            topic("dlq.b", 2),
            topic("other", 3),
            allows("other"),
            group("good", "dlq.a"),
            set(ConfigResourceKind::Group, "good", "errors.deadletterqueue.copy.record.enable", "true"),
            group("unwilling", "dlq.b"),
            group("missing", "dlq.c"),
            group("prefix", "other"),
            group("none", ""),
        ];
        image.apply(&records, Offset(1)).unwrap();
        let rules = QueueRules { image: &image, prefix: "dlq.".to_owned(), creates_topics: false };
        assert_eq!(rules.queue_of("good"), Err(Misconfiguration::FeatureDisabled));
        let level = FeatureLevelRecord {
            name: SHARE_VERSION.into(),
            feature_level: 2,
            ..FeatureLevelRecord::default()
        };
        image.apply(&[level.into()], Offset(2)).unwrap();
        let mut rules = QueueRules { image: &image, prefix: "dlq.".to_owned(), creates_topics: false };
        assert_eq!(rules.queue_of("good"), Ok(Queue { topic: "dlq.a", copies_records: true }));
        assert_eq!(rules.queue_of("none"), Err(Misconfiguration::NoTopic));
        assert_eq!(rules.queue_of("unwilling"), Err(Misconfiguration::TopicNotEnabled("dlq.b".to_owned())));
        assert_eq!(rules.queue_of("missing"), Err(Misconfiguration::TopicMissing("dlq.c".to_owned())));
        let wrong_prefix =
            Misconfiguration::WrongPrefix { topic: "other".to_owned(), prefix: "dlq.".to_owned() };
        assert_eq!(rules.queue_of("prefix"), Err(wrong_prefix));
        rules.creates_topics = true;
        assert_eq!(rules.queue_of("missing"), Ok(Queue { topic: "dlq.c", copies_records: false }));
    }

    #[test]
    fn suggested_commands_quote_the_topic() {
        let missing = Misconfiguration::TopicMissing("-a;b".to_owned()).to_string();
        assert!(missing.ends_with("enable=true -- '-a;b'`"), "{missing}");
        let disabled = Misconfiguration::TopicNotEnabled("a;b".to_owned()).to_string();
        assert!(disabled.contains("set topic:'a;b' "), "{disabled}");
    }
}
