//! Authentication of real clients, and the errors they report when it fails.

use tests::certificates::Certificates;
use tests::tool::Tool;

use super::{PLAIN_MODULE, SCRAM_MODULE, start};

pub(super) const ADMIN: [&str; 3] =
    ["sasl.mechanism=PLAIN", "sasl.username=admin", "sasl.password=admin-secret"];

/// Returns a confluent-kafka command with the given SASL settings.
pub(super) fn python(verb: &[&str], bootstrap: &str, login: &[&str]) -> Tool {
    let address = format!("bootstrap.servers={bootstrap}");
    let tool = Tool::python("secured.py").args(verb).args([&*address, "security.protocol=SASL_PLAINTEXT"]);
    tool.args(login)
}

fn java(rounds: u32, bootstrap: &str, mechanism: &str, (user, password): (&str, &str)) -> Tool {
    let module = if mechanism == "PLAIN" { PLAIN_MODULE } else { SCRAM_MODULE };
    Tool::java("Secured.java").arg(rounds.to_string()).args([
        format!("bootstrap.servers={bootstrap}"),
        "security.protocol=SASL_PLAINTEXT".to_owned(),
        format!("sasl.mechanism={mechanism}"),
        format!("sasl.jaas.config={module} required username=\"{user}\" password=\"{password}\";"),
    ])
}

#[test]
#[ignore = "tier 2: needs go, java, python"]
fn clients_authenticate_with_every_mechanism_and_report_failures() {
    let broker = start(&[]);
    let bootstrap = broker.address().to_string();
    python(&["user", "alice", "alice, secret="], &bootstrap, &ADMIN).succeeds();
    for mechanism in ["SCRAM-SHA-256", "SCRAM-SHA-512"] {
        let login =
            [&format!("sasl.mechanism={mechanism}"), "sasl.username=alice", "sasl.password=alice, secret="];
        python(&["talk"], &bootstrap, &login).succeeds();
        let franz = Tool::go_member("franz_login");
        franz.args([&bootstrap, mechanism, "alice", "alice, secret="]).succeeds();
    }
    python(&["talk"], &bootstrap, &ADMIN).succeeds();
    Tool::go_member("franz_login").args([&bootstrap, "PLAIN", "bob", "bob-secret"]).succeeds();
    let done = java(1, &bootstrap, "SCRAM-SHA-512", ("alice", "alice, secret=")).stdout();
    assert!(done.ends_with("round 0\n"), "{done}");

    let refused = java(1, &bootstrap, "SCRAM-SHA-256", ("alice", "wrong")).fails();
    let expected_error = "SaslAuthenticationException: Authentication failed during authentication due to invalid credentials \
                with SASL mechanism SCRAM-SHA-256";
    assert!(refused.stdout.trim().ends_with(expected_error), "{refused}");
    let wrong = ["sasl.mechanism=PLAIN", "sasl.username=eve", "sasl.password=x"];
    let refused = python(&["talk"], &bootstrap, &wrong).fails();
    assert!(refused.stderr.contains("Authentication failed: Invalid username or password"), "{refused}");
}

#[test]
#[ignore = "tier 2: needs java"]
fn java_reauthenticates_before_its_session_expires() {
    let broker = start(&["connections.max.reauth.ms=2000"]);
    let done = java(60, &broker.address().to_string(), "PLAIN", ("bob", "bob-secret")).stdout();
    let times = done.lines().find_map(|line| line.strip_prefix("logged in again: ")).expect("a count");
    assert!(times.parse::<u32>().is_ok_and(|times| times >= 2) && done.ends_with("round 59\n"), "{done}");
}

/// Each of these clients has its own protocol implementation.
#[test]
#[ignore = "tier 2: needs go, node, openssl, python"]
fn sarama_kafkajs_and_aiokafka_authenticate_over_tls_and_report_failures() {
    let certificates = Certificates::new();
    let ca_cert = certificates.ca_cert();
    let broker = start(&[
        "listeners=SASL_SSL://127.0.0.1:0",
        &format!("ssl.keystore.location={}", certificates.issue("broker", "/CN=broker")),
        &format!(
            "listener.name.sasl_ssl.plain.sasl.jaas.config={PLAIN_MODULE} required user_admin=\"admin-secret\";"
        ),
    ]);
    let bootstrap = broker.address().to_string();
    let through_tls = ["security.protocol=SASL_SSL", &format!("ssl.ca.location={ca_cert}")];
    python(&["user", "alice", "alice-secret"], &bootstrap, &ADMIN).args(through_tls).succeeds();
    type Client = fn() -> Tool;
    let clients: [(&str, Client, &str); 3] = [
        ("sarama", || Tool::go_member("sarama_login"), "SASL Authentication failed"),
        ("kafkajs", || Tool::node("login.js"), "KafkaJSSASLAuthenticationError"),
        ("aiokafka", || Tool::python("aiokafka_login.py"), "Authentication failed"),
    ];
    for (name, client, expected_error) in clients {
        let talk = |mechanism: &str, user: &str, password: &str| {
            client().args([&*bootstrap, mechanism, user, password, &*ca_cert])
        };
        talk("SCRAM-SHA-512", "alice", "alice-secret").succeeds();
        talk("PLAIN", "admin", "admin-secret").succeeds();
        for mechanism in ["SCRAM-SHA-512", "PLAIN"] {
            let refused = talk(mechanism, "admin", "wrong").fails();
            assert!(refused.to_string().contains(expected_error), "{name} with {mechanism}: {refused}");
        }
    }
}
