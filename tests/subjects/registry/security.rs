//! The registry's callers authenticate like Kafka clients, and the same ACLs and audit log apply.

use std::io::{Read as _, Write as _};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use tests::broker_process::BrokerProcess;
use tests::certificates::Certificates;
use tests::tool::Tool;
use tests::wait;

use super::harness::{Registry, Response, start};

const AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const BOB: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required user_bob=\"bob:secret\";";
const REGISTER: &str = "/subjects/orders-value/versions";
const SCHEMA: &str = r#"{"schema":"\"int\""}"#;

/// Starts a broker with a SASL listener, and a plaintext one through which the test administers it.
fn start_with_users(more: &[&str]) -> (BrokerProcess, Registry) {
    let settings = [
        "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://localhost:0",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        &format!("listener.name.sasl_plaintext.plain.sasl.jaas.config={BOB}"),
        "ottla.audit=log",
    ];
    start(&[&settings, more].concat())
}

fn with_password(registry: &Registry, credentials: &str) -> Registry {
    registry.with_header("authorization", &format!("Basic {}", STANDARD.encode(credentials)))
}

fn await_log_line(broker: &BrokerProcess, parts: &[&str]) {
    let has_all = |line: &String| parts.iter().all(|part| line.contains(part));
    wait::until(&format!("a line has {parts:?}"), || broker.log().iter().any(has_all));
}

#[test]
fn a_node_with_users_requires_credentials_even_on_loopback() {
    let (broker, registry) = start_with_users(&[]);
    let challenge = registry.call("POST", REGISTER, SCHEMA);
    assert_eq!(challenge.error().0, 401);
    assert!(challenge.header("www-authenticate").unwrap().starts_with("Basic "), "{challenge:?}");
    assert_eq!(registry.with_header("authorization", "Bearer a.b.c").call("GET", "/", "").status, 401);
    assert_eq!(registry.with_header("authorization", "Basic !").call("GET", "/", "").status, 401);
    let [wrong, unknown] =
        ["bob:guess", "eve:guess"].map(|it| with_password(&registry, it).call("GET", "/", "").error());
    assert!(wrong.0 == 401 && wrong == unknown, "{wrong:?} {unknown:?}");

    // Credentials count for one request, not for the connection, and wrong ones end it.
    let (bob, guess) = (with_password(&registry, "bob:bob:secret"), with_password(&registry, "bob:"));
    let mut connection = registry.connect().unwrap();
    for (client, status) in [(&registry, 401), (&bob, 200), (&registry, 401), (&bob, 200), (&guess, 401)] {
        connection.get_mut().write_all(client.request("GET", "/subjects", "").as_bytes()).unwrap();
        assert_eq!(Response::read(&mut connection, "GET").unwrap().status, status);
    }
    assert_eq!(connection.read(&mut [0]).unwrap(), 0);
    assert_eq!(bob.get("/subjects"), json!([]));

    let login = [r#""principal":"User:bob""#, r#""listener":"registry""#, r#""operation":"Login""#];
    await_log_line(&broker, &[&login[..], &[r#""allowed":true"#, r#""rule":"PLAIN""#]].concat());
    await_log_line(&broker, &[&login[..], &[r#""allowed":false"#, "the password is wrong"]].concat());
    await_log_line(&broker, &["authentication failed: the password is wrong", "registry"]);
    assert!(!broker.log().iter().any(|line| line.contains("guess") || line.contains("bob:secret")));
}

#[test]
fn a_wrong_password_is_answered_after_the_delay() {
    let (broker, registry) = start_with_users(&["connection.failed.authentication.delay.ms=500000"]);
    let mut waiting = registry.connect().unwrap();
    let request = with_password(&registry, "bob:guess").request("GET", "/", "");
    waiting.get_mut().write_all(request.as_bytes()).unwrap();
    await_log_line(&broker, &["authentication failed"]);
    with_password(&registry, "bob:bob:secret").get("/");
    waiting.get_ref().set_nonblocking(true).unwrap();
    assert_eq!(waiting.read(&mut [0]).unwrap_err().kind(), std::io::ErrorKind::WouldBlock);
}

#[test]
fn a_changed_or_deleted_scram_password_stops_working() {
    let (broker, registry) = start_with_users(&["connection.failed.authentication.delay.ms=0"]);
    let status = |credentials| with_password(&registry, credentials).call("GET", "/", "").status;
    broker.ottla(&["user", "create", "alice"]).stdin("first\n").succeeds();
    wait::until("the user exists", || status("alice:first") == 200);
    assert_eq!((status("alice:first"), status("alice:second")), (200, 401));

    broker.ottla(&["user", "passwd", "alice"]).stdin("second\n").succeeds();
    wait::until("the password has changed", || status("alice:second") == 200);
    assert_eq!(status("alice:first"), 401);

    broker.ottla(&["user", "delete", "alice", "--yes"]).succeeds();
    wait::until("the user is gone", || status("alice:second") == 401);
}

#[test]
fn acls_decide_and_the_audit_log_names_the_caller() {
    let (broker, registry) = start_with_users(&[AUTHORIZER, "super.users=User:ANONYMOUS"]);
    let bob = with_password(&registry, "bob:bob:secret").with_header("user-agent", "billing/1");
    assert_eq!(bob.call("POST", REGISTER, SCHEMA).error().0, 40301);
    let caller = [
        r#""principal":"User:bob""#,
        r#""host":"127.0.0.1""#,
        r#""client_id":"billing/1""#,
        r#""listener":"registry""#,
    ];
    await_log_line(&broker, &[&caller[..], &[r#""resource_name":"orders""#, r#""allowed":false"#]].concat());

    let acl = ["--principal", "User:bob", "--operation", "Write", "--resource", "topic:orders"];
    broker.ottla(&["acl", "create"]).args(acl).succeeds();
    wait::until("the ACL applies", || bob.call("POST", REGISTER, SCHEMA).status == 200);
    await_log_line(&broker, &[&caller[..], &[r#""change":"#, "orders-value"]].concat());
    assert_eq!(bob.call("DELETE", "/subjects/orders-value", "").status, 403);
}

#[test]
fn the_operator_can_choose_the_anonymous_listener() {
    let (_broker, registry) = start_with_users(&["ottla.registry.security.listener.name=PLAINTEXT"]);
    assert_eq!(registry.get("/subjects"), json!([]));
}

#[test]
#[ignore = "tier 2: needs python"]
fn only_valid_tokens_are_accepted() {
    let dir = tempfile::tempdir().unwrap();
    Tool::python("bearer.py").arg("keys").arg(dir.path()).succeeds();
    let (broker, registry) = start(&[
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=OAUTHBEARER",
        &format!("sasl.oauthbearer.jwks.endpoint.url=file://{}/jwks.json", dir.path().display()),
        "sasl.oauthbearer.expected.audience=kafka",
        "sasl.oauthbearer.expected.issuer=https://issuer",
        "ottla.audit=log",
    ]);
    let status = |more: Value| {
        let mut claims = json!({ "sub": "alice", "aud": "kafka", "iss": "https://issuer" });
        claims.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        let token = Tool::python("bearer.py").arg("token").arg(dir.path()).arg(claims.to_string()).stdout();
        registry.with_header("authorization", &format!("Bearer {}", token.trim())).call("GET", "/", "").status
    };
    // A token that lists many groups is larger than other headers may be.
    assert_eq!(status(json!({ "groups": "g".repeat(30_000) })), 200);
    assert_eq!((status(json!({ "aud": "other" })), status(json!({ "exp": 1 }))), (401, 401));
    let challenge = with_password(&registry, "alice:secret").call("GET", "/", "");
    assert!(challenge.header("www-authenticate").unwrap().starts_with("Bearer "), "{challenge:?}");
    await_log_line(&broker, &[r#""principal":"User:alice""#, r#""rule":"OAUTHBEARER""#]);
}

fn start_with_tls(certificates: &Certificates, more: &[&str]) -> (BrokerProcess, Registry) {
    let keystore = format!("ssl.keystore.location={}", certificates.issue("broker", "/CN=broker"));
    let truststore = format!("ssl.truststore.location={}", certificates.ca_cert());
    start(&[&[&*keystore, &*truststore], more].concat())
}

/// Registers a schema over TLS and returns the status, or `000` if there is no response.
fn register_over_tls(registry: &Registry, certificates: &Certificates, options: &[&str]) -> String {
    let curl = Tool::new("curl").args(["--silent", "--noproxy", "*", "--output", "/dev/null"]);
    let curl = curl.args(["--write-out", "%{http_code}", "--cacert", &certificates.ca_cert()]).args(options);
    let url = registry.url().replace("http:", "https:") + REGISTER;
    curl.args(["--header", "Content-Type: application/json", "--data", SCHEMA, &url]).run().stdout
}

#[test]
#[ignore = "tier 2: needs curl, openssl"]
fn a_sasl_ssl_listener_lends_its_certificate_and_its_users() {
    let certificates = Certificates::new();
    let users = format!("listener.name.sasl_ssl.plain.sasl.jaas.config={BOB}");
    let settings = ["listeners=SASL_SSL://127.0.0.1:0", "sasl.enabled.mechanisms=PLAIN", &users];
    let (_broker, registry) = start_with_tls(&certificates, &settings);
    assert_eq!(register_over_tls(&registry, &certificates, &[]), "401");
    assert_eq!(register_over_tls(&registry, &certificates, &["--user", "bob:bob:secret"]), "200");
    // This machine may use plain HTTP, but not without credentials.
    assert_eq!(registry.call("GET", "/subjects", "").status, 401);
    assert_eq!(with_password(&registry, "bob:bob:secret").get("/subjects"), json!(["orders-value"]));
}

#[test]
#[ignore = "tier 2: needs curl, openssl"]
fn client_certificates_are_required_and_mapped_to_principals() {
    let certificates = Certificates::new();
    let settings = [
        "listeners=SSL://127.0.0.1:0",
        "ssl.client.auth=required",
        "ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/",
        AUTHORIZER,
        "super.users=User:alice;User:broker;User:ANONYMOUS",
    ];
    let (broker, registry) = start_with_tls(&certificates, &settings);
    let register = |pem: String| register_over_tls(&registry, &certificates, &["--cert", &pem]);
    assert_eq!(register(certificates.issue("bob", "/CN=bob")), "403");
    assert_eq!(register(certificates.issue("alice", "/CN=alice")), "200");
    assert_eq!(register(certificates.issue("unmapped", "/O=alice")), "000");
    let other_ca = Certificates::new();
    assert_eq!(register(other_ca.issue("alice", "/CN=alice")), "000");
    assert_eq!(register_over_tls(&registry, &certificates, &[]), "000");
    let (code, message) = registry.call("GET", "/subjects", "").error();
    assert!(code == 403 && message.contains("https://"), "{message}");
    await_log_line(&broker, &["TLS handshake failed", "registry"]);
}
