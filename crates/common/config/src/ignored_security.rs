//! Refuses a restriction that would have no effect: a misspelt key, a key of a listener that does not exist, a Java class, or a
//! system property that restricts the JVM. With a mere warning, the node would run with less protection than its operator believes.
//!
//! Many working Kafka configurations contain such settings, so one that would have restricted nothing only causes a warning.

mod effect;
mod intent;
#[cfg(test)]
mod tests;

use super::error::Problem;
use super::origin::Origin;
use super::{BROKER, Config, environment, keys, nearest};
use intent::{Intent, LISTENER_PREFIX, MECHANISMS, NODE_KEYS, Scope, listener_names};

/// Prefixes of add-ons with their own client settings. They do not protect the broker's listeners.
const ADD_ON_PREFIXES: [&str; 5] =
    ["confluent.", "cruise.control.", "kafka.rest.", "metric.", "remote.log.metadata."];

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

/// Returns a problem for each restriction that would be ignored, and adds a warning for the other ignored security settings.
pub(super) fn check(config: &mut Config, is_container: bool) -> Vec<Problem> {
    let mut problems = Vec::new();
    let mut warnings = Vec::new();
    for (name, (value, origin)) in config.extra.iter().filter(|(_, (value, _))| !value.trim().is_empty()) {
        if let Some(key) = key_for_known_listener(config, name) {
            problems.extend(CLASS_KEYS.contains(&key).then(|| check_class(name, value, origin)).flatten());
            continue;
        }
        let Some(intent) = Intent::of(config, name).filter(|_| !is_for_others(name, value, origin)) else {
            continue;
        };
        // Outside a container, the environment may hold the settings of an application.
        let is_ours = is_container || !matches!(origin, Origin::Environment(_));
        if !is_ours && intent.scope == Scope::Node && intent.corrected.is_none() {
            continue;
        }
        // A dedicated controller may share its settings with brokers, whose listeners it does not know.
        if intent.scope == Scope::UnknownListener && !config.has_role(BROKER) {
            continue;
        }
        let (what, remedy) = describe(name, origin, &intent);
        if effect::would_restrict(config, name, value.trim(), &intent) {
            problems.push(Problem::with_remedy(what, remedy));
        } else if nearest::is_listener_key(name)
            || name.starts_with(LISTENER_PREFIX) && intent.corrected.is_some()
        {
            // Any other name already has a warning that says as much.
            warnings.push(format!("{what}; {remedy}"));
        }
    }
    config.warnings.append(&mut warnings);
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

/// Returns the key in `listener.name.<listener>.[<mechanism>.]<key>`, if both the listener and the key exist.
fn key_for_known_listener(config: &Config, name: &str) -> Option<&'static str> {
    let (listener, suffix) = name.strip_prefix(LISTENER_PREFIX)?.split_once('.')?;
    let of_mechanism = suffix.split_once('.').filter(|(mechanism, _)| MECHANISMS.contains(mechanism));
    let key = keys::broker_key(of_mechanism.map_or(suffix, |(_, key)| key));
    let key = key.filter(|key| !NODE_KEYS.contains(&key.name))?;
    listener_names(config).iter().any(|known| known == listener).then_some(key.name)
}

/// Returns whether a setting belongs to a plugin, to an add-on or to Kubernetes.
fn is_for_others(name: &str, value: &str, origin: &Origin) -> bool {
    let is_add_ons = |prefix: &&str| name.starts_with(prefix) || name.contains(&format!(".{prefix}"));
    nearest::is_known_undeclared(name)
        || ADD_ON_PREFIXES.iter().any(is_add_ons)
        || matches!(origin, Origin::Environment(variable) if environment::is_service_link(variable, value))
}

/// Returns what is wrong with a setting, and the remedy.
fn describe(name: &str, origin: &Origin, intent: &Intent) -> (String, String) {
    let paraphrased = intent.key.and_then(|key| match &intent.scope {
        Scope::Node => Some(key.to_owned()),
        Scope::Listener(listener) if key == keys::SASL_JAAS_CONFIG.name() => {
            Some(format!("{LISTENER_PREFIX}{listener}.plain.{key}"))
        }
        Scope::Listener(listener) => Some(format!("{LISTENER_PREFIX}{listener}.{key}")),
        Scope::UnknownListener => None,
    });
    let of_node = intent.key.filter(|key| NODE_KEYS.contains(key)).map(str::to_owned);
    let remedy = match of_node.or_else(|| intent.corrected.clone()).or(paraphrased) {
        Some(key) => format!("write {}, or remove it", environment::spelling(&key, origin)),
        None => "correct its name, or remove it if you do not depend on it".to_owned(),
    };
    let fault =
        if intent.scope == Scope::UnknownListener { "names no listener of this node" } else { "is unknown" };
    (format!("{origin}: the security setting {name} {fault} and would have no effect"), remedy)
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
