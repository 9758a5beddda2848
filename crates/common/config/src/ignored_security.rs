//! Refuses security settings that would have no effect: misspelt keys, keys of a listener that does not exist,
//! Java classes, and system properties that restrict the JVM. With a mere warning, the node would run with less
//! protection than its operator believes.

use super::authorizer::{ALLOW_EVERYONE, SUPER_USERS};
use super::error::Problem;
use super::listeners::parse_protocol_map;
use super::nearest::{self, distance, nearest};
use super::origin::Origin;
use super::security_keys::is_security_key;
use super::{BROKER, Config, Listener, environment, keys};

/// Prefixes of add-ons with their own client settings. They do not protect the broker's listeners.
const ADD_ON_PREFIXES: [&str; 5] =
    ["confluent.", "cruise.control.", "kafka.rest.", "metric.", "remote.log.metadata."];
const MECHANISMS: [&str; 5] = ["plain", "scram-sha-256", "scram-sha-512", "oauthbearer", "gssapi"];
const LISTENER_PREFIX: &str = "listener.name.";
/// Largest edit distance at which an unknown key counts as a misspelling of a security key.
const TYPO_DISTANCE_MAX: usize = 2;

/// Keys that name Java code which takes part in authentication. Kafka's own classes are built in.
const CLASS_KEYS: [&str; 6] = [
    keys::PRINCIPAL_BUILDER_CLASS.name(),
    keys::SASL_LOGIN_CLASS.name(),
    keys::SASL_LOGIN_CALLBACK_HANDLER_CLASS.name(),
    keys::SASL_CLIENT_CALLBACK_HANDLER_CLASS.name(),
    keys::SECURITY_PROVIDERS.name(),
    keys::SSL_PROVIDER.name(),
];

/// System properties that restrict Java's TLS, each with the key to use instead.
const TLS_PROPERTIES: [(&str, &str); 7] = [
    ("com.sun.net.ssl.checkRevocation", keys::OTTLA_SSL_CRL_LOCATION.name()),
    ("java.security.properties", keys::SSL_CIPHER_SUITES.name()),
    ("jdk.tls.client.cipherSuites", keys::SSL_CIPHER_SUITES.name()),
    ("jdk.tls.server.cipherSuites", keys::SSL_CIPHER_SUITES.name()),
    ("jdk.tls.server.protocols", keys::SSL_ENABLED_PROTOCOLS.name()),
    ("jdk.tls.server.SignatureSchemes", keys::SSL_CIPHER_SUITES.name()),
    ("jdk.tls.namedGroups", keys::SSL_CIPHER_SUITES.name()),
];

/// Returns a problem for each security setting that would be ignored.
pub(super) fn check(config: &Config, is_container: bool) -> Vec<Problem> {
    let listeners = listener_names(config);
    let mut problems = Vec::new();
    for (name, (value, origin)) in config.extra.iter().filter(|(_, (value, _))| !value.trim().is_empty()) {
        if matches!(origin, Origin::Environment(variable) if environment::is_service_link(variable, value)) {
            continue;
        }
        if name.starts_with(LISTENER_PREFIX) {
            problems.extend(check_listener_key(config, &listeners, name, value, origin));
        } else if !is_harmless(config, name, value.trim()) {
            // Outside a container, the environment may hold the credentials of an application.
            let is_ours = is_container || !matches!(origin, Origin::Environment(_));
            problems.extend(check_unknown_key(name, origin, is_ours));
        }
    }
    // A rule in `rules.rs` covers the global principal builder.
    for key in CLASS_KEYS.into_iter().filter(|key| *key != keys::PRINCIPAL_BUILDER_CLASS.name()) {
        let class = config.static_value(key).map_or_default(ToString::to_string);
        problems.extend(check_class(key, &class, config.origin(key)));
    }
    if config.listeners().iter().any(|listener| listener.protocol.has_tls()) {
        problems
            .extend(TLS_PROPERTIES.iter().filter_map(|(name, key)| check_tls_property(config, name, key)));
    }
    problems
}

/// Returns whether an unknown key is a common leftover that asks for no more protection than the node has.
fn is_harmless(config: &Config, name: &str, value: &str) -> bool {
    let is_served = |listener: &Listener| listener.protocol.name().eq_ignore_ascii_case(value);
    match name {
        "security.protocol" => {
            value.eq_ignore_ascii_case("PLAINTEXT") || config.listeners().iter().any(is_served)
        }
        "sasl.mechanism" | "delegation.token.enable" => true,
        "sasl.enabled" | "ssl.enabled" | "tls.enabled" => value.eq_ignore_ascii_case("false"),
        _ => false,
    }
}

/// Returns the security key of which `name` is probably a misspelling.
fn misspelt_key(name: &str) -> Option<&'static str> {
    let known = keys::broker_keys().map(|key| key.name).chain([SUPER_USERS, ALLOW_EVERYONE]);
    let name = name.to_lowercase();
    nearest(&name, known).filter(|near| is_security_key(near) && distance(&name, near) <= TYPO_DISTANCE_MAX)
}

fn check_unknown_key(name: &str, origin: &Origin, is_ours: bool) -> Option<Problem> {
    if nearest::is_known_undeclared(name) || ADD_ON_PREFIXES.iter().any(|prefix| name.starts_with(prefix)) {
        return None;
    }
    let intended = misspelt_key(name);
    (intended.is_some() || is_ours && is_security_key(name))
        .then(|| refusal(name, origin, "is unknown", intended))
}

fn check_listener_key(
    config: &Config,
    listeners: &[String],
    name: &str,
    value: &str,
    origin: &Origin,
) -> Option<Problem> {
    let rest = name.strip_prefix(LISTENER_PREFIX)?;
    let (listener, suffix) = rest.split_once('.')?;
    let of_mechanism = suffix.split_once('.').filter(|(mechanism, _)| MECHANISMS.contains(mechanism));
    let key = of_mechanism.map_or(suffix, |(_, key)| key);
    let is_declared = keys::broker_key(key).is_some();
    if !is_security_key(key) && misspelt_key(key).is_none()
        || ADD_ON_PREFIXES.iter().any(|add_on| key.starts_with(add_on))
    {
        return None;
    }
    let is_listener = listeners.iter().any(|known| known == listener);
    if is_listener && is_declared {
        return CLASS_KEYS.contains(&key).then(|| check_class(name, value, origin)).flatten();
    }
    let intended = intended_listener_key(listeners, name);
    // The key is harmless if no listener here could have been meant. A dedicated controller, for example, may
    // share its settings with brokers, whose listeners it does not know.
    let could_use_it = |Listener { name, protocol, .. }: &Listener| {
        let applies = protocol.has_sasl() && !key.starts_with("ssl.")
            || protocol.has_tls() && !key.starts_with("sasl.");
        applies && config.extra(&format!("{LISTENER_PREFIX}{}.{suffix}", name.to_lowercase())).is_none()
    };
    let has_candidate = config.has_role(BROKER) && config.listeners().iter().any(could_use_it);
    if is_declared && intended.is_none() && !has_candidate {
        return None;
    }
    let fault = if is_declared { "names no listener of this node" } else { "is unknown" };
    Some(refusal(name, origin, fault, intended.as_deref()))
}

/// Returns the valid listener key that differs from `name` only in case, in separators or by a typo.
fn intended_listener_key(listeners: &[String], name: &str) -> Option<String> {
    let letters = |text: &str| text.to_lowercase().replace(['.', '_', '-'], "");
    let written = letters(name);
    let mut prefixes = Vec::new();
    for listener in listeners {
        prefixes.push(format!("{LISTENER_PREFIX}{listener}."));
        prefixes.extend(MECHANISMS.map(|mechanism| format!("{LISTENER_PREFIX}{listener}.{mechanism}.")));
    }
    let security_keys = keys::broker_keys().map(|key| key.name).filter(|key| is_security_key(key));
    let candidates =
        security_keys.flat_map(|key| prefixes.iter().map(move |prefix| format!("{prefix}{key}")));
    let close = candidates.filter_map(|candidate| {
        let expected = letters(&candidate);
        let is_similar = expected.len().abs_diff(written.len()) <= TYPO_DISTANCE_MAX;
        is_similar.then(|| (distance(&written, &expected), candidate))
    });
    close.min().filter(|(distance, _)| *distance <= TYPO_DISTANCE_MAX).map(|(_, candidate)| candidate)
}

/// Returns the lower-case names of all listeners that the configuration mentions.
fn listener_names(config: &Config) -> Vec<String> {
    let mapped =
        parse_protocol_map(&config.get_str(keys::LISTENER_SECURITY_PROTOCOL_MAP)).unwrap_or_default();
    let names =
        mapped.into_iter().map(|(name, _)| name).chain(config.get_list(keys::CONTROLLER_LISTENER_NAMES));
    let of_metrics = config.get_optional_str(keys::OTTLA_METRICS_SSL_LISTENER_NAME);
    names.chain(of_metrics).map(|name| name.to_lowercase()).collect()
}

fn refusal(name: &str, origin: &Origin, fault: &str, intended: Option<&str>) -> Problem {
    let remedy = match (intended, origin) {
        (Some(key), Origin::Environment(_)) => {
            format!("write {}, or remove it", environment::variable_of(key))
        }
        (Some(key), _) => format!("write {key}, or remove it"),
        (None, _) => "correct its name, or remove it if you do not depend on it".to_owned(),
    };
    Problem::with_remedy(
        format!("{origin}: the security setting {name} {fault} and would have no effect"),
        remedy,
    )
}

fn check_class(name: &str, class: &str, origin: &Origin) -> Option<Problem> {
    let class = class.trim();
    let is_built_in = class.is_empty() || class == "SunJSSE" || class.starts_with("org.apache.kafka.");
    (!is_built_in).then(|| {
        Problem::with_remedy(
            format!("{name} = {class} ({origin}): custom Java classes cannot be loaded"),
            "remove it if you do not depend on it",
        )
    })
}

fn check_tls_property(config: &Config, name: &str, key: &str) -> Option<Problem> {
    let variable = config.java_properties.variable(name)?;
    let value = config.java_property(name)?;
    let allows_all_versions = value.contains("TLSv1.2") && value.contains("TLSv1.3");
    (value != "false" && !allows_all_versions).then(|| {
        Problem::with_remedy(
            format!("-D{name} in {variable} would have no effect: Ottla does not use Java's TLS"),
            format!("remove it; the closest setting is {key}"),
        )
    })
}

#[cfg(test)]
mod tests {
    use crate::{Config, Sources};

    /// Loads a node with a TLS listener `SASL_HOST` and more variables, one per line.
    fn load(variable: &str, is_container: bool) -> Result<(), String> {
        let variables = [
            "KAFKA_LISTENERS=SASL_HOST://localhost:1",
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=SASL_HOST:SSL",
            "KAFKA_SSL_KEYSTORE_LOCATION=/node.pem",
            variable,
        ];
        let pairs =
            variables.iter().flat_map(|lines| lines.lines()).filter_map(|variable| variable.split_once('='));
        let environment = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let sources = Sources { environment, is_container, ..Sources::default() };
        Config::load(&sources).map(drop).map_err(|errors| errors.to_string())
    }

    #[test]
    fn ineffective_security_variables_are_refused_with_the_fix() {
        let client_auth = "write KAFKA_LISTENER_NAME_SASL__HOST_SSL_CLIENT_AUTH";
        for (variable, expected) in [
            ("KAFKA_SSL_CLIENT_AUHT=required", "write KAFKA_SSL_CLIENT_AUTH"),
            ("KAFKA_CFG_AUTHORISER_CLASS_NAME=sesame", "write KAFKA_AUTHORIZER_CLASS_NAME"),
            ("KAFKA_SUPER_USER=sesame", "write KAFKA_SUPER_USERS"),
            ("KAFKA_ALLOW_EVERYONE_IF_NO_ACLS_FOUND=false", "write KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND"),
            ("KAFKA_LISTENER_NAME_SASL_HOST_SSL_CLIENT_AUTH=required", client_auth),
            ("KAFKA_LISTENER_NAME_SASL__HOTS_SSL_CLIENT_AUTH=required", client_auth),
            ("KAFKA_TLS_SASL_HOTS_CLIENT_AUTH=required", client_auth),
            (
                "KAFKA_LISTENER_NAME_SASL__HOST_SCRAM_SHA_512_SASL_JAAS_CONFIG=sesame",
                "_SCRAM___SHA___512_SASL",
            ),
            ("KAFKA_LISTENER_NAME_OTHER_SSL_KEY_PASSWORD=sesame", "names no listener"),
            ("KAFKA_LISTENER_NAME_SASL__HOST_SSL_KEYSTORE_FILENAME=a", "is unknown"),
            ("KAFKA_LISTENER_NAME_SASL__HOST_PRINCIPAL_BUILDER_CLASS=a.B", "custom Java classes"),
            ("KAFKA_SASL_LOGIN_CALLBACK_HANDLER_CLASS=a.B", "custom Java classes"),
            ("KAFKA_SSL_PROVIDER=BCJSSE", "custom Java classes"),
            ("KAFKA_OPTS=-Dcom.sun.net.ssl.checkRevocation=true", "ottla.ssl.crl.location"),
            ("KAFKA_OPTS=-Djdk.tls.server.protocols=TLSv1.3", "ssl.enabled.protocols"),
            ("KAFKA_CFG_SSL_KEYSTORE_LOCATION=/sesame", "set ssl.keystore.location to different values"),
            ("kafka_ssl_client_auth=required", "write KAFKA_SSL_CLIENT_AUTH"),
        ] {
            for is_container in [true, false] {
                let error = load(variable, is_container).expect_err(variable);
                assert!(error.contains(expected) && !error.contains("sesame"), "{variable}: {error}");
            }
        }
    }

    #[test]
    fn variables_of_an_application_are_refused_only_in_a_container() {
        for variable in [
            "KAFKA_SASL_PASSWORD=sesame",
            "KAFKA_SECURITY_PROTOCOL=SASL_SSL",
            "KAFKA_ENABLE_ACLS=true",
            "KAFKA_SASL_ENABLED=true",
        ] {
            assert!(load(variable, true).unwrap_err().contains("would have no effect"), "{variable}");
            assert_eq!(load(variable, false), Ok(()));
        }
    }

    #[test]
    fn harmless_variables_do_not_prevent_startup() {
        for variable in [
            "KAFKA_TLS_SERVICE_HOST=10.0.0.1",
            "KAFKA_SERVICE_PORT_SASL=9093",
            "KAFKA_TLS_PORT=tcp://10.0.0.1:9093",
            "KAFKA_TLS_PORT_9093_TCP_PROTO=tcp",
            "KAFKA_ZOOKEEPER_SSL_CLIENT_ENABLE=true",
            "KAFKA_CONFLUENT_METRICS_REPORTER_SASL_MECHANISM=PLAIN",
            "KAFKA_RSM_CONFIG_STORAGE_AWS_CREDENTIALS=a",
            "KAFKA_LISTENER_NAME_OTHER_MAX_CONNECTIONS=1",
            "KAFKA_LISTENER_NAME_SASL__HOST_SSL_CLIENT_AUTH=none",
            "KAFKA_CFG_SSL_KEYSTORE_LOCATION=/node.pem",
            "KAFKA_OTTLA_METRICS_SSL_LISTENER_NAME=METRICS\nKAFKA_LISTENER_NAME_METRICS_SSL_KEY_PASSWORD=a",
            "KAFKA_SSL_UNKNOWN=",
            "KAFKA_SASL_ENABLED=false\nKAFKA_SSL_ENABLED=false\nKAFKA_TLS_ENABLED=FALSE",
            "KAFKA_SSL_ENGINE_FACTORY_CLASS=org.apache.kafka.common.security.ssl.DefaultSslEngineFactory",
            "KAFKA_SECURITY_PROTOCOL=PLAINTEXT\nKAFKA_SASL_MECHANISM=PLAIN",
            "KAFKA_SECURITY_PROTOCOL=SSL",
            "KAFKA_LISTENER_NAME_OTHER_PLAIN_SASL_JAAS_CONFIG=a",
            "KAFKA_LISTENER_NAME_OTHER_SSL_KEY_PASSWORD=a\nKAFKA_LISTENER_NAME_SASL__HOST_SSL_KEY_PASSWORD=b",
            "KAFKA_OPTS=-Djdk.tls.server.protocols=TLSv1.2,TLSv1.3",
            "KAFKA_LOG_RETENTOIN_MS=1",
            "KAFKA_OPTS=-Djava.security.egd=file:/dev/urandom -Dcom.sun.net.ssl.checkRevocation=false",
        ] {
            assert_eq!(load(variable, true), Ok(()), "{variable}");
        }
    }

    #[test]
    fn keys_in_a_properties_file_are_checked_too() {
        let dir = tempfile::tempdir().unwrap();
        let load = |text: &str| {
            let file = dir.path().join("server.properties");
            std::fs::write(&file, text).unwrap();
            let environment = vec![("KAFKA_STORE_PASSWORD".to_owned(), "sesame".to_owned())];
            let sources = Sources { file: Some(file), environment, is_container: true, ..Sources::default() };
            Config::load(&sources).map(drop).map_err(|errors| errors.to_string())
        };
        let placeholder = "config.providers=env\n\
            config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
            ssl.key.password=${env:KAFKA_STORE_PASSWORD}\n";
        assert_eq!(load(placeholder), Ok(()), "a variable that the file refers to is not a setting");
        let error = load(&format!("{placeholder}listener.name.SSL.ssl.client.auth=required")).unwrap_err();
        assert!(
            error.contains("server.properties:4")
                && error.contains("write listener.name.ssl.ssl.client.auth")
        );
    }
}
