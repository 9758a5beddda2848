//! Validates the controller's configuration changes against the table of keys.

use std::sync::Arc;

use config::{Config, DynamicBrokerConfigs, TlsConfig, TopicConfig, Value, broker_value, keys};
use controller::{ConfigRules, TopicRules};
use metadata::{BrokerImage, ConfigImage, ConfigResource, ConfigResourceKind, MetadataImage};
use model::{ApiError, BrokerId, ErrorCode};
use network::tls::ServerTls;
use node::clock;
use node::internal_topics::{self, schemas_topic};
use node::topics::{REMOTE_LOG_METADATA, validate_topic_name};
use storage::fs::serving::run_blocking;

/// Validation rules from the table of keys, combined with this broker's defaults.
#[derive(Debug)]
pub struct KeyRules {
    pub config: Arc<Config>,
}

impl KeyRules {
    pub(crate) fn of(node: &node::Node) -> Self {
        Self { config: Arc::clone(&node.config) }
    }
}

/// Returns the static settings that topics inherit, for a broker's registration. `min.insync.replicas` is among them only if it is set,
/// because a value of 1 turns the automatic minimum off.
#[must_use]
pub fn registered_settings(config: &Config) -> ConfigImage {
    let mut settings = inherited_settings(config, &DynamicBrokerConfigs::default());
    if !config.is_set(keys::MIN_INSYNC_REPLICAS) {
        settings.set(keys::MIN_INSYNC_REPLICAS.name(), None);
    }
    settings
}

/// Returns the effective values of the broker settings that topics inherit. Of several synonyms, it has the most specific.
fn inherited_settings(config: &Config, dynamic: &DynamicBrokerConfigs) -> ConfigImage {
    let none = ConfigImage::default();
    let topic = TopicConfig::new(config, dynamic, &none);
    let values = keys::topic_keys().filter_map(|key| Some((key.broker_key?, topic.value(key.name))));
    values.filter(|(_, value)| *value != Value::Null).map(|(name, value)| (name, value.to_string())).collect()
}

impl ConfigRules for KeyRules {
    fn validate(&self, resource: &ConfigResource, name: &str, value: Option<&str>) -> Result<(), ApiError> {
        config::validate(resource, name, value)
    }

    fn validate_together(
        &self,
        image: &MetadataImage,
        resource: &ConfigResource,
        overrides: &[(&str, &str)],
    ) -> Result<(), ApiError> {
        match resource.kind {
            ConfigResourceKind::Topic => {
                let dynamic = image.dynamic_broker_configs(BrokerId(self.config.node_id()));
                let before = image.configs(resource);
                let after =
                    |name: &str| overrides.iter().find(|(key, _)| *key == name).map(|(_, value)| *value);
                config::validate_tiered_before(|name| before.and_then(|before| before.get(name)), after)?;
                let settings = overrides.iter().copied().collect();
                internal_topics::check_settings(&self.config, image, &resource.name, &settings)?;
                config::validate_topic_configs(&self.config, &dynamic, overrides)?;
                node::table_topics::check_settings(&self.config, image, &resource.name, &settings)?;
                check_schema_validation(&self.config, &dynamic, &resource.name, before, overrides)
            }
            ConfigResourceKind::Group => {
                config::validate_group_configs(&self.config, overrides)?;
                check_dead_letter_topic(overrides)
            }
            ConfigResourceKind::Broker => {
                let before = image.dynamic_broker_configs(BrokerId(self.config.node_id()));
                config::validate_broker_configs(&self.config, &before, resource, overrides)?;
                if *resource.name != *self.config.node_id().to_string() {
                    return Ok(());
                }
                let broker = overrides.iter().copied().collect();
                check_certificates(&self.config, &before, &DynamicBrokerConfigs { broker, ..before.clone() })
            }
            _ => Ok(()),
        }
    }

    fn topic_defaults(&self, image: &MetadataImage, broker: Option<&BrokerImage>) -> ConfigImage {
        let mut dynamic =
            image.dynamic_broker_configs(broker.map_or(BrokerId(self.config.node_id()), |it| it.id));
        // The broker's static values rank below the dynamic ones, and hide those of this node.
        for (name, value) in broker.into_iter().flat_map(|broker| broker.topic_defaults.iter()) {
            if dynamic.cluster_default.get(name).is_none() {
                dynamic.cluster_default.set(name, Some(value));
            }
        }
        inherited_settings(&self.config, &dynamic)
    }

    fn topic_value(&self, defaults: &ConfigImage, overrides: &ConfigImage, name: &str) -> Option<String> {
        keys::topic_key(name)?;
        let dynamic = DynamicBrokerConfigs { broker: defaults.clone(), ..DynamicBrokerConfigs::default() };
        let config = TopicConfig::new(&self.config, &dynamic, overrides);
        Some(match (config.value(name), name.strip_prefix("local.")) {
            // For local retention, -2 stands for the total retention.
            (Value::Number(-2), Some(total)) if keys::topic_key(total).is_some() => {
                config.value(total).to_string()
            }
            (value, _) => value.to_string(),
        })
    }

    fn reserved_topics(&self) -> Vec<String> {
        node::topics::written_by_brokers(&self.config)
    }

    fn is_list(&self, kind: ConfigResourceKind, name: &str) -> bool {
        config::is_list(kind, name)
    }

    fn default_value(&self, resource: &ConfigResource, name: &str) -> Option<String> {
        config::default_value(resource.kind, name).map(str::to_owned)
    }

    fn must_be_configured(&self, topic: &str) -> bool {
        internal_topics::is_checked_at_creation(topic)
    }

    fn check_deletion(&self, image: &MetadataImage, topic: &str) -> Result<(), ApiError> {
        internal_topics::check_deletion(&self.config, image, topic)
    }

    fn check_growth(&self, image: &MetadataImage, topic: &str) -> Result<(), ApiError> {
        internal_topics::check_growth(image, topic)?;
        node::table_topics::check_growth(&self.config, image, topic)
    }

    fn topic_rules(&self, image: &MetadataImage, topic: &str) -> TopicRules {
        let none = ConfigImage::default();
        let overrides = image.configs(&ConfigResource::topic(topic)).unwrap_or(&none);
        let dynamic = image.dynamic_broker_configs(BrokerId(self.config.node_id()));
        let config = TopicConfig::new(&self.config, &dynamic, overrides);
        let is_tiered = config.value(keys::topic::REMOTE_STORAGE_ENABLE) == Value::Boolean(true);
        let delete_delay = keys::broker_key(keys::OTTLA_REMOTE_STORAGE_DELETE_DELAY_MS).filter(|_| is_tiered);
        let tiered_delete_delay_ms = match delete_delay.map(|key| broker_value(&self.config, &dynamic, key)) {
            Some(Value::Number(ms)) => ms,
            _ => 0,
        };
        TopicRules {
            min_insync_replicas: controller::min_isr_for_elections(image, overrides, config.min_isr()),
            // An unclean election here would lose other topics' records, so it is only ever manual.
            unclean_leader_election: topic != REMOTE_LOG_METADATA
                && !schemas_topic::is_protected(image, topic)
                && config.value(keys::topic::UNCLEAN_LEADER_ELECTION_ENABLE) == Value::Boolean(true),
            file_delete_delay_ms: config.long(keys::topic::FILE_DELETE_DELAY_MS).max(tiered_delete_delay_ms),
        }
    }

    fn acks_are_durable(
        &self,
        image: &MetadataImage,
        (_, overrides): (&str, Option<&ConfigImage>),
        broker: &BrokerImage,
    ) -> bool {
        let key = keys::LOG_FLUSH_INTERVAL_MESSAGES;
        let (id, static_value) = match broker.flush_messages {
            Some(reported) => (broker.id, reported),
            // A registration from Apache Kafka or from before format 5 has none. That broker is assumed to be configured like this node.
            None => (
                BrokerId(self.config.node_id()),
                self.config.get_dynamic_long(&DynamicBrokerConfigs::default(), key),
            ),
        };
        let dynamic = image.dynamic_broker_configs(id);
        let layers = [
            overrides.and_then(|overrides| overrides.get(keys::topic::FLUSH_MESSAGES)),
            dynamic.broker.get(key),
            dynamic.cluster_default.get(key),
        ];
        // Like the broker, skip a stored value that is out of bounds.
        let parse = |text: &str| text.trim().parse::<i64>().ok().filter(|messages| *messages >= 1);
        layers.into_iter().flatten().find_map(parse).unwrap_or(static_value) == 1
    }
}

/// Rejects schema validation settings that would have no effect.
fn check_schema_validation(
    config: &Config,
    dynamic: &DynamicBrokerConfigs,
    topic: &str,
    before: Option<&ConfigImage>,
    after: &[(&str, &str)],
) -> Result<(), ApiError> {
    let (none, after): (_, ConfigImage) = (ConfigImage::default(), after.iter().copied().collect());
    let before = TopicConfig::new(config, dynamic, before.unwrap_or(&none));
    let after = TopicConfig::new(config, dynamic, &after);
    let is_changed = after.schema_validation().is_some_and(|new| Some(new) != before.schema_validation());
    if is_changed && !node::topics::may_validate_schemas(config, topic) {
        let message = format!(
            "Topic {topic} cannot validate schemas, because the brokers write their own records to it"
        );
        return Err(ApiError::new(ErrorCode::InvalidConfig, message));
    }
    config::validate_schema_change(&before, &after)
}

/// Rejects keys and certificates that a listener could not load, before they are stored.
fn check_certificates(
    config: &Config,
    before: &DynamicBrokerConfigs,
    after: &DynamicBrokerConfigs,
) -> Result<(), ApiError> {
    let (before, after) = (config.with_listeners_of(before), config.with_listeners_of(after));
    let settings = |config: &Config, listener: &str| {
        TlsConfig::of_server(config, listener).map_err(|problem| problem.to_string().replace("\n    ", "; "))
    };
    for listener in config.listeners().iter().filter(|listener| listener.protocol.has_tls()) {
        let (before, after) = (settings(&before, &listener.name), settings(&after, &listener.name));
        // An existing problem must not block an unrelated change.
        if before == after {
            continue;
        }
        let checked = after.and_then(|after| {
            let before = before.as_ref().unwrap_or(&after);
            run_blocking(|| ServerTls::check(before, &after, clock::now().0 / 1000))
                .map_err(|error| error.to_string())
        });
        checked.map_err(|reason| {
            let message = format!(
                "Invalid value org.apache.kafka.common.config.ConfigException: SSL reconfiguration failed due to {reason} for \
                 configuration Invalid dynamic configuration"
            );
            ApiError::new(ErrorCode::InvalidRequest, message)
        })?;
    }
    Ok(())
}

/// Refuses a dead-letter topic that could never be created.
fn check_dead_letter_topic(overrides: &[(&str, &str)]) -> Result<(), ApiError> {
    const KEY: &str = "errors.deadletterqueue.topic.name";
    let topic = overrides.iter().find(|(key, _)| *key == KEY).map_or("", |(_, topic)| topic.trim());
    if topic.is_empty() {
        return Ok(());
    }
    validate_topic_name(topic)
        .map_err(|problem| ApiError::new(ErrorCode::InvalidConfig, format!("{KEY}: {problem}")))
}

#[cfg(test)]
mod tests {
    use model::Offset;
    use protocol::records::metadata::config_record::ConfigRecord;
    use protocol::records::metadata::register_broker_record::RegisterBrokerRecord;
    use protocol::records::metadata::topic_record::TopicRecord;

    use super::*;

    const TOPIC: i8 = 2;
    const BROKER: i8 = 4;

    /// Returns what controller 1, whose own static value is `own`, decides about topic `t` on broker 2.
    fn is_durable(own: &str, reported: Option<i64>, dynamic: &[(i8, &str, &str)]) -> bool {
        let broker_key = keys::LOG_FLUSH_INTERVAL_MESSAGES.name();
        let mut registration = RegisterBrokerRecord { broker_id: 2, ..Default::default() };
        if let Some(flush_messages) = reported {
            registration.unknown_tags.set(protocol::tags::FLUSH_MESSAGES, &flush_messages);
        }
        let topic = TopicRecord { name: "t".into(), topic_id: model::Uuid([7; 16]), ..Default::default() };
        let mut records = vec![registration.into(), topic.into()];
        for &(resource_type, resource, value) in dynamic {
            let name = if resource_type == TOPIC { keys::topic::FLUSH_MESSAGES.name() } else { broker_key };
            let (resource_name, name, value) = (resource.into(), name.into(), Some(value.into()));
            records.push(
                ConfigRecord { resource_type, resource_name, name, value, ..Default::default() }.into(),
            );
        }
        let mut image = MetadataImage::default();
        image.apply(&records, Offset(1)).unwrap();
        let config = Arc::new(Config::from_pairs(&[("node.id", "1"), (broker_key, own)]).unwrap());
        KeyRules { config }.acks_are_durable(
            &image,
            ("t", image.configs(&ConfigResource::topic("t"))),
            image.broker(BrokerId(2)).unwrap(),
        )
    }

    #[test]
    fn topics_inherit_the_brokers_settings_and_not_the_controllers() {
        let broker =
            Config::from_pairs(&[("log.retention.hours", "1"), ("log.cleanup.policy", "compact")]).unwrap();
        let reported = inherited_settings(&broker, &DynamicBrokerConfigs::default());
        let mut registration = RegisterBrokerRecord { broker_id: 2, ..Default::default() };
        metadata::write_topic_defaults(&mut registration.unknown_tags, &reported);
        let mut image = MetadataImage::default();
        image.apply(&[registration.into()], Offset(1)).unwrap();
        let own = [("node.id", "1"), ("log.retention.ms", "5"), ("message.max.bytes", "5000")];
        let rules = KeyRules { config: Arc::new(Config::from_pairs(&own).unwrap()) };
        assert_eq!(rules.topic_defaults(&image, image.broker(BrokerId(2)).map(Arc::as_ref)), reported);
        for (resource, value, expected) in [("1", "6", "3600000"), ("", "7", "7"), ("2", "8", "8")] {
            let (resource_name, name, value) =
                (resource.into(), "log.retention.ms".into(), Some(value.into()));
            let record =
                ConfigRecord { resource_type: BROKER, resource_name, name, value, ..Default::default() };
            image.apply(&[record.into()], Offset(2)).unwrap();
            let defaults = rules.topic_defaults(&image, image.broker(BrokerId(2)).map(Arc::as_ref));
            let retention = rules.topic_value(&defaults, &ConfigImage::default(), "local.retention.ms");
            assert_eq!(retention.as_deref(), Some(expected));
        }
    }

    #[test]
    fn durability_follows_the_brokers_settings_and_not_the_controllers() {
        assert!(!is_durable("1", Some(9), &[]));
        assert!(is_durable("9", Some(1), &[]));
        assert!(is_durable("1", Some(1), &[(BROKER, "1", "9")]));
        assert!(!is_durable("1", Some(1), &[(BROKER, "", "9")]));
        assert!(!is_durable("1", Some(1), &[(BROKER, "", "1"), (BROKER, "2", "9")]));
        assert!(is_durable("9", Some(9), &[(BROKER, "2", "9"), (TOPIC, "t", "1")]));
        assert!(!is_durable("1", Some(9), &[(TOPIC, "t", "0")]));
    }

    #[test]
    fn durability_follows_the_controllers_settings_if_the_broker_reports_none() {
        assert!(is_durable("1", None, &[]));
        assert!(!is_durable("9", None, &[]));
        assert!(!is_durable("1", None, &[(BROKER, "1", "9")]));
    }
}
