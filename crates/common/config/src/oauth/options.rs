//! The options of `OAuthBearerLoginModule`, in a listener's or a client's JAAS configuration.

use security::LoginModule;

use crate::error::Problem;
use crate::{Config, Origin, Setting, TlsConfig, keys, nearest};

const TLS_PREFIX: &str = "ssl.";
/// Prefixes of the TLS options that take effect. The others select Java implementations or concern servers.
const APPLIED_TLS_PREFIXES: [&str; 6] = [
    "ssl.truststore.",
    "ssl.keystore.",
    "ssl.key.password",
    "ssl.enabled.protocols",
    "ssl.cipher.suites",
    "ssl.endpoint.identification.algorithm",
];
/// Options with which a Kafka broker obtains its own token. Kafka requires some of them on every listener,
/// and they do not affect which clients are admitted.
const LOGIN_OPTIONS: [&str; 3] = ["clientId", "clientSecret", "scope"];
const LOGIN_PREFIXES: [&str; 2] = ["unsecuredLogin", "extension_"];

/// Reads the `ssl.*` options, which configure TLS for requests to the identity provider. As in Kafka, the
/// `ssl.*` keys of the surrounding configuration do not apply.
///
/// # Errors
/// An option is invalid, or affects security and cannot be applied.
pub fn provider_tls(module: Option<&LoginModule>) -> Result<TlsConfig, Problem> {
    let mut settings = Vec::new();
    for (name, value) in module.into_iter().flat_map(LoginModule::options) {
        if name.starts_with("oauth.") {
            return Err(Problem::with_remedy(
                format!("JAAS option {name} belongs to Strimzi's OAuth plug-in, which cannot be loaded"),
                "replace the oauth.* options with Kafka's sasl.oauthbearer.* keys and ssl.* JAAS options",
            ));
        }
        if name.starts_with(TLS_PREFIX) {
            keys::broker_key(name).ok_or_else(|| unknown_tls_option(name))?;
            settings.push(Setting {
                name: name.to_owned(),
                value: value.to_owned(),
                origin: Origin::LoginModule,
            });
        }
    }
    let mut problems = Vec::new();
    let config = Config::from_settings(settings, &mut problems);
    if let Some(problem) = problems.pop() {
        return Err(problem);
    }
    let tls = TlsConfig::of_client(&config, "OAUTHBEARER")?;
    // No peer derives a principal from this certificate, so a renewal may change its names.
    Ok(TlsConfig { allow_dn_changes: true, allow_san_changes: true, ..tls })
}

fn unknown_tls_option(name: &str) -> Problem {
    let remedy = match nearest(name, keys::broker_keys().map(|key| key.name)) {
        Some(known) => format!("did you mean {known}?"),
        None => "remove it, or use the name of a Java client's ssl.* setting".to_owned(),
    };
    Problem::with_remedy(format!("JAAS option {name} is not a known TLS setting"), remedy)
}

/// Rejects the options of Kafka's validator for unsigned tokens, which restrict who is admitted.
pub(super) fn no_validator_options(module: &LoginModule) -> Result<(), Problem> {
    match module.options().find(|(name, _)| name.starts_with("unsecuredValidator")) {
        None => Ok(()),
        Some((name, _)) => Err(Problem::with_remedy(
            format!(
                "JAAS option {name} configures the validation of unsigned tokens, which are never accepted"
            ),
            "remove it; the sasl.oauthbearer.* keys select the user claim, issuer, audience and clock skew",
        )),
    }
}

/// Returns the names of a listener's options that an operator may wrongly expect to have an effect.
pub(super) fn ignored(module: &LoginModule, is_https: bool) -> Vec<String> {
    let is_expected = |name: &str| {
        LOGIN_OPTIONS.contains(&name)
            || LOGIN_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
            || (is_https && APPLIED_TLS_PREFIXES.iter().any(|prefix| name.starts_with(prefix)))
    };
    module.options().filter(|(name, _)| !is_expected(name)).map(|(name, _)| name.to_owned()).collect()
}
