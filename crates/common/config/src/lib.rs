//! A node's configuration. All keys come from one table, and every value records its origin.
//!
//! Sources in increasing precedence: defaults, file, environment, command line. All errors are reported
//! together.

mod allow_lists;
mod authorizer;
mod console;
mod cordoned;
mod cruise_control;
mod derived;
mod describe;
mod duration;
mod dynamic;
mod environment;
mod error;
mod exposure;
mod file;
mod guarded_keys;
mod http_endpoint;
mod ignored_security;
mod image;
mod jaas_file;
mod java_properties;
mod kerberos;
pub mod key;
pub mod keys;
mod listener_config;
pub mod listeners;
mod local_users;
mod login_module;
mod metrics_access;
mod near_miss;
mod nearest;
mod oauth;
mod origin;
mod overrides;
mod providers;
pub mod reference;
mod rules;
mod sasl;
mod secret;
mod security_keys;
mod sign_on;
mod stored;
pub mod table;
mod text;
mod tls;
mod topic_config;
mod typed_key;
mod url_secrets;
mod validate;
mod value;
mod value_rules;
mod voters;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

pub use cordoned::CordonedLogDirs;
pub use cruise_control::CruiseControlConfig;
pub use describe::{
    ConfigSource, DescribedConfig, Synonym, describe_broker, describe_client_metrics,
    describe_default_broker, describe_group, describe_topic, describe_unset, listener_key,
};
pub use duration::{parse_duration_ms, parse_signed_duration_ms};
pub use dynamic::{DynamicBrokerConfigs, broker_synonyms, broker_value};
pub use error::{ConfigErrors, Problem, expected_value};
pub use http_endpoint::HttpEndpoint;
pub use image::{ImageVariables, ScramUser, scram_users};
pub use jaas_file::{JAAS_FILE_PROPERTY, client_login_module};
pub use java_properties::JavaProperties;
pub use kerberos::{KRB5_CONF_PROPERTY, KerberosConfig, KerberosCredentials, TicketSource};
pub use key::ConfigKey;
pub use listener_config::ListenerConfig;
pub use listeners::{Listener, SecurityProtocol};
pub use local_users::LocalUsers;
pub use metrics_access::{MetricsAccess, MetricsPolicy};
pub use nearest::nearest;
pub use oauth::{JwksLocation, JwksSchedule, TokenConfig, provider_tls};
pub use origin::{Origin, Setting};
pub use plain_text::properties::read_properties;
pub use providers::resolve_client_placeholders;
pub use sasl::{OutboundCredentials, PlainUsers, SaslConfig, SaslMechanism};
pub use secret::Secret;
pub use sign_on::{SignOnConfig, oauth_parameters};
pub use stored::{UnreadKey, awaiting_restart};
pub use text::{decode_pem, decode_text, read_pem, read_properties_text, read_text};
pub use tls::{ClientAuth, Store, TlsConfig, TlsVersion};
pub use topic_config::{TopicConfig, topic_log_config};
pub use typed_key::{DynamicKey, GroupKey, Integer, Key, TopicKey, scope};
pub use url_secrets::redact_urls;
pub use validate::{
    LOG_LEVELS, default_value, is_list, validate, validate_broker_config, validate_broker_configs,
    validate_group_configs, validate_log_level, validate_schema_change, validate_tiered_before,
    validate_topic_config, validate_topic_configs,
};
pub use value::{InvalidValue, Value};
pub use voters::Voter;

/// The roles of `process.roles`.
pub const BROKER: &str = "broker";
pub const CONTROLLER: &str = "controller";

/// The sources of settings other than the built-in defaults.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    /// Defaults that the runtime environment, such as a container, needs. They override only the built-in
    /// defaults.
    pub defaults: Vec<(String, String)>,
    pub file: Option<PathBuf>,
    /// Environment variables, as returned by `std::env::vars`.
    pub environment: Vec<(String, String)>,
    /// `key=value` overrides. The last one wins.
    pub overrides: Vec<String>,
    /// Replaces `log.dirs`.
    pub data_dir: Option<PathBuf>,
    /// Whether the environment is a container's, in which every `KAFKA_…` variable is meant for the node.
    pub is_container: bool,
    /// Whether the command runs in the container image, and so must read the variables' escapes as the entry point does.
    pub is_in_image: bool,
}

/// A validated configuration.
#[derive(Clone, Debug)]
pub struct Config {
    /// Values set for declared keys.
    values: BTreeMap<&'static str, SetValue>,
    /// Values set for undeclared keys: per-listener and plugin settings.
    extra: BTreeMap<String, (String, Origin)>,
    java_properties: JavaProperties,
    /// The JAAS file, if one is named. An error matters only to a listener that needs the file.
    jaas_file: Option<Result<jaas_file::LoadedFile, Problem>>,
    warnings: Vec<String>,
    advice: Vec<String>,
}

#[derive(Clone, Debug)]
struct SetValue {
    value: Value,
    origin: Origin,
}

impl Config {
    /// Reads and validates all sources.
    ///
    /// # Errors
    /// Returns all problems, each with its key, origin, value and remedy.
    pub fn load(sources: &Sources) -> Result<Self, ConfigErrors> {
        let mut config = Self::load_values(sources)?;
        // Cross-key rules are checked only once every individual value is valid.
        let mut problems = ignored_security::check(&mut config, sources.is_container);
        problems.extend(near_miss::check(&config, sources.is_container));
        problems.extend(rules::check(&config));
        if !problems.is_empty() {
            return Err(ConfigErrors { problems, warnings: config.warnings });
        }
        config.advice.extend(rules::advice(&config));
        config.advice.extend(exposure::advice(&config));
        config.advice.extend(authorizer::advice(&config));
        config.advice.extend(tls::advice(&config));
        Ok(config)
    }

    /// Reads all sources and validates each value, but not the cross-key rules. Use this to inspect a running
    /// node, which may have defaults that the caller does not know.
    ///
    /// # Errors
    /// See [`Config::load`].
    pub fn load_values(sources: &Sources) -> Result<Self, ConfigErrors> {
        let mut problems = Vec::new();
        let of_place = |(name, value): &(String, String)| {
            let (name, value) = (name.clone(), value.clone());
            Setting { name, value, origin: Origin::Place }
        };
        let mut empty_file = None;
        let mut settings: Vec<Setting> = sources.defaults.iter().map(of_place).collect();
        if let Some(path) = &sources.file {
            match file::read(path) {
                Ok(read) if read.is_empty() => empty_file = Some(format!("{} sets nothing", path.display())),
                Ok(read) => settings.extend(read),
                Err(errors) => problems.extend(errors),
            }
        }
        let variables = ImageVariables::read(&sources.environment).unwrap_or_else(|mut errors| {
            problems.append(&mut errors.problems);
            ImageVariables::default()
        });
        let has_escapes = sources.is_container || sources.is_in_image;
        let is_literal = |name: &str| !has_escapes || variables.is_from_file(name);
        let mut from_environment = environment::read(&variables.others(), &is_literal);
        from_environment.settings.retain(|setting| !providers::is_only_referenced(setting, &settings));
        problems.append(&mut from_environment.problems);
        settings.append(&mut from_environment.settings);
        for text in &sources.overrides {
            match overrides::parse_override(text) {
                Ok(setting) => settings.push(setting),
                Err(problem) => problems.push(problem),
            }
        }
        if let Some(dir) = &sources.data_dir {
            let value = dir.to_string_lossy().into_owned();
            settings.push(Setting { name: keys::LOG_DIRS.to_string(), value, origin: Origin::DataDir });
        }
        providers::resolve(&mut settings, &sources.environment, &mut problems);
        let mut config = Self::from_settings(settings, &mut problems);
        config.java_properties = JavaProperties::of_server(variables.all());
        config.jaas_file = jaas_file::load(&config.java_properties);
        config.warnings.append(&mut from_environment.warnings);
        image::apply(&mut config, &variables, &mut problems);
        if sources.is_container {
            image::place_http_endpoints(&mut config, &mut problems);
        }
        config.advice.extend(empty_file);
        if problems.is_empty() {
            Ok(config)
        } else {
            Err(ConfigErrors { problems, warnings: config.warnings })
        }
    }

    /// Builds a configuration from the defaults and `pairs`, for tests and embedding.
    ///
    /// # Errors
    /// See [`Config::load`].
    pub fn from_pairs(pairs: &[(&str, &str)]) -> Result<Self, ConfigErrors> {
        let overrides = pairs.iter().map(|(name, value)| format!("{name}={value}")).collect();
        Self::load(&Sources { overrides, ..Sources::default() })
    }

    /// Later settings replace earlier ones.
    fn from_settings(settings: Vec<Setting>, problems: &mut Vec<Problem>) -> Self {
        let mut config = Self {
            values: BTreeMap::new(),
            extra: BTreeMap::new(),
            java_properties: JavaProperties::default(),
            jaas_file: None,
            warnings: Vec::new(),
            advice: Vec::new(),
        };
        for setting in settings {
            config.set(setting, problems);
        }
        config
    }

    fn set(&mut self, setting: Setting, problems: &mut Vec<Problem>) {
        let Some(key) = keys::broker_key(&setting.name) else { return self.add_unknown(setting, problems) };
        if let Some(problem) = Problem::for_suspicious_value(key, &setting) {
            return problems.push(problem);
        }
        match Value::parse(key, &setting.value) {
            Ok(value) => {
                self.values.insert(key.name, SetValue { value, origin: setting.origin });
            }
            Err(invalid) => problems.push(Problem::invalid(key, &setting, &invalid)),
        }
    }

    fn add_unknown(&mut self, setting: Setting, problems: &mut Vec<Problem>) {
        match nearest::classify_unknown(&setting) {
            nearest::Unknown::Accepted => {
                self.extra.insert(setting.name, (setting.value, setting.origin));
            }
            nearest::Unknown::Warning(text) => {
                self.warnings.push(text);
                self.extra.insert(setting.name, (setting.value, setting.origin));
            }
            nearest::Unknown::Error(problem) => problems.push(problem),
        }
    }

    /// Returns the warnings to log at startup: unknown and ignored settings.
    #[must_use]
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Returns notes on settings that are valid but may be surprising.
    #[must_use]
    pub fn advice(&self) -> &[String] {
        &self.advice
    }

    /// Returns the origin of the value of `key`.
    #[must_use]
    pub fn origin(&self, key: &'static str) -> &Origin {
        self.values.get(key).map_or(&Origin::Default, |set| &set.origin)
    }

    /// Returns the declared keys that are set, in name order.
    pub fn set_keys(&self) -> impl Iterator<Item = &'static str> {
        self.values.keys().copied()
    }

    /// Returns whether a static source sets `key`.
    #[must_use]
    pub fn is_set(&self, key: &str) -> bool {
        self.values.contains_key(key)
    }

    /// Returns the explicitly set value, ignoring the default.
    fn static_value(&self, key: &str) -> Option<&Value> {
        self.values.get(key).map(|set| &set.value)
    }

    /// Returns an undeclared setting, such as `listener.name.internal.ssl.client.auth`.
    #[must_use]
    pub fn extra(&self, name: &str) -> Option<&str> {
        self.extra.get(name).map(|(value, _)| value.as_str())
    }

    /// Returns a Java system property, such as `java.security.krb5.conf`, that a `-D` option in `KAFKA_OPTS`
    /// or a similar variable sets.
    #[must_use]
    pub fn java_property(&self, name: &str) -> Option<&str> {
        self.java_properties.get(name)
    }

    /// Returns the names of all undeclared settings.
    pub fn extra_settings(&self) -> impl Iterator<Item = &str> {
        self.extra.keys().map(String::as_str)
    }

    /// Returns the static value of the key with this name, or its default if it is not set. The constants in [`keys`] do not
    /// convert to the argument, so that none bypasses the typed getters.
    ///
    /// # Panics
    /// If the key is not declared.
    #[must_use]
    pub fn value(&self, name: impl AsRef<str>) -> Value {
        let key = name.as_ref();
        match self.static_value(key) {
            Some(value) => value.clone(),
            None => Value::default_of(declared(key)),
        }
    }
}

/// Typed getters. Each returns the static value, or the default if the key is not set. None takes a [`DynamicKey`].
impl Config {
    #[must_use]
    pub fn get_short(&self, key: &Key<i16>) -> i16 {
        i16::try_from(self.get_long(key)).unwrap_or_else(|_| invalid_default(key))
    }

    #[must_use]
    pub fn get_int(&self, key: &Key<i32>) -> i32 {
        i32::try_from(self.get_long(key)).unwrap_or_else(|_| invalid_default(key))
    }

    /// Reads any integer.
    #[must_use]
    pub fn get_long(&self, key: &Key<impl Integer>) -> i64 {
        self.number(key).unwrap_or_else(|| invalid_default(key))
    }

    /// Reads a key in milliseconds. Kafka gives some timeouts no lower bound; a negative one has already expired.
    #[must_use]
    pub fn get_duration(&self, key: &Key<impl Integer>) -> Duration {
        debug_assert!(key.ends_with(".ms"), "{key} is not in milliseconds");
        model::clamp::timeout(self.get_long(key))
    }

    /// Reads a number of bytes or items. Not for keys in which -1 means "no limit".
    #[must_use]
    pub fn get_size(&self, key: &Key<impl Integer>) -> usize {
        model::clamp::limit(self.get_long(key))
    }

    /// Reads an integer that has no default.
    #[must_use]
    pub fn get_optional_long(&self, key: &Key<Option<impl Integer>>) -> Option<i64> {
        self.number(key)
    }

    #[must_use]
    pub fn get_bool(&self, key: &Key<bool>) -> bool {
        match self.value(key.name()) {
            Value::Boolean(value) => value,
            _ => invalid_default(key),
        }
    }

    #[must_use]
    pub fn get_str(&self, key: &Key<String>) -> String {
        self.text(key).unwrap_or_else(|| invalid_default(key))
    }

    /// Reads a string that has no default.
    #[must_use]
    pub fn get_optional_str(&self, key: &Key<Option<String>>) -> Option<String> {
        self.text(key)
    }

    /// An unset list without default is empty.
    #[must_use]
    pub fn get_list(&self, key: &Key<Vec<String>>) -> Vec<String> {
        match self.value(key.name()) {
            Value::List(values) => values,
            _ => Vec::new(),
        }
    }

    fn number(&self, name: &str) -> Option<i64> {
        match self.value(name) {
            Value::Number(number) => Some(number),
            _ => None,
        }
    }

    fn text(&self, name: &str) -> Option<String> {
        match self.value(name) {
            Value::Text(text) => Some(text),
            _ => None,
        }
    }
}

#[allow(clippy::panic)]
fn declared(name: &str) -> &'static ConfigKey {
    keys::broker_key(name).unwrap_or_else(|| panic!("config key {name} is not declared"))
}

/// Unreachable while all declared defaults are valid, which a test checks.
#[allow(clippy::panic)]
fn invalid_default(name: &str) -> ! {
    panic!("config key {name} has an invalid default")
}

#[cfg(test)]
mod kafka_rules;
#[cfg(test)]
mod tests;
