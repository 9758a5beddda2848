//! Protects `__remote_log_metadata`. It is the only index of the records in remote storage, which are lost
//! without it.
//!
//! Its records are retained forever, whatever is configured. This also protects a topic that Apache Kafka
//! created with a retention limit, or that inherits one from a broker's defaults.

use std::sync::Arc;

use config::keys::topic;
use config::{TopicConfig, Value};
use metadata::{ConfigImage, ConfigResource, MetadataImage, TopicImage};
use model::{ApiError, ErrorCode};
use storage::log::{CleanupPolicy, LogConfig};

use crate::topics::{REMOTE_LOG_METADATA, may_be_tiered};

/// Returns a topic that may have records in remote storage, if there is one.
pub fn tiered_topic(image: &MetadataImage) -> Option<&Arc<TopicImage>> {
    image.topics().find(|topic| {
        let configs = image.configs(&ConfigResource::topic(&*topic.name));
        configs.is_some_and(|configs| is_tiered(&topic.name, configs))
    })
}

fn is_tiered(name: &str, configs: &ConfigImage) -> bool {
    let is_on = configs.get(topic::REMOTE_STORAGE_ENABLE).is_some_and(model::is_true);
    is_on && may_be_tiered(name)
}

/// Forces the log settings that keep the topic's records, regardless of its configuration.
pub(super) fn force_infinite_retention(config: &mut LogConfig) {
    config.retention_ms = -1;
    config.retention_bytes = -1;
    // A "copy finished" record must survive a power loss, because the local segments may be deleted by then.
    config.flush_messages = 1;
    config.cleanup_policy = CleanupPolicy { compact: false, delete: true };
}

/// # Errors
/// A setting would delete records, or would have no effect: see `force_infinite_retention`.
pub fn check_settings(settings: &TopicConfig<'_>) -> Result<(), ApiError> {
    let has_no = |key: &str| settings.value(key) == Value::Boolean(false);
    for (key, wanted, is_so) in [
        (topic::CLEANUP_POLICY.name(), "delete", settings.list(topic::CLEANUP_POLICY) == ["delete"]),
        (topic::RETENTION_MS.name(), "-1", settings.long(topic::RETENTION_MS) < 0),
        (topic::RETENTION_BYTES.name(), "-1", settings.long(topic::RETENTION_BYTES) < 0),
        (topic::REMOTE_STORAGE_ENABLE.name(), "false", has_no(topic::REMOTE_STORAGE_ENABLE)),
        (
            topic::UNCLEAN_LEADER_ELECTION_ENABLE.name(),
            "false",
            has_no(topic::UNCLEAN_LEADER_ELECTION_ENABLE),
        ),
    ] {
        if !is_so {
            let message = format!(
                "{REMOTE_LOG_METADATA} indexes the records in remote storage, which are lost without it: {key} must \
                 be {wanted}, not {}. Set {key}={wanted}.",
                settings.value(key)
            );
            return Err(ApiError::new(ErrorCode::InvalidConfig, message));
        }
    }
    Ok(())
}

/// # Errors
/// Remote storage holds records that only this topic describes.
pub fn check_deletion(image: &MetadataImage) -> Result<(), ApiError> {
    let refuse = |name: &str, remedy: &str| {
        let message = format!(
            "{REMOTE_LOG_METADATA} indexes the remote records of topic {name}, which are lost without it: {remedy}."
        );
        Err(ApiError::new(ErrorCode::PolicyViolation, message))
    };
    if let Some(topic) = tiered_topic(image) {
        return refuse(&topic.name, "first delete all topics that have remote.storage.enable=true");
    }
    let mut deleted = image.deleted_topics();
    match deleted.find(|deleted| is_tiered(&deleted.topic.name, &deleted.configs)) {
        Some(deleted) => refuse(
            &deleted.topic.name,
            "that topic is deleted but can still be restored, so wait until its undelete period ends",
        ),
        None => Ok(()),
    }
}

/// # Errors
/// Always: the partition that holds a topic's metadata depends on the partition count.
pub fn check_growth() -> Result<(), ApiError> {
    let message = format!(
        "{REMOTE_LOG_METADATA} cannot have more partitions: existing segment metadata would then be looked \
         up in the wrong partition."
    );
    Err(ApiError::new(ErrorCode::PolicyViolation, message))
}

#[cfg(test)]
mod tests {
    use config::{Config, DynamicBrokerConfigs};

    use super::*;

    #[test]
    fn settings_that_delete_records_are_rejected_even_as_broker_defaults() {
        let safe = [
            (topic::RETENTION_MS.name(), "-1"),
            (topic::RETENTION_BYTES.name(), "-1"),
            (topic::CLEANUP_POLICY.name(), "delete"),
            (topic::REMOTE_STORAGE_ENABLE.name(), "false"),
        ];
        let (config, dynamic) = (Config::from_pairs(&[]).unwrap(), DynamicBrokerConfigs::default());
        let refused = |changed: &[(&str, &str)]| {
            let overrides: ConfigImage = safe.iter().chain(changed).copied().collect();
            let checked = check_settings(&TopicConfig::new(&config, &dynamic, &overrides));
            checked.err().and_then(|error| error.message).unwrap_or_default()
        };
        assert_eq!(refused(&[]), "");
        assert_eq!(refused(&[(topic::MIN_INSYNC_REPLICAS.name(), "2")]), "");
        for wrong in [
            (topic::RETENTION_MS.name(), "60000"),
            (topic::RETENTION_BYTES.name(), "1"),
            (topic::CLEANUP_POLICY.name(), "compact"),
            (topic::CLEANUP_POLICY.name(), "compact,delete"),
            (topic::REMOTE_STORAGE_ENABLE.name(), "true"),
            (topic::UNCLEAN_LEADER_ELECTION_ENABLE.name(), "true"),
        ] {
            assert!(refused(&[wrong]).contains(&format!("Set {}=", wrong.0)), "{wrong:?}");
        }
        let nothing = ConfigImage::default();
        let inherited = check_settings(&TopicConfig::new(&config, &dynamic, &nothing));
        assert!(inherited.is_err(), "a week is the default");
    }
}
