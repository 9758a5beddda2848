//! Which topics and groups a scrape names.

use tests::broker_process::BrokerProcess;
use tests::certificates::Certificates;
use tests::ports::free_ports;
use tests::tool::Tool;
use tests::wait::until;

use super::http::{Answer, get, get_with};
use super::samples::Samples;

const PATHS: [&str; 5] =
    ["/metrics", "/metrics/confluent", "/metrics/kminion", "/metrics/strimzi-reporter", "/public_metrics"];
const NAMES: [&str; 4] = ["orders", "salaries", "billing", "payroll"];
const WITHHELD: &str = "ottla_scrape_names_withheld";
/// `admin:hush`
pub(super) const ADMIN: &str = "Authorization: Basic YWRtaW46aHVzaA==";
/// `admin:wrong`
const IMPOSTOR: &str = "Authorization: Basic YWRtaW46d3Jvbmc=";
/// `alice:hush`
const ALICE: &str = "Authorization: Basic YWxpY2U6aHVzaA==";
const AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/// Starts a broker on which group `billing` reads `orders`, and `payroll` reads `salaries`.
fn start(settings: &[&str]) -> BrokerProcess {
    let broker = BrokerProcess::start(settings);
    for (group, topic) in [("billing", "orders"), ("payroll", "salaries")] {
        broker.ottla(&["produce", topic, "--create", "--value", "x"]).succeeds();
        broker.ottla(&["group", "seek", group, "--topic", topic, "--to", "start", "--yes"]).succeeds();
    }
    broker
}

/// Like [`start`], with ACLs and a second listener that knows `admin` and `alice`. The first is open, as for the nodes of many Compose files.
pub(super) fn start_secured(protocol: &str, more: &[&str]) -> BrokerProcess {
    let port = free_ports(2);
    let listeners = format!("listeners=PLAINTEXT://127.0.0.1:{port},USERS://127.0.0.1:{}", port + 1);
    let protocols = format!("listener.security.protocol.map=PLAINTEXT:PLAINTEXT,USERS:{protocol}");
    let settings = [
        &listeners,
        &protocols,
        "sasl.enabled.mechanisms=PLAIN",
        "listener.name.users.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
         user_admin=\"hush\" user_alice=\"hush\";",
        AUTHORIZER,
        "super.users=User:ANONYMOUS;User:admin",
    ];
    start(&[&settings, more].concat())
}

fn grant(broker: &BrokerProcess, principal: &str, resource: &str) {
    let acl = ["--principal", principal, "--operation", "Describe", "--resource", resource];
    broker.ottla(&["acl", "create"]).args(acl).succeeds();
}

/// Returns the names in a scrape, and whether it says that it lacks others.
fn seen(text: &str) -> (Vec<&'static str>, bool) {
    let names = NAMES.into_iter().filter(|name| text.contains(&format!("\"{name}\""))).collect();
    (names, Samples::parse(text).value(WITHHELD, &[]) > 0.0)
}

fn seen_in(answer: &Answer) -> (Vec<&'static str>, bool) {
    assert_eq!(answer.status, 200, "{answer:?}");
    seen(&answer.body)
}

#[test]
fn a_scrape_has_the_names_that_its_principal_may_describe() {
    let broker = start_secured("SASL_PLAINTEXT", &[]);
    let http = broker.metrics_address().unwrap();
    let scrape = || seen_in(&get_with(http, "/metrics", ALICE));
    for path in PATHS {
        assert_eq!(seen_in(&get(http, path)), (Vec::new(), true), "{path}");
        let (names, is_partial) = seen_in(&get_with(http, path, ADMIN));
        assert!(names.contains(&"orders") && !is_partial, "{path}: {names:?}");
    }
    let anonymous = Samples::parse(&get(http, "/metrics").body);
    assert!(anonymous.value("kafka_server_brokertopicmetrics_messagesin_total", &[]) >= 2.0);
    let failures = "kafka_server_socket_server_metrics_failed_authentication_total";
    assert!(anonymous.sum(failures, &[]) < 1.0, "an anonymous scrape is not a failed login");
    assert_eq!(get_with(http, "/metrics", IMPOSTOR).status, 401);

    assert_eq!(scrape(), (Vec::new(), true));
    grant(&broker, "User:alice", "topic:orders");
    grant(&broker, "User:alice", "group:billing");
    until("alice sees her own", || scrape() == (vec!["orders", "billing"], true));
    for resource in ["topic:*", "group:*", "cluster"] {
        grant(&broker, "User:alice", resource);
    }
    until("alice sees all", || scrape() == (NAMES.to_vec(), false));

    let probe = |credentials: &str| get_with(http, "/safe-to-stop", credentials);
    assert!(probe(ADMIN).body.contains("-0"), "a super user gets the partitions");
    for answer in [get(http, "/safe-to-stop"), probe(IMPOSTOR)] {
        assert!(answer.status == 200 && !answer.body.contains("-0"), "{answer:?}");
    }
}

#[test]
fn the_access_setting_opens_everything_or_admits_a_token_beside_the_users() {
    let all = (NAMES.to_vec(), false);
    let open = start_secured("SASL_PLAINTEXT", &["ottla.metrics.access=open"]);
    assert_eq!(seen_in(&get_with(open.metrics_address().unwrap(), "/metrics", "Host: any.example")), all);

    // The Helm chart's settings. The cluster is open, but its metrics port reaches further than its clients' port.
    let broker = start(&["ottla.metrics.access=principal", "ottla.metrics.bearer.token=hush"]);
    let http = broker.metrics_address().unwrap();
    assert_eq!(seen_in(&get(http, "/metrics")), (Vec::new(), true));
    assert_eq!(seen_in(&get_with(http, "/metrics", "Authorization: Bearer hush")), all);
    assert_eq!(get_with(http, "/metrics", "Authorization: Bearer wrong").status, 401);
}

#[test]
fn an_open_cluster_names_its_topics_to_prometheus_but_not_to_web_pages() {
    let broker = start(&["ottla.metrics.allowed.hosts=broker.example"]);
    let http = broker.metrics_address().unwrap();
    for header in [
        "Host: 10.0.0.7:9644",
        "Host: kafka:9644",
        "Host: ottla-0.ottla-nodes.shop.svc.cluster.local:9644",
        "Host: broker.example",
        "Authorization: Bearer unneeded",
    ] {
        assert_eq!(seen_in(&get_with(http, "/metrics", header)), (NAMES.to_vec(), false), "{header}");
    }
    for header in ["Host: page.example", "Origin: http://page.example", "Sec-Fetch-Site: cross-site"] {
        assert_eq!(seen_in(&get_with(http, "/metrics", header)), (Vec::new(), true), "{header}");
        let probe = get_with(http, "/safe-to-stop", header);
        assert!(probe.status == 200 && !probe.body.contains("-0"), "{probe:?}");
    }
}

#[test]
#[ignore = "tier 2: needs curl, openssl"]
fn the_metrics_take_the_certificate_and_the_users_of_a_tls_listener() {
    let certificates = Certificates::new();
    let keystore = format!("ssl.keystore.location={}", certificates.issue("node", "/CN=node"));
    let truststore = format!("ssl.truststore.location={}", certificates.ca_cert());
    let alice = certificates.issue("alice", "/CN=alice");
    let start = |protocol: &str, client_auth: &str| {
        let client_auth = format!("listener.name.users.ssl.client.auth={client_auth}");
        let types = ["ssl.keystore.type=PEM", "ssl.truststore.type=PEM"];
        let broker = start_secured(protocol, &[&keystore, &truststore, &client_auth, types[0], types[1]]);
        grant(&broker, "User:CN=alice", "topic:orders");
        grant(&broker, "User:alice", "topic:salaries");
        assert_eq!(seen_in(&get(broker.metrics_address().unwrap(), "/metrics")), (Vec::new(), true));
        broker
    };
    let scrape = |broker: &BrokerProcess, options: [&str; 2]| {
        let url = format!("https://{}/metrics", broker.metrics_address().unwrap());
        let trust = ["--fail", "--noproxy", "*", "--cacert", &certificates.ca_cert(), &url];
        seen(&Tool::new("curl").args(trust).args(options).stdout()).0
    };
    let with_certificates = start("SSL", "required");
    until("the certificate counts", || scrape(&with_certificates, ["--cert", &alice]) == ["orders"]);
    let with_passwords = start("SASL_SSL", "requested");
    until("the password counts", || scrape(&with_passwords, ["--user", "alice:hush"]) == ["salaries"]);
    assert!(scrape(&with_passwords, ["--cert", &alice]).is_empty(), "Kafka would not admit this client");
}
