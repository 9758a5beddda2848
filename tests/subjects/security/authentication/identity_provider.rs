//! OAUTHBEARER with an identity provider that has a private CA, rotates its keys and has outages.

use std::io::{BufRead as _, BufReader};
use std::process::Child;

use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use testkit::Outcome;
use tests::broker_process::BrokerProcess;
use tests::certificates::Certificates;
use tests::tool::Tool;
use tests::wait;

const CLAIMS: &str = r#"{"sub": "alice", "aud": "kafka", "iss": "https://issuer"}"#;
const MODULE: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";

/// A provider that requires mTLS. Its certificate is for 127.0.0.1.
struct Provider {
    process: Child,
    url: String,
    files: Certificates,
    /// JAAS options for a client of this provider.
    truststore: String,
    keystore: String,
}

#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    Accepted,
    Invalid,
    Closed,
}

impl Provider {
    fn start(host: &str) -> Self {
        let files = Certificates::new();
        drop(files.issue("provider", "/CN=provider"));
        let truststore = format!("ssl.truststore.type=PEM ssl.truststore.location=\"{}\"", files.ca_cert());
        let keystore = format!("ssl.keystore.location=\"{}\"", files.issue("client", "/CN=client"));
        let serve =
            Tool::python_member("../python/bearer.py").args(["serve", host]).arg(files.path("")).arg(CLAIMS);
        let mut process = serve.spawn();
        let port = BufReader::new(process.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        Self { process, url: format!("https://{host}:{port}"), files, truststore, keystore }
    }

    /// Publishes a new key under the same key ID.
    fn rotate_key(&self) {
        Tool::python("bearer.py").arg("keys").arg(self.files.path("")).succeeds();
    }

    fn token(&self, claims: &str) -> String {
        Tool::python("bearer.py").arg("token").arg(self.files.path("")).arg(claims).stdout().trim().to_owned()
    }

    fn start_broker(&self, options: &[&str]) -> BrokerProcess {
        let options = options.join(" ");
        BrokerProcess::start(&[
            "listeners=SASL_PLAINTEXT://127.0.0.1:0",
            "sasl.enabled.mechanisms=OAUTHBEARER",
            &format!("listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config={MODULE} {options};"),
            &format!("sasl.oauthbearer.jwks.endpoint.url={}/keys", self.url),
            "sasl.oauthbearer.expected.audience=kafka",
            "sasl.oauthbearer.expected.issuer=https://issuer",
        ])
    }
}

impl Drop for Provider {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

/// Presents a token once.
fn present(broker: &BrokerProcess, token: &str) -> Verdict {
    let mut client = broker.connect();
    let handshake =
        SaslHandshakeRequest { mechanism: "OAUTHBEARER".into(), ..SaslHandshakeRequest::default() };
    assert_eq!(client.answer(&handshake, 1).error_code, 0);
    let auth_bytes = format!("n,,\u{1}auth=Bearer {token}\u{1}\u{1}").into();
    match client.ask(&SaslAuthenticateRequest { auth_bytes, ..SaslAuthenticateRequest::default() }, 2) {
        Outcome::Answer(response) if response.error_code == 0 && response.auth_bytes.is_empty() => {
            Verdict::Accepted
        }
        Outcome::Answer(_) => Verdict::Invalid,
        Outcome::Closed => Verdict::Closed,
        other => panic!("{other:?}"),
    }
}

/// Retries after a closed connection, as clients do.
fn verdict(broker: &BrokerProcess, token: &str) -> Verdict {
    let mut verdict = Verdict::Closed;
    wait::until("the broker gives a verdict", || {
        verdict = present(broker, token);
        verdict != Verdict::Closed
    });
    verdict
}

fn wait_for_log(broker: &BrokerProcess, text: &str) {
    wait::until(text, || broker.log().iter().any(|line| line.contains(text)));
}

#[test]
#[ignore = "tier 2: needs python"]
fn jaas_options_let_brokers_and_tools_reach_a_provider_with_a_private_ca() {
    let provider = Provider::start("127.0.0.1");
    provider.rotate_key();
    let broker = provider.start_broker(&[&provider.truststore, &provider.keystore]);
    let groups: Vec<String> =
        (0..1000).map(|n| format!("CN=group-{n},OU=Groups,DC=example,DC=com")).collect();
    let token = provider.token(&CLAIMS.replace('}', &format!(", \"groups\": {groups:?}}}")));
    assert!(token.len() > 50_000);
    assert_eq!(verdict(&broker, &token), Verdict::Accepted);

    let path = provider.files.path("client.properties");
    let properties = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url={}/token\n\
         sasl.jaas.config={MODULE} clientId=a clientSecret=b {} {};\n",
        provider.url, provider.truststore, provider.keystore
    );
    std::fs::write(&path, properties).unwrap();
    broker.ottla(&["topic", "list", "--config", path.to_str().unwrap()]).succeeds();

    let untrusting = provider.start_broker(&[&provider.keystore]);
    assert_eq!(present(&untrusting, &token), Verdict::Closed);
    wait_for_log(&untrusting, "ssl.truststore.location");
}

#[test]
#[ignore = "tier 2: needs python"]
fn provider_host_name_is_verified_unless_disabled() {
    let provider = Provider::start("127.0.0.2");
    provider.rotate_key();
    let token = provider.token(CLAIMS);
    let options = [&*provider.truststore, &*provider.keystore, "ssl.endpoint.identification.algorithm=\"\""];
    assert_eq!(present(&provider.start_broker(&options[..2]), &token), Verdict::Closed);
    assert_eq!(verdict(&provider.start_broker(&options), &token), Verdict::Accepted);
}

#[test]
#[ignore = "tier 2: needs python"]
fn valid_token_is_never_invalid_for_lack_of_keys() {
    let provider = Provider::start("127.0.0.1");
    provider.rotate_key();
    let (keys, hidden) = (provider.files.path("jwks.json"), provider.files.path("hidden.json"));
    std::fs::rename(&keys, &hidden).unwrap();
    let broker = provider.start_broker(&[&provider.truststore, &provider.keystore]);
    let old = provider.token(CLAIMS);
    assert_eq!(present(&broker, &old), Verdict::Closed);
    wait_for_log(&broker, "the JWKS could not be refreshed");
    let for_others = provider.token(&CLAIMS.replace("kafka", "other"));
    assert_eq!(present(&broker, &for_others), Verdict::Invalid, "no key could make it valid");

    std::fs::rename(&hidden, &keys).unwrap();
    assert_eq!(verdict(&broker, &old), Verdict::Accepted);
    provider.rotate_key();
    assert_eq!(verdict(&broker, &provider.token(CLAIMS)), Verdict::Accepted);
    assert_eq!(verdict(&broker, &old), Verdict::Invalid);
}
