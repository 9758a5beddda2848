//! Certificate rotation on a running broker, and its effect on clients.

use std::net::SocketAddr;

use testkit::RawClient;
use testkit::requests::{self, ConfigResource};
use tests::broker_process::BrokerProcess;
use tests::certificates::Certificates;
use tests::ports::free_ports;
use tests::tool::Tool;
use tests::wait;

use super::PLAIN_MODULE;
use super::tls::{python, start};

/// Returns the certificate that a broker presents, as PEM.
fn presented_certificate(address: SocketAddr) -> String {
    let call = Tool::new("openssl").args(["s_client", "-connect", &address.to_string()]).run();
    let begin = call.stdout.find("-----BEGIN CERTIFICATE-----").expect("a certificate");
    let end = call.stdout.find("-----END CERTIFICATE-----").expect("a certificate");
    call.stdout[begin..end].to_owned()
}

fn is_in_file(path: &str, certificate: &str) -> bool {
    std::fs::read_to_string(path).expect("a file").contains(certificate)
}

#[test]
#[ignore = "tier 2: needs openssl"]
fn valid_certificates_reload_without_a_restart_and_invalid_ones_do_not() {
    let certificates = Certificates::new();
    let keystore = certificates.issue("broker", "/CN=broker");
    let broker = start(&keystore, &[]);
    let first = presented_certificate(broker.address());
    assert!(is_in_file(&keystore, &first));
    std::fs::write(&keystore, "-----BEGIN CERTIFICATE-----\n").expect("a file");
    wait::until("the file is rejected", || {
        broker.log().iter().any(|line| line.contains("failed to reload TLS certificates"))
    });
    assert_eq!(presented_certificate(broker.address()), first, "what is broken does not count");
    drop(certificates.issue("broker", "/CN=broker"));
    wait::until("the new certificate is shown", || {
        is_in_file(&keystore, &presented_certificate(broker.address()))
    });
}

/// Changes the keystore as `kafka-configs.sh` does. Returns the error code and message.
fn set_keystore(broker: SocketAddr, path: &str) -> (i16, String) {
    let keystore = ("listener.name.ssl.ssl.keystore.location", path);
    let request = requests::set_configs(ConfigResource::Broker, "1", &[keystore]);
    let mut client = RawClient::open(broker);
    let answer = client.answer(&request, 1).responses.remove(0);
    (answer.error_code, answer.error_message.map_or_default(|text| text.to_string()))
}

#[test]
#[ignore = "tier 2: needs openssl"]
fn new_keystore_is_validated_applied_and_kept_after_a_restart() {
    let certificates = Certificates::new();
    let (old, new) = (certificates.issue("old", "/CN=broker"), certificates.issue("new", "/CN=broker"));
    let other = certificates.issue("other", "/CN=other");
    let tls = SocketAddr::from(([127, 0, 0, 1], free_ports(1)));
    let broker = BrokerProcess::start(&[
        "node.id=1",
        &format!("listeners=PLAINTEXT://127.0.0.1:0,SSL://{tls}"),
        &format!("ssl.keystore.location={old}"),
    ]);
    for (path, expected_error) in [(&*other, "ssl.allow.dn.changes"), ("/nowhere.pem", "/nowhere.pem")] {
        let (code, message) = set_keystore(broker.address(), path);
        assert!(code == 42 && message.contains(expected_error), "{code} {message}");
    }
    assert!(is_in_file(&old, &presented_certificate(tls)), "nothing has changed");
    assert_eq!(set_keystore(broker.address(), &new), (0, String::new()));
    wait::until("the new certificate is shown", || is_in_file(&new, &presented_certificate(tls)));
    std::fs::remove_file(&old).expect("a file");
    let broker = broker.stop_and_restart();
    assert!(is_in_file(&new, &presented_certificate(tls)), "a restart needs the old one no more");
    drop(broker);
}

#[test]
#[ignore = "tier 2: needs openssl, python"]
fn revoked_certificate_is_rejected() {
    let certificates = Certificates::new();
    let ca_cert = certificates.ca_cert();
    let [alice, bob] = ["alice", "bob"].map(|name| certificates.issue(name, &format!("/CN={name}")));
    let broker = start(
        &certificates.issue("broker", "/CN=broker"),
        &[
            "ssl.client.auth=required",
            &format!("ssl.truststore.location={ca_cert}"),
            &format!("ottla.ssl.crl.location={}", certificates.revoke(&[])),
        ],
    );
    let talk = |keys: &str| {
        let settings = [
            "security.protocol=SSL",
            &format!("ssl.ca.location={ca_cert}"),
            &format!("ssl.certificate.location={keys}"),
            &format!("ssl.key.location={keys}"),
        ];
        python(&broker.address().to_string(), &settings)
    };
    talk(&alice).succeeds();
    drop(certificates.revoke(&["alice"]));
    wait::until("alice is refused", || talk(&alice).run().code != Some(0));
    let refused = talk(&alice).fails();
    assert!(refused.stderr.contains("certificate revoked"), "{refused}");
    talk(&bob).succeeds();
}

#[test]
#[ignore = "tier 2: needs openssl, python"]
fn certificate_rotation_and_session_expiry_do_not_disrupt_load() {
    let certificates = Certificates::new();
    let keystore = certificates.issue("broker", "/CN=broker");
    let users = format!(
        "listener.name.sasl_ssl.plain.sasl.jaas.config={PLAIN_MODULE} required user_admin=\"admin-secret\";"
    );
    let broker = start(
        &keystore,
        &[
            "listeners=SASL_SSL://127.0.0.1:0",
            "sasl.enabled.mechanisms=PLAIN",
            "connections.max.reauth.ms=2000",
            &users,
        ],
    );
    let address = format!("bootstrap.servers={}", broker.address());
    let load = Tool::python("load.py").args(["8", &address, "security.protocol=SASL_SSL"]).args([
        "sasl.mechanism=PLAIN",
        "sasl.username=admin",
        "sasl.password=admin-secret",
        &format!("ssl.ca.location={}", certificates.ca_cert()),
    ]);
    let load = std::thread::spawn(move || load.stdout());
    drop(certificates.issue("broker", "/CN=broker"));
    wait::until("the new certificate is shown", || {
        is_in_file(&keystore, &presented_certificate(broker.address()))
    });
    let records: u64 = load.join().expect("no error").trim().parse().expect("a count");
    assert!(records > 0);
}
