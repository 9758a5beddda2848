//! Validates group configuration.

use std::collections::BTreeSet;

use model::{ApiError, ErrorCode};

use super::parse_optional;
use crate::{Config, Value, keys};

pub(super) fn validate_group_config(name: &str, value: Option<&str>) -> Result<(), ApiError> {
    let key = keys::group_key(name).ok_or_else(|| {
        ApiError::new(ErrorCode::InvalidConfig, format!("Unknown group config name: {name}"))
    })?;
    parse_optional(key, value, ErrorCode::InvalidConfig).map(drop)
}

/// Checks a group's settings against the broker's bounds and against each other.
///
/// # Errors
/// INVALID_CONFIG, with Kafka's message.
pub fn validate_group_configs(config: &Config, overrides: &[(&str, &str)]) -> Result<(), ApiError> {
    let refuse = |message: String| Err(ApiError::new(ErrorCode::InvalidConfig, message));
    let number = |value: Value| match value {
        Value::Number(number) => Some(number),
        _ => None,
    };
    for (name, text) in overrides {
        validate_group_config(name, Some(text))?;
        let Some(key) = keys::group_key(name) else { continue };
        let Some(value) = Value::parse(key, text).ok().and_then(number) else { continue };
        let bound = |key: Option<&str>| key.and_then(|key| number(config.value(key)));
        let (min, max) = (bound(key.bound_keys.min), bound(key.bound_keys.max));
        if min.is_none_or(|min| min <= value) && max.is_none_or(|max| value <= max) {
            continue;
        }
        return refuse(match (min, max) {
            (Some(min), Some(max)) => format!("{name} must be in the range {min} to {max} inclusive."),
            (Some(min), None) => format!("{name} must be greater than or equal to {min}"),
            (None, max) => format!("{name} must be less than or equal to {}", max.unwrap_or(i64::MAX)),
        });
    }
    let in_force = |name: &str| {
        let key = keys::group_key(name)?;
        let own = overrides.iter().find(|(other, _)| *other == name);
        match own {
            Some((_, text)) => Value::parse(key, text).ok().and_then(number),
            None => key.broker_key.and_then(|broker_key| number(config.value(broker_key))),
        }
    };
    for kind in ["consumer", "share", "streams"] {
        let (session, heartbeat) =
            (format!("{kind}.session.timeout.ms"), format!("{kind}.heartbeat.interval.ms"));
        if let (Some(timeout), Some(interval)) = (in_force(&session), in_force(&heartbeat))
            && timeout <= interval
        {
            return refuse(format!("{session} must be greater than {heartbeat}"));
        }
    }
    let (delay_key, age_key) = ("ottla.share.delivery.delay.ms", "ottla.share.record.max.age.ms");
    if let (Some(delay), Some(age @ 1..)) = (in_force(delay_key), in_force(age_key))
        && age <= delay
    {
        return refuse(format!(
            "{age_key} is {age}, and must be greater than {delay_key}, which is {delay}: every record would expire"
        ));
    }
    let own = |name: &str| overrides.iter().find(|(other, _)| *other == name).map(|(_, text)| text.trim());
    let mut tags = BTreeSet::new();
    let own_tags = own("streams.rack.aware.assignment.tags").unwrap_or_default();
    if !own_tags.split(',').all(|tag| tags.insert(tag.trim())) {
        return refuse("streams.rack.aware.assignment.tags must not contain duplicate tag keys.".to_owned());
    }
    if own("errors.deadletterqueue.topic.name").is_some_and(|topic| topic.starts_with("__")) {
        let what = "errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'";
        return refuse(what.to_owned());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(statics: &[(&str, &str)], overrides: &[(&str, &str)]) -> String {
        let config = Config::from_pairs(statics).unwrap();
        validate_group_configs(&config, overrides).unwrap_err().message.unwrap()
    }

    #[test]
    fn broker_bounds_apply_to_group_configs() {
        let config = Config::from_pairs(&[]).unwrap();
        assert_eq!(validate_group_configs(&config, &[("consumer.session.timeout.ms", "50000")]), Ok(()));
        assert_eq!(
            refusal(&[], &[("consumer.session.timeout.ms", "60001")]),
            "consumer.session.timeout.ms must be in the range 45000 to 60000 inclusive."
        );
        assert_eq!(
            refusal(&[], &[("streams.num.standby.replicas", "3")]),
            "streams.num.standby.replicas must be less than or equal to 2"
        );
        for (name, value) in [
            ("streams.rack.aware.assignment.tags", "zone,rack,zone"),
            ("errors.deadletterqueue.topic.name", "__consumer_offsets"),
        ] {
            assert!(refusal(&[], &[(name, value)]).contains("must not"), "{name}");
        }
    }

    #[test]
    fn session_timeout_must_exceed_heartbeat_interval() {
        let statics: &[_] = &[("group.consumer.max.heartbeat.interval.ms", "60000")];
        assert_eq!(
            refusal(statics, &[("consumer.heartbeat.interval.ms", "45000")]),
            "consumer.session.timeout.ms must be greater than consumer.heartbeat.interval.ms"
        );
    }
}
