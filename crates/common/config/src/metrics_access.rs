//! TLS and authentication settings of the metrics listener.

use super::error::Problem;
use super::http_endpoint::authenticates;
use super::{BROKER, CONTROLLER, Config, HttpEndpoint, Key, Listener, Secret, TlsConfig, keys};

/// Stands for the metrics listener itself in `listener.name.metrics.ssl.*`.
const OWN_NAME: &str = "METRICS";

/// `ottla.metrics.access`
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MetricsPolicy {
    /// A scrape has the names that its principal may describe.
    #[default]
    Principal,
    /// A scrape needs the metrics listener's own credentials.
    Credentials,
    /// Every scrape has all names.
    Open,
}

/// The requirements for reading metrics.
#[derive(Clone, Debug, Default)]
pub struct MetricsAccess {
    pub policy: MetricsPolicy,
    /// The Kafka listener whose users may scrape.
    pub security_listener: Option<Listener>,
    /// Whether a scrape without credentials has the permissions of `User:ANONYMOUS`. Otherwise it has none.
    pub admits_anonymous: bool,
    /// The TLS settings, if every scrape must use TLS.
    pub tls: Option<TlsConfig>,
    /// `USER:PASSWORD` for basic authentication.
    pub basic: Option<Secret>,
    pub bearer_token: Option<Secret>,
}

impl MetricsAccess {
    /// # Errors
    /// The settings are incomplete or invalid.
    pub fn new(config: &Config) -> Result<Self, Problem> {
        let (user_key, password_key) = (keys::OTTLA_METRICS_USERNAME, keys::OTTLA_METRICS_PASSWORD);
        let basic = match (credential(config, user_key)?, credential(config, password_key)?) {
            (None, None) => None,
            (Some(user), Some(password)) if !user.contains(':') => Some(Secret(format!("{user}:{password}"))),
            (Some(_), Some(_)) => {
                return Err(Problem::with_remedy(
                    format!("{user_key} ({}) contains a colon", config.origin(user_key)),
                    "choose another name: basic authentication uses the colon as its separator",
                ));
            }
            _ => {
                return Err(Problem::with_remedy(
                    format!("{user_key} and {password_key} must be set together, but one is missing"),
                    "set both, or neither",
                ));
            }
        };
        let bearer_token = credential(config, keys::OTTLA_METRICS_BEARER_TOKEN)?.map(Secret);
        let has_credentials = basic.is_some() || bearer_token.is_some();
        let security_listener = security_listener(config);
        let is_open = security_listener.as_ref().is_some_and(|listener| admits_anonymous(config, listener));
        Ok(Self {
            policy: policy(config, has_credentials)?,
            security_listener,
            admits_anonymous: is_open && !has_credentials,
            tls: tls(config)?,
            basic,
            bearer_token,
        })
    }

    /// Returns whether the metrics listener has credentials of its own.
    #[must_use]
    pub fn has_credentials(&self) -> bool {
        self.basic.is_some() || self.bearer_token.is_some()
    }

    /// Returns whether scrapers can use TLS.
    pub(super) fn offers_tls(&self) -> bool {
        self.tls.is_some() || self.security_listener.as_ref().is_some_and(|it| it.protocol.has_tls())
    }

    /// Returns whether the TLS settings are those of a Kafka listener, which loads them too.
    #[must_use]
    pub fn shares_tls(&self) -> bool {
        self.tls.as_ref().is_some_and(|tls| tls.listener != OWN_NAME)
    }
}

fn policy(config: &Config, has_credentials: bool) -> Result<MetricsPolicy, Problem> {
    let key = keys::OTTLA_METRICS_ACCESS;
    match (config.get_optional_str(key).as_deref(), has_credentials) {
        (Some("open"), _) => Ok(MetricsPolicy::Open),
        (Some("credentials") | None, true) => Ok(MetricsPolicy::Credentials),
        (Some("credentials"), false) => Err(Problem::with_remedy(
            format!("{key} = credentials ({}), but there are none", config.origin(key)),
            format!("set {}, or a user name and a password", keys::OTTLA_METRICS_BEARER_TOKEN),
        )),
        _ => Ok(MetricsPolicy::Principal),
    }
}

fn security_listener(config: &Config) -> Option<Listener> {
    if config.has_role(BROKER) {
        return HttpEndpoint::METRICS.security_listener(config);
    }
    config.controller_listeners().into_iter().min_by_key(|listener| !authenticates(config, listener))
}

/// Returns whether `listener` admits whoever reaches the metrics, or the node authenticates nobody.
fn admits_anonymous(config: &Config, listener: &Listener) -> bool {
    if authenticates(config, listener) {
        return false;
    }
    if !config.has_role(BROKER) {
        // In a secured cluster, an open controller listener is meant for the nodes, and its principal is a super user.
        return config.unauthenticated_controller_listeners().is_empty();
    }
    !HttpEndpoint::METRICS.is_more_exposed_than(config, listener)
        || !config.broker_listeners().iter().any(|other| authenticates(config, other))
}

/// Reads a credential without surrounding white space, as Prometheus reads its credential files.
fn credential(config: &Config, key: &'static Key<Option<String>>) -> Result<Option<String>, Problem> {
    match config.get_optional_str(key).as_deref().map(str::trim) {
        // An unset variable in a template must not turn authentication off.
        Some("") => Err(Problem::with_remedy(
            format!("{key} ({}) is empty", config.origin(key)),
            "give it a value, or remove it",
        )),
        text => Ok(text.map(str::to_owned)),
    }
}

fn tls(config: &Config) -> Result<Option<TlsConfig>, Problem> {
    let key = keys::OTTLA_METRICS_SSL_LISTENER_NAME;
    let Some(name) = config.get_optional_str(key).map(|name| name.to_ascii_uppercase()) else {
        return Ok(None);
    };
    let role = if config.is_controller_listener(&name) { CONTROLLER } else { BROKER };
    let has_tls =
        config.listeners().iter().any(|listener| listener.name == name && listener.protocol.has_tls());
    if name == OWN_NAME || (has_tls && config.has_role(role)) {
        return TlsConfig::of_server(config, &name).map(Some);
    }
    Err(Problem::with_remedy(
        format!("{key} = {name} ({}): this node opens no TLS listener of that name", config.origin(key)),
        format!(
            "name an SSL or SASL_SSL listener, or use {OWN_NAME} and set listener.name.metrics.ssl.keystore.location"
        ),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dedicated_controller_admits_anonymous_scrapes_only_in_an_unsecured_cluster() {
        let admits = |more: &[(&str, &str)]| {
            let pairs = [
                ("process.roles", "controller"),
                ("listeners", "CONTROLLER://:9093"),
                ("controller.listener.names", "CONTROLLER"),
                ("controller.quorum.voters", "1@localhost:9093"),
            ];
            MetricsAccess::new(&Config::from_pairs(&[&pairs, more].concat()).unwrap())
                .unwrap()
                .admits_anonymous
        };
        assert!(admits(&[]));
        assert!(!admits(&[
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            ("super.users", "User:ANONYMOUS"),
        ]));
        assert!(!admits(&[
            ("listener.security.protocol.map", "CONTROLLER:SSL"),
            ("ssl.keystore.location", "node.pem"),
            ("ssl.truststore.location", "ca.pem"),
            ("ssl.client.auth", "required"),
        ]));
    }

    #[test]
    fn incomplete_settings_are_rejected() {
        let (user, password) = ("ottla.metrics.username", "ottla.metrics.password");
        let tls = "ottla.metrics.ssl.listener.name";
        for (pairs, expected) in [
            (&[(user, "me")][..], "must be set together"),
            (&[(password, "hush")], "must be set together"),
            (&[(user, "m:e"), (password, "hush")], "contains a colon"),
            (&[(user, "me"), (password, "")], "is empty"),
            (&[("ottla.metrics.bearer.token", " ")], "is empty"),
            (&[("ottla.metrics.access", "credentials")], "there are none"),
            (&[(tls, "PLAINTEXT")], "no TLS listener of that name"),
            (&[(tls, "metrics")], "has no certificate"),
        ] {
            let error = Config::from_pairs(pairs).unwrap_err().to_string();
            assert!(error.contains(expected) && !error.contains("hush"), "{error}");
        }
    }
}
