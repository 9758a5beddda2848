//! Token validation against Apache Kafka's verdicts, which `testdata/Generate.java` recorded.

use std::time::Duration;

use config::{JwksLocation, JwksSchedule};

use super::keys::Secrets;
use super::*;

const JWKS: &str = include_str!("testdata/jwks.json");
const NOW_S: i64 = 1_800_000_000;
const REJECTED: &str = "-";

/// The cases in which we deliberately differ from Kafka, with our verdict.
const DIFFERENCES: [(&str, &str); 8] = [
    // aws-lc does not implement this curve.
    ("Ed448", REJECTED),
    // The RFCs forbid these.
    ("key with alg:ES384", REJECTED),
    ("header with 'crit':[]", REJECTED),
    // The RFCs allow these, and providers issue them.
    ("shared kid, second of its type", "app"),
    ("no kid, later key", "app"),
    ("without 'iat'", "app"),
    ("claim 'scope':''", "app"),
    ("claim 'scope':['a','a']", "app"),
];

/// Returns the name, Kafka's verdict and the token of each case.
fn cases() -> impl Iterator<Item = [&'static str; 3]> {
    let fields = |line: &'static str| line.split('\t').collect::<Vec<_>>().try_into().unwrap();
    include_str!("testdata/tokens.tsv").lines().map(fields)
}

fn token(name: &str) -> &'static str {
    cases().find(|case| case[0] == name).unwrap()[2]
}

fn rules() -> TokenRules {
    TokenRules {
        groups_claim: None,
        name_prefix: String::new(),
        audiences: vec!["kafka".to_owned()],
        issuer: Some("issuer".to_owned()),
        user_claim: "sub".to_owned(),
        fallback_user_claim: None,
        clock_skew_s: 30,
    }
}

fn user(keys: &KeySet, token: &str) -> Result<String, TokenFault> {
    rules().owner(token, NOW_S, |signature| keys.verify(signature)).map(|owner| owner.user)
}

fn keys(secrets: Secrets) -> KeySet {
    KeySet::parse(JWKS.as_bytes(), secrets).unwrap()
}

fn config(jwks: JwksLocation) -> TokenConfig {
    let hour = Duration::from_hours(1);
    let schedule = JwksSchedule { refresh: hour, backoff: hour, backoff_max: hour };
    let tls = config::provider_tls(None).unwrap();
    TokenConfig { jwks, schedule, tls, rules: rules(), has_name_prefix: false, ignored_options: Vec::new() }
}

#[test]
fn verdicts_match_kafka() {
    let keys = keys(Secrets::Accepted);
    let verdict = |token| user(&keys, token).unwrap_or_else(|_| REJECTED.to_owned());
    let differing = cases().filter(|[_, kafka, token]| verdict(token) != *kafka);
    let mut differing: Vec<_> = differing.map(|[name, _, token]| (name, verdict(token))).collect();
    let mut expected = DIFFERENCES.map(|(name, verdict)| (name, verdict.to_owned()));
    differing.sort();
    expected.sort();
    assert_eq!(differing, expected);
}

#[test]
fn every_algorithm_detects_changed_claims() {
    let keys = keys(Secrets::Accepted);
    let other_claims = token("claim 'scope':''").split('.').nth(1).unwrap();
    for [name, _, token] in cases().filter(|[_, _, token]| user(&keys, token).is_ok()) {
        let claims = token.split('.').nth(1).unwrap();
        if claims != other_claims {
            assert_eq!(
                user(&keys, &token.replace(claims, other_claims)),
                Err(TokenFault::Signature),
                "{name}"
            );
        }
    }
}

#[test]
fn cve_2026_110985_unsigned_token_is_rejected() {
    for name in ["unsigned, alg 'none'", "unsigned, alg 'None'", "unsigned, alg ''"] {
        assert_eq!(user(&keys(Secrets::Accepted), token(name)), Err(TokenFault::Algorithm), "{name}");
    }
}

#[test]
fn downloaded_symmetric_keys_are_skipped() {
    let keys = keys(Secrets::Skipped);
    assert_eq!(user(&keys, token("HS256")), Err(TokenFault::UnknownKey));
    let skipped = keys.skipped().join("\n");
    for reason in
        ["\"oct\": a symmetric key", "curve \"Ed448\"", "not 1024", "type \"AKP\"", "\"n\" is missing"]
    {
        assert!(skipped.contains(reason), "{skipped}");
    }
}

#[test]
fn discovery_document_is_recognized() {
    let error = KeySet::parse(br#"{"jwks_uri": "https://issuer/keys"}"#, Secrets::Skipped).unwrap_err();
    assert!(error.contains("the JWKS is at \"https://issuer/keys\""), "{error}");
}

#[tokio::test]
async fn url_password_is_redacted() {
    let config = config(JwksLocation::Url("https://me:sesame@issuer/a b?key=sesame".to_owned()));
    let error = Tokens::start(&config, "A").unwrap_err();
    assert!(error.ends_with(": https://issuer/a b is not a valid URL"), "{error}");
}

#[tokio::test]
async fn key_that_was_just_added_to_the_file_is_found() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("jwks.json");
    let config = config(JwksLocation::File(path.clone()));
    std::fs::write(&path, r#"{"keys": []}"#).unwrap();
    assert!(Tokens::start(&config, "A").unwrap_err().contains("no usable signing key"));

    std::fs::write(&path, JWKS.replace("\"rsa\"", "\"old\"")).unwrap();
    let tokens = Tokens::start(&config, "A").unwrap();
    assert_eq!(tokens.owner(token("RS256")), Err(TokenFault::UnknownKey));
    std::fs::write(&path, JWKS).unwrap();
    let message = format!("n,,\u{1}auth=Bearer {}\u{1}\u{1}", token("RS256"));
    assert_eq!(tokens.await_keys(message.as_bytes()).await, Ok(()));
    assert!(tokens.owner(token("RS256")).is_ok());
}
