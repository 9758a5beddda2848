//! SASL settings of a listener.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use model::clamp;
use security::{LoginModule, Mechanism};

use super::error::Problem;
use super::kerberos::{self, KerberosConfig, KerberosCredentials};
use super::listener_config::{ListenerConfig, ResolvedValue};
use super::login_module::login_module;
use super::oauth::TokenConfig;
use super::{Config, Secret, allow_lists, keys};

/// Size limit of SASL frames unless `sasl.server.max.receive.size` is set. Kafka's default lets any
/// unauthenticated client use half a megabyte.
const MESSAGE_BYTES_MAX: usize = 16 << 10;
/// The same limit for tokens that list the user's groups. Active Directory allows 64 KiB, and base64 adds a
/// third.
const GROUPS_TOKEN_BYTES_MAX: usize = 96 << 10;

const PLAIN_HANDLER: &str = "org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler";
const TOKEN_HANDLER: &str =
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler";

/// The SASL configuration of one listener.
#[derive(Clone, Debug)]
pub struct SaslConfig {
    pub mechanisms: Vec<SaslMechanism>,
    /// Users for PLAIN.
    pub users: PlainUsers,
    /// OAUTHBEARER settings, if that mechanism is enabled.
    pub tokens: Option<TokenConfig>,
    /// GSSAPI settings, if that mechanism is enabled.
    pub kerberos: Option<KerberosConfig>,
    /// Delay before the response to a failed authentication.
    pub failure_delay: Duration,
    /// Maximum frame size before authentication, in bytes.
    pub message_bytes_max: usize,
    /// Like `message_bytes_max`, during an exchange whose tokens list the user's groups.
    groups_token_bytes_max: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SaslMechanism {
    pub mechanism: Mechanism,
    /// Time after which the client must re-authenticate. `None` means never.
    pub session_max: Option<Duration>,
}

/// Passwords by user.
#[derive(Clone, Default)]
pub struct PlainUsers(BTreeMap<String, String>);

impl PlainUsers {
    #[must_use]
    pub fn password(&self, user: &str) -> Option<&str> {
        self.0.get(user).map(String::as_str)
    }
}

impl fmt::Debug for PlainUsers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

impl SaslConfig {
    /// Reads the SASL settings of the named listener.
    ///
    /// # Errors
    /// The settings are invalid or unsupported.
    pub fn new(config: &Config, listener: &str) -> Result<Self, Problem> {
        let own = ListenerConfig::new(config, listener);
        let enabled = own.find(keys::SASL_ENABLED_MECHANISMS)?;
        let mut mechanisms = Vec::new();
        let mut users = PlainUsers::default();
        let mut tokens = None;
        let mut kerberos = None;
        for name in enabled.list() {
            let mechanism =
                Mechanism::from_name(name).ok_or_else(|| unsupported_mechanism(listener, &enabled, name))?;
            no_callback_handler(own, mechanism)?;
            let module = login_module(own, mechanism)?;
            module.iter().try_for_each(|module| allow_lists::check_login_module(config, module.class()))?;
            if mechanism == Mechanism::Gssapi {
                kerberos = Some(KerberosConfig::new(own, module.as_ref())?);
            } else if let Some(module) = module.filter(|_| mechanism == Mechanism::Plain) {
                users.0.extend(module.users().map(|(user, password)| (user.to_owned(), password.to_owned())));
            }
            if mechanism == Mechanism::OAuthBearer {
                tokens = Some(TokenConfig::new(own)?);
            }
            let session_ms = own.find_for_mechanism(name, keys::CONNECTIONS_MAX_REAUTH_MS)?.number();
            let session_max = u64::try_from(session_ms).ok().filter(|ms| *ms > 0).map(Duration::from_millis);
            mechanisms.push(SaslMechanism { mechanism, session_max });
        }
        if mechanisms.is_empty() {
            return Err(Problem::with_remedy(
                format!(
                    "{}: listener {listener} requires SASL, but no mechanism is enabled",
                    enabled.source_label
                ),
                "set it to SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN, or several of them",
            ));
        }
        let delay_ms = config.get_int(keys::CONNECTION_FAILED_AUTHENTICATION_DELAY_MS);
        let bytes_max = own.find(keys::SASL_SERVER_MAX_RECEIVE_SIZE)?;
        let is_set = bytes_max.source_label.starts_with("listener.")
            || config.static_value(keys::SASL_SERVER_MAX_RECEIVE_SIZE).is_some();
        let bytes_max = clamp::limit(bytes_max.number());
        Ok(Self {
            mechanisms,
            users,
            tokens,
            kerberos,
            failure_delay: Duration::from_millis(delay_ms.unsigned_abs().into()),
            message_bytes_max: if is_set { bytes_max } else { MESSAGE_BYTES_MAX },
            groups_token_bytes_max: if is_set { bytes_max } else { GROUPS_TOKEN_BYTES_MAX },
        })
    }

    /// Returns the maximum frame size during an exchange with this mechanism, in bytes.
    #[must_use]
    pub fn token_bytes_max(&self, mechanism: Mechanism) -> usize {
        match mechanism {
            Mechanism::Plain | Mechanism::Scram(_) => self.message_bytes_max,
            Mechanism::OAuthBearer | Mechanism::Gssapi => self.groups_token_bytes_max,
        }
    }
}

fn unsupported_mechanism(listener: &str, enabled: &ResolvedValue, name: &str) -> Problem {
    Problem::with_remedy(
        format!("{} = {name}, for listener {listener}: unknown SASL mechanism", enabled.source_label),
        "set sasl.enabled.mechanisms to SCRAM-SHA-512, SCRAM-SHA-256, PLAIN, OAUTHBEARER or GSSAPI, or several of them",
    )
}

/// Rejects a custom callback handler. Ignoring it could admit users that it would have refused.
fn no_callback_handler(own: ListenerConfig<'_>, mechanism: Mechanism) -> Result<(), Problem> {
    let handler = own.find_for_mechanism(mechanism.name(), keys::SASL_SERVER_CALLBACK_HANDLER_CLASS)?;
    match handler.text() {
        None | Some("") => Ok(()),
        // Kafka's bundled handlers are built in here.
        Some(PLAIN_HANDLER) if mechanism == Mechanism::Plain => Ok(()),
        Some(TOKEN_HANDLER) if mechanism == Mechanism::OAuthBearer => Ok(()),
        Some(_) => Err(Problem::with_remedy(
            format!("{}: custom Java classes cannot be loaded", handler.source_label),
            "remove it: define PLAIN users in the JAAS configuration, and SCRAM users with `ottla user`",
        )),
    }
}

/// The mechanism and credentials with which this node authenticates to other nodes.
#[derive(Clone, Debug)]
pub enum OutboundCredentials {
    Password { mechanism: Mechanism, user: String, password: Secret },
    Kerberos(KerberosCredentials),
}

impl OutboundCredentials {
    /// Reads the credentials for the named listener of other nodes. `mechanism_key` is
    /// `sasl.mechanism.inter.broker.protocol` or its controller counterpart.
    ///
    /// # Errors
    /// The mechanism is unknown, or has no credentials.
    pub fn new(config: &Config, listener: &str, mechanism_key: &'static str) -> Result<Self, Problem> {
        let own = ListenerConfig::new(config, listener);
        let chosen = own.find(mechanism_key)?;
        let name = chosen.text().unwrap_or_default();
        let mechanism = Mechanism::from_name(name).ok_or_else(|| {
            Problem::with_remedy(
                format!(
                    "{} = {name}: this node cannot authenticate to other nodes with this mechanism",
                    chosen.source_label
                ),
                format!("set {mechanism_key} to SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or GSSAPI"),
            )
        })?;
        let module = login_module(own, mechanism)?;
        if mechanism == Mechanism::Gssapi {
            let module = module.ok_or_else(|| {
                let (label, jaas) = (&chosen.source_label, kerberos::jaas_key(own));
                Problem::with_remedy(
                    format!(
                        "{label} = {name}: this node cannot authenticate to other nodes without a keytab"
                    ),
                    format!("set {mechanism_key} to SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN, or set {jaas}"),
                )
            })?;
            return KerberosCredentials::of_node(own, &module).map(Self::Kerberos);
        }
        let login = module.as_ref().and_then(LoginModule::user_and_password);
        let Some((user, password)) = login else {
            let name =
                own.name_of(&format!("{}.{}", mechanism.name().to_lowercase(), keys::SASL_JAAS_CONFIG));
            return Err(Problem::with_remedy(
                format!("{name} has no username and password: this node cannot authenticate to other nodes"),
                format!("write {name} = … required username=\"NAME\" password=\"PASSWORD\" …;"),
            ));
        };
        Ok(Self::Password { mechanism, user: user.to_owned(), password: Secret(password.to_owned()) })
    }
}

/// Checks that controllers can authenticate to each other. Only PLAIN and GSSAPI have all the
/// credentials they need without the metadata.
pub(super) fn between_controllers(config: &Config) -> Result<(), Problem> {
    const MECHANISM: &str = keys::SASL_MECHANISM_CONTROLLER_PROTOCOL.name();
    let names = config.get_list(keys::CONTROLLER_LISTENER_NAMES);
    let listener = names.first().map_or("", String::as_str);
    if !config.protocol_of(listener).has_sasl() {
        return Ok(());
    }
    let own = ListenerConfig::new(config, listener);
    let chosen = own.find(MECHANISM)?;
    let name = chosen.text().unwrap_or_default();
    let why = match Mechanism::from_name(name) {
        Some(Mechanism::Plain) => return OutboundCredentials::new(config, listener, MECHANISM).map(drop),
        Some(Mechanism::Gssapi) if login_module(own, Mechanism::Gssapi)?.is_some() => {
            return OutboundCredentials::new(config, listener, MECHANISM).map(drop);
        }
        Some(Mechanism::Gssapi) => "no Krb5LoginModule is configured",
        Some(Mechanism::Scram(_)) => "SCRAM credentials are not available until the quorum has formed",
        _ => "this mechanism is not supported",
    };
    let jaas = own.name_of(&format!("plain.{}", keys::SASL_JAAS_CONFIG));
    Err(Problem::with_remedy(
        format!("{} = {name}, between controllers: {why}", chosen.source_label),
        format!(
            "set {MECHANISM} = PLAIN and {jaas} = org.apache.kafka.common.security.plain.PlainLoginModule \
             required username=\"NAME\" password=\"PASSWORD\" user_NAME=\"PASSWORD\"; or use mTLS: {listener}:SSL \
             in listener.security.protocol.map, and ssl.client.auth = required"
        ),
    ))
}

#[cfg(test)]
mod tests {
    use security::kerberos::LOGIN_MODULE;

    use super::*;

    const USERS: &str = "listener.name.clients.plain.sasl.jaas.config=\
                         org.apache.kafka.common.security.plain.PlainLoginModule required user_a=\"b\";";

    fn sasl(pairs: &[&str]) -> Result<SaslConfig, String> {
        let base =
            ["listeners=CLIENTS://localhost:1", "listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT"];
        let pairs: Vec<_> = base.iter().chain(pairs).filter_map(|pair| pair.split_once('=')).collect();
        let config = Config::from_pairs(&pairs).map_err(|errors| errors.to_string())?;
        SaslConfig::new(&config, "CLIENTS").map_err(|problem| problem.to_string())
    }

    #[test]
    fn sasl_mechanisms_are_per_listener() {
        let of_listener = "listener.name.clients.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512";
        let sessions =
            ["connections.max.reauth.ms=7", "listener.name.clients.plain.connections.max.reauth.ms=5"];
        let sasl =
            sasl(&[&["sasl.enabled.mechanisms=GSSAPI", of_listener, USERS], &sessions[..]].concat()).unwrap();
        let ms: Vec<_> =
            sasl.mechanisms.iter().map(|known| known.session_max.map(|max| max.as_millis())).collect();
        assert_eq!(ms, [Some(5), Some(7)]);
        assert_eq!((sasl.users.password("a"), sasl.users.password("b")), (Some("b"), None));
        assert_eq!(sasl.message_bytes_max, 16 << 10);
    }

    #[test]
    fn users_of_a_scram_module_cannot_authenticate_with_plain() {
        let module = |mechanism: &str, class: &str, user: &str| {
            format!(
                "listener.name.clients.{mechanism}.sasl.jaas.config=org.apache.kafka.common.security.{class} \
                 required user_{user}=\"secret\";"
            )
        };
        let plain = module("plain", "plain.PlainLoginModule", "app");
        let scram = module("scram-sha-512", "scram.ScramLoginModule", "admin");
        let sasl = sasl(&["sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512", &plain, &scram]).unwrap();
        assert_eq!(sasl.users.0.keys().collect::<Vec<_>>(), ["app"]);
    }

    #[test]
    fn tokens_with_groups_may_be_larger_unless_a_limit_is_set() {
        let limits = |pairs: &[&str]| {
            let sasl = sasl(&[&["sasl.enabled.mechanisms=SCRAM-SHA-512"], pairs].concat()).unwrap();
            [Mechanism::Plain, Mechanism::OAuthBearer, Mechanism::Gssapi]
                .map(|mechanism| sasl.token_bytes_max(mechanism))
        };
        assert_eq!(limits(&[]), [16 << 10, 96 << 10, 96 << 10]);
        assert_eq!(limits(&["sasl.server.max.receive.size=2000"]), [2000; 3]);
    }

    #[test]
    fn controllers_authenticate_with_static_credentials() {
        let between = |more: &[(&str, &str)]| {
            let cluster = [
                ("node.id", "1"),
                ("controller.quorum.voters", "1@a:1,2@b:1"),
                ("controller.listener.names", "C"),
                ("listeners", "PLAINTEXT://a:2,C://a:1"),
                ("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,C:SASL_PLAINTEXT"),
                ("sasl.enabled.mechanisms", "SCRAM-SHA-512,PLAIN"),
            ];
            let pairs = [&cluster, more].concat();
            Config::from_pairs(&pairs).map(drop).map_err(|errors| errors.to_string())
        };
        let jaas = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"n\" password=\"p\" user_n=\"p\";";
        let plain = ("listener.name.c.plain.sasl.jaas.config", jaas);
        for mechanism in ["GSSAPI", "SCRAM-SHA-512"] {
            let error = between(&[plain, ("sasl.mechanism.controller.protocol", mechanism)]).unwrap_err();
            assert!(error.contains("set sasl.mechanism.controller.protocol = PLAIN"), "{error}");
        }
        assert_eq!(between(&[plain, ("sasl.mechanism.controller.protocol", "PLAIN")]), Ok(()));
        let keytab = format!("{LOGIN_MODULE} required useKeyTab=true principal=\"kafka/a\";");
        assert_eq!(between(&[plain, ("listener.name.c.gssapi.sasl.jaas.config", &keytab)]), Ok(()));
    }

    #[test]
    fn kafkas_plain_handler_is_accepted_only_for_plain() {
        let load = |mechanism: &str| {
            let handler = format!(
                "listener.name.clients.{mechanism}.sasl.server.callback.handler.class={PLAIN_HANDLER}"
            );
            sasl(&["sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512", USERS, &handler])
        };
        assert_eq!(load("plain").unwrap().users.password("a"), Some("b"));
        assert!(load("scram-sha-512").unwrap_err().contains("custom Java classes"));
    }

    #[test]
    fn unsupported_settings_are_rejected_with_a_remedy() {
        for (pairs, expected) in [
            (&[][..], "GSSAPI (Kerberos), the default SASL mechanism, needs a keytab"),
            (&["sasl.enabled.mechanisms=SCRAM-SHA-1"], "unknown SASL mechanism"),
            (&["sasl.enabled.mechanisms=PLAIN"], "PLAIN has no users"),
            (&["sasl.enabled.mechanisms=PLAIN", "sasl.jaas.config=x"], "without the prefix does not apply"),
            (
                &[
                    "sasl.enabled.mechanisms=PLAIN",
                    "listener.name.clients.plain.sasl.jaas.config=a.B required c=\"secret",
                ],
                "a quote is not closed",
            ),
            (
                &[
                    "sasl.enabled.mechanisms=PLAIN",
                    USERS,
                    "listener.name.clients.plain.sasl.server.callback.handler.class=x.Y",
                ],
                "custom Java classes",
            ),
        ] {
            let error = sasl(pairs).unwrap_err();
            assert!(error.contains(expected) && !error.contains("secret"), "{error}");
        }
    }
}
