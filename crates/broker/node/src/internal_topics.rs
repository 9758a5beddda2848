//! Protects the topics in which the brokers keep their own state from changes that would break them.
//!
//! This module has the rules for the coordinators' topics and the audit topic, and applies those of [`schemas_topic`] and
//! [`remote_log_metadata`] too. A setting that would lose state is refused on the topic, and ignored if the topic inherits it or
//! already has it.
//!
//! The rules are not in the features that own the topics, because other services enforce them: `admin` on the active
//! controller, `data-plane` for DeleteRecords and `discovery` for auto-creation. The node itself applies them to each log's
//! configuration. They also hold where the feature is turned off.

pub mod remote_log_metadata;
pub mod schemas_topic;

use config::keys::{self, topic};
use config::{Config, TopicConfig};
use metadata::{ConfigImage, ConfigResource, MetadataImage};
use model::{ApiError, BrokerId, ErrorCode};
use storage::log::{CleanupPolicy, LogConfig};

use crate::topics::{
    CONSUMER_OFFSETS, REMOTE_LOG_METADATA, SCHEMAS, SHARE_GROUP_STATE, TRANSACTION_STATE, is_audit_topic,
};

/// The topic of one of the coordinators.
#[derive(Debug)]
struct CoordinatorTopic {
    name: &'static str,
    /// What the topic holds, for error messages.
    content: &'static str,
    /// Whether compaction removes obsolete records. Otherwise the coordinator deletes them itself.
    is_compacted: bool,
    /// The broker setting for the partition count at creation.
    partitions_key: &'static str,
}

const COORDINATOR_TOPICS: [CoordinatorTopic; 3] = [
    CoordinatorTopic {
        name: CONSUMER_OFFSETS,
        content: "all groups and their committed offsets",
        is_compacted: true,
        partitions_key: keys::OFFSETS_TOPIC_NUM_PARTITIONS.name(),
    },
    CoordinatorTopic {
        name: TRANSACTION_STATE,
        content: "the state of all transactions",
        is_compacted: true,
        partitions_key: keys::TRANSACTION_STATE_LOG_NUM_PARTITIONS.name(),
    },
    CoordinatorTopic {
        name: SHARE_GROUP_STATE,
        content: "the progress of all share groups",
        is_compacted: false,
        partitions_key: keys::SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS.name(),
    },
];

fn coordinator_topic(name: &str) -> Option<&'static CoordinatorTopic> {
    COORDINATOR_TOPICS.iter().find(|topic| topic.name == name)
}

/// Overrides the log settings that would lose an internal topic's records, or reject them.
pub(crate) fn force_log_config(config: &Config, name: &str, log: &mut LogConfig) {
    if let Some(topic) = coordinator_topic(name) {
        log.cleanup_policy = CleanupPolicy { compact: topic.is_compacted, delete: !topic.is_compacted };
        (log.retention_ms, log.retention_bytes) = (-1, -1);
    } else if name == REMOTE_LOG_METADATA {
        remote_log_metadata::force_infinite_retention(log);
    } else if is_audit_topic(config, name) {
        log.cleanup_policy.compact = false;
    }
}

/// Returns whether a new topic of this name needs [`check_settings`] even without settings of its own.
#[must_use]
pub fn is_checked_at_creation(name: &str) -> bool {
    name == REMOTE_LOG_METADATA || colliding_topic(name).is_some()
}

/// Returns the internal topic that could not be created beside `name`, because they differ only in periods and underscores.
fn colliding_topic(name: &str) -> Option<&'static str> {
    let unified = name.contains('.').then(|| name.replace('.', "_"))?;
    let mut internal =
        COORDINATOR_TOPICS.iter().map(|topic| topic.name).chain([REMOTE_LOG_METADATA, SCHEMAS]);
    internal.find(|internal| *internal == unified)
}

/// Checks the settings with which a topic is created, or to which they are changed.
///
/// # Errors
/// They would break an internal topic.
pub fn check_settings(
    config: &Config,
    image: &MetadataImage,
    name: &str,
    after: &ConfigImage,
) -> Result<(), ApiError> {
    if let Some(internal) = colliding_topic(name).filter(|_| image.topic(name).is_none()) {
        let message =
            format!("Topic '{name}' collides with the internal topic {internal}. Choose another name.");
        return Err(ApiError::new(ErrorCode::InvalidTopicException, message));
    }
    let dynamic = image.dynamic_broker_configs(BrokerId(config.node_id()));
    let settings = TopicConfig::new(config, &dynamic, after);
    let before = image.configs(&ConfigResource::topic(name));
    let is_new =
        |key: &str| after.get(key).is_some_and(|value| before.and_then(|it| it.get(key)) != Some(value));
    if let Some(topic) = coordinator_topic(name) {
        return check_coordinator_settings(topic, &settings, is_new);
    }
    let is_compacted = || settings.list(topic::CLEANUP_POLICY).iter().any(|policy| policy == "compact");
    if is_audit_topic(config, name) && is_new(topic::CLEANUP_POLICY.name()) && is_compacted() {
        let message = format!(
            "{name} is the audit log, whose records have no keys: it cannot be compacted. Limit it with retention.ms."
        );
        return Err(ApiError::new(ErrorCode::InvalidConfig, message));
    }
    match name {
        // Without remote storage, the name is free for other uses, such as Kafka's own tests.
        REMOTE_LOG_METADATA if config.get_bool(keys::REMOTE_LOG_STORAGE_SYSTEM_ENABLE) => {
            remote_log_metadata::check_settings(&settings)
        }
        SCHEMAS => schemas_topic::check_settings(config, image, after),
        _ => Ok(()),
    }
}

fn check_coordinator_settings(
    internal: &CoordinatorTopic,
    settings: &TopicConfig<'_>,
    is_new: impl Fn(&str) -> bool,
) -> Result<(), ApiError> {
    let CoordinatorTopic { name, content, is_compacted, .. } = *internal;
    let policy = if is_compacted { "compact" } else { "delete" };
    // Retention does not apply to a topic that is only compacted.
    for (key, wanted, is_safe) in [
        (topic::CLEANUP_POLICY.name(), policy, settings.list(topic::CLEANUP_POLICY) == [policy]),
        (topic::RETENTION_MS.name(), "-1", is_compacted || settings.long(topic::RETENTION_MS) < 0),
        (topic::RETENTION_BYTES.name(), "-1", is_compacted || settings.long(topic::RETENTION_BYTES) < 0),
    ] {
        if !is_safe && is_new(key) {
            let message = format!(
                "{name} holds {content}, and {key}={} would delete records that are still needed. Set {key}={wanted}.",
                settings.value(key)
            );
            return Err(ApiError::new(ErrorCode::InvalidConfig, message));
        }
    }
    Ok(())
}

/// A coordinator's topic is protected while it has the `cleanup.policy` of its own with which the coordinator creates it. Kafka's
/// tests create and delete these topics without settings.
///
/// # Errors
/// `name` is an internal topic that must not be deleted now.
pub fn check_deletion(config: &Config, image: &MetadataImage, name: &str) -> Result<(), ApiError> {
    let has_policy = || {
        image.configs(&ConfigResource::topic(name)).is_some_and(|it| it.get(topic::CLEANUP_POLICY).is_some())
    };
    let message = match coordinator_topic(name) {
        Some(CoordinatorTopic { content, .. }) if has_policy() => format!(
            "{name} holds {content}: it cannot be deleted. To do it anyway, first run `ottla config unset topic:{name} \
             cleanup.policy`."
        ),
        _ if is_audit_topic(config, name) => format!(
            "{name} is the audit log: it cannot be deleted while ottla.audit=topic. To delete its records, run `ottla topic trim`."
        ),
        _ if name == REMOTE_LOG_METADATA => return remote_log_metadata::check_deletion(image),
        _ => return schemas_topic::check_deletion(image, name),
    };
    Err(ApiError::new(ErrorCode::PolicyViolation, message))
}

/// # Errors
/// `name` is an internal topic whose records are located by its partition count.
pub fn check_growth(image: &MetadataImage, name: &str) -> Result<(), ApiError> {
    if let Some(CoordinatorTopic { content, partitions_key, .. }) = coordinator_topic(name) {
        let message = format!(
            "{name} holds {content}, which would be looked up in the wrong partition if it had more. To spread its load, \
             move its partitions with `ottla partition move`; {partitions_key} applies only when the topic is created."
        );
        return Err(ApiError::new(ErrorCode::PolicyViolation, message));
    }
    if name == REMOTE_LOG_METADATA {
        remote_log_metadata::check_growth()
    } else {
        schemas_topic::check_growth(image, name)
    }
}

#[cfg(test)]
mod tests {
    use config::{DynamicBrokerConfigs, topic_log_config};
    use metadata::MetadataRecord;
    use model::Offset;
    use protocol::records::metadata::config_record::ConfigRecord;

    use super::*;

    const AUDIT: &str = "ottla-audit";

    fn config() -> Config {
        Config::from_pairs(&[("ottla.audit", "topic"), ("log.cleanup.policy", "compact,delete")]).unwrap()
    }

    fn image_with_policy(name: &str, policy: &str) -> MetadataImage {
        let record: MetadataRecord = ConfigRecord {
            resource_type: ConfigResource::topic(name).kind.id(),
            resource_name: name.into(),
            name: "cleanup.policy".into(),
            value: Some(policy.into()),
            ..ConfigRecord::default()
        }
        .into();
        let mut image = MetadataImage::default();
        image.apply(&[record], Offset(1)).unwrap();
        image
    }

    #[test]
    fn no_internal_topic_with_keyed_partitions_grows() {
        let image = MetadataImage::default();
        for name in [CONSUMER_OFFSETS, TRANSACTION_STATE, SHARE_GROUP_STATE, REMOTE_LOG_METADATA, SCHEMAS] {
            assert_eq!(check_growth(&image, name).unwrap_err().code, ErrorCode::PolicyViolation, "{name}");
        }
        assert_eq!((check_growth(&image, AUDIT), check_growth(&image, "orders")), (Ok(()), Ok(())));
    }

    #[test]
    fn deletion_needs_a_deliberate_first_step() {
        for name in [CONSUMER_OFFSETS, TRANSACTION_STATE, SHARE_GROUP_STATE] {
            let refused = check_deletion(&config(), &image_with_policy(name, "compact"), name).unwrap_err();
            assert!(refused.message.unwrap().contains("ottla config unset"));
            assert_eq!(check_deletion(&config(), &MetadataImage::default(), name), Ok(()));
        }
        assert!(check_deletion(&config(), &MetadataImage::default(), AUDIT).is_err());
        assert_eq!(
            check_deletion(&Config::from_pairs(&[]).unwrap(), &MetadataImage::default(), AUDIT),
            Ok(())
        );
    }

    #[test]
    fn settings_that_lose_state_are_refused_unless_the_topic_already_has_them() {
        let check = |image: &MetadataImage, name, setting: (&str, &str)| {
            check_settings(&config(), image, name, &[setting].into_iter().collect()).is_ok()
        };
        let empty = MetadataImage::default();
        for (name, setting, is_allowed) in [
            (CONSUMER_OFFSETS, ("cleanup.policy", "compact"), true),
            (CONSUMER_OFFSETS, ("retention.ms", "1"), true),
            (CONSUMER_OFFSETS, ("cleanup.policy", "compact,delete"), false),
            (TRANSACTION_STATE, ("cleanup.policy", "delete"), false),
            (SHARE_GROUP_STATE, ("cleanup.policy", "compact"), false),
            (SHARE_GROUP_STATE, ("retention.ms", "1"), false),
            (SHARE_GROUP_STATE, ("retention.bytes", "1"), false),
            (SHARE_GROUP_STATE, ("retention.ms", "-1"), true),
            (AUDIT, ("cleanup.policy", "compact"), false),
            (AUDIT, ("retention.ms", "1"), true),
            ("__consumer.offsets", ("retention.ms", "1"), false),
        ] {
            assert_eq!(check(&empty, name, setting), is_allowed, "{name} {setting:?}");
        }
        assert!(check(
            &image_with_policy(CONSUMER_OFFSETS, "delete"),
            CONSUMER_OFFSETS,
            ("cleanup.policy", "delete")
        ));
    }

    #[test]
    fn inherited_settings_that_lose_state_are_ignored() {
        let forced = |name| {
            let mut log =
                topic_log_config(&config(), &DynamicBrokerConfigs::default(), &ConfigImage::default());
            force_log_config(&config(), name, &mut log);
            (log.cleanup_policy.compact, log.cleanup_policy.delete && log.retention_ms >= 0)
        };
        assert_eq!([CONSUMER_OFFSETS, TRANSACTION_STATE].map(forced), [(true, false); 2]);
        assert_eq!(
            [SHARE_GROUP_STATE, AUDIT, "orders"].map(forced),
            [(false, false), (false, true), (true, true)]
        );
    }
}
