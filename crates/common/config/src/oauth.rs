//! OAUTHBEARER settings of a listener.

use std::path::PathBuf;
use std::time::Duration;

use security::Mechanism;
use security::token::TokenRules;

use super::error::Problem;
use super::keys;
use super::listener_config::ListenerConfig;

/// Validation settings for OAUTHBEARER tokens.
#[derive(Clone, Debug)]
pub struct TokenConfig {
    /// Location of the signing keys.
    pub jwks: JwksLocation,
    /// Refresh interval for keys that are fetched from a server.
    pub refresh: Duration,
    pub rules: TokenRules,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JwksLocation {
    File(PathBuf),
    /// `http://` or `https://`
    Url(String),
}

impl TokenConfig {
    pub(super) fn new(own: ListenerConfig<'_>) -> Result<Self, Problem> {
        let find = |key: &'static str| own.find_for_mechanism(Mechanism::OAuthBearer.name(), key);
        let missing = |key: &str, allow: &str| {
            Problem::with_remedy(
                format!("OAUTHBEARER needs {key}: otherwise tokens issued for other services are accepted"),
                format!("set {key}, or {allow} = true if that is what you want"),
            )
        };
        let url = find(keys::SASL_OAUTHBEARER_JWKS_ENDPOINT_URL)?;
        let jwks = url.text().and_then(|url| match url.strip_prefix("file://") {
            Some(path) => Some(JwksLocation::File(path.into())),
            None if url.starts_with("http://") || url.starts_with("https://") => {
                Some(JwksLocation::Url(url.to_owned()))
            }
            None => None,
        });
        let jwks = jwks.ok_or_else(|| {
            Problem::with_remedy(
                format!("{}: OAUTHBEARER needs a JWKS to verify token signatures", url.source_label),
                "set sasl.oauthbearer.jwks.endpoint.url to the issuer's JWKS: https://…, or file:///path/of/jwks.json",
            )
        })?;
        let refresh_ms = find(keys::SASL_OAUTHBEARER_JWKS_ENDPOINT_REFRESH_MS)?.number();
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
        let rules = TokenRules {
            audiences,
            issuer,
            user_claim: find(keys::SASL_OAUTHBEARER_SUB_CLAIM_NAME)?.text().unwrap_or("sub").to_owned(),
            clock_skew_s: find(keys::SASL_OAUTHBEARER_CLOCK_SKEW_SECONDS)?.number(),
        };
        Ok(Self { jwks, refresh: Duration::from_millis(refresh_ms.unsigned_abs()), rules })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;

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
}
