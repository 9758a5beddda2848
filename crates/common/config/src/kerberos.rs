//! Kerberos settings: the options of `Krb5LoginModule`, and the `sasl.kerberos.*` keys.

use security::kerberos::{KerberosRules, LOGIN_MODULE};
use security::{LoginModule, Mechanism};

use super::error::Problem;
use super::keys;
use super::listener_config::ListenerConfig;

/// The Java system property that names krb5.conf.
pub const KRB5_CONF_PROPERTY: &str = "java.security.krb5.conf";
/// Overrides the default realm in Java, and so decides whom the rule `DEFAULT` admits.
const REALM_PROPERTY: &str = "java.security.krb5.realm";
const DEFAULT_SERVICE_NAME: &str = "kafka";

/// The GSSAPI settings of a listener.
#[derive(Clone, Debug)]
pub struct KerberosConfig {
    /// The principal that clients' tickets must be for. Without a realm, it is in the default one.
    pub principal: String,
    /// Path of the keytab, or `None` for the Kerberos library's default.
    pub keytab: Option<String>,
    pub rules: KerberosRules,
}

/// The credentials with which a node or a tool authenticates to brokers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KerberosCredentials {
    /// First component of the brokers' principals.
    pub service_name: String,
    /// The client's principal, or `None` for the one that the source has.
    pub principal: Option<String>,
    /// Sources of tickets, in the order in which they are tried. Never empty.
    pub sources: Vec<TicketSource>,
}

/// A source of tickets. `None` selects the Kerberos library's default location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TicketSource {
    /// A ticket cache that `kinit` maintains.
    Cache(Option<String>),
    /// The path of a keytab.
    Keytab(Option<String>),
}

impl KerberosConfig {
    pub(super) fn new(own: ListenerConfig<'_>, module: Option<&LoginModule>) -> Result<Self, Problem> {
        let key = jaas_key(own);
        let example = format!(
            "{key} = {LOGIN_MODULE} required useKeyTab=true keyTab=\"/path/of/kafka.keytab\" \
             principal=\"kafka/HOST@REALM\";"
        );
        let Some(module) = module else {
            return Err(Problem::with_remedy(
                format!("{key} is not set: GSSAPI (Kerberos), the default SASL mechanism, needs a keytab"),
                format!(
                    "set sasl.enabled.mechanisms to SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or OAUTHBEARER, or set \
                     {example}"
                ),
            ));
        };
        let lacks = |what: &str| {
            let cause = format!("the Krb5LoginModule of listener {} has no {what}", own.listener());
            Problem::with_remedy(cause, format!("write {example}"))
        };
        if !is_true(module, "useKeyTab") {
            return Err(lacks("useKeyTab=true: a broker cannot verify tickets without a keytab"));
        }
        let principal = option(module, "principal").filter(|principal| principal != "*");
        let principal = principal.ok_or_else(|| lacks("principal"))?;
        if own.config().java_property(REALM_PROPERTY).is_some() {
            return Err(Problem::with_remedy(
                format!("-D{REALM_PROPERTY} is not supported"),
                "remove it and -Djava.security.krb5.kdc, and set default_realm and the KDC in krb5.conf",
            ));
        }
        let rules = own.find(keys::SASL_KERBEROS_PRINCIPAL_TO_LOCAL_RULES)?;
        let rules = KerberosRules::parse(rules.list())
            .map_err(|error| Problem::general(format!("{}: {error}", rules.source_label)))?;
        Ok(Self { principal, keytab: keytab(module), rules })
    }
}

impl KerberosCredentials {
    /// Reads a client's `Krb5LoginModule`. `service_name` is the value of `sasl.kerberos.service.name`.
    ///
    /// # Errors
    /// The module is another one, has no source of tickets, or contradicts `service_name`.
    pub fn of_module(module: &LoginModule, service_name: Option<&str>) -> Result<Self, String> {
        if module.class() != LOGIN_MODULE {
            return Err(format!("{} is not the login module of GSSAPI: use {LOGIN_MODULE}", module.class()));
        }
        let service_name = match (module.option("serviceName"), service_name) {
            (Some(of_module), Some(of_key)) if of_module != of_key => {
                return Err(format!(
                    "serviceName=\"{of_module}\" contradicts sasl.kerberos.service.name = {of_key}: remove one"
                ));
            }
            (of_module, of_key) => of_module.or(of_key).unwrap_or(DEFAULT_SERVICE_NAME).to_owned(),
        };
        let cache =
            is_true(module, "useTicketCache").then(|| TicketSource::Cache(option(module, "ticketCache")));
        let keytab = is_true(module, "useKeyTab").then(|| TicketSource::Keytab(keytab(module)));
        let sources: Vec<_> = cache.into_iter().chain(keytab).collect();
        if sources.is_empty() {
            return Err("Krb5LoginModule needs useTicketCache=true, or useKeyTab=true and keyTab".to_owned());
        }
        Ok(Self { service_name, principal: option(module, "principal"), sources })
    }

    /// Builds credentials from librdkafka's properties. Without a keytab, the default ticket cache decides
    /// the principal.
    #[must_use]
    pub fn new(service_name: Option<&str>, principal: Option<&str>, keytab: Option<&str>) -> Self {
        let source =
            keytab.map_or(TicketSource::Cache(None), |path| TicketSource::Keytab(Some(path.to_owned())));
        Self {
            service_name: service_name.unwrap_or(DEFAULT_SERVICE_NAME).to_owned(),
            principal: keytab.and(principal).map(str::to_owned),
            sources: vec![source],
        }
    }

    /// Reads the credentials with which this node connects to a listener of other nodes.
    pub(super) fn of_node(own: ListenerConfig<'_>, module: &LoginModule) -> Result<Self, Problem> {
        let service_name =
            own.find_for_mechanism(Mechanism::Gssapi.name(), keys::SASL_KERBEROS_SERVICE_NAME)?;
        Self::of_module(module, service_name.text().filter(|name| !name.is_empty()))
            .map_err(|reason| Problem::general(format!("listener {}: {reason}", own.listener())))
    }
}

/// Returns the key of a listener's JAAS configuration for GSSAPI.
pub(super) fn jaas_key(own: ListenerConfig<'_>) -> String {
    own.name_of(&format!("gssapi.{}", keys::SASL_JAAS_CONFIG))
}

fn is_true(module: &LoginModule, name: &str) -> bool {
    module.option(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
}

fn option(module: &LoginModule, name: &str) -> Option<String> {
    module.option(name).filter(|value| !value.is_empty()).map(str::to_owned)
}

/// Returns the keytab's path, without the type prefixes that Java accepts.
fn keytab(module: &LoginModule) -> Option<String> {
    let name = option(module, "keyTab")?;
    let path = match name.split_once(':') {
        Some((prefix, path)) if ["FILE", "ANY", "SRVTAB"].contains(&&*prefix.to_uppercase()) => path,
        _ => &name,
    };
    Some(path.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Config, OutboundCredentials, SaslConfig, Sources};

    const KEYTAB: &str = "useKeyTab=true storeKey=true keyTab=\"file:/k.keytab\" principal=\"kafka/h@R\"";

    fn load(options: &str, more: &[&str], java_options: &str) -> Result<Config, String> {
        let jaas = format!("listener.name.a.gssapi.sasl.jaas.config={LOGIN_MODULE} required {options};");
        let base = ["listeners=A://localhost:1", "listener.security.protocol.map=A:SASL_PLAINTEXT", &jaas];
        let overrides = base.iter().chain(more).map(|pair| (*pair).to_owned()).collect();
        let environment = vec![("KAFKA_OPTS".to_owned(), java_options.to_owned())];
        Config::load(&Sources { environment, overrides, ..Sources::default() })
            .map_err(|errors| errors.to_string())
    }

    #[test]
    fn one_jaas_line_serves_clients_and_authenticates_to_other_nodes() {
        let more = [
            "sasl.kerberos.service.name=other",
            "sasl.kerberos.principal.to.local.rules=RULE:[1:global]",
            "listener.name.a.sasl.kerberos.principal.to.local.rules=RULE:[2:$2], RULE:[1:$1]/U",
        ];
        let config = load(KEYTAB, &more, "").unwrap();
        let kerberos = SaslConfig::new(&config, "A").unwrap().kerberos.unwrap();
        assert_eq!((&*kerberos.principal, kerberos.keytab.as_deref()), ("kafka/h@R", Some("/k.keytab")));
        assert_eq!(kerberos.rules.user("alice@R", None).as_deref(), Some("ALICE"));
        let outbound = OutboundCredentials::new(&config, "A", keys::SASL_MECHANISM_INTER_BROKER_PROTOCOL);
        let Ok(OutboundCredentials::Kerberos(outbound)) = outbound else { panic!("{outbound:?}") };
        assert_eq!(outbound, KerberosCredentials::new(Some("other"), Some("kafka/h@R"), Some("/k.keytab")));
    }

    #[test]
    fn unusable_listener_settings_are_rejected() {
        let rule = "sasl.kerberos.principal.to.local.rules=DEFAULT,RULE:[1:$2]";
        for (options, more, java_options, expected) in [
            ("useTicketCache=true principal=\"kafka/h\"", None, "", "has no useKeyTab=true"),
            ("useKeyTab=true", None, "", "has no principal"),
            ("useKeyTab=true principal=\"*\"", None, "", "has no principal"),
            (KEYTAB, Some(rule), "", "RULE:[1:$2] is not a valid rule"),
            (KEYTAB, None, "-Djava.security.krb5.realm=R", "set default_realm"),
        ] {
            let error = load(options, more.as_slice(), java_options).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn clients_try_the_ticket_cache_before_the_keytab() {
        let of = |options: &str, service_name| {
            let module = LoginModule::parse(&format!("{LOGIN_MODULE} required {options};")).unwrap();
            KerberosCredentials::of_module(&module, service_name)
        };
        let both =
            of("useKeyTab=TRUE useTicketCache=true ticketCache=\"/c\" serviceName=s", Some("s")).unwrap();
        assert_eq!(both.sources, [TicketSource::Cache(Some("/c".to_owned())), TicketSource::Keytab(None)]);
        assert_eq!(
            of("useTicketCache=true", None),
            Ok(KerberosCredentials::new(None, Some("ignored"), None))
        );
        assert!(of("useTicketCache=true serviceName=a", Some("b")).unwrap_err().contains("contradicts"));
        assert!(of("useKeyTab=false keyTab=\"/k\"", None).unwrap_err().contains("useKeyTab=true"));
    }
}
