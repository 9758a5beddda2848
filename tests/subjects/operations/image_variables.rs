//! `ottla docker` with the variables of the images that it replaces. `tests/distribution/packaging/docker.sh` covers the
//! paths that exist only in a container.

use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::PathBuf;
use std::process::{Child, Command};

use tempfile::TempDir;
use tests::broker_process::binary;
use tests::ports::free_ports;
use tests::tool::{Finished, Tool};
use tests::wait;

const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";

/// A running `ottla docker`; killed when dropped.
struct Node {
    child: Child,
    dir: TempDir,
}

impl Node {
    /// Starts a node with only these variables, one `NAME=VALUE` per line.
    fn start(variables: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let log = File::create(dir.path().join("log")).unwrap();
        let mut command = Command::new(binary());
        command.arg("docker").env_clear().env("KAFKA_LOG_DIRS", dir.path().join("data"));
        command
            .env("KAFKA_OTTLA_METRICS_LISTENER", "127.0.0.1:0")
            .env("KAFKA_OTTLA_CONSOLE_LISTENER", "none")
            .env("KAFKA_OTTLA_REGISTRY_LISTENER", "none");
        command.envs(variables.lines().filter_map(|line| line.trim().split_once('=')));
        Self { child: command.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap(), dir }
    }

    fn log(&self) -> String {
        fs::read_to_string(self.dir.path().join("log")).unwrap()
    }

    /// Waits for the node to reject its configuration before it writes anything, and returns its log.
    fn refusal(mut self) -> String {
        wait::until("the node has exited", || self.child.try_wait().unwrap().is_some());
        assert_eq!(self.child.wait().unwrap().code(), Some(2), "{}", self.log());
        assert!(!self.dir.path().join("data").exists());
        self.log()
    }

    fn wait_until_started(&mut self) {
        wait::until("the node has started", || {
            assert!(self.child.try_wait().unwrap().is_none(), "{}", self.log());
            self.log().contains("Kafka Server started")
        });
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// A directory of mounted files, with the certificates of `ottla tls dev-certs`.
struct Mount(TempDir);

impl Mount {
    fn new() -> Self {
        let mount = Self(tempfile::tempdir().unwrap());
        assert_eq!(Tool::new(binary()).args(["tls", "dev-certs"]).arg(mount.0.path()).run().code, Some(0));
        symlink(binary(), mount.path("kafka-topics.sh")).unwrap();
        mount
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) -> String {
        fs::write(self.path(name), text).unwrap();
        self.path(name).display().to_string()
    }

    /// Lists the topics over `SASL_SSL`, with the credentials in a JAAS file.
    fn list_topics(&self, port: u16, mechanism: &str, module: &str) -> Finished {
        let jaas = self.write("client.conf", &format!("KafkaClient {{ {module}; }};"));
        let properties = format!("security.protocol=SASL_SSL\nsasl.mechanism={mechanism}");
        let options = format!(
            "-Djava.security.auth.login.config={jaas} -Djavax.net.ssl.trustStore={}",
            self.path("ca.pem").display()
        );
        Tool::new(self.path("kafka-topics.sh"))
            .args(["--list", "--bootstrap-server", &format!("localhost:{port}"), "--command-config"])
            .arg(self.write("client.properties", &properties))
            .env("KAFKA_OPTS", &options)
            .run()
    }
}

#[test]
fn apache_variables_configure_tls_and_a_jaas_file() {
    let (mount, port) = (Mount::new(), free_ports(1));
    let jaas =
        mount.write("jaas.conf", &format!("KafkaServer {{\n{PLAIN} username=a password=b user_a=b;\n}};\n"));
    let mut node = Node::start(&format!(
        "KAFKA_LISTENERS=SASL_SSL://127.0.0.1:{port}
         KAFKA_ADVERTISED_LISTENERS=SASL_SSL://localhost:{port}
         KAFKA_SSL_KEYSTORE_FILENAME={}
         KAFKA_SASL_ENABLED_MECHANISMS=PLAIN
         KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN
         KAFKA_OPTS=-Xmx1g -Djava.security.auth.login.config={jaas}",
        mount.path("node.pem").display()
    ));
    node.wait_until_started();
    let listed = mount.list_topics(port, "PLAIN", &format!("{PLAIN} username=a password=b"));
    assert_eq!(listed.code, Some(0), "{listed:?}");
    let refused = mount.list_topics(port, "PLAIN", &format!("{PLAIN} username=a password=wrong"));
    assert!(refused.code == Some(1) && format!("{refused:?}").contains("Authentication"), "{refused:?}");
}

/// The nodes start only if the controllers accept each other's PLAIN credentials.
#[test]
fn bitnami_variables_form_a_secured_quorum() {
    let (mount, first) = (Mount::new(), free_ports(6));
    fs::create_dir(mount.path("certs")).unwrap();
    for (file, name) in
        [("node.pem", "keystore.pem"), ("node.pem", "keystore.key"), ("ca.pem", "truststore.pem")]
    {
        let text = fs::read_to_string(mount.path(file)).unwrap();
        let blocks = text.split_inclusive("KEY-----\n").collect::<Vec<_>>();
        let (chain, key) = blocks.split_last().unwrap();
        mount.write(
            &format!("certs/kafka.{name}"),
            &if name == "keystore.key" { key.concat() } else { (*chain).to_owned() },
        );
    }
    let controller = |id: u16| format!("localhost:{}", first + 3 + id);
    let servers = [0, 1, 2].map(controller).join(",");
    let voters = [(0, "qg"), (1, "uw"), (2, "zA")]
        .map(|(id, end)| format!("{id}@{}:AAAAAAAAQACAAAAAAAAA{end}", controller(id)));
    let (voters, passwords) = (voters.join(","), mount.write("passwords", "one,two\n"));
    let mut nodes = [0, 1, 2].map(|id| {
        Node::start(&format!(
            "KAFKA_CFG_NODE_ID={id}
             KAFKA_CFG_PROCESS_ROLES=broker,controller
             KAFKA_CFG_LISTENERS=INTERNAL://localhost:{},CONTROLLER://{}
             KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=INTERNAL:SASL_SSL,CONTROLLER:SASL_SSL
             KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER
             KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS={servers}
             KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL=PLAIN
             KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL=SCRAM-SHA-512
             KAFKA_INITIAL_CONTROLLERS={voters}
             KAFKA_MOUNTED_CONF_DIR={}
             KAFKA_TLS_TYPE=PEM
             KAFKA_CONTROLLER_PASSWORD=controller-secret
             KAFKA_INTER_BROKER_USER=broker
             KAFKA_INTER_BROKER_PASSWORD=with,comma
             KAFKA_CLIENT_USERS=alice,bob
             KAFKA_CLIENT_PASSWORDS_FILE={passwords}",
            first + id,
            controller(id),
            mount.0.path().display()
        ))
    });
    nodes.iter_mut().for_each(Node::wait_until_started);
    let scram = "org.apache.kafka.common.security.scram.ScramLoginModule required";
    for (mechanism, module, user, password, code) in [
        ("PLAIN", PLAIN, "alice", "one", 0),
        ("SCRAM-SHA-256", scram, "bob", "two", 0),
        ("SCRAM-SHA-512", scram, "broker", "with,comma", 0),
        ("PLAIN", PLAIN, "user", "bitnami", 1),
    ] {
        let listed =
            mount.list_topics(first, mechanism, &format!("{module} username={user} password=\"{password}\""));
        assert_eq!(listed.code, Some(code), "{user}: {listed:?}");
    }
}

#[test]
fn an_ignored_restriction_or_retention_fails_startup() {
    for (variable, expected) in [
        ("KAFKA_SASL_ENABLED=true", "KAFKA_SASL_ENABLED: the security setting"),
        ("KAFKA_LOG_RETENTION_HOUR=8760", "write KAFKA_LOG_RETENTION_HOURS"),
    ] {
        let log =
            Node::start(&format!("KAFKA_LISTENERS=PLAINTEXT://127.0.0.1:{}\n{variable}", free_ports(1)))
                .refusal();
        assert!(log.contains(expected), "{log}");
    }
}

#[test]
fn a_jaas_value_with_escapes_works_beside_variables_that_kafka_ignores() {
    let mount = Mount::new();
    let port = free_ports(1);
    let mut node = Node::start(&format!(
        r#"KAFKA_LISTENERS=EXTERNAL://localhost:{port}
           KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=EXTERNAL:SASL_SSL
           KAFKA_SSL_KEYSTORE_LOCATION={}
           KAFKA_SASL_ENABLED_MECHANISMS=PLAIN
           KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL=PLAIN
           KAFKA_LISTENER_NAME_EXTERNAL_PLAIN_SASL_JAAS_CONFIG={PLAIN} \ username=\"a\" password="b" \ user_a="\u0062";
           KAFKA_LISTENER_NAME_EXTERNAL_SASL_MECHANISM=PLAIN
           KAFKA_ADMIN_PASSWORD=sesame"#,
        mount.path("node.pem").display()
    ));
    node.wait_until_started();
    let listed = mount.list_topics(port, "PLAIN", &format!("{PLAIN} username=a password=b"));
    assert_eq!(listed.code, Some(0), "{listed:?}");
    let log = node.log();
    assert!(log.contains("KAFKA_ADMIN_PASSWORD") && !log.contains("sesame"), "{log}");
}

/// Returns the variables of a broker for ZooKeeper, followed by `more`.
fn with_zookeeper(port: u16, more: &str) -> String {
    format!("KAFKA_ZOOKEEPER_CONNECT=127.0.0.1:1\nKAFKA_LISTENERS=PLAINTEXT://127.0.0.1:{port}\n{more}")
}

#[test]
fn zookeeper_brokers_are_refused_and_form_one_cluster_with_the_printed_variables() {
    let first = free_ports(6);
    let voters = [0, 1, 2].map(|id| format!("{id}@127.0.0.1:{}", first + 3 + id)).join(",");
    let mut nodes = [0, 1, 2].map(|id| {
        let variables = with_zookeeper(
            first + id,
            &format!("KAFKA_BROKER_ID={id}\nKAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=3"),
        );
        let log = Node::start(&variables)
            .refusal()
            .replace("ID1@HOST1:9193,ID2@HOST2:9193,ID3@HOST3:9193", &voters)
            .replace("//:9193", &format!("//127.0.0.1:{}", first + 3 + id));
        let advice: Vec<_> = log.lines().filter(|line| line.trim().starts_with("KAFKA_")).collect();
        Node::start(&format!("{variables}\n{}", advice.join("\n")))
    });
    nodes.iter_mut().for_each(Node::wait_until_started);
    wait::until("the cluster has three brokers", || {
        Tool::ottla(&format!("127.0.0.1:{first}"), &["broker", "list", "-o", "name"]).stdout().lines().count()
            == 3
    });
}

#[test]
fn each_sign_of_peers_is_named_in_the_spelling_of_its_source() {
    let port = free_ports(1);
    for (variables, expected) in [
        (with_zookeeper(port, "KAFKA_BROKER_ID=2\nKAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1"), "broker ID 2"),
        (with_zookeeper(port, "KAFKA_BROKER_ID=103\nCLUSTER_ID=shared"), "broker ID 103"),
        (
            with_zookeeper(port, "KAFKA_MIN_INSYNC_REPLICAS=2").replace("KAFKA_", "KAFKA_CFG_"),
            "KAFKA_CFG_MIN_INSYNC_REPLICAS=2",
        ),
    ] {
        let log = Node::start(&variables).refusal();
        assert!(log.contains(expected), "{log}");
    }
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("server.properties");
    fs::write(
        &file,
        format!("zookeeper.connect=127.0.0.1:1\nbroker.id=2\nlisteners=PLAINTEXT://127.0.0.1:{port}"),
    )
    .unwrap();
    let refused =
        Tool::new(binary()).args(["serve", "-c"]).arg(file).arg("-d").arg(dir.path().join("data")).fails();
    assert!(refused.stderr.contains("controller.quorum.voters="), "{refused:?}");
}

#[test]
fn lone_brokers_and_existing_data_start_despite_zookeeper() {
    let dir = tempfile::tempdir().unwrap();
    let existing = format!(
        "KAFKA_LOG_DIRS={}\nKAFKA_BROKER_ID=2\nKAFKA_DEFAULT_REPLICATION_FACTOR=3",
        dir.path().display()
    );
    Node::start(&format!("KAFKA_LISTENERS=PLAINTEXT://127.0.0.1:{}\n{existing}", free_ports(1)))
        .wait_until_started();
    for more in [existing.as_str(), "", "KAFKA_BROKER_ID=1001\nKAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1"] {
        let mut node = Node::start(&with_zookeeper(free_ports(1), more));
        node.wait_until_started();
        wait::until("the node warns", || node.log().contains("single-broker cluster"));
    }
}
