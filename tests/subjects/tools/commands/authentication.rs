//! Clusters that require authentication, and profiles that store the credentials.

use tests::certificates::Certificates;

use super::Fixture;
use super::encodings::as_saved_on_windows;

const AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const USERS: &str = "listener.name.sasl_plaintext.plain.sasl.jaas.config=\
                     org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=\"secret\";";

fn fixture() -> Fixture {
    Fixture::new(&[
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
        USERS,
        AUTHORIZER,
        "super.users=User:admin",
    ])
}

const ADMIN: [&str; 8] = [
    "-X",
    "security.protocol=SASL_PLAINTEXT",
    "-X",
    "sasl.mechanism=PLAIN",
    "-X",
    "sasl.username=admin",
    "-X",
    "sasl.password=secret",
];

fn admin<'a>(args: &[&'a str]) -> Vec<&'a str> {
    [args, &ADMIN].concat()
}

#[test]
fn users_are_created_authorized_and_usable_from_a_profile() {
    let fixture = fixture();
    fixture.fails(&["topic", "list", "--timeout", "5s"], 1);
    fixture.stdout_of(&admin(&["topic", "create", "orders"]));
    fixture.tool(&admin(&["user", "create", "alice"])).stdin("pass word\n").succeeds();
    assert!(fixture.stdout_of(&admin(&["user", "list"])).contains("alice  SCRAM-SHA-512"));

    let address = format!("bootstrap.servers={}", fixture.address());
    let profile = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-512", "sasl.username=alice"];
    let create =
        [&["profile", "create", "alice", &address, "sasl.password=pass word"][..], &profile].concat();
    fixture.stdout_of(&create);
    fixture.stdout_of(&["profile", "use", "alice"]);
    assert_eq!(fixture.stdout_of(&["topic", "list"]), "");
    let refused = fixture.fails(&["topic", "describe", "orders"], 1);
    assert!(refused.stderr.contains("TOPIC_AUTHORIZATION_FAILED"), "{refused}");

    let rule = ["--principal", "User:alice", "--operation", "Describe", "--resource", "topic:ord*"];
    let made = fixture.stdout_of(&admin(&[&["acl", "create"], &rule[..]].concat()));
    assert!(made.contains("User:alice  Allow       Describe   topic:ord  Prefixed  *"), "{made}");
    assert_eq!(fixture.stdout_of(&["topic", "list", "-o", "name"]), "orders\n");
    fixture.stdout_of(&admin(&["acl", "delete", "--principal", "User:alice", "--yes"]));
    assert_eq!(fixture.stdout_of(&["topic", "list"]), "");
}

#[test]
fn quotas_are_set_and_deleted() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["quota", "set", "--user", "alice", "producer_byte_rate=1024"]);
    assert_eq!(
        fixture.stdout_of(&["quota", "list"]),
        "OF          KEY                 VALUE\nuser:alice  producer_byte_rate   1024\n"
    );
    fixture.stdout_of(&["quota", "delete", "--user", "alice", "producer_byte_rate"]);
    assert_eq!(fixture.stdout_of(&["quota", "list"]), "");
}

#[test]
#[ignore = "tier 2: needs openssl"]
fn java_client_properties_configure_tls_and_doctor_sees_the_certificate() {
    let certificates = Certificates::new();
    let keystore = format!("ssl.keystore.location={}", certificates.issue_old("broker", "/CN=broker"));
    let fixture = Fixture::new(&["listeners=SSL://127.0.0.1:0", &keystore]);
    let file = certificates.path("client.properties");
    let truststore = format!("security.protocol=SSL\nssl.truststore.location={}\n", certificates.ca_cert());
    std::fs::write(&file, truststore).unwrap();
    let file = file.to_str().unwrap();
    assert!(fixture.stdout_of(&["cluster", "info", "--config", file]).contains("1 broker"));
    let (doctor, _) = fixture.json(&["doctor", "--config", file]);
    assert!(doctor.to_string().contains("The certificate of broker 1 expires in"), "{doctor}");
    let refused = fixture.fails(&["topic", "list", "-X", "security.protocol=SSL"], 1);
    assert!(refused.stderr.contains("ssl.ca.location"), "{refused}");

    let pem = std::fs::read_to_string(certificates.ca_cert()).unwrap();
    let saved = certificates.path("saved-on-windows.pem");
    let location = format!("ssl.ca.location={}", saved.display());
    for bytes in as_saved_on_windows(&pem) {
        std::fs::write(&saved, bytes).unwrap();
        fixture.stdout_of(&["topic", "list", "-X", "security.protocol=SSL", "-X", &location]);
    }
}
