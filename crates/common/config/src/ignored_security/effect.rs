//! Decides whether an ignored security setting would have restricted anything that the node now allows.

use std::path::Path;

use security::{LoginModule, Mechanism};

use super::intent::{Intent, MECHANISMS, Scope, words};
use crate::authorizer::{ALLOW_EVERYONE, SUPER_USERS};
use crate::listeners::parse_protocol_map;
use crate::login_module::login_module;
use crate::value::parse_list;
use crate::{ClientAuth, Config, Listener, ListenerConfig, SecurityProtocol, TlsConfig, Value, keys};

/// Prefixes of the keys that grant access, hold the node's own credentials, or tune. Any other key counts as a restriction.
const UNRESTRICTING: &[&str] = &[
    SUPER_USERS,
    "delegation.token.secret.",
    "sasl.client.",
    "sasl.kerberos.kinit.",
    "sasl.kerberos.min.",
    "sasl.kerberos.service.",
    "sasl.kerberos.ticket.",
    "sasl.login.",
    "sasl.mechanism.",
    "sasl.oauthbearer.assertion.",
    "sasl.oauthbearer.client.",
    "sasl.oauthbearer.token.",
    "ssl.allow.",
    "ssl.key",
    "ssl.protocol",
    "ssl.secure.",
    "ssl.trustmanager.",
    "ssl.truststore.password",
    "ssl.truststore.type",
];
const YES: [&str; 6] = ["true", "yes", "on", "1", "enabled", "required"];
/// Words with which a switch lifts a protection.
const LIFTING: [&str; 6] = ["allow", "disable", "disabled", "insecure", "no", "skip"];

/// Returns whether the node would be more restrictive if the setting `name` did what its author meant.
pub(super) fn would_restrict(config: &Config, name: &str, value: &str, intent: &Intent) -> bool {
    let listeners = listeners_in(config, intent);
    match intent.key {
        None => asks_for_missing_protection(config, name, value, &listeners),
        Some(key) if UNRESTRICTING.iter().any(|prefix| key.starts_with(prefix)) => false,
        Some(ALLOW_EVERYONE) => {
            let authorizer = config.authorizer().ok().flatten();
            !is_yes(value) && authorizer.is_some_and(|authorizer| authorizer.allows_everyone_without_acl())
        }
        Some(key) if key == keys::AUTHORIZER_CLASS_NAME.name() => !has_authorizer(config),
        Some(key) if key == keys::LISTENER_SECURITY_PROTOCOL_MAP.name() => {
            let wanted = parse_protocol_map(value).unwrap_or_default();
            let lacks = |(name, protocol): &(String, SecurityProtocol)| {
                listeners.iter().any(|listener| listener.name == *name && !provides(listener, *protocol))
            };
            wanted.iter().any(lacks)
        }
        Some(key) if key == keys::SECURITY_INTER_BROKER_PROTOCOL.name() => {
            let name = config.inter_broker_listener_name();
            let wanted = SecurityProtocol::from_name(value).unwrap_or(SecurityProtocol::Plaintext);
            listeners.iter().any(|listener| listener.name == name && !provides(listener, wanted))
        }
        Some(key) => {
            listeners.iter().any(|listener| restricts_listener(config, listener, key, value, &intent.scope))
        }
    }
}

/// Returns this node's listeners to which the setting would apply.
fn listeners_in(config: &Config, intent: &Intent) -> Vec<Listener> {
    let has_own_value = |listener: &Listener| {
        let own = ListenerConfig::new(config, &listener.name);
        intent.key.is_some_and(|key| {
            let mut names =
                MECHANISMS.iter().map(|mechanism| format!("{mechanism}.{key}")).chain([key.to_owned()]);
            names.any(|name| config.extra(&own.name_of(&name)).is_some())
        })
    };
    let mut listeners = config.listeners();
    listeners.retain(|listener| match &intent.scope {
        Scope::Node | Scope::UnknownListener => !has_own_value(listener),
        Scope::Listener(name) => listener.name.eq_ignore_ascii_case(name),
    });
    listeners
}

fn restricts_listener(
    config: &Config,
    listener: &Listener,
    key: &'static str,
    value: &str,
    scope: &Scope,
) -> bool {
    let own = ListenerConfig::new(config, &listener.name);
    let protocol = listener.protocol;
    let mechanisms = own.find(keys::SASL_ENABLED_MECHANISMS).map_or_default(|found| found.list().to_vec());
    let has_mechanism = |name: &str| protocol.has_sasl() && mechanisms.iter().any(|enabled| enabled == name);
    let current = own.find_for_mechanism(mechanisms.first().map_or("", String::as_str), key).ok();
    let wanted = keys::broker_key(key).and_then(|declared| Value::parse(declared, value).ok());
    let differs = wanted.is_none() || wanted != current.as_ref().map(|found| found.value.clone());
    if key == keys::SSL_CLIENT_AUTH.name() {
        // The key without a prefix does not apply to SASL listeners.
        let applies = protocol.has_tls() && (*scope != Scope::Node || !protocol.has_sasl());
        let is_wanted = is_yes(value) || value.eq_ignore_ascii_case("need");
        applies && is_wanted && client_auth(config, listener) != ClientAuth::Required
    } else if key == keys::SASL_ENABLED_MECHANISMS.name() {
        protocol.has_sasl() && omits_any(value, &mechanisms)
    } else if key == keys::SSL_ENABLED_PROTOCOLS.name() {
        protocol.has_tls() && omits_any(value, current.as_ref().map_or(&[], |found| found.list()))
    } else if key == keys::SASL_JAAS_CONFIG.name() {
        *scope != Scope::Node && has_mechanism("PLAIN") && omits_a_user(own, value)
    } else if key.starts_with("ssl.truststore.") || key == keys::SSL_PRINCIPAL_MAPPING_RULES.name() {
        // The images name a truststore relative to their directory of secrets.
        let is_same_file =
            current.is_some_and(|found| Path::new(found.text().unwrap_or_default()).ends_with(value));
        protocol.has_tls() && client_auth(config, listener) != ClientAuth::None && differs && !is_same_file
    } else if key == keys::SSL_ENDPOINT_IDENTIFICATION_ALGORITHM.name() {
        let is_off = current.is_some_and(|found| found.text().is_none_or(str::is_empty));
        protocol.has_tls() && is_off && value.eq_ignore_ascii_case("https")
    } else if key.contains("ssl.") {
        protocol.has_tls() && differs
    } else if key.contains("oauth") {
        has_mechanism("OAUTHBEARER") && differs
    } else if key.starts_with("sasl.") || key == keys::CONNECTIONS_MAX_REAUTH_MS.name() {
        protocol.has_sasl() && differs
    } else {
        differs
    }
}

fn omits_any(list: &str, allowed_now: &[String]) -> bool {
    let wanted = parse_list(list);
    allowed_now.iter().any(|now| !wanted.iter().any(|wanted| wanted.eq_ignore_ascii_case(now)))
}

/// Returns whether the listener accepts a PLAIN password, from a JAAS file for example, that `jaas_config` does not have.
fn omits_a_user(own: ListenerConfig<'_>, jaas_config: &str) -> bool {
    match (LoginModule::parse(jaas_config), login_module(own, Mechanism::Plain)) {
        (Ok(wanted), _) if !wanted.is_plain() => false,
        (Ok(wanted), Ok(Some(current))) => {
            current.users().any(|user| wanted.users().all(|other| other != user))
        }
        _ => true,
    }
}

/// Judges a name that resembles no key. It restricts only if it is a switch or names a protocol, as `KAFKA_SASL_ENABLED=true`
/// does. The others are mostly credentials for a script or a client in the same container.
fn asks_for_missing_protection(config: &Config, name: &str, value: &str, listeners: &[Listener]) -> bool {
    let written = words(name);
    let has = |words: &[&str]| written.iter().any(|word| words.contains(&word.as_str()));
    let lacks = |is_protected: &dyn Fn(&Listener) -> bool| {
        !listeners.is_empty() && !listeners.iter().any(is_protected)
    };
    let needs_certificate =
        |it: &Listener| it.protocol.has_tls() && client_auth(config, it) == ClientAuth::Required;
    if let Some(wanted) = SecurityProtocol::from_name(value).filter(|_| has(&["protocol"])) {
        lacks(&|listener| provides(listener, wanted))
    } else if !is_yes(value) || has(&LIFTING) {
        false
    } else if has(&["acl", "acls", "authorization", "authorizer"]) {
        !has_authorizer(config)
    } else if has(&["mtls"]) {
        lacks(&needs_certificate)
    } else if has(&["sasl", "scram", "kerberos", "oauth", "ldap"]) {
        lacks(&|listener| listener.protocol.has_sasl())
    } else if has(&["ssl", "tls"]) {
        lacks(&|listener| listener.protocol.has_tls())
    } else {
        has(&["auth", "authentication", "security"])
            && lacks(&|it| it.protocol.has_sasl() || needs_certificate(it))
    }
}

fn provides(listener: &Listener, wanted: SecurityProtocol) -> bool {
    (listener.protocol.has_tls() || !wanted.has_tls()) && (listener.protocol.has_sasl() || !wanted.has_sasl())
}

fn client_auth(config: &Config, listener: &Listener) -> ClientAuth {
    TlsConfig::of_server(config, &listener.name).map_or(ClientAuth::None, |tls| tls.client_auth)
}

fn has_authorizer(config: &Config) -> bool {
    !config.get_str(keys::AUTHORIZER_CLASS_NAME).is_empty()
}

fn is_yes(value: &str) -> bool {
    YES.iter().any(|yes| value.eq_ignore_ascii_case(yes))
}
