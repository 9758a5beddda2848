//! Authentication without a password: OAuth tokens and delegation tokens.

use std::io::{Read, Write};
use std::net::TcpListener;

use tests::tool::Tool;

use super::Fixture;

const PLAIN: &str = "listener.name.sasl_plaintext.plain.sasl.jaas.config=\
                     org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=\"secret\";";
const CLAIMS: &str = r#"{"sub": "alice", "aud": "kafka", "iss": "https://issuer"}"#;

/// Starts an identity provider that answers the next `answers.len()` clients. Returns its URL and a thread
/// that yields their requests.
fn provider(answers: Vec<(&'static str, String)>) -> (String, std::thread::JoinHandle<Vec<String>>) {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/token", server.local_addr().unwrap());
    let asked = std::thread::spawn(move || {
        let answer = |(status, body): (&str, String)| {
            let (mut client, _) = server.accept().unwrap();
            let mut request = [0; 4096];
            let read = client.read(&mut request).unwrap();
            write!(client, "HTTP/1.1 {status}\r\nConnection: close\r\n\r\n{body}").unwrap();
            String::from_utf8_lossy(&request[..read]).into_owned()
        };
        answers.into_iter().map(answer).collect()
    });
    (url, asked)
}

#[test]
#[ignore = "tier 2: needs python"]
fn a_token_comes_from_a_file_or_from_the_identity_provider() {
    let dir = tempfile::tempdir().unwrap();
    let place = dir.path().display().to_string();
    Tool::python("bearer.py").args(["keys", &place]).succeeds();
    let fixture = Fixture::new(&[
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=OAUTHBEARER",
        &format!("sasl.oauthbearer.jwks.endpoint.url=file://{place}/jwks.json"),
        "sasl.oauthbearer.expected.audience=kafka",
        "sasl.oauthbearer.expected.issuer=https://issuer",
    ]);
    let token = Tool::python("bearer.py").args(["token", &place, CLAIMS]).stdout();
    std::fs::write(dir.path().join("token"), &token).unwrap();
    let file = dir.path().join("client.properties");
    let list = |login: &str| {
        let text = format!("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n{login}\n");
        std::fs::write(&file, text).unwrap();
        fixture.tool(&["topic", "create", "orders", "--config", file.to_str().unwrap()])
    };
    list(&format!("sasl.oauthbearer.token.endpoint.url=file://{place}/token")).succeeds();

    let good = format!("{{\"access_token\": \"{}\", \"expires_in\": 300}}", token.trim());
    let bad = "{\"error\": \"invalid_client\"}".to_owned();
    let (url, asked) = provider(vec![("200 OK", good), ("401 Unauthorized", bad)]);
    let login = format!(
        "sasl.oauthbearer.token.endpoint.url={url}\nsasl.oauthbearer.client.credentials.client.id=me\n\
         sasl.oauthbearer.client.credentials.client.secret=hidden\nsasl.oauthbearer.scope=kafka all"
    );
    // Only an authenticated client learns that the topic exists.
    let known = list(&login).fails();
    assert!(known.stderr.contains("TOPIC_ALREADY_EXISTS"), "{known}");
    let refused = list(&login).fails();
    for word in ["returned no token", "401 Unauthorized", "invalid_client", "client.secret"] {
        assert!(refused.stderr.contains(word), "{refused}");
    }
    assert!(!refused.stderr.contains("hidden"), "{refused}");
    let asked = asked.join().unwrap();
    assert!(asked[0].starts_with("POST /token HTTP/1.1\r\n"), "{asked:?}");
    assert!(asked[0].contains("Authorization: Basic bWU6aGlkZGVu\r\n"), "{asked:?}");
    assert!(asked[0].ends_with("\r\n\r\ngrant_type=client_credentials&scope=kafka%20all"), "{asked:?}");

    std::fs::write(dir.path().join("token"), "a.b.c").unwrap();
    let refused = list(&format!("sasl.oauthbearer.token.endpoint.url=file://{place}/token")).fails();
    assert!(refused.stderr.contains("rejected the credentials"), "{refused}");
}

#[test]
fn delegation_token_authenticates_until_it_is_expired() {
    let fixture = Fixture::new(&[
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
        PLAIN,
        "delegation.token.secret.key=a-secret",
    ]);
    let admin = fixture.home.path().join("admin.properties");
    let login =
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=admin\nsasl.password=secret\n";
    std::fs::write(&admin, login).unwrap();
    let admin = ["--config", admin.to_str().unwrap()];
    let job = fixture.home.path().join("job.properties");
    let job = job.to_str().unwrap();
    let create = ["token", "create", "--to", job, "--renewer", "User:scheduler", "--lifetime", "2h"];
    let dry_run = [&create[..], &admin, &["--dry-run"]].concat();
    fixture.stdout_of(&dry_run);
    let printed = fixture.stdout_of(&[&create[..], &admin].concat());
    fixture.fails(&dry_run, 2);
    assert!(printed.contains("authenticates with token"), "{printed}");
    fixture.stdout_of(&["topic", "create", "orders", "--config", job]);
    let refused = fixture.fails(&["token", "create", "--config", job], 1);
    assert!(refused.stderr.contains("not by a token"), "{refused}");
    fixture.fails(&["token", "create", "--config", job, "--dry-run"], 1);

    let (listed, _) = fixture.json(&[&["token", "list"][..], &admin].concat());
    assert_eq!(listed["items"].as_array().unwrap().len(), 1);
    let token = &listed["items"][0];
    assert_eq!((&token["owner"], &token["renewers"][0]), (&"User:admin".into(), &"User:scheduler".into()));
    let id = token["token"].as_str().unwrap();
    fixture.stdout_of(&[&["token", "renew", id, "--for", "1h"][..], &admin].concat());
    let hmac = token["hmac"].as_str().unwrap();
    fixture.stdout_of(&[&["token", "expire", hmac, "--yes"][..], &admin].concat());
    fixture.fails(&["topic", "list", "--config", job, "--timeout", "5s"], 1);
    let unknown = fixture.fails(&[&["token", "renew", id][..], &admin].concat(), 1);
    assert!(unknown.stderr.contains("ottla token list"), "{unknown}");
}
