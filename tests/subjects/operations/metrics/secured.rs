//! TLS and authentication on the metrics listener.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use tests::broker_process::{BrokerProcess, binary};
use tests::certificates::Certificates;
use tests::tool::Tool;
use tests::wait::until;

use super::http::get;

const PROTECTED: [&str; 7] = [
    "/",
    "/metrics",
    "/metrics/clients",
    "/metrics/confluent",
    "/metrics/kminion",
    "/metrics/strimzi-reporter",
    "/public_metrics",
];
const PROBES: [&str; 5] = ["/livez", "/healthz", "/readyz", "/caught-up", "/safe-to-stop"];

#[test]
fn metrics_need_credentials_and_probes_do_not() {
    let broker = BrokerProcess::start(&["ottla.metrics.bearer.token=hush"]);
    let http = broker.metrics_address().unwrap();
    for path in PROTECTED {
        let answer = get(http, path);
        assert!(
            answer.status == 401 && answer.head.contains("www-authenticate: Bearer"),
            "{path}: {answer:?}"
        );
    }
    assert_eq!(PROBES.map(|path| get(http, path).status), [200; 5]);
    let get_with_token = |path: &str| {
        let mut stream = TcpStream::connect(http).unwrap();
        write!(stream, "GET {path} HTTP/1.0\r\nAuthorization: Bearer hush\r\n\r\n").unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        answer
    };
    broker.connect().create_topic("salaries", 1);
    let anonymous = get(http, "/safe-to-stop").body;
    assert!(
        anonymous.contains("1 partition with too few replicas") && !anonymous.contains("salaries"),
        "{anonymous}"
    );
    assert!(get_with_token("/safe-to-stop").contains("salaries-0"));
    let answer = get_with_token("/metrics");
    assert!(answer.contains("\nkafka_brokers 1"), "{answer}");
    assert!(!broker.ottla(&["config", "get", "broker:1", "--all"]).stdout().contains("hush"));
}

#[test]
#[ignore = "tier 2: needs curl, openssl"]
fn metrics_are_served_over_tls_with_a_renewed_certificate() {
    let certificates = Certificates::new();
    let keystore = format!("ssl.keystore.location={}", certificates.issue("node", "/CN=node"));
    let start = |name: &str| {
        BrokerProcess::start(&[
            "listeners=PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0",
            &keystore,
            "ssl.keystore.type=PEM",
            "ssl.allow.dn.changes=true",
            &format!("ottla.metrics.ssl.listener.name={name}"),
            "ottla.metrics.username=prometheus",
            "ottla.metrics.password=hush",
        ])
    };
    let curl = |url: &str, user: &str| {
        let options = ["--verbose", "--fail", "--noproxy", "*", "--cacert", &certificates.ca_cert()];
        Tool::new("curl").args(options).args(["--user", user, url]).run()
    };
    let brokers = ["SSL", "METRICS"].map(start);
    let addresses = brokers.each_ref().map(|broker| broker.metrics_address().unwrap());
    for http in addresses {
        let url = format!("https://{http}/metrics");
        assert!(curl(&url, "prometheus:hush").stdout.contains("\nkafka_brokers 1"));
        assert!(curl(&url, "prometheus:wrong").stderr.contains("error: 401"));
        assert!(curl(&format!("http://{http}/metrics"), "prometheus:hush").stderr.contains("error: 403"));
        assert_eq!(curl(&format!("https://{http}/readyz"), ":").code, Some(0));
        Tool::new(binary())
            .args(["health", "--override", &format!("ottla.metrics.listener={http}")])
            .succeeds();
    }
    drop(certificates.issue("node", "/CN=renewed"));
    for http in addresses {
        until("the new certificate is served", || {
            curl(&format!("https://{http}/livez"), ":").stderr.contains("renewed")
        });
    }
}
