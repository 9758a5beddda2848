//! `ottla schema`, `produce` and `consume` against Ottla's registry, over HTTP and over the broker connection.

mod copy;
mod records;

use serde_json::{Value, json};
use tempfile::TempDir;
use tests::broker_process::BrokerProcess;
use tests::certificates::Certificates;
use tests::tool::{Finished, Tool};

use super::harness::{self, Registry};

const ORDER: &str = r#"{"type": "record", "name": "Order", "fields": [
    {"name": "price", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}}]}"#;

/// A broker, and a directory for schema files.
struct Fixture {
    broker: BrokerProcess,
    registry: Registry,
    files: TempDir,
    /// The address of the brokers, and the options of every command.
    connection: (String, String),
}

impl Fixture {
    fn new(overrides: &[&str]) -> Self {
        let (broker, registry) = harness::start(overrides);
        let connection = (broker.address().to_string(), String::new());
        Self { broker, registry, files: tempfile::tempdir().unwrap(), connection }
    }

    /// Names the registry by URL. The brokers' address is then that of the registry, so any use of it fails.
    fn use_http(&mut self) {
        self.connection = (self.registry.address.to_string(), format!("--registry {}", self.registry.url()));
    }

    fn file(&self, name: &str, content: impl AsRef<[u8]>) -> String {
        let path = self.files.path().join(name);
        std::fs::write(&path, content).unwrap();
        path.to_str().unwrap().to_owned()
    }

    /// Returns a command whose arguments are the words of `line`.
    fn tool(&self, line: &str) -> Tool {
        let (brokers, options) = &self.connection;
        Tool::ottla(brokers, &line.split_whitespace().chain(options.split_whitespace()).collect::<Vec<_>>())
    }

    fn stdout(&self, line: &str) -> String {
        self.tool(line).stdout()
    }

    /// Runs a command that must end with `code` and print `text` to stdout or stderr.
    fn expect(&self, line: &str, code: i32, text: &str) -> Finished {
        let finished = self.tool(line).run();
        let is_printed = finished.stdout.contains(text) || finished.stderr.contains(text);
        assert!(finished.code == Some(code) && is_printed, "expected {code} and {text:?}: {finished}");
        finished
    }

    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.tool(&format!("{line} -o json")).run().stdout).unwrap()
    }
}

fn register_check_and_compare(fixture: &Fixture) {
    let with_field = |field: &str| ORDER.replace("}}]", &format!("}}}}, {field}]"));
    let utf_16: Vec<u8> =
        format!("\u{feff}{ORDER}").replace('\n', "\r\n").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let first = fixture.file("first.json", utf_16);
    let second =
        fixture.file("second.avsc", with_field(r#"{"name": "note", "type": "string", "default": ""}"#));
    let broken = fixture.file("broken.avsc", with_field(r#"{"name": "count", "type": "int"}"#));
    let rescaled = fixture.file("rescaled.avsc", ORDER.replace("\"scale\": 2", "\"scale\": 3"));
    let invalid = fixture.file("invalid.avsc", ORDER.replace("bytes", "bites"));

    fixture.expect(&format!("schema check a/b {first}"), 0, "which has no versions yet");
    fixture.expect(&format!("schema register a/b {first} --dry-run"), 0, "would register a/b");
    assert_eq!(fixture.stdout("schema list"), "");
    fixture.expect(&format!("schema register a/b {first}"), 0, "registered a/b: version 1, id 1\n");
    fixture.expect(&format!("schema register a/b {first}"), 0, "already has this schema: version 1, id 1\n");
    assert_eq!(fixture.stdout(&format!("schema diff a/b {first}")), "");

    for verb in ["check", "register"] {
        fixture.expect(&format!("schema {verb} a/b {broken}"), 3, "Order.count");
        assert_eq!(
            fixture.json(&format!("schema {verb} a/b {invalid}"))["errors"][0]["code"],
            "INVALID_SCHEMA"
        );
    }
    fixture.expect(&format!("schema check a/b {invalid}"), 1, "bites");
    fixture.expect(&format!("schema check a/b {rescaled}"), 3, "scale");
    fixture.expect(&format!("schema check a/b {rescaled} --yes"), 0, "warning: ");
    fixture.expect(&format!("schema check a/b {rescaled} --yes --deny-warnings"), 3, "scale");

    fixture.expect(&format!("schema diff a/b {second}"), 0, "+      \"name\": \"note\",\n");
    fixture.stdout(&format!("schema register a/b {second}"));
    fixture.expect("schema diff a/b", 0, "--- a/b@1\n+++ a/b@2\n@@ ");
    assert_eq!(fixture.stdout("schema list"), "SUBJECT  VERSION  ID  TYPE\na/b            2   2  AVRO\n");
    let printed: Value = serde_json::from_str(&fixture.stdout("schema get a/b --version 1")).unwrap();
    assert_eq!(printed, serde_json::from_str::<Value>(ORDER).unwrap());
    fixture.expect(&format!("schema register a/b {rescaled}"), 2, "pass --yes");
    fixture.expect(&format!("schema register a/b {rescaled} --yes"), 0, "values are wrong");
}

fn configure_and_delete(fixture: &Fixture) {
    fixture.expect("schema config a/b", 0, "BACKWARD  inherited");
    fixture.expect("schema config a/b --compatibility none --dry-run", 0, "would set");
    assert_eq!(fixture.registry.call("GET", "/config/a%2Fb", "").status, 404);
    fixture.expect("schema config a/b --compatibility none --set normalize=true", 0, "NONE");
    assert_eq!(fixture.registry.get("/config/a%2Fb")["normalize"], true);
    fixture.expect("schema config a/b --reset", 0, "BACKWARD  inherited");

    fixture.stdout("schema config --compatibility full --set compatibilityPolicy=lenient");
    fixture.stdout("schema config a/b --set normalize=true");
    let config = fixture.registry.get("/config/a%2Fb");
    assert_eq!([&config["compatibilityLevel"], &config["compatibilityPolicy"]], ["FULL", "LENIENT"]);
    fixture.stdout("schema config --reset");

    fixture.expect("schema mode a/b --set readonly", 0, "READONLY  own");
    for change in [
        "delete a/b --yes",
        "delete a/b --dry-run",
        "config a/b --reset --dry-run",
        "mode a/b --set import --dry-run",
    ] {
        assert_eq!(fixture.json(&format!("schema {change}"))["errors"][0]["code"], "OPERATION_NOT_PERMITTED");
    }
    fixture.expect("schema mode a/b --reset", 0, "READWRITE  inherited");

    fixture.expect("schema delete a/b", 2, "pass --yes");
    fixture.expect("schema delete a/b --permanent --dry-run", 0, "would delete a/b (3 versions) permanently");
    fixture.expect("schema delete a/b --version latest --yes", 0, "deleted version 3 of a/b");
    assert_eq!(fixture.stdout("schema list a/b -o name"), "1\n2\n");
    assert_eq!(fixture.json("schema list a/b --deleted")["items"][2]["deleted"], true);
    fixture.expect("schema get --id 3", 0, "\"scale\": 3");
    fixture.stdout("schema delete a/b --permanent --yes");
    fixture.expect("schema get --id 3", 1, "40403");

    fixture.expect("schema mode old --set import", 2, "pass --yes");
    fixture.stdout("schema mode old --set import --yes");
    let imported = fixture.tool("schema register old - --id 70 --version 5").stdin(ORDER).stdout();
    assert_eq!(imported, "registered old: version 5, id 70\n");
}

#[test]
fn subjects_are_managed_over_the_broker_connection() {
    let fixture = Fixture::new(&[]);
    register_check_and_compare(&fixture);
    configure_and_delete(&fixture);
}

#[test]
fn subjects_are_managed_over_http_without_a_broker() {
    let mut fixture = Fixture::new(&[]);
    fixture.use_http();
    register_check_and_compare(&fixture);
    configure_and_delete(&fixture);
}

#[test]
fn broker_without_a_registry_asks_for_the_url() {
    let broker = BrokerProcess::start(&["ottla.registry.listener=none"]);
    let refused = broker.ottla(&["schema", "list"]).fails();
    assert!(
        refused.stderr.contains("ottla.registry.listener=none") && refused.stderr.contains("--registry"),
        "{refused}"
    );
    assert_eq!(broker.ottla(&["schema", "list", "--registry", ""]).fails().code, Some(2));
}

#[test]
fn principal_is_that_of_the_connection_or_of_the_http_credentials() {
    let mut fixture = Fixture::new(&[
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config=\
         org.apache.kafka.common.security.plain.PlainLoginModule required user_admin=\"secret\" user_bob=\"secret\";",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin",
    ]);
    let register = format!("schema register orders-value {}", fixture.file("order.avsc", ORDER));
    let sasl = "-X security.protocol=SASL_PLAINTEXT -X sasl.password=secret -X sasl.username";
    for option in ["--yes", "--dry-run"] {
        fixture.expect(
            &format!("{register} {option} {sasl}=bob"),
            1,
            "denied: you need the Write permission on topic orders",
        );
    }
    fixture.expect(&format!("{register} {sasl}=admin"), 0, "registered");
    fixture.use_http();
    fixture.expect("schema list", 1, "basic.auth.user.info");
    assert_eq!(fixture.json("schema list -X basic.auth.user.info=bob:secret")["items"], json!([]));
    fixture.expect("schema list -X basic.auth.user.info=admin:secret", 0, "orders-value");
}

#[test]
#[ignore = "tier 2: needs openssl"]
fn https_takes_a_truststore_and_a_client_certificate() {
    let certificates = Certificates::new();
    let keystore = format!("ssl.keystore.location={}", certificates.issue("broker", "/CN=broker"));
    let truststore = format!("ssl.truststore.location={}", certificates.ca_cert());
    let fixture =
        Fixture::new(&["listeners=SSL://127.0.0.1:0", "ssl.client.auth=required", &keystore, &truststore]);
    let mode = format!("schema mode --registry https://{}", fixture.registry.address);
    fixture.expect(&mode, 1, "schema.registry.ssl.truststore.location");
    let trusting = format!("{mode} -X schema.registry.{truststore}");
    drop(fixture.tool(&trusting).fails());
    let client = certificates.issue("client", "/CN=client");
    fixture.expect(&format!("{trusting} -X schema.registry.ssl.keystore.location={client}"), 0, "READWRITE");
}
