//! TLS with real clients: mutual authentication, all keystore formats and certificate rotation.

use protocol::messages::api_versions::ApiVersionsRequest;
use testkit::RawClient;
use tests::broker_process::BrokerProcess;
use tests::certificates::Certificates;
use tests::cluster::Cluster;
use tests::tool::Tool;

use super::{PLAIN_MODULE, SCRAM_MODULE};

/// Starts a broker with only a TLS listener.
pub(super) fn start(keystore: &str, more: &[&str]) -> BrokerProcess {
    let keystore = format!("ssl.keystore.location={keystore}");
    BrokerProcess::start(&[&["listeners=SSL://127.0.0.1:0", &keystore], more].concat())
}

/// Returns a Java client that reads a PEM truststore.
fn java(bootstrap: &str, settings: &[&str]) -> Tool {
    let bootstrap = format!("bootstrap.servers={bootstrap}");
    Tool::java("Secured.java").args(["1", &bootstrap, "ssl.truststore.type=PEM"]).args(settings)
}

pub(super) fn python(bootstrap: &str, settings: &[&str]) -> Tool {
    Tool::python("secured.py").args(["talk", &format!("bootstrap.servers={bootstrap}")]).args(settings)
}

#[test]
#[ignore = "tier 2: needs java, openssl, python"]
fn mutual_tls_authenticates_clients_and_broker() {
    let certificates = Certificates::new();
    let (ca_cert, alice) = (certificates.ca_cert(), certificates.issue("alice", "/O=Test/CN=alice"));
    let broker = start(
        &certificates.issue("broker", "/CN=broker"),
        &[
            "ssl.client.auth=required",
            &format!("ssl.truststore.location={ca_cert}"),
            "ssl.principal.mapping.rules=RULE:^CN=(.*?),.*$/$1/L,DEFAULT",
        ],
    );
    let bootstrap = broker.address().to_string();
    let (trust, keys) =
        (format!("ssl.truststore.location={ca_cert}"), format!("ssl.keystore.location={alice}"));
    let done = java(&bootstrap, &["security.protocol=SSL", &trust, "ssl.keystore.type=PEM", &keys]).stdout();
    assert!(done.ends_with("round 0\n"), "{done}");
    let (ca, certificate) =
        (format!("ssl.ca.location={ca_cert}"), format!("ssl.certificate.location={alice}"));
    let key = format!("ssl.key.location={alice}");
    python(&bootstrap, &["security.protocol=SSL", &ca, &certificate, &key]).succeeds();
    let refused = python(&bootstrap, &["security.protocol=SSL", &ca]).fails();
    assert!(refused.stderr.contains("SSL"), "{refused}");
}

#[test]
#[ignore = "tier 2: needs go, java, openssl, python"]
fn sasl_works_over_tls() {
    let certificates = Certificates::new();
    let ca_cert = certificates.ca_cert();
    let users = format!(
        "listener.name.sasl_ssl.plain.sasl.jaas.config={PLAIN_MODULE} required user_admin=\"admin-secret\";"
    );
    let broker = start(
        &certificates.issue("broker", "/CN=broker"),
        &["listeners=SASL_SSL://127.0.0.1:0", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512", &users],
    );
    let bootstrap = broker.address().to_string();
    let (address, ca) = (format!("bootstrap.servers={bootstrap}"), format!("ssl.ca.location={ca_cert}"));
    let admin = ["sasl.mechanism=PLAIN", "sasl.username=admin", "sasl.password=admin-secret"];
    Tool::python("secured.py")
        .args(["user", "alice", "alice-secret", &address, &ca, "security.protocol=SASL_SSL"])
        .args(admin)
        .succeeds();
    let alice = ["sasl.mechanism=SCRAM-SHA-512", "sasl.username=alice", "sasl.password=alice-secret"];
    python(&bootstrap, &[&["security.protocol=SASL_SSL", &ca], &alice[..]].concat()).succeeds();
    let franz = Tool::go_member("franz_login");
    franz.args([&bootstrap, "SCRAM-SHA-512", "alice", "alice-secret", &ca_cert]).succeeds();
    let login =
        format!("sasl.jaas.config={SCRAM_MODULE} required username=\"alice\" password=\"alice-secret\";");
    let trust = format!("ssl.truststore.location={ca_cert}");
    let settings = ["security.protocol=SASL_SSL", &trust, "sasl.mechanism=SCRAM-SHA-512", &login];
    assert!(java(&bootstrap, &settings).stdout().ends_with("round 0\n"));
}

/// A broker loads each keystore format, and franz-go trusts the resulting certificate.
#[test]
#[ignore = "tier 2: needs go, java, openssl"]
fn every_keystore_format_is_supported() {
    let certificates = Certificates::new();
    drop(certificates.issue("broker", "/CN=broker"));
    certificates.openssl("pkcs8 -topk8 -in broker.key -out locked.key -passout pass:secret");
    certificates.openssl("pkcs12 -export -inkey broker.key -in broker.crt -certfile ca.pem -out broker.p12 -passout pass:secret");
    certificates.keytool(
        "-importkeystore -srckeystore broker.p12 -srcstoretype PKCS12 -srcstorepass secret -destkeystore broker.jks \
         -deststoretype JKS -deststorepass secret",
    );
    certificates.keytool(
        "-importkeystore -srckeystore broker.jks -srcstoretype JKS -srcstorepass secret -destkeystore java.p12 \
         -deststoretype PKCS12 -deststorepass secret",
    );
    let read = |name: &str| std::fs::read_to_string(certificates.path(name)).expect("a file");
    std::fs::write(certificates.path("locked.pem"), read("locked.key") + &read("broker.crt"))
        .expect("a file");
    for (store, password) in [
        ("locked.pem", "ssl.key.password=secret"),
        ("broker.p12", "ssl.keystore.password=secret"),
        ("broker.jks", "ssl.keystore.password=secret"),
        ("java.p12", "ssl.keystore.password=secret"),
    ] {
        let broker = start(&certificates.path(store).display().to_string(), &[password]);
        let franz = Tool::go_member("franz_login");
        franz.args([&*broker.address().to_string(), "none", "", "", &certificates.ca_cert()]).succeeds();
    }
}

#[test]
#[ignore = "tier 2: needs openssl"]
fn plaintext_client_on_a_tls_listener_gets_a_clear_error() {
    let certificates = Certificates::new();
    let broker = start(&certificates.issue("broker", "/CN=broker"), &[]);
    let mut client = broker.connect();
    assert_eq!(client.answer(&ApiVersionsRequest::default(), 0).error_code, 54, "SECURITY_DISABLED");
    assert!(client.receive().is_ok_and(|frame| frame.is_none()), "and the connection ends");
}

#[test]
#[ignore = "tier 2: needs go, java, openssl, python"]
fn tls_client_on_a_plaintext_listener_fails_immediately() {
    let certificates = Certificates::new();
    let ca_cert = certificates.ca_cert();
    let broker = BrokerProcess::start(&[]);
    let bootstrap = broker.address().to_string();
    let trust = format!("ssl.truststore.location={ca_cert}");
    let refused = java(&bootstrap, &["security.protocol=SSL", &trust]).fails();
    assert!(refused.stdout.contains("SslAuthenticationException: SSL handshake failed"), "{refused}");
    let refused =
        python(&bootstrap, &["security.protocol=SSL", &format!("ssl.ca.location={ca_cert}")]).fails();
    assert!(refused.stderr.contains("wrong version number"), "{refused}");
    let refused = Tool::go_member("franz_login").args([&*bootstrap, "none", "", "", &ca_cert]).fails();
    assert!(refused.stdout.contains("does not look like a TLS handshake"), "{refused}");
}

#[test]
#[ignore = "tier 2: needs openssl"]
fn config_check_lists_the_certificates() {
    let certificates = Certificates::new();
    let check = |keystore: &str| {
        std::process::Command::new(tests::broker_process::binary())
            .args(["config", "check", "-o", "listeners=SSL://localhost:9093", "-o"])
            .arg(format!("ssl.keystore.location={keystore}"))
            .output()
            .expect("ottla")
    };
    let found = check(&certificates.issue("broker", "/CN=broker"));
    let printed = String::from_utf8_lossy(&found.stdout).into_owned();
    assert!(printed.starts_with("listener SSL: certificate of CN=broker, valid for "), "{found:?}");
    let missing = check("/nonexistent/node.pem");
    assert_eq!(missing.status.code(), Some(2), "{missing:?}");
    assert!(String::from_utf8_lossy(&missing.stderr).contains("/nonexistent/node.pem"), "{missing:?}");
}

#[test]
#[ignore = "tier 2: needs go, openssl"]
fn stalled_handshakes_do_not_block_clients() {
    let certificates = Certificates::new();
    let broker = start(&certificates.issue("broker", "/CN=broker"), &[]);
    let begin = |number: usize| {
        let mut client = broker.connect();
        // Half of them start a TLS handshake.
        if number.is_multiple_of(2) {
            client.send(&[22, 3, 1, 2, 0]).expect("sent");
        }
        client
    };
    let silent: Vec<RawClient> = (0..super::raw::SILENT).map(begin).collect();
    let franz = Tool::go_member("franz_login");
    franz.args([&*broker.address().to_string(), "none", "", "", &certificates.ca_cert()]).succeeds();
    drop(silent);
}

#[test]
#[ignore = "tier 2: needs java, openssl"]
fn nodes_connect_with_tls_and_sasl() {
    let certificates = Certificates::new();
    let keystore = format!("ssl.keystore.location={}", certificates.issue("node", "/CN=node"));
    let truststore = format!("ssl.truststore.location={}", certificates.ca_cert());
    let login = format!(
        "listener.name.plaintext.plain.sasl.jaas.config={PLAIN_MODULE} required username=\"node\" \
         password=\"node-secret\" user_node=\"node-secret\";"
    );
    let cluster = Cluster::start(
        3,
        &[
            "listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:SSL",
            "listener.name.controller.ssl.client.auth=required",
            "sasl.enabled.mechanisms=PLAIN",
            "sasl.mechanism.inter.broker.protocol=PLAIN",
            "connections.max.reauth.ms=2000",
            "default.replication.factor=3",
            "min.insync.replicas=3",
            &keystore,
            &truststore,
            &login,
        ],
    );
    let login =
        format!("sasl.jaas.config={PLAIN_MODULE} required username=\"node\" password=\"node-secret\";");
    let trust = format!("ssl.truststore.location={}", certificates.ca_cert());
    let settings = ["security.protocol=SASL_SSL", &trust, "sasl.mechanism=PLAIN", &login, "acks=all"];
    // Run for longer than a replica fetcher's SASL session.
    let bootstrap = format!("bootstrap.servers={}", cluster.bootstrap());
    let client =
        Tool::java("Secured.java").args(["50", &bootstrap, "ssl.truststore.type=PEM"]).args(settings);
    let done = client.stdout();
    assert!(done.ends_with("round 49\n"), "{done}");
}

/// The setup from docs/security.md. SCRAM does not work between controllers.
#[test]
#[ignore = "tier 2: needs kcat"]
fn controllers_authenticate_to_each_other_with_plain() {
    let login = format!(
        "listener.name.controller.plain.sasl.jaas.config={PLAIN_MODULE} required username=\"node\" \
         password=\"node-secret\" user_node=\"node-secret\";"
    );
    let cluster = Cluster::start(
        3,
        &[
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "sasl.mechanism.controller.protocol=PLAIN",
            "listener.name.controller.sasl.enabled.mechanisms=PLAIN",
            &login,
        ],
    );
    let topic = ["-L", "-t", "made", "-X", "allow.auto.create.topics=true"];
    Tool::new("kcat").args(["-b", &cluster.bootstrap()]).args(topic).succeeds();
}
