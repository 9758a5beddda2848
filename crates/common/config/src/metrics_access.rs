//! TLS and authentication settings of the metrics listener.

use super::error::Problem;
use super::{BROKER, CONTROLLER, Config, Key, Secret, TlsConfig, keys};

/// Stands for the metrics listener itself in `listener.name.metrics.ssl.*`.
const OWN_NAME: &str = "METRICS";

/// The requirements for reading metrics. The default has none.
#[derive(Clone, Debug, Default)]
pub struct MetricsAccess {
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
        Ok(Self { tls: tls(config)?, basic, bearer_token })
    }

    /// Returns whether requests need an `Authorization` header.
    #[must_use]
    pub fn needs_credentials(&self) -> bool {
        self.basic.is_some() || self.bearer_token.is_some()
    }

    /// Returns whether the TLS settings are those of a Kafka listener, which loads them too.
    #[must_use]
    pub fn shares_tls(&self) -> bool {
        self.tls.as_ref().is_some_and(|tls| tls.listener != OWN_NAME)
    }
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
    fn incomplete_settings_are_rejected() {
        let (user, password) = ("ottla.metrics.username", "ottla.metrics.password");
        let tls = "ottla.metrics.ssl.listener.name";
        for (pairs, expected) in [
            (&[(user, "me")][..], "must be set together"),
            (&[(password, "hush")], "must be set together"),
            (&[(user, "m:e"), (password, "hush")], "contains a colon"),
            (&[(user, "me"), (password, "")], "is empty"),
            (&[("ottla.metrics.bearer.token", " ")], "is empty"),
            (&[(tls, "PLAINTEXT")], "no TLS listener of that name"),
            (&[(tls, "metrics")], "has no certificate"),
        ] {
            let error = Config::from_pairs(pairs).unwrap_err().to_string();
            assert!(error.contains(expected) && !error.contains("hush"), "{error}");
        }
    }
}
