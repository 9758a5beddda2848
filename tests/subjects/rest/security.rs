//! Callers act with their own credentials and address.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;
use tests::broker_process::BrokerProcess;
use tests::certificates::Certificates;
use tests::tool::Tool;
use tests::wait;

use super::harness::{Api, JSON, assert_refused, start};

const AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const USERS: &str =
    r#"org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="b:1" user_eve="e";"#;

/// Starts a broker with a SASL listener, and a plaintext one whose anonymous clients are super users.
fn start_with_users(more: &[&str]) -> (BrokerProcess, Api) {
    let settings = [
        "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://localhost:0",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        &format!("listener.name.sasl_plaintext.plain.sasl.jaas.config={USERS}"),
        "connection.failed.authentication.delay.ms=0",
        AUTHORIZER,
        "super.users=User:ANONYMOUS;User:alice",
    ];
    start(&[&settings, more].concat())
}

fn with_password(api: &Api, credentials: &str) -> Api {
    api.authorized(&format!("Basic {}", STANDARD.encode(credentials)))
}

fn allow(broker: &BrokerProcess, user: &str, operation: &str, topic: &str) -> Tool {
    let principal = format!("User:{user}");
    broker.ottla(&[
        "acl",
        "create",
        "--principal",
        &principal,
        "--operation",
        operation,
        "--resource",
        &format!("topic:{topic}"),
    ])
}

#[test]
fn callers_have_their_own_permissions_and_never_the_nodes() {
    let (broker, api) = start_with_users(&["ottla.audit=log"]);
    let bob = with_password(&api, "bob:b:1");
    let eve = with_password(&api, "eve:e");
    assert_eq!(api.post("/records/t", JSON, "1").status, 401);
    assert_eq!(with_password(&api, "bob:").post("/records/t", JSON, "1").status, 401);
    assert_eq!(bob.post("/records/t", JSON, "1").error().0, 40301);

    allow(&broker, "bob", "Write", "t").succeeds();
    wait::until("the ACL applies", || bob.post("/records/t", JSON, "1").status != 403);
    assert_refused(&bob.post("/records/t", JSON, "1"), 40401, "you may not create it");
    allow(&broker, "bob", "Create", "t").succeeds();
    let with_schema = json!({ "value_schema": "\"int\"", "records": [{ "value": 1 }] });
    wait::until("the ACL applies", || bob.v2("t", "avro", &with_schema).status == 200);
    assert_eq!(bob.read("t", "json", "").error().0, 40301);
    assert_eq!((bob.get("/topics"), &bob.get("/topics/t")["configs"]), (json!(["t"]), &json!({})));

    // Neither the topic nor the schema that bob's client has cached serves another caller.
    assert_eq!(eve.get("/topics"), json!([]));
    assert_eq!(eve.post("/records/t", JSON, "1").error().0, 40301);
    assert_refused(&eve.v2("t", "avro", &with_schema), 40301, "value schema");
    wait::until("the denial is audited", || {
        broker
            .log()
            .iter()
            .any(|line| line.contains("User:eve") && line.contains(r#""client_id":"ottla-rest""#))
    });
}

#[test]
#[ignore = "tier 2: needs curl"]
fn acls_see_the_callers_address() {
    let (broker, api) = start_with_users(&[]);
    broker.ottla(&["topic", "create", "t"]).succeeds();
    allow(&broker, "eve", "Write", "t").args(["--host", "127.0.0.5"]).succeeds();
    let from = |address: &str| {
        curl(&["--interface", address, "--user", "eve:e"], &format!("{}/records/t", api.url()))
    };
    wait::until("the ACL applies", || from("127.0.0.5") == "200");
    assert_eq!([from("127.0.0.1"), from("127.0.0.6")], ["403", "403"]);
}

#[test]
fn a_changed_password_stops_working_although_its_client_is_connected() {
    let (broker, api) = start_with_users(&[]);
    let status = |credentials| with_password(&api, credentials).post("/records/t", JSON, "1").status;
    broker.ottla(&["user", "create", "alice"]).stdin("first\n").succeeds();
    wait::until("the user exists", || status("alice:first") == 200);
    broker.ottla(&["user", "passwd", "alice"]).stdin("second\n").succeeds();
    wait::until("the password has changed", || status("alice:second") == 200);
    assert_eq!(status("alice:first"), 401);
}

#[test]
#[ignore = "tier 2: needs python"]
fn a_token_works_for_records_and_schemas_until_it_expires() {
    let dir = tempfile::tempdir().unwrap();
    Tool::python("bearer.py").arg("keys").arg(dir.path()).succeeds();
    let (broker, api) = start(&[
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=OAUTHBEARER",
        &format!("sasl.oauthbearer.jwks.endpoint.url=file://{}/jwks.json", dir.path().display()),
        "sasl.oauthbearer.expected.audience=kafka",
        "sasl.oauthbearer.expected.issuer=https://issuer",
        "sasl.oauthbearer.clock.skew.seconds=0",
    ]);
    let body = json!({ "value_schema": "\"int\"", "records": [{ "value": 1 }] });
    // A slow machine may need a second token.
    let mut caller = api.clone();
    wait::until("a token is accepted", || {
        let claims = json!({ "sub": "alice", "aud": "kafka", "iss": "https://issuer", "exp": client::now_ms() / 1000 + 6 });
        let token = Tool::python("bearer.py").arg("token").arg(dir.path()).arg(claims.to_string()).stdout();
        caller = api.authorized(&format!("Bearer {}", token.trim()));
        caller.v2("t", "avro", &body).status == 200
    });
    // Established connections whose local port is the broker's.
    let connections = || {
        let port = format!(":{:04X}", broker.address().port());
        let table = std::fs::read_to_string("/proc/net/tcp").unwrap();
        let rows = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
        rows.filter(|row| row[1].ends_with(&port) && row[3] == "01").count()
    };
    wait::within(Duration::from_mins(1), "the token expires", || caller.v2("t", "avro", &body).status == 401);
    wait::until("its connections are closed", || connections() == 0);
}

#[test]
#[ignore = "tier 2: needs curl, openssl"]
fn callers_reach_a_tls_listener_without_the_nodes_certificate() {
    let certificates = Certificates::new();
    let keystore = format!("ssl.keystore.location={}", certificates.issue("broker", "/CN=broker"));
    let ca = certificates.ca_cert();
    let tls = [&*keystore, &format!("ssl.truststore.location={ca}")];
    let write = |api: &Api, options: &[&str]| {
        curl(&[&["--cacert", &ca], options].concat(), &format!("https://{}/records/t", api.address))
    };
    let users = format!("listener.name.sasl_ssl.plain.sasl.jaas.config={USERS}");
    let (_broker, api) = start(
        &[&tls[..], &["listeners=SASL_SSL://127.0.0.1:0", "sasl.enabled.mechanisms=PLAIN", &users]].concat(),
    );
    assert_eq!([write(&api, &[]), write(&api, &["--user", "eve:e"])], ["401", "200"]);

    let optional = [
        "listeners=SSL://127.0.0.1:0",
        "ssl.client.auth=requested",
        AUTHORIZER,
        "super.users=User:CN=broker",
    ];
    let (_broker, api) = start(&[tls.as_slice(), &optional].concat());
    assert_eq!(write(&api, &[]), "403");

    // A node that replicates in plaintext may have no truststore.
    let (_broker, api) = start(&[&keystore, "listeners=PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0"]);
    assert_eq!(write(&api, &[]), "200");
}

/// Posts a value, and returns the status.
fn curl(options: &[&str], url: &str) -> String {
    let curl = Tool::new("curl").args(["--silent", "--noproxy", "*", "--output", "/dev/null"]).args(options);
    curl.args([
        "--write-out",
        "%{http_code}",
        "--header",
        "Content-Type: application/json",
        "--data",
        "1",
        url,
    ])
    .run()
    .stdout
}
