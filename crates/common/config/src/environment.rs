//! Settings from `KAFKA_…` environment variables, named as in the `apache/kafka` container image.
//!
//! The name is stripped of `KAFKA_` and lower-cased. Then `___` becomes a dash, `__` an underscore, and `_` a
//! dot. Some images swap the first two rules; that reading applies if it yields a known key and the standard
//! one does not.

use super::keys;
use super::origin::{Origin, Setting};

const PREFIX: &str = "KAFKA_";

/// Variables that container images use for other purposes.
const NOT_SETTINGS: &[&str] = &[
    "KAFKA_VERSION",
    "KAFKA_HEAP_OPTS",
    "KAFKA_LOG4J_OPTS",
    "KAFKA_OPTS",
    "KAFKA_JMX_OPTS",
    "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_GC_LOG_OPTS",
    "KAFKA_LOG4J_ROOT_LOGLEVEL",
    "KAFKA_LOG4J_LOGGERS",
    "KAFKA_TOOLS_LOG4J_LOGLEVEL",
    "KAFKA_JMX_HOSTNAME",
    "KAFKA_JMX_PORT",
    "KAFKA_CACHE",
    "KAFKA_HOME",
    "KAFKA_CLUSTER_ID",
    "KAFKA_KRAFT_CLUSTER_ID",
    // Read by ottla's own commands.
    "KAFKA_BROKERS",
    "KAFKA_ENABLE_KRAFT",
];

/// The settings and diagnostics found in the environment.
#[derive(Debug, Default)]
pub(super) struct Read {
    pub(super) settings: Vec<Setting>,
    /// Probable mistakes.
    pub(super) warnings: Vec<String>,
    /// Variables that are valid for Kafka but have no effect here.
    pub(super) advice: Vec<String>,
}

pub(super) fn read(variables: &[(String, String)]) -> Read {
    let Read { mut settings, mut warnings, mut advice } = Read::default();
    for (variable, value) in variables {
        let Some(name) = variable.strip_prefix(PREFIX).filter(|name| !name.is_empty()) else {
            warnings.extend(lowercase_warning(variable));
            continue;
        };
        if NOT_SETTINGS.contains(&variable.as_str()) {
            if is_jvm_variable(variable) && !value.contains("-Djava.security.") {
                advice.push(format!("{variable} is ignored: Ottla does not use a JVM"));
            }
            continue;
        }
        let origin = Origin::Environment(variable.clone());
        // Bitnami images use this prefix.
        let name = name.strip_prefix("CFG_").unwrap_or(name);
        settings.push(Setting { name: key_of(name), value: value.clone(), origin });
    }
    settings.sort_by(|a, b| a.name.cmp(&b.name));
    add_derived_listeners(&mut settings);
    Read { settings, warnings, advice }
}

/// Returns a warning if `variable` names a setting in lower case. Kafka's image ignores those too.
fn lowercase_warning(variable: &str) -> Option<String> {
    let name = variable.get(..PREFIX.len()).filter(|start| start.eq_ignore_ascii_case(PREFIX))?;
    let key = key_of(&variable[name.len()..]);
    let is_setting = keys::broker_key(&key).is_some();
    is_setting.then(|| format!("{variable} is ignored: write {} for {key}", variable.to_uppercase()))
}

fn is_jvm_variable(variable: &str) -> bool {
    ["HEAP", "JMX", "GC_LOG", "JVM"].iter().any(|word| variable.contains(word)) || variable == "KAFKA_OPTS"
}

fn key_of(name: &str) -> String {
    let apache = apache_rule(name);
    let swapped = apache.replace('-', "\0").replace('_', "-").replace('\0', "_");
    if keys::broker_key(&apache).is_none() && keys::broker_key(&swapped).is_some() { swapped } else { apache }
}

fn apache_rule(name: &str) -> String {
    name.to_lowercase().replace('_', ".").replace("...", "-").replace("..", "_")
}

/// Like Kafka's image, defaults `listeners` to the advertised ports on all addresses.
fn add_derived_listeners(settings: &mut Vec<Setting>) {
    if settings.iter().any(|setting| setting.name == keys::LISTENERS) {
        return;
    }
    let Some(advertised) = settings.iter().find(|setting| setting.name == keys::ADVERTISED_LISTENERS) else {
        return;
    };
    let listeners: Vec<String> = advertised.value.split(',').map(on_all_interfaces).collect();
    let derived = Setting {
        name: keys::LISTENERS.to_string(),
        value: listeners.join(","),
        origin: advertised.origin.clone(),
    };
    settings.push(derived);
}

fn on_all_interfaces(listener: &str) -> String {
    match (listener.split_once("://"), listener.rsplit_once(':')) {
        (Some((name, _)), Some((_, port))) => format!("{}://0.0.0.0:{port}", name.trim()),
        _ => listener.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(variables: &[(&str, &str)]) -> Vec<(String, String)> {
        let variables: Vec<_> =
            variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        read(&variables).settings.into_iter().map(|setting| (setting.name, setting.value)).collect()
    }

    #[test]
    fn underscores_map_to_dots_dashes_and_underscores() {
        assert_eq!(apache_rule("LOG_RETENTION_MS"), "log.retention.ms");
        assert_eq!(apache_rule("A__B___C"), "a_b-c");
    }

    #[test]
    fn image_variables_are_not_settings() {
        assert_eq!(settings(&[("KAFKA_HEAP_OPTS", "-Xmx1g"), ("PATH", "x"), ("KAFKA_", "x")]), []);
    }

    #[test]
    fn lowercase_variable_causes_warning() {
        let of = |name: &str| read(&[(name.to_owned(), "7".to_owned())]).warnings;
        assert_eq!(of("kafka_node_id"), ["kafka_node_id is ignored: write KAFKA_NODE_ID for node.id"]);
        assert!(of("kafka_home").is_empty() && of("Ü").is_empty() && of("KAFKA_NODE_ID").is_empty());
    }

    #[test]
    fn listeners_are_derived_from_advertised_listeners() {
        assert_eq!(
            settings(&[("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://h:9092,B://[::1]:9093")]),
            [
                ("advertised.listeners".to_owned(), "PLAINTEXT://h:9092,B://[::1]:9093".to_owned()),
                ("listeners".to_owned(), "PLAINTEXT://0.0.0.0:9092,B://0.0.0.0:9093".to_owned())
            ]
        );
    }
}
