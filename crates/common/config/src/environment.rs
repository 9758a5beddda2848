//! Settings from `KAFKA_…` environment variables, named as in the `apache/kafka` container image.
//!
//! The name is stripped of `KAFKA_` and lower-cased. Then `___` becomes a dash, `__` an underscore, and `_` a
//! dot. Some images swap the first two rules; that reading applies if it yields a known key and the standard
//! one does not.
//!
//! The images copy each value into a properties file, so in a container a backslash continues a line or starts an escape.

use plain_text::properties;

use super::error::Problem;
use super::guarded_keys::is_guarded;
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

/// `is_literal` tells by a variable's name whether its value has no escapes.
pub(super) fn read(variables: &[(String, String)], is_literal: &dyn Fn(&str) -> bool) -> Read {
    let mut read = Read::default();
    for (variable, value) in variables {
        let Some(name) = key_of(variable) else {
            check_case(variable, &mut read);
            continue;
        };
        let origin = Origin::Environment(variable.clone());
        if is_literal(variable) {
            // PEM text is often written on one line.
            let is_pem = PEM_KEYS.iter().any(|key| name.ends_with(key));
            let value = if is_pem { value.replace("\\n", "\n") } else { value.clone() };
            read.settings.push(Setting { name, value, origin });
            continue;
        }
        match through_properties(name, value) {
            Ok(pairs) => read.settings.extend(pairs.into_iter().map(|(name, value)| Setting {
                name,
                value,
                origin: origin.clone(),
            })),
            Err(what) => read.problems.push(Problem::with_remedy(
                format!("{origin}: {what}"),
                "write a backslash twice, as in a properties file",
            )),
        }
    }
    read.settings.sort_by(|a, b| a.name.cmp(&b.name));
    read.problems.extend(read.settings.windows(2).filter_map(|pair| conflict(&pair[0], &pair[1])));
    add_derived_listeners(&mut read.settings);
    read
}

/// Returns the settings that the line `name=value` yields in a properties file.
///
/// There, a line break without a backslash ends the value, and the following lines are further settings. If they name no keys,
/// Kafka would cut the value off; here they remain part of it, as the lines of a certificate or a JAAS entry must.
fn through_properties(name: String, value: &str) -> Result<Vec<(String, String)>, &'static str> {
    let value = value.replace("\r\n", "\n").replace('\r', "\n");
    let parsed = properties::parse(&format!("_={value}"));
    let entries = parsed.into_iter().collect::<Result<Vec<_>, _>>().map_err(|error| error.what)?;
    let mut pairs: Vec<_> = entries.into_iter().map(|entry| (entry.name, entry.value)).collect();
    let is_key = |name: &str| is_declared(name) || nearest::is_known_undeclared(name);
    if !pairs.iter().skip(1).all(|(name, _)| is_key(name)) {
        return Ok(vec![(name, properties::multiline_value(&value)?)]);
    }
    if let Some((first, _)) = pairs.first_mut() {
        *first = name;
    }
    Ok(pairs)
}

/// Reports a variable that names a setting in lower case. Kafka's image ignores those too.
fn check_case(variable: &str, read: &mut Read) {
    let upper = variable.to_uppercase();
    let Some(key) = key_of(&upper).filter(|key| keys::broker_key(key).is_some()) else { return };
    let text = format!("{variable} is ignored: write {upper} for {key}");
    if is_security_key(&key) || is_guarded(&key) {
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
    key_of(variable).is_some_and(|key| is_declared(&key))
}

fn is_declared(key: &str) -> bool {
    keys::broker_key(key).is_some() || nearest::is_listener_key(key)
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

/// Returns `key` as it is written in the source `origin`.
pub(super) fn spelling(key: &str, origin: &Origin) -> String {
    if matches!(origin, Origin::Environment(_)) { variable_of(key) } else { key.to_owned() }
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
        read(&variables, &|_| false)
            .settings
            .into_iter()
            .map(|setting| (setting.name, setting.value))
            .collect()
    }

    #[test]
    fn underscores_map_to_dots_dashes_and_underscores() {
        assert_eq!(apache_rule("LOG_RETENTION_MS"), "log.retention.ms");
        assert_eq!(apache_rule("A__B___C"), "a_b-c");
    }

    /// `tests/subjects/operations/config_rules.rs` checks the table against Kafka's `KafkaDockerWrapper`.
    #[test]
    fn values_in_a_container_are_those_of_kafkas_image() {
        let decode = |text: &str| {
            let controls = [("%09", "\t"), ("%0A", "\n"), ("%0C", "\u{c}"), ("%0D", "\r")];
            controls.iter().fold(text.to_owned(), |text, (code, control)| text.replace(code, control))
        };
        for line in include_str!("environment/kafka_values.tsv").lines() {
            let (variable, expected) = line.split_once("\t=>\t").unwrap();
            let (name, value) = variable.split_once('=').unwrap();
            let read = read(&[(name.to_owned(), decode(value))], &|_| false);
            let mut found: Vec<_> =
                read.settings.iter().map(|it| format!("{}={}", it.name, it.value)).collect();
            found.extend(read.problems.iter().map(|_| "no".to_owned()));
            assert_eq!(found.join("\t"), decode(expected), "{variable}");
        }
    }

    #[test]
    fn lines_that_kafka_would_cut_off_remain_part_of_the_value() {
        let value = |text| settings(&[("KAFKA_SASL_JAAS_CONFIG", text)]).pop().unwrap().1;
        assert_eq!(value("a.B required \\\r\n  c=\"d\\\\e\";\n"), "a.B required c=\"d\\e\";");
        assert_eq!(value("a.B required\nc=\"d\" \\\n  e=\"f\";"), "a.B required\nc=\"d\" e=\"f\";");
    }

    #[test]
    fn a_malformed_escape_is_reported_without_the_value() {
        let variables = [("KAFKA_SSL_KEY_PASSWORD".to_owned(), "ses\\uame".to_owned())];
        let problem = read(&variables, &|_| false).problems.pop().unwrap().to_string();
        assert!(
            problem.contains("KAFKA_SSL_KEY_PASSWORD: \\u needs") && !problem.contains("uame"),
            "{problem}"
        );
        assert_eq!(read(&variables, &|_| true).settings[0].value, "ses\\uame");
    }

    #[test]
    fn image_variables_are_not_settings() {
        assert_eq!(settings(&[("KAFKA_HEAP_OPTS", "-Xmx1g"), ("PATH", "x"), ("KAFKA_", "x")]), []);
    }

    #[test]
    fn lowercase_variable_causes_warning() {
        let of = |name: &str| read(&[(name.to_owned(), "7".to_owned())], &|_| true).warnings;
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
