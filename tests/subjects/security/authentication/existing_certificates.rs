//! Certificates and keystores as Kafka's users already have them. The unit tests of `transport::tls` cover the
//! variants and the rejections.

use tests::cluster::Cluster;
use tests::tool::Tool;

use super::tls::start;

fn testdata(name: &str) -> String {
    tests::dir().join("../crates/common/transport/src/tls/testdata").join(name).display().to_string()
}

fn list_topics(bootstrap: &str, settings: &[&str]) -> Tool {
    let settings = ["security.protocol=SSL"].iter().chain(settings).flat_map(|setting| ["-X", *setting]);
    Tool::ottla(bootstrap, &["topic", "list"]).args(settings)
}

#[test]
fn a_broker_serves_with_legacy_keystores_and_protocol_lists() {
    for (keystore, truststore) in [
        ("rc2-40.p12", "plain.pem"),
        ("3des.p12", "plain.pem"),
        ("pbes1-3des.pem", "plain.pem"),
        ("chains/v1.pem", "chains/ca.pem"),
    ] {
        let settings = ["ssl.keystore.password=secret", "ssl.enabled.protocols=TLSv1.2,TLSv1.1,TLSv1"];
        let broker = start(&testdata(keystore), &settings);
        let trust = format!("ssl.truststore.location={}", testdata(truststore));
        list_topics(&broker.address().to_string(), &[&trust, "ssl.endpoint.identification.algorithm="])
            .succeeds();
    }
}

#[test]
fn nodes_and_clients_authenticate_with_version_1_certificates() {
    let keys = |name: &str| format!("ssl.keystore.location={}", testdata(&format!("chains/{name}")));
    let trust = format!("ssl.truststore.location={}", testdata("chains/ca.pem"));
    // The nodes advertise IP addresses, which a version 1 certificate cannot name.
    let any_host = "ssl.endpoint.identification.algorithm=";
    let cluster = Cluster::start(
        2,
        &[
            "listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:SSL",
            "ssl.client.auth=required",
            &keys("v1-under-intermediate.pem"),
            &trust,
            any_host,
        ],
    );
    list_topics(&cluster.bootstrap(), &[&keys("v1-rsa.pem"), &trust, any_host]).succeeds();
}

#[test]
fn the_cli_explains_a_rejected_certificate() {
    let broker = start(&testdata("chains/sha1.pem"), &[]);
    for (ca, reason, suggests_a_ca) in
        [("chains/ca.pem", "signed with SHA-1", false), ("chains/ca-v1.pem", "not from a trusted CA", true)]
    {
        let trust = format!("ssl.ca.location={}", testdata(ca));
        let failed = list_topics(&broker.address().to_string(), &[&trust]).fails();
        assert!(failed.stderr.contains(reason), "{failed}");
        assert_eq!(failed.stderr.contains("set ssl.ca.location"), suggests_a_ca, "{failed}");
    }
}

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn java_and_librdkafka_authenticate_with_version_1_certificates() {
    let (ca, keys) = (testdata("chains/ca.pem"), testdata("chains/v1-rsa.pem"));
    let trust = format!("ssl.truststore.location={ca}");
    let broker = start(
        &testdata("chains/v1.pem"),
        &["listeners=SSL://localhost:0", "ssl.client.auth=required", &trust],
    );
    let bootstrap = format!("localhost:{}", broker.address().port());
    let java = Tool::java("Secured.java").args(["1", &format!("bootstrap.servers={bootstrap}"), &trust]);
    let java = java.args(["security.protocol=SSL", "ssl.truststore.type=PEM", "ssl.keystore.type=PEM"]);
    let done = java.arg(format!("ssl.keystore.location={keys}")).stdout();
    assert!(done.ends_with("round 0\n"), "{done}");
    let files = [("ca", &ca), ("certificate", &keys), ("key", &keys)];
    let files = files.map(|(kind, path)| format!("-Xssl.{kind}.location={path}"));
    Tool::new("kcat").args(["-L", "-b", &bootstrap, "-Xsecurity.protocol=SSL"]).args(files).succeeds();
}
