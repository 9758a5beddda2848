//! OAUTHBEARER settings of a listener.

mod options;

use std::path::PathBuf;
use std::time::Duration;

use security::Mechanism;
use security::token::TokenRules;

use super::error::Problem;
use super::listener_config::{ListenerConfig, ResolvedValue};
use super::login_module::login_module;
use super::tls::jvm_truststore;
use super::{Config, TlsConfig, allow_lists, keys};
pub use options::provider_tls;

/// Kafka's bundled validators that verify signatures. Their checks are built in here.
const VALIDATORS: [&str; 2] = [
    "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator",
    "org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator",
];

/// Validation settings for OAUTHBEARER tokens.
#[derive(Clone, Debug)]
pub struct TokenConfig {
    /// Location of the signing keys.
    pub jwks: JwksLocation,
    pub schedule: JwksSchedule,
    /// TLS settings for the JWKS request.
    pub tls: TlsConfig,
    pub rules: TokenRules,
    /// Whether `ottla.oauth.name.prefix` is set. An empty one declares that equal names mean the same user.
    pub has_name_prefix: bool,
    /// Names of the JAAS options that have no effect, for a warning.
    pub ignored_options: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JwksLocation {
    File(PathBuf),
    /// `http://` or `https://`
    Url(String),
}

/// The delays between requests for the JWKS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JwksSchedule {
    /// Delay after a success.
    pub refresh: Duration,
    /// Delay after the first failure. It doubles with each further one.
    pub backoff: Duration,
    pub backoff_max: Duration,
}

impl TokenConfig {
    pub(super) fn new(own: ListenerConfig<'_>) -> Result<Self, Problem> {
        let url = find(own, keys::SASL_OAUTHBEARER_JWKS_ENDPOINT_URL)?;
        let jwks = JwksLocation::new(&url)?;
        allow_lists::check_url(own.config(), url.text().unwrap_or_default(), &url.source_label)?;
        let schedule = JwksSchedule {
            refresh: duration(own, keys::SASL_OAUTHBEARER_JWKS_ENDPOINT_REFRESH_MS)?,
            backoff: duration(own, keys::SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MS)?,
            backoff_max: duration(own, keys::SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MAX_MS)?,
        };
        no_custom_validator(own)?;
        let module = login_module(own, Mechanism::OAuthBearer)?;
        let module = module.as_ref();
        module.map(options::no_validator_options).transpose()?;
        let is_https = matches!(&jwks, JwksLocation::Url(url) if url.starts_with("https:"));
        let ignored_options = module.map_or_default(|module| options::ignored(module, is_https));
        let mut tls = provider_tls(module)?;
        tls.truststore = tls.truststore.or_else(|| jvm_truststore(own.config()));
        let has_name_prefix = find(own, keys::OTTLA_OAUTH_NAME_PREFIX)?.text().is_some();
        Ok(Self { jwks, schedule, tls, rules: rules(own)?, has_name_prefix, ignored_options })
    }
}

impl JwksLocation {
    fn new(found: &ResolvedValue) -> Result<Self, Problem> {
        let (scheme, rest) = found.text().and_then(|url| url.split_once(':')).unwrap_or_default();
        let scheme = scheme.to_ascii_lowercase();
        match (&*scheme, rest.strip_prefix("//")) {
            ("file", path) => Ok(Self::File(path.unwrap_or(rest).into())),
            ("http" | "https", Some(_)) => Ok(Self::Url(format!("{scheme}:{rest}"))),
            _ => Err(Problem::with_remedy(
                format!("{}: OAUTHBEARER needs a JWKS to verify token signatures", found.source_label),
                "set sasl.oauthbearer.jwks.endpoint.url to the issuer's JWKS: https://…, or file:///path/of/jwks.json",
            )),
        }
    }
}

fn find(own: ListenerConfig<'_>, key: &'static str) -> Result<ResolvedValue, Problem> {
    own.find_for_mechanism(Mechanism::OAuthBearer.name(), key)
}

fn duration(own: ListenerConfig<'_>, key: &'static str) -> Result<Duration, Problem> {
    Ok(Duration::from_millis(find(own, key)?.number().unsigned_abs()))
}

/// Rejects a custom validator. Ignoring it could admit tokens that it would have refused.
fn no_custom_validator(own: ListenerConfig<'_>) -> Result<(), Problem> {
    let class = find(own, keys::SASL_OAUTHBEARER_JWT_VALIDATOR_CLASS)?;
    if class.text().is_none_or(|name| name.is_empty() || VALIDATORS.contains(&name)) {
        return Ok(());
    }
    Err(Problem::with_remedy(
        format!("{}: custom Java classes cannot be loaded", class.source_label),
        "remove it if it is enough to check a token's signature, lifetime, issuer and audience",
    ))
}

fn rules(own: ListenerConfig<'_>) -> Result<TokenRules, Problem> {
    let find = |key: &'static str| find(own, key);
    let missing = |key: &str, allow: &str| {
        Problem::with_remedy(
            format!("OAUTHBEARER needs {key}: otherwise tokens issued for other services are accepted"),
            format!("set {key}, or {allow} = true if that is what you want"),
        )
    };
    let audiences = find(keys::SASL_OAUTHBEARER_EXPECTED_AUDIENCE)?.list().to_vec();
    if audiences.is_empty() && !find(keys::SASL_OAUTHBEARER_ALLOW_UNVERIFIED_AUDIENCE)?.is_true() {
        return Err(missing(
            keys::SASL_OAUTHBEARER_EXPECTED_AUDIENCE,
            keys::SASL_OAUTHBEARER_ALLOW_UNVERIFIED_AUDIENCE,
        ));
    }
    let issuer = find(keys::SASL_OAUTHBEARER_EXPECTED_ISSUER)?;
    let issuer = issuer.text().filter(|text| !text.is_empty()).map(str::to_owned);
    if issuer.is_none() && !find(keys::SASL_OAUTHBEARER_ALLOW_UNVERIFIED_ISSUER)?.is_true() {
        return Err(missing(
            keys::SASL_OAUTHBEARER_EXPECTED_ISSUER,
            keys::SASL_OAUTHBEARER_ALLOW_UNVERIFIED_ISSUER,
        ));
    }
    Ok(TokenRules {
        audiences,
        issuer,
        user_claim: find(keys::SASL_OAUTHBEARER_SUB_CLAIM_NAME)?.text().unwrap_or("sub").to_owned(),
        fallback_user_claim: find(keys::OTTLA_OAUTH_FALLBACK_USER_CLAIM)?
            .text()
            .filter(|claim| !claim.is_empty())
            .map(str::to_owned),
        clock_skew_s: find(keys::SASL_OAUTHBEARER_CLOCK_SKEW_SECONDS)?.number(),
        groups_claim: groups_claim(own)?,
        name_prefix: find(keys::OTTLA_OAUTH_NAME_PREFIX)?.text().unwrap_or_default().to_owned(),
    })
}

fn groups_claim(own: ListenerConfig<'_>) -> Result<Option<String>, Problem> {
    let (ours, synonym) =
        (find(own, keys::OTTLA_OAUTH_GROUPS_CLAIM)?, find(own, keys::CONFLUENT_OAUTH_GROUPS_CLAIM_NAME)?);
    match [&ours, &synonym].map(|found| found.text().filter(|claim| !claim.is_empty())) {
        [Some(a), Some(b)] if a != b => Err(Problem::with_remedy(
            format!("{} is {a}, but its synonym {} is {b}", ours.source_label, synonym.source_label),
            "remove one of them",
        )),
        // A JSONPath would be taken for the name of a claim that no token has, so no deny for a group would apply.
        [Some(claim), _] | [_, Some(claim)] if claim.starts_with("$.") || claim.starts_with("$[") => {
            Err(Problem::with_remedy(
                format!("the groups claim {claim} is a JSONPath, which is not supported"),
                "write a path such as realm_access.roles, or a JSON pointer",
            ))
        }
        [a, b] => Ok(a.or(b).map(str::to_owned)),
    }
}

impl Config {
    /// Returns whether any listener reads groups from tokens.
    #[must_use]
    pub fn reads_groups(&self) -> bool {
        self.listeners()
            .iter()
            .any(|listener| matches!(groups_claim(ListenerConfig::new(self, &listener.name)), Ok(Some(_))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Config, Secret, Store};
    use crate::{Sources, TlsVersion};

    fn sasl(pairs: &[&str]) -> Result<TokenConfig, String> {
        let pairs: Vec<_> = pairs.iter().filter_map(|pair| pair.split_once('=')).collect();
        let config = Config::from_pairs(&pairs).map_err(|errors| errors.to_string())?;
        TokenConfig::new(ListenerConfig::new(&config, "CLIENTS")).map_err(|problem| problem.to_string())
    }

    #[test]
    fn cve_2026_110985_and_110952_tokens_need_keys_an_audience_and_an_issuer() {
        let mut pairs = vec!["sasl.enabled.mechanisms=OAUTHBEARER"];
        for (expected, next) in [
            ("needs a JWKS", "sasl.oauthbearer.jwks.endpoint.url=file:///keys"),
            ("needs sasl.oauthbearer.expected.audience", "sasl.oauthbearer.expected.audience=kafka"),
            ("needs sasl.oauthbearer.expected.issuer", "sasl.oauthbearer.expected.issuer=https://issuer"),
        ] {
            let error = sasl(&pairs).unwrap_err();
            assert!(error.contains(expected), "{error}");
            pairs.push(next);
        }
        assert!(sasl(&pairs).is_ok());
    }

    /// Reads a complete configuration with these JAAS options. `more` overrides its keys.
    fn with(options: &str, more: &[&str]) -> Result<TokenConfig, String> {
        let jaas = format!(
            "listener.name.clients.oauthbearer.sasl.jaas.config=\
             org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required {options};"
        );
        let base = [
            "sasl.oauthbearer.jwks.endpoint.url=https://issuer/keys",
            "sasl.oauthbearer.expected.audience=kafka",
            "sasl.oauthbearer.expected.issuer=https://issuer",
            "listeners=CLIENTS://localhost:1",
            "listener.security.protocol.map=CLIENTS:PLAINTEXT",
            &jaas,
        ];
        sasl(&[&base, more].concat())
    }

    #[test]
    fn jwks_urls_are_read_as_java_reads_them() {
        for (url, expected) in [
            ("file:///a/keys", JwksLocation::File("/a/keys".into())),
            ("file:/a/keys", JwksLocation::File("/a/keys".into())),
            ("HTTPS://issuer/Keys", JwksLocation::Url("https://issuer/Keys".to_owned())),
        ] {
            assert_eq!(
                with("", &[&format!("sasl.oauthbearer.jwks.endpoint.url={url}")]).unwrap().jwks,
                expected
            );
        }
        assert!(with("", &["sasl.oauthbearer.jwks.endpoint.url=ftp://issuer"]).is_err());
    }

    #[test]
    fn only_jaas_options_configure_tls_for_the_jwks() {
        let of_listener = ["ssl.truststore.location=/clients.jks", "ssl.keystore.location=/node.jks"];
        let tls = with("clientId=a", &of_listener).unwrap().tls;
        assert_eq!((tls.keystore, tls.truststore), (None, None));
        let options = r#"ssl.truststore.location="/ca.p12" ssl.truststore.password="a b" ssl.truststore.type=PKCS12
                         ssl.enabled.protocols="TLSv1.3""#;
        let tls = with(options, &of_listener).unwrap().tls;
        let password = Some(Secret("a b".to_owned()));
        assert_eq!(tls.truststore, Some(Store::File { path: "/ca.p12".into(), password }));
        assert_eq!((tls.keystore, tls.versions, tls.checks_host_names), (None, vec![TlsVersion::V13], true));
        let options = r#"ssl.keystore.location="/own.jks" ssl.endpoint.identification.algorithm="""#;
        let tls = with(options, &[]).unwrap().tls;
        assert!(tls.keystore.is_some() && !tls.checks_host_names);
    }

    #[test]
    fn jvm_truststore_replaces_the_system_cas() {
        let options = "-Djavax.net.ssl.trustStore=/ca.jks -Djavax.net.ssl.trustStorePassword=a";
        let overrides = [
            "sasl.oauthbearer.jwks.endpoint.url=https://issuer/keys",
            "sasl.oauthbearer.expected.audience=kafka",
            "sasl.oauthbearer.expected.issuer=https://issuer",
        ];
        let config = Config::load(&Sources {
            environment: vec![("KAFKA_OPTS".to_owned(), options.to_owned())],
            overrides: overrides.map(str::to_owned).into(),
            ..Sources::default()
        });
        let tls = TokenConfig::new(ListenerConfig::new(&config.unwrap(), "CLIENTS")).unwrap().tls;
        let password = Some(Secret("a".to_owned()));
        assert_eq!(tls.truststore, Some(Store::File { path: "/ca.jks".into(), password }));
    }

    #[test]
    fn security_settings_that_cannot_be_applied_are_rejected() {
        for (options, expected) in [
            ("ssl.trustore.password=sesame", "ssl.truststore.password"),
            ("ssl.engine.factory.class=a.B", "custom Java classes"),
            ("ssl.keystore.key=sesame", "must be set together"),
            ("oauth.custom.claim.check=sesame", "Strimzi"),
            ("unsecuredValidatorRequiredScope=sesame", "unsecuredValidatorRequiredScope"),
        ] {
            let error = with(options, &[]).unwrap_err();
            assert!(error.contains(expected) && !error.contains("sesame"), "{error}");
        }
        let validator = |class: &str| with("", &[&format!("sasl.oauthbearer.jwt.validator.class={class}")]);
        assert!(validator("a.B").unwrap_err().contains("custom Java classes"));
        assert!(validator(VALIDATORS[1]).is_ok());
    }

    #[test]
    fn groups_claim_has_a_synonym_and_can_differ_by_listener() {
        let claim =
            |more: &[&str]| with("", more).map(|config| config.rules.groups_claim.unwrap_or_default());
        assert_eq!(claim(&["confluent.oauth.groups.claim.name=a"]).as_deref(), Ok("a"));
        assert_eq!(
            claim(&["ottla.oauth.groups.claim=a", "listener.name.clients.ottla.oauth.groups.claim=/b/c"])
                .as_deref(),
            Ok("/b/c")
        );
        assert!(
            claim(&["ottla.oauth.groups.claim=a", "confluent.oauth.groups.claim.name=b"])
                .unwrap_err()
                .contains("synonym")
        );
        assert!(claim(&["ottla.oauth.groups.claim=$.groups"]).unwrap_err().contains("JSON pointer"));
    }

    #[test]
    fn options_without_effect_are_reported() {
        let options =
            "clientId=a unsecuredLoginStringClaim_sub=b extension_c=d ssl.truststore.type=PEM roles=e";
        assert_eq!(with(options, &[]).unwrap().ignored_options, ["roles"]);
        assert_eq!(with("ssl.provider=BCFIPS", &[]).unwrap().ignored_options, ["ssl.provider"]);
        let plain = with(options, &["sasl.oauthbearer.jwks.endpoint.url=http://issuer/keys"]).unwrap();
        assert_eq!(plain.ignored_options, ["roles", "ssl.truststore.type"]);
    }
}
