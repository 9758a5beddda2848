//! Apache Kafka starts on directories exported by Ottla, has all their data and continues to work.

use std::fs::{self, File};
use std::path::Path;
use std::process::Child;

use tests::broker_process::{BrokerProcess, binary};
use tests::ports::free_ports;
use tests::tool::{Tool, end};
use tests::wait::until;

use crate::subjects::storage::adoption::{HELD, unpack};

/// A node with the configuration that both programs are started with.
struct Node {
    dir: tempfile::TempDir,
    port: u16,
}

impl Node {
    fn new() -> Self {
        let dir = tempfile::Builder::new().prefix("ottla-back-").tempdir().unwrap();
        Self { dir, port: free_ports(2) }
    }

    fn bootstrap(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    fn settings(&self) -> Vec<String> {
        let (port, controller) = (self.port, self.port + 1);
        let mut settings = vec![
            "process.roles=broker,controller".to_owned(),
            "node.id=1".to_owned(),
            format!("controller.quorum.voters=1@127.0.0.1:{controller}"),
            format!("listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}"),
            "controller.listener.names=CONTROLLER".to_owned(),
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer".to_owned(),
            "super.users=User:ANONYMOUS".to_owned(),
            "group.initial.rebalance.delay.ms=0".to_owned(),
            // Keep the offsets of idle groups from expiring.
            "offsets.retention.minutes=2147483647".to_owned(),
        ];
        for of_one in ["offsets.topic", "transaction.state.log", "share.coordinator.state.topic"] {
            settings.push(format!("{of_one}.replication.factor=1"));
            settings.push(format!("{of_one}.num.partitions=3"));
        }
        settings.extend([
            "transaction.state.log.min.isr=1".to_owned(),
            "share.coordinator.state.topic.min.isr=1".to_owned(),
        ]);
        settings
    }

    /// `server.properties` with the data in `log_dir`.
    fn properties(&self, log_dir: &Path) -> std::path::PathBuf {
        let path = self.dir.path().join("server.properties");
        let settings = [self.settings(), vec![format!("log.dirs={}", log_dir.display())]].concat();
        fs::write(&path, settings.join("\n")).unwrap();
        path
    }

    fn ottla(&self, log_dir: &Path) -> BrokerProcess {
        let settings = self.settings();
        BrokerProcess::start_on(log_dir, &settings.iter().map(String::as_str).collect::<Vec<_>>())
    }

    fn estate(&self, what: &str) -> String {
        Tool::java("Estate.java").args([&self.bootstrap(), what]).stdout()
    }
}

/// An Apache Kafka process, whose log must be free of errors when it stops.
struct Kafka {
    process: Option<Child>,
    log: std::path::PathBuf,
}

impl Kafka {
    fn start(node: &Node, log_dir: &Path) -> Self {
        Self::start_by(Tool::kafka_member("kafka-server-start"), node, log_dir)
    }

    fn start_by(server: Tool, node: &Node, log_dir: &Path) -> Self {
        let log = node.dir.path().join("kafka.log");
        let server = server
            .arg(node.properties(log_dir))
            .env("KAFKA_HEAP_OPTS", "-Xms256m -Xmx512m")
            .env("KAFKA_OPTS", "-Dkafka.log.level=INFO");
        let kafka = Self { process: Some(server.spawn_logging(File::create(&log).unwrap())), log };
        until("Apache Kafka has started", || {
            let printed = kafka.printed();
            assert!(!printed.contains("shutting down") && !printed.contains("Exiting Kafka"), "{printed}");
            printed.contains("Kafka Server started")
        });
        kafka
    }

    fn printed(&self) -> String {
        fs::read_to_string(&self.log).unwrap()
    }

    fn stop(mut self) {
        self.process.take().into_iter().for_each(end);
        let printed = self.printed();
        // Kafka's controller fails to register with itself until it becomes the leader. On a busy machine, it also reports slow events.
        let is_error = |line: &&str| {
            (line.contains("] ERROR ") || line.contains("] FATAL "))
                && !line.contains("request RequestHeader(apiKey=CONTROLLER_REGISTRATION")
                && !line.contains("Exceptionally slow controller event")
        };
        let errors: Vec<&str> = printed.lines().filter(is_error).collect();
        assert!(errors.is_empty(), "{errors:#?}");
        assert!(
            !printed.contains("DUPLICATE_BROKER_REGISTRATION"),
            "Kafka waited for the broker's old session"
        );
    }
}

impl Drop for Kafka {
    fn drop(&mut self) {
        self.process.take().into_iter().for_each(end);
    }
}

fn export(node: &Node, log_dir: &Path, to: &[&str]) -> String {
    let properties = node.properties(log_dir);
    Tool::new(binary()).args(["storage", "export-to-kafka", "-c"]).arg(properties).args(to).stdout()
}

#[test]
#[ignore = "tier 2: needs java"]
fn apache_kafka_resumes_from_an_exported_directory() {
    let node = Node::new();
    let log_dir = node.dir.path().join("data");
    let mut ottla = node.ottla(&log_dir);
    assert_eq!(node.estate("make"), "made\n");
    let had = node.estate("show");
    ottla.stop();

    let copy = node.dir.path().join("copy");
    export(&node, &log_dir, &[copy.to_str().unwrap()]);
    export(&node, &log_dir, &[]);
    for dir in [&copy, &log_dir] {
        let kafka = Kafka::start(&node, dir);
        assert_eq!(node.estate("show"), had);
        assert_eq!(node.estate("go-on"), "went on\n");
        kafka.stop();
    }
}

#[test]
#[ignore = "tier 2: needs java"]
fn apache_kafka_finishes_a_queue_whose_window_is_wider_than_its_own() {
    let node = Node::new();
    let log_dir = node.dir.path().join("data");
    let mut ottla = node.ottla(&log_dir);
    let run = |line: &str| Tool::ottla(&node.bootstrap(), &line.split(' ').collect::<Vec<_>>());
    run("topic create jobs -n 1").succeeds();
    run("config set group:g share.auto.offset.reset=earliest ottla.share.retry.delay.ms=3600000").succeeds();
    run("produce jobs").stdin("slow\n").succeeds();
    run("consume jobs --share-group g -n 1 --ack release").succeeds();
    run("produce jobs").stdin("quick\n".repeat(5_000)).succeeds();
    assert_eq!(run("consume jobs --share-group g -n 5000").stdout(), "quick\n".repeat(5_000));
    run("produce jobs").stdin("last\n").succeeds();
    ottla.stop();

    export(&node, &log_dir, &[]);
    let kafka = Kafka::start(&node, &log_dir);
    let consumer =
        Tool::kafka("kafka-console-share-consumer").args(["--bootstrap-server", &node.bootstrap()]);
    assert_eq!(
        consumer.args(["--topic", "jobs", "--group", "g", "--max-messages", "2"]).stdout(),
        "slow\nlast\n"
    );
    kafka.stop();
}

#[test]
#[ignore = "tier 2: needs java, python"]
fn kafka_directory_is_adopted_exported_and_adopted_again() {
    for written_by in ["4.4.0-stopped", "4.3.1-killed"] {
        let node = Node::new();
        let log_dir = node.dir.path().join("data");
        fs::create_dir(&log_dir).unwrap();
        unpack(written_by, &log_dir);
        let read = || Tool::python("cluster.py").args(["read", &node.bootstrap()]).stdout();
        let mut ottla = node.ottla(&log_dir);
        assert_eq!(read(), HELD, "{written_by}: Ottla");
        ottla.stop();

        export(&node, &log_dir, &[]);
        let is_older = written_by.starts_with("4.3");
        let server = if is_older { Tool::older_kafka_member } else { Tool::kafka_member };
        let kafka = Kafka::start_by(server("kafka-server-start"), &node, &log_dir);
        assert_eq!(read(), HELD, "{written_by}: Kafka");
        kafka.stop();

        let _ottla = node.ottla(&log_dir);
        assert_eq!(read(), HELD, "{written_by}: Ottla again");
    }
}
