//! Kafka's rules for topics with tiered storage.

use model::{ApiError, ErrorCode};

use crate::keys::{self, topic};
use crate::{Config, TopicConfig, TopicKey};

/// # Errors
/// INVALID_CONFIG, with Kafka's message.
pub(super) fn validate_tiered(config: &Config, topic: &TopicConfig<'_>) -> Result<(), ApiError> {
    if !topic.boolean(topic::REMOTE_STORAGE_ENABLE) {
        return Ok(());
    }
    if !config.get_bool(keys::REMOTE_LOG_STORAGE_SYSTEM_ENABLE) {
        return refused(
            "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage.",
        );
    }
    if topic.list(topic::CLEANUP_POLICY).iter().any(|policy| policy != "delete") {
        return refused(
            "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list.",
        );
    }
    for (all, local, lag) in [
        (topic::RETENTION_BYTES, topic::LOCAL_RETENTION_BYTES, topic::REMOTE_COPY_LAG_BYTES),
        (topic::RETENTION_MS, topic::LOCAL_RETENTION_MS, topic::REMOTE_COPY_LAG_MS),
    ] {
        check_local_retention(topic, local, all)?;
        check_copy_lag(topic, lag, local, all)?;
        check_retention_without_copying(topic, local, all)?;
    }
    Ok(())
}

/// Checks that remote storage is disabled only together with consent to delete the remote data. `before` and
/// `after` look up the topic's overrides.
///
/// # Errors
/// INVALID_CONFIG, with Kafka's message.
pub fn validate_tiered_before<'a>(
    before: impl Fn(&str) -> Option<&'a str>,
    after: impl Fn(&str) -> Option<&'a str>,
) -> Result<(), ApiError> {
    let is_true = |value: Option<&str>| value.is_some_and(model::is_true);
    let is_turned_off =
        is_true(before(topic::REMOTE_STORAGE_ENABLE)) && !is_true(after(topic::REMOTE_STORAGE_ENABLE));
    if !is_turned_off || is_true(after(topic::REMOTE_LOG_DELETE_ON_DISABLE)) {
        return Ok(());
    }
    refused(
        "It is invalid to disable remote storage without deleting remote data. If you want to keep the remote data and turn \
         to read only, please set `remote.storage.enable=true,remote.log.copy.disable=true`. If you want to disable remote \
         storage and delete all remote data, please set `remote.storage.enable=false,remote.log.delete.on.disable=true`.",
    )
}

/// The value of `local.retention.*` that means the same as `retention.*`.
const AS_ALL: i64 = -2;

/// A retention or lag key, in bytes or milliseconds.
type Limit = &'static TopicKey<i64>;

fn check_local_retention(topic: &TopicConfig<'_>, local: Limit, all: Limit) -> Result<(), ApiError> {
    let (local_value, total_value) = (topic.long(local), topic.long(all));
    if total_value < 0 || local_value == AS_ALL {
        return Ok(());
    }
    let reason = match local_value {
        -1 => format!("Value must not be -1 as {all} value is set as {total_value}."),
        _ if local_value > total_value => {
            format!("Value must not be more than {all} property value: {total_value}")
        }
        _ => return Ok(()),
    };
    refused(format!("Invalid value {local_value} for configuration {local}: {reason}"))
}

fn check_copy_lag(topic: &TopicConfig<'_>, lag: Limit, local: Limit, all: Limit) -> Result<(), ApiError> {
    let local_value = match topic.long(local) {
        AS_ALL => topic.long(all),
        local => local,
    };
    let lag_value = topic.long(lag);
    if lag_value <= 0 || local_value < 0 || lag_value <= local_value {
        return Ok(());
    }
    refused(format!(
        "Invalid value {lag_value} for configuration {lag}: Value must not exceed {local} (effective value: {local_value})"
    ))
}

fn check_retention_without_copying(
    topic: &TopicConfig<'_>,
    local: Limit,
    all: Limit,
) -> Result<(), ApiError> {
    let is_read_only = topic.boolean(topic::REMOTE_LOG_COPY_DISABLE);
    let (local_value, total_value) = (topic.long(local), topic.long(all));
    if !is_read_only || local_value == AS_ALL || local_value == total_value {
        return Ok(());
    }
    refused(format!(
        "When `remote.log.copy.disable` is set to true, the `{local}` and `{all}` must be set to the identical value because \
         there will be no more logs copied to the remote storage."
    ))
}

fn refused(message: impl Into<String>) -> Result<(), ApiError> {
    Err(ApiError::new(ErrorCode::InvalidConfig, message.into()))
}

#[cfg(test)]
mod tests {
    use super::super::validate_topic_configs;
    use super::validate_tiered_before;
    use crate::{Config, DynamicBrokerConfigs, Sources};

    fn refusal(settings: &[(&str, &str)]) -> Option<String> {
        let overrides = vec!["remote.log.storage.system.enable=true".to_owned()];
        let config = Config::load_values(&Sources { overrides, ..Sources::default() });
        let settings = [&[("remote.storage.enable", "true")], settings].concat();
        validate_topic_configs(&config.unwrap(), &DynamicBrokerConfigs::default(), &settings).err()?.message
    }

    #[test]
    fn tiered_topic_rejects_compaction_and_excess_local_retention() {
        assert_eq!(refusal(&[]), None);
        assert_eq!(refusal(&[("cleanup.policy", "")]), None);
        for policy in ["compact", "compact,delete"] {
            let text = refusal(&[("cleanup.policy", policy)]).unwrap();
            assert!(text.starts_with("Remote log storage only supports topics"), "{text}");
        }
        let bytes = [("retention.bytes", "100"), ("local.retention.bytes", "101")];
        assert_eq!(
            refusal(&bytes).unwrap(),
            "Invalid value 101 for configuration local.retention.bytes: Value must not be more than retention.bytes property \
             value: 100"
        );
        assert!(refusal(&[("local.retention.ms", "-1")]).unwrap().contains("must not be -1"));
        assert!(refusal(&[("local.retention.ms", "5"), ("remote.copy.lag.ms", "6")]).is_some());
        assert!(refusal(&[("local.retention.ms", "5"), ("remote.log.copy.disable", "true")]).is_some());
    }

    #[test]
    fn disabling_remote_storage_requires_delete_on_disable() {
        let on = |name: &str| (name == "remote.storage.enable").then_some("true");
        let deleted = |name: &str| (name == "remote.log.delete.on.disable").then_some("true");
        let nothing = |_: &str| None;
        assert!(validate_tiered_before(on, nothing).is_err());
        assert!(validate_tiered_before(on, deleted).is_ok());
        assert!(validate_tiered_before(on, on).is_ok());
        assert!(validate_tiered_before(nothing, nothing).is_ok());
    }
}
