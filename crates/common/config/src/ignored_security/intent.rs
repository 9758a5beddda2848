//! Infers what the author of an ignored security setting meant: which key, and for which listeners.

use crate::authorizer::{ALLOW_EVERYONE, SUPER_USERS};
use crate::listeners::parse_protocol_map;
use crate::nearest::{distance, letters};
use crate::security_keys::is_security_key;
use crate::{Config, keys};

pub(super) const LISTENER_PREFIX: &str = "listener.name.";
pub(super) const MECHANISMS: [&str; 5] = ["plain", "scram-sha-256", "scram-sha-512", "oauthbearer", "gssapi"];
/// Keys that apply to the whole node, and have no effect with a listener's prefix.
pub(super) const NODE_KEYS: [&str; 4] = [
    keys::AUTHORIZER_CLASS_NAME.name(),
    keys::SECURITY_INTER_BROKER_PROTOCOL.name(),
    ALLOW_EVERYONE,
    SUPER_USERS,
];
/// Largest edit distance at which an unknown key counts as a misspelling of a security key.
const TYPO_DISTANCE_MAX: usize = 2;

/// Keys by the words with which people paraphrase them. A name must have a word that starts with each.
const PARAPHRASES: &[(&[&str], &str)] = &[
    (&["client", "auth"], keys::SSL_CLIENT_AUTH.name()),
    (&["client", "cert", "require"], keys::SSL_CLIENT_AUTH.name()),
    (&["authorizer", "class"], keys::AUTHORIZER_CLASS_NAME.name()),
    (&["authorizer", "name"], keys::AUTHORIZER_CLASS_NAME.name()),
    (&["allow", "everyone"], ALLOW_EVERYONE),
    (&["enable", "mechanism"], keys::SASL_ENABLED_MECHANISMS.name()),
    (&["protocol", "map"], keys::LISTENER_SECURITY_PROTOCOL_MAP.name()),
    (&["cipher"], keys::SSL_CIPHER_SUITES.name()),
    (&["protocols"], keys::SSL_ENABLED_PROTOCOLS.name()),
    (&["crl"], keys::OTTLA_SSL_CRL_LOCATION.name()),
    (&["truststore", "file"], keys::SSL_TRUSTSTORE_LOCATION.name()),
    (&["truststore", "path"], keys::SSL_TRUSTSTORE_LOCATION.name()),
    (&["mapping", "rule"], keys::SSL_PRINCIPAL_MAPPING_RULES.name()),
    (&["callback", "server"], keys::SASL_SERVER_CALLBACK_HANDLER_CLASS.name()),
    (&["reauth"], keys::CONNECTIONS_MAX_REAUTH_MS.name()),
    (&["audience"], keys::SASL_OAUTHBEARER_EXPECTED_AUDIENCE.name()),
    (&["issuer"], keys::SASL_OAUTHBEARER_EXPECTED_ISSUER.name()),
];
/// Like [`PARAPHRASES`], for names with a listener's prefix. Without it, these are the settings of a client.
const LISTENER_PARAPHRASES: &[(&[&str], &str)] =
    &[(&["mechanism"], keys::SASL_ENABLED_MECHANISMS.name()), (&["jaas"], keys::SASL_JAAS_CONFIG.name())];

/// The listeners that a setting was meant for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Scope {
    Node,
    /// A listener that the configuration mentions, in lower case.
    Listener(String),
    /// A listener that it does not mention, which may be a wrong name for any other.
    UnknownListener,
}

#[derive(Debug)]
pub(super) struct Intent {
    pub(super) scope: Scope,
    /// `None` if the name resembles no key.
    pub(super) key: Option<&'static str>,
    /// The valid name, if the written one differs from it only in case, in separators or by a typo.
    pub(super) corrected: Option<String>,
}

impl Intent {
    /// Returns `None` if `name` is not about security.
    pub(super) fn of(config: &Config, name: &str) -> Option<Self> {
        let Some(rest) = name.strip_prefix(LISTENER_PREFIX) else {
            let misspelt = misspelt_key(name);
            let key = misspelt.or_else(|| paraphrased_key(name, PARAPHRASES));
            let intent = Self { scope: Scope::Node, key, corrected: misspelt.map(str::to_owned) };
            return (misspelt.is_some() || is_security_key(name)).then_some(intent);
        };
        let listeners = listener_names(config);
        if let Some(intent) = misspelt_listener_key(&listeners, rest) {
            return Some(intent);
        }
        let written = words(rest);
        let named = listeners.into_iter().filter(|listener| written.starts_with(&words(listener)));
        let listener = named.max_by_key(String::len);
        let suffix = written.get(listener.as_ref().map_or(1, |listener| words(listener).len())..)?;
        let mut suffixes =
            (0..suffix.len()).filter_map(|start| suffix.get(start..)).map(|words| words.join("."));
        let suffix = suffix.join(".");
        let key = suffixes
            .find_map(|suffix| misspelt_key(&suffix))
            .or_else(|| paraphrased_key(&suffix, PARAPHRASES))
            .or_else(|| paraphrased_key(&suffix, LISTENER_PARAPHRASES));
        let scope = listener.map_or(Scope::UnknownListener, Scope::Listener);
        (key.is_some() || is_security_key(&suffix)).then_some(Self { scope, key, corrected: None })
    }
}

/// Returns the lower-case names of all listeners that the configuration mentions.
pub(super) fn listener_names(config: &Config) -> Vec<String> {
    let mapped =
        parse_protocol_map(&config.get_str(keys::LISTENER_SECURITY_PROTOCOL_MAP)).unwrap_or_default();
    let names =
        mapped.into_iter().map(|(name, _)| name).chain(config.get_list(keys::CONTROLLER_LISTENER_NAMES));
    let of_metrics = config.get_optional_str(keys::OTTLA_METRICS_SSL_LISTENER_NAME);
    names.chain(of_metrics).map(|name| name.to_lowercase()).collect()
}

pub(super) fn words(name: &str) -> Vec<String> {
    name.split(['.', '_', '-']).map(str::to_lowercase).collect()
}

fn security_keys() -> impl Iterator<Item = &'static str> {
    keys::broker_keys()
        .map(|key| key.name)
        .chain([SUPER_USERS, ALLOW_EVERYONE])
        .filter(|key| is_security_key(key))
}

/// Returns the edit distance between two names without their separators, if it is that of a typo.
fn typo_distance(written: &str, name: &str) -> Option<usize> {
    let expected = letters(name);
    let is_similar = expected.len().abs_diff(written.len()) <= TYPO_DISTANCE_MAX;
    is_similar.then(|| distance(written, &expected)).filter(|distance| *distance <= TYPO_DISTANCE_MAX)
}

fn misspelt_key(name: &str) -> Option<&'static str> {
    let written = letters(name);
    security_keys().filter_map(|key| Some((typo_distance(&written, key)?, key))).min().map(|(_, key)| key)
}

/// `rest` is the name after [`LISTENER_PREFIX`].
fn misspelt_listener_key(listeners: &[String], rest: &str) -> Option<Intent> {
    let written = letters(rest);
    let mut close = Vec::new();
    for listener in listeners {
        let of_mechanisms = MECHANISMS.map(|mechanism| format!("{listener}.{mechanism}."));
        for prefix in of_mechanisms.into_iter().chain([format!("{listener}.")]) {
            for key in security_keys() {
                let name = format!("{prefix}{key}");
                close.extend(typo_distance(&written, &name).map(|distance| (distance, name, listener, key)));
            }
        }
    }
    let (_, name, listener, key) = close.into_iter().min()?;
    let corrected = Some(format!("{LISTENER_PREFIX}{name}"));
    Some(Intent { scope: Scope::Listener(listener.clone()), key: Some(key), corrected })
}

fn paraphrased_key(name: &str, paraphrases: &[(&[&str], &'static str)]) -> Option<&'static str> {
    let written = words(name);
    let has = |start: &&str| written.iter().any(|word| word.starts_with(start));
    paraphrases.iter().find(|(starts, _)| starts.iter().all(has)).map(|(_, key)| *key)
}
