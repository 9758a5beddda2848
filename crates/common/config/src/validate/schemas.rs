//! Rules for topics that validate records against the schema registry.

use model::{ApiError, ErrorCode};

use crate::keys::{self, topic};
use crate::{TopicConfig, Value};

const KEY: &str = topic::CONFLUENT_KEY_SCHEMA_VALIDATION.name();
const VALUE: &str = topic::CONFLUENT_VALUE_SCHEMA_VALIDATION.name();

/// The settings that only modify validation, each with the settings that turn it on.
const MODIFIERS: [(&str, &[&str]); 4] = [
    (topic::CONFLUENT_KEY_SUBJECT_NAME_STRATEGY.name(), &[KEY]),
    (topic::CONFLUENT_VALUE_SUBJECT_NAME_STRATEGY.name(), &[VALUE]),
    (topic::OTTLA_SCHEMA_VALIDATION_PAYLOAD.name(), &[VALUE, KEY]),
    (topic::OTTLA_SCHEMA_VALIDATION_MODE.name(), &[VALUE, KEY]),
];

/// Refuses a change that modifies validation on a topic that does not validate, unless the same change says so explicitly.
/// Turning validation off always works, and leaves the other settings for later.
///
/// # Errors
/// INVALID_CONFIG.
pub fn validate_schema_change(before: &TopicConfig<'_>, after: &TopicConfig<'_>) -> Result<(), ApiError> {
    let is_changed = |name: &str| after.own(name).is_some() && after.own(name) != before.own(name);
    let is_on = |name: &str| after.value(name) == Value::Boolean(true);
    for (modifier, switches) in MODIFIERS {
        let is_default = || {
            let default = keys::topic_key(modifier).map(Value::default_of);
            default == Some(after.value(modifier))
        };
        if is_changed(modifier)
            && !is_default()
            && !switches.iter().any(|name| is_on(name) || is_changed(name))
        {
            let switches = switches.join("=true or ");
            let message =
                format!("{modifier} has no effect without schema validation: also set {switches}=true");
            return Err(ApiError::new(ErrorCode::InvalidConfig, message));
        }
    }
    let takes_dead_letters = topic::ERRORS_DEADLETTERQUEUE_GROUP_ENABLE;
    let is_touched = [KEY, VALUE, takes_dead_letters.name()].into_iter().any(is_changed);
    if is_touched && after.boolean(takes_dead_letters) && (is_on(KEY) || is_on(VALUE)) {
        let message = format!(
            "A dead-letter topic cannot validate schemas, because it must accept the records that failed elsewhere: \
             turn off either {takes_dead_letters} or schema validation"
        );
        return Err(ApiError::new(ErrorCode::InvalidConfig, message));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use config_resource::ConfigImage;

    use super::*;
    use crate::{Config, DynamicBrokerConfigs};

    const ON: (&str, &str) = (VALUE, "true");
    const OFF: (&str, &str) = (VALUE, "false");
    const AUDIT: (&str, &str) = ("ottla.schema.validation.mode", "audit");

    fn refusal(before: &[(&str, &str)], after: &[(&str, &str)]) -> Option<String> {
        let (config, dynamic) = (Config::from_pairs(&[]).unwrap(), DynamicBrokerConfigs::default());
        let [before, after] = [before, after].map(|pairs| pairs.iter().copied().collect::<ConfigImage>());
        let of = |overrides| TopicConfig::new(&config, &dynamic, overrides);
        validate_schema_change(&of(&before), &of(&after)).err()?.message
    }

    #[test]
    fn modifier_without_validation_is_refused() {
        assert_eq!(
            refusal(&[], &[AUDIT]).unwrap(),
            "ottla.schema.validation.mode has no effect without schema validation: also set \
             confluent.value.schema.validation=true or confluent.key.schema.validation=true"
        );
        assert!(refusal(&[OFF], &[OFF, ("ottla.schema.validation.payload", "true")]).is_some());
        let by_record = "io.confluent.kafka.serializers.subject.RecordNameStrategy";
        assert!(refusal(&[], &[ON, ("confluent.key.subject.name.strategy", by_record)]).is_some());
        assert_eq!(refusal(&[], &[ON, AUDIT, ("confluent.value.subject.name.strategy", by_record)]), None);
        assert_eq!(refusal(&[], &[("ottla.schema.validation.payload", "false")]), None);
    }

    #[test]
    fn validation_can_always_be_turned_off_and_such_a_topic_copied() {
        assert_eq!(refusal(&[ON, AUDIT], &[OFF, AUDIT]), None);
        assert_eq!(refusal(&[ON, AUDIT], &[AUDIT]), None);
        assert_eq!(refusal(&[AUDIT], &[AUDIT, ("retention.ms", "5")]), None);
        assert_eq!(refusal(&[], &[OFF, AUDIT]), None);
    }

    #[test]
    fn dead_letter_topic_cannot_validate() {
        let letters = ("errors.deadletterqueue.group.enable", "true");
        for before in [&[][..], &[ON], &[letters]] {
            assert!(refusal(before, &[ON, letters]).unwrap().starts_with("A dead-letter topic cannot"));
        }
        assert_eq!(refusal(&[ON, letters], &[ON, letters, ("retention.ms", "5")]), None);
    }
}
