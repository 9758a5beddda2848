//! Settings from `KAFKA_…` environment variables, named as in the `apache/kafka` container image.
//!
//! The name is stripped of `KAFKA_` and lower-cased. Then `___` becomes a dash, `__` an underscore, and `_` a
//! dot. Some images swap the first two rules; that reading applies if it yields a known key and the standard
//! one does not.

use super::error::Problem;
use super::origin::{Origin, Setting};
use super::security_keys::is_security_key;
use super::{keys, nearest};

const PREFIX: &str = "KAFKA_";
/// The prefix of Bitnami's image, after [`PREFIX`].
const BITNAMI_PREFIX: &str = "CFG_";
/// Keys that hold PEM text.
const PEM_KEYS: [&str; 3] = [
    keys::SSL_KEYSTORE_KEY.name(),
    keys::SSL_KEYSTORE_CERTIFICATE_CHAIN.name(),
    keys::SSL_TRUSTSTORE_CERTIFICATES.name(),
];

/// The settings and diagnostics found in the environment.
#[derive(Debug, Default)]
pub(super) struct Read {
    pub(super) settings: Vec<Setting>,
    /// Probable mistakes.
    pub(super) warnings: Vec<String>,
    pub(super) problems: Vec<Problem>,
}

pub(super) fn read(variables: &[(String, String)]) -> Read {
    let mut read = Read::default();
    for (variable, value) in variables {
        let Some(name) = key_of(variable) else {
            check_case(variable, &mut read);
            continue;
        };
        // The images copy values into a properties file, where `\n` is a line break.
        let is_pem = PEM_KEYS.iter().any(|key| name.ends_with(key));
        let value = if is_pem { value.replace("\\n", "\n") } else { value.clone() };
        read.settings.push(Setting { name, value, origin: Origin::Environment(variable.clone()) });
    }
    read.settings.sort_by(|a, b| a.name.cmp(&b.name));
    read.problems.extend(read.settings.windows(2).filter_map(|pair| conflict(&pair[0], &pair[1])));
    add_derived_listeners(&mut read.settings);
    read
}

/// Reports a variable that names a setting in lower case. Kafka's image ignores those too.
fn check_case(variable: &str, read: &mut Read) {
    let upper = variable.to_uppercase();
    let Some(key) = key_of(&upper).filter(|key| keys::broker_key(key).is_some()) else { return };
    let text = format!("{variable} is ignored: write {upper} for {key}");
    if is_security_key(&key) {
        read.problems.push(Problem::general(text));
    } else {
        read.warnings.push(text);
    }
}

/// Refuses two spellings of a security key with different values, because their order would decide.
fn conflict(first: &Setting, second: &Setting) -> Option<Problem> {
    (first.name == second.name && first.value != second.value && is_security_key(&first.name)).then(|| {
        let what = format!("{} and {} set {} to different values", first.origin, second.origin, first.name);
        Problem::with_remedy(what, "remove one of them")
    })
}

/// Returns whether `variable` stands for a declared key, with or without a listener's prefix.
pub(super) fn names_a_key(variable: &str) -> bool {
    key_of(variable).is_some_and(|key| keys::broker_key(&key).is_some() || nearest::is_listener_key(&key))
}

/// Returns whether Kubernetes sets this variable for a service whose name starts with `kafka`.
pub(super) fn is_service_link(variable: &str, value: &str) -> bool {
    let has_port_number =
        variable.split("_PORT_").skip(1).any(|rest| rest.starts_with(|first: char| first.is_ascii_digit()));
    has_port_number
        || variable.ends_with("_SERVICE_HOST")
        || variable.contains("_SERVICE_PORT")
        || variable.ends_with("_PORT") && value.contains("://")
}

/// Returns the variable that sets `key`.
pub(super) fn variable_of(key: &str) -> String {
    format!("{PREFIX}{}", key.to_uppercase().replace('_', "__").replace('-', "___").replace('.', "_"))
}

/// Returns the key that `variable` sets, or `None` if it lacks the prefix.
fn key_of(variable: &str) -> Option<String> {
    let name = variable.strip_prefix(PREFIX).filter(|name| !name.is_empty())?;
    let apache = match name.strip_prefix(BITNAMI_PREFIX) {
        // Bitnami's script restores the underscore in these two listener names.
        Some(name) => {
            apache_rule(name).replace("sasl.ssl", "sasl_ssl").replace("sasl.plaintext", "sasl_plaintext")
        }
        None => apache_rule(name),
    };
    let swapped = apache.replace('-', "\0").replace('_', "-").replace('\0', "_");
    let is_swapped = keys::broker_key(&apache).is_none() && keys::broker_key(&swapped).is_some();
    Some(if is_swapped { swapped } else { apache })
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
        let variables = crate::ImageVariables::read(&variables).unwrap().others();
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
