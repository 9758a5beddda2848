//! OAUTHBEARER tokens from an identity provider, as librdkafka sends them.

use std::io::{Read, Write};
use std::net::TcpListener;

use tests::broker_process::BrokerProcess;
use tests::ports::free_ports;
use tests::tool::Tool;
use tests::wait;

const VALID_CLAIMS: &str = r#"{"sub": "alice", "aud": "kafka", "iss": "https://issuer"}"#;

fn start(jwks: &str) -> BrokerProcess {
    BrokerProcess::start(&[
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=OAUTHBEARER",
        &format!("sasl.oauthbearer.jwks.endpoint.url={jwks}"),
        "sasl.oauthbearer.expected.audience=kafka",
        "sasl.oauthbearer.expected.issuer=https://issuer",
    ])
}

/// Requests metadata using a token with these claims.
fn request_metadata(broker: &BrokerProcess, dir: &str, claims: &str) -> Tool {
    Tool::python("bearer.py").args(["talk", &broker.address().to_string(), dir, claims])
}

#[test]
#[ignore = "tier 2: needs python"]
fn only_signed_tokens_for_this_broker_are_accepted() {
    let dir = tempfile::tempdir().expect("a directory");
    let dir = dir.path().display().to_string();
    Tool::python("bearer.py").args(["keys", &dir]).succeeds();
    let broker = start(&format!("file://{dir}/jwks.json"));
    request_metadata(&broker, &dir, VALID_CLAIMS).succeeds();
    for wrong in
        [VALID_CLAIMS.replace("kafka", "other"), VALID_CLAIMS.replace("\"sub\"", "\"exp\": 1, \"sub\"")]
    {
        let refused = request_metadata(&broker, &dir, &wrong).fails();
        assert!(refused.stderr.contains("invalid_token"), "{refused}");
    }

    // The command line explains a refusal, here of a token without a signature.
    let (token, properties) = (format!("{dir}/unsigned"), format!("{dir}/client.properties"));
    std::fs::write(&token, "eyJhbGciOiJub25lIn0.eyJzdWIiOiJhbGljZSIsImF1ZCI6ImthZmthIn0.").unwrap();
    let settings = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=file://{token}\n"
    );
    std::fs::write(&properties, settings).unwrap();
    let refused = broker.ottla(&["topic", "list", "--config", &properties]).fails();
    assert!(refused.stderr.contains("check the token's issuer, audience and expiry"), "{refused}");
}

#[test]
#[ignore = "tier 2: needs python, curl"]
fn a_token_is_not_taken_for_a_local_user() {
    let dir = tempfile::tempdir().expect("a directory");
    let dir = dir.path().display().to_string();
    Tool::python("bearer.py").args(["keys", &dir]).succeeds();
    let claims = |user: &str| VALID_CLAIMS.replace("alice", user);
    let token = |user: &str| Tool::python("bearer.py").args(["token", &dir, &claims(user)]).stdout();
    let registry = format!("127.0.0.1:{}", free_ports(1));
    let settings = [
        "listeners=SASL_PLAINTEXT://127.0.0.1:0,APPS://127.0.0.2:0",
        "listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,APPS:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=OAUTHBEARER",
        "listener.name.apps.sasl.enabled.mechanisms=PLAIN",
        r#"listener.name.apps.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_app="a";"#,
        &format!("sasl.oauthbearer.jwks.endpoint.url=file://{dir}/jwks.json"),
        "sasl.oauthbearer.expected.audience=kafka",
        "sasl.oauthbearer.expected.issuer=https://issuer",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:boss;User:admin",
        &format!("ottla.registry.listener={registry}"),
        "ottla.registry.security.listener.name=SASL_PLAINTEXT",
    ];
    let run = |broker: &BrokerProcess, user: &str, args: &[&str]| {
        std::fs::write(format!("{dir}/token"), token(user)).unwrap();
        let url = format!("sasl.oauthbearer.token.endpoint.url=file://{dir}/token");
        let login =
            ["-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=OAUTHBEARER", "-X", &url];
        broker.ottla(args).args(login)
    };
    let bearer = format!("Authorization: Bearer {}", token("admin").trim());
    let http_status = || {
        let curl = Tool::new("curl").args(["--silent", "--noproxy", "*", "--output", "/dev/null"]);
        curl.args(["--write-out", "%{http_code}", "--header", &bearer, &registry]).stdout()
    };

    let broker = BrokerProcess::start(&settings);
    assert_eq!(http_status(), "200");
    // A super user who is only an OAuth account.
    run(&broker, "boss", &["user", "create", "admin"]).stdin("word").succeeds();
    for user in ["admin", "app", "ANONYMOUS"] {
        let refused = request_metadata(&broker, &dir, &claims(user)).fails();
        assert!(refused.stderr.contains("invalid_token"), "{refused}");
    }
    assert_eq!(http_status(), "401");
    wait::until("the reason is logged", || {
        broker
            .log()
            .iter()
            .any(|line| line.contains("name of a local user") && line.contains("names user admin"))
    });
    drop(broker);

    for (prefix, principal) in [("sso:", "User:sso:app"), ("", "User:app")] {
        let prefix = format!("ottla.oauth.name.prefix={prefix}");
        let broker = BrokerProcess::start(&[&settings[..], &[&prefix]].concat());
        assert!(run(&broker, "app", &["whoami"]).stdout().starts_with(principal));
    }
}

#[test]
#[ignore = "tier 2: needs python"]
fn signing_keys_are_fetched_from_the_issuer() {
    let dir = tempfile::tempdir().expect("a directory");
    let keys = dir.path().join("jwks.json");
    let dir = dir.path().display().to_string();
    Tool::python("bearer.py").args(["keys", &dir]).succeeds();
    let keys = std::fs::read_to_string(keys).expect("keys");
    let server = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("http://me:hidden@{}/keys", server.local_addr().expect("an address"));
    let asked = std::thread::spawn(move || {
        let (mut client, _) = server.accept().expect("the broker asks");
        let mut request = [0; 512];
        let read = client.read(&mut request).expect("a request");
        write!(client, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{keys}").expect("an answer");
        String::from_utf8_lossy(&request[..read]).into_owned()
    });
    let broker = start(&url);
    let asked = asked.join().expect("a request");
    assert!(asked.starts_with("GET /keys HTTP/1.1\r\n"), "{asked}");
    assert!(asked.contains("Authorization: Basic bWU6aGlkZGVu\r\n"), "{asked}");
    wait::until("the keys are known", || request_metadata(&broker, &dir, VALID_CLAIMS).run().code == Some(0));
}
