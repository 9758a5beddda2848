//! The names of client settings: which are known, which are secret, and what rpk calls them.

use client::Properties;

use super::ui::{Failure, escape, print_stderr};
use super::words::{misspelling_of, with_units};

/// The prefix that gives a setting to the schema registry's client.
const REGISTRY_PREFIX: &str = "schema.registry.";

/// The settings that the commands read, and whose values may be shown.
const PUBLIC: &str = "bootstrap.servers client.id request.timeout.ms security.protocol \
    ssl.ca.location ssl.certificate.location ssl.crl.location ssl.key.location ssl.keystore.location ssl.keystore.type \
    ssl.truststore.location ssl.truststore.type ssl.enabled.protocols ssl.endpoint.identification.algorithm \
    enable.ssl.certificate.verification https.ca.location \
    sasl.mechanism sasl.username sasl.kerberos.keytab sasl.kerberos.principal sasl.kerberos.service.name \
    sasl.oauthbearer.token.endpoint.url sasl.oauthbearer.client.id sasl.oauthbearer.client.credentials.client.id \
    sasl.oauthbearer.scope sasl.oauthbearer.header.urlencode \
    sasl.oauthbearer.issuer.url sasl.oauthbearer.token.type sasl.oauthbearer.login.file \
    sasl.oauthbearer.parameters sasl.oauthbearer.redirect.uri \
    schema.registry.url bearer.auth.issuer.endpoint.url bearer.auth.client.id bearer.auth.scope";

/// The other settings that the commands read: secrets, and PEM text.
const HIDDEN: &str = "ssl.ca.pem ssl.certificate.pem ssl.key.pem ssl.key.password ssl.keystore.key \
    ssl.keystore.certificate.chain ssl.keystore.password ssl.truststore.certificates ssl.truststore.password \
    https.ca.pem https.ca.password sasl.password sasl.jaas.config sasl.oauthbearer.client.secret \
    sasl.oauthbearer.client.credentials.client.secret sasl.oauthbearer.extensions \
    basic.auth.user.info bearer.auth.token bearer.auth.client.secret";

/// rpk's names and ours. `Properties` itself knows `brokers`.
const RPK_NAMES: [(&str, &str); 5] = [
    ("user", "sasl.username"),
    ("pass", "sasl.password"),
    ("tls.ca", "ssl.ca.location"),
    ("tls.cert", "ssl.certificate.location"),
    ("tls.key", "ssl.key.location"),
];
const TLS_ENABLED: &str = "tls.enabled";

/// Returns whether the value of `key` may be shown. An unknown key may be a misspelled secret.
pub fn is_public(key: &str) -> bool {
    let bare = key.strip_prefix(REGISTRY_PREFIX).unwrap_or(key);
    let names_provider =
        key == "config.providers" || key.starts_with("config.providers.") && key.ends_with(".class");
    names_provider || PUBLIC.split(' ').any(|known| known == key || known == bare)
}

/// Splits `KEY=VALUE`. rpk's switch `tls.enabled` needs no value.
pub fn split(setting: &str) -> Option<(String, String)> {
    let (key, value) = if setting == TLS_ENABLED { (setting, "true") } else { setting.split_once('=')? };
    Some((key.trim().to_owned(), value.to_owned()))
}

/// Converts the settings of a command line, which may use rpk's names and units of time. Files may not: they are shared with
/// applications, to which `user` can mean anything.
///
/// rpk has no `security.protocol`, so its names add TLS or SASL to the protocol in `earlier`. They never remove either.
pub fn from_arguments(settings: &[(String, String)], earlier: &Properties) -> Result<Properties, Failure> {
    let mut typed = Properties::default();
    let (mut adds_tls, mut adds_sasl) = (false, false);
    for (key, value) in settings {
        let is_on = || {
            let parsed = value.trim().to_ascii_lowercase().parse::<bool>();
            parsed.map_err(|_| Failure::usage(format!("{key}={value}: expected true or false")))
        };
        match (key.as_str(), RPK_NAMES.iter().find(|(theirs, _)| *theirs == key.as_str())) {
            (TLS_ENABLED, _) => adds_tls |= is_on()?,
            ("tls.insecure_skip_verify", _) => {
                adds_tls |= is_on()?;
                typed.set("enable.ssl.certificate.verification", if is_on()? { "false" } else { "true" });
            }
            // Ignoring this would send the command to the built-in registry.
            ("registry.hosts", _) => {
                return Err(Failure::usage(
                    "registry.hosts: use schema.registry.url=http://HOST:PORT".to_owned(),
                ));
            }
            (_, Some((_, ours))) => {
                adds_tls |= ours.starts_with("ssl.");
                adds_sasl |= ours.starts_with("sasl.");
                typed.set(ours, value);
            }
            (_, None) => typed.set(key, &with_units(key, value).map_err(Failure::usage)?),
        }
    }
    if !adds_tls && !adds_sasl {
        return Ok(typed);
    }
    let effective =
        |key: &str| typed.get(key).or(earlier.get(key)).map(|value| value.trim().to_ascii_uppercase());
    let (protocol, mechanism) = (effective("security.protocol"), effective("sasl.mechanism"));
    let (had_tls, had_sasl) = match protocol.as_deref() {
        None | Some("PLAINTEXT") => (false, false),
        Some("SSL") => (true, false),
        Some("SASL_PLAINTEXT") => (false, true),
        // SASL_SSL lacks nothing, and the client reports an invalid protocol.
        Some(_) => return Ok(typed),
    };
    if adds_sasl && !had_sasl && mechanism.is_none() {
        // rpk's default. Ours is PLAIN, which would send the password where rpk does not.
        typed.set("sasl.mechanism", "SCRAM-SHA-256");
    }
    let protocol = match (had_tls || adds_tls, had_sasl || adds_sasl) {
        (true, true) => "SASL_SSL",
        (true, false) => "SSL",
        (false, _) => "SASL_PLAINTEXT",
    };
    typed.set("security.protocol", protocol);
    Ok(typed)
}

/// Warns of keys that are almost a known one. Other unknown keys are normal in a file that an application uses too.
pub fn warn_of_misspellings(properties: &Properties) {
    for (key, _) in properties.iter() {
        if let Some(known) = correction(key) {
            print_stderr(&format!(
                "warning: {} is not a known setting, and is ignored; did you mean {known}?",
                escape(key)
            ));
        }
    }
}

/// Warns of a key of `-X` that no command reads. [`warn_of_misspellings`] reports near misses.
pub fn warn_if_unused(key: &str) {
    let bare = key.strip_prefix(REGISTRY_PREFIX).unwrap_or(key);
    if !is_public(key)
        && !key.starts_with("config.providers.")
        && !HIDDEN.split(' ').any(|known| known == bare)
        && correction(key).is_none()
    {
        print_stderr(&format!(
            "warning: -X {} is ignored: -X takes only connection settings; see --help for options",
            escape(key)
        ));
    }
}

fn correction(key: &str) -> Option<String> {
    let known = || PUBLIC.split(' ').chain(HIDDEN.split(' '));
    misspelling_of(key, known()).map(str::to_owned).or_else(|| {
        let bare = misspelling_of(key.strip_prefix(REGISTRY_PREFIX)?, known())?;
        Some(format!("{REGISTRY_PREFIX}{bare}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn converted(settings: &str, earlier: &str) -> String {
        let settings: Vec<_> = settings.split(' ').map(|setting| split(setting).unwrap()).collect();
        let typed = from_arguments(&settings, &Properties::parse(earlier).unwrap()).unwrap();
        typed.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn rpk_names_add_tls_and_sasl_and_never_remove_them() {
        for (settings, earlier, expected) in [
            ("brokers=a:1 request.timeout.ms=2s", "", "bootstrap.servers=a:1 request.timeout.ms=2000"),
            ("tls.enabled", "", "security.protocol=SSL"),
            ("tls.enabled=false", "security.protocol=SSL", ""),
            (
                "tls.ca=ca.pem",
                "security.protocol=sasl_plaintext",
                "security.protocol=SASL_SSL ssl.ca.location=ca.pem",
            ),
            ("user=u", "security.protocol=SASL_SSL", "sasl.username=u"),
            (
                "user=u sasl.mechanism=PLAIN",
                "security.protocol=SSL",
                "sasl.mechanism=PLAIN sasl.username=u security.protocol=SASL_SSL",
            ),
            (
                "user=u pass=p",
                "",
                "sasl.mechanism=SCRAM-SHA-256 sasl.password=p sasl.username=u security.protocol=SASL_PLAINTEXT",
            ),
            ("sasl.username=u", "", "sasl.username=u"),
        ] {
            assert_eq!(converted(settings, earlier), expected, "{settings}");
        }
        for setting in ["tls.enabled=yes", "registry.hosts=a:1"] {
            assert!(from_arguments(&[split(setting).unwrap()], &Properties::default()).is_err(), "{setting}");
        }
    }

    #[test]
    fn only_near_misses_are_corrected() {
        for (key, expected) in [
            ("sasl.pasword", "sasl.password"),
            ("SECURITY_PROTOCOL", "security.protocol"),
            ("schema.registry.ssl.ca.locaton", "schema.registry.ssl.ca.location"),
        ] {
            assert_eq!(correction(key).as_deref(), Some(expected));
            assert!(!is_public(key));
        }
        for key in ["sasl.password", "group.id", "client.rack", "ssl.protocol", "schema.registry.url", "acks"]
        {
            assert_eq!(correction(key), None, "{key}");
        }
    }
}
