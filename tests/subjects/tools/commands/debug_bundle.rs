//! `ottla debug bundle`.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use serde_json::Value;
use tests::cluster::Cluster;
use tests::tool::Tool;

use super::Fixture;

const PASSWORD: &str = "hunter2-of-admin";

/// Returns one file of the archive, or all of them for an empty `name`.
fn read(archive: &Path, name: &str) -> String {
    Tool::new("tar").args(["-xzOf", archive.to_str().unwrap(), &format!("ottla-debug/{name}")]).stdout()
}

fn login(user: &str) -> Vec<String> {
    let (user, password) = (format!("sasl.username={user}"), format!("sasl.password={PASSWORD}"));
    let settings = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", &user, &password];
    settings.iter().flat_map(|pair| ["-X".to_owned(), (*pair).to_owned()]).collect()
}

#[test]
fn bundle_has_the_state_but_no_secrets_or_records_and_needs_an_administrator() {
    let jaas = format!(
        "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
         required user_admin=\"{PASSWORD}\" user_guest=\"{PASSWORD}\";"
    );
    let fixture = Fixture::new(&[
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=PLAIN",
        &jaas,
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:admin",
        "log.retention.hours=17",
    ]);
    let run = |user: &str, args: &[&str]| fixture.tool(args).args(login(user));
    run("admin", &["topic", "create", "orders"]).succeeds();
    run("admin", &["config", "set", "topic:orders", "retention.ms=123456789"]).succeeds();
    run("admin", &["produce", "orders", "-k", "card-holder", "--value", "4111-card-number"]).succeeds();

    let archive = fixture.home.path().join("admin.tar.gz");
    let bundle = ["debug", "bundle", "--file", archive.to_str().unwrap()];
    run("admin", &bundle).succeeds();
    let json = |name: &str| serde_json::from_str::<Value>(&read(&archive, name)).unwrap();
    assert_eq!(json("manifest.json")["missing"], serde_json::json!([]));
    assert!(json("health.json")["findings"].is_array());
    assert_eq!(json("metadata.json")["topics"][0]["partitions"][0]["leader"], 1);
    assert_eq!(json("topic-configs.json")["orders"]["retention.ms"], "123456789");
    assert_eq!(json("nodes/1/config.json")["log.retention.hours"], "17");
    assert!(read(&archive, "nodes/1/metrics.txt").contains("topic=\"orders\""));
    assert!(read(&archive, "nodes/1/log.txt").contains("orders"));
    let everything = read(&archive, "");
    for secret in [PASSWORD, "card-holder", "4111-card"] {
        assert!(!everything.contains(secret), "{secret}");
    }
    assert_eq!(archive.metadata().unwrap().permissions().mode() & 0o077, 0);
    assert!(run("admin", &bundle).fails().stderr.contains("it exists"));

    let archive = fixture.home.path().join("guest.tar.gz");
    let finished = run("guest", &["debug", "bundle", "--file", archive.to_str().unwrap()]).run();
    assert!(finished.stderr.contains("nodes/1/log.txt is missing"), "{finished}");
    assert!(finished.stderr.contains("nodes/1/metrics.txt is missing"), "{finished}");
    assert!(!read(&archive, "").contains("orders"));
}

#[test]
fn controller_provides_its_log_and_the_quorum() {
    let (cluster, dir) = (Cluster::start_with_separate_roles(1, 1, &[]), tempfile::tempdir().unwrap());
    let (archive, address) = (dir.path().join("a.tar.gz"), cluster.controller_address(2).to_string());
    let finished = Tool::ottla(&address, &["debug", "bundle", "--file", archive.to_str().unwrap()]).run();
    assert!(finished.code == Some(0) && finished.stderr.contains("is a controller"), "{finished}");
    assert_eq!(serde_json::from_str::<Value>(&read(&archive, "quorum.json")).unwrap()["leader"], 2);
    assert!(!read(&archive, "nodes/bootstrap/log.txt").is_empty());
}

#[test]
fn no_archive_is_written_if_no_node_responds() {
    let dir = tempfile::tempdir().unwrap();
    let (archive, address) =
        (dir.path().join("a.tar.gz"), format!("127.0.0.1:{}", tests::ports::free_ports(1)));
    drop(
        Tool::ottla(
            &address,
            &["debug", "bundle", "--timeout", "200ms", "--file", archive.to_str().unwrap()],
        )
        .fails(),
    );
    assert!(!archive.exists());
}
