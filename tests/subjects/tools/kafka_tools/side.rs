//! The broker or cluster that one file's cases run against, and its state.

use std::cell::RefCell;
use std::path::Path;
use std::time::Duration;

use tempfile::TempDir;
use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::oracle::Oracle;
use tests::tool::Tool;

use super::cases::{Case, File, Line};
use super::normal::{Names, NormalizedOutput, delegation_token, normal};
use super::runner::{Answer, Runner};

/// Settings shared by both sides, so that dependent results are equal. The cases' records are old and must be
/// retained.
const CONFIG: [&str; 9] = [
    "log.retention.ms=-1",
    "num.partitions=4",
    "node.id=1",
    "group.initial.rebalance.delay.ms=0",
    "offsets.topic.replication.factor=1",
    "transaction.state.log.replication.factor=1",
    "transaction.state.log.min.isr=1",
    "share.coordinator.state.topic.replication.factor=1",
    "share.coordinator.state.topic.min.isr=1",
];

/// The equivalent settings for a three-node cluster.
const CLUSTER_CONFIG: [&str; 8] = [
    "log.retention.ms=-1",
    "num.partitions=4",
    "group.initial.rebalance.delay.ms=0",
    "offsets.topic.replication.factor=3",
    "transaction.state.log.replication.factor=3",
    "transaction.state.log.min.isr=2",
    "share.coordinator.state.topic.replication.factor=3",
    "share.coordinator.state.topic.min.isr=2",
];

/// With this feature, Kafka writes min.insync.replicas into the cluster's default configuration, and every description
/// of a topic names it.
const FORMAT_ARGS: &str = "--feature eligible.leader.replicas.version=0";

pub(super) struct Side {
    broker: Broker,
    dir: TempDir,
    names: Names,
    /// Whether the cluster is running, and needs no authentication.
    is_readable: bool,
    /// The latest delegation token's ID and HMAC.
    token: RefCell<[String; 2]>,
}

enum Broker {
    Kafka(Oracle),
    Ottla(BrokerProcess),
    OttlaCluster(Cluster),
}

/// Gives a new Ottla cluster the state that [`FORMAT_ARGS`] gives Kafka.
fn disable_eligible_leader_replicas(address: std::net::SocketAddr) {
    use protocol::messages::incremental_alter_configs::{
        AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
    };
    use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
    const SAFE_DOWNGRADE: i8 = 2;
    const DELETE: i8 = 1;
    const BROKER: i8 = 4;

    let mut client = testkit::RawClient::open(address);
    let update = FeatureUpdateKey {
        feature: "eligible.leader.replicas.version".into(),
        max_version_level: 0,
        upgrade_type: SAFE_DOWNGRADE,
        ..FeatureUpdateKey::default()
    };
    let request = UpdateFeaturesRequest { feature_updates: vec![update], ..UpdateFeaturesRequest::default() };
    assert_eq!(client.answer(&request, 2).error_code, 0);
    let config = AlterableConfig {
        name: "min.insync.replicas".into(),
        config_operation: DELETE,
        ..AlterableConfig::default()
    };
    let resource = AlterConfigsResource {
        resource_type: BROKER,
        configs: vec![config],
        ..AlterConfigsResource::default()
    };
    let request = IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() };
    assert_eq!(client.answer(&request, 1).responses[0].error_code, 0);
}

impl Side {
    /// Starts Apache Kafka. Its start script already applies all shared settings except the first.
    pub(super) fn kafka(file: &File) -> Self {
        Self::new(&CONFIG[..1], file, |config| {
            Broker::Kafka(Oracle::start_cluster(file.nodes, config, FORMAT_ARGS))
        })
    }

    pub(super) fn ottla(file: &File) -> Self {
        if file.nodes > 1 {
            return Self::new(&CLUSTER_CONFIG, file, |config| {
                let cluster = Cluster::start(file.nodes, config);
                // Each node waits until it has applied what it forwarded.
                cluster.ids().for_each(|id| disable_eligible_leader_replicas(cluster.address(id)));
                Broker::OttlaCluster(cluster)
            });
        }
        Self::new(&CONFIG, file, |config| {
            let dirs = config.iter().find_map(|line| line.strip_prefix("log.dirs="));
            let process = match dirs {
                Some(dirs) => BrokerProcess::start_on(Path::new(dirs), config),
                None => BrokerProcess::start(config),
            };
            // The raw client cannot authenticate, and the cases with SASL show neither features nor configurations.
            if !config.iter().any(|line| line.starts_with("sasl.")) {
                disable_eligible_leader_replicas(process.address());
            }
            Broker::Ottla(process)
        })
    }

    fn new(common: &[&str], file: &File, start: impl FnOnce(&[&str]) -> Broker) -> Self {
        let dir = tempfile::Builder::new().prefix("ottla-tools-").tempdir().expect("a temporary directory");
        let own = |line: &String| line.replace("{dir}", &dir.path().to_string_lossy());
        let own: Vec<String> = file.config.iter().map(own).collect();
        let config: Vec<&str> = common.iter().copied().chain(own.iter().map(String::as_str)).collect();
        let broker = start(&config);
        let (bootstrap, logs) = match &broker {
            Broker::Kafka(oracle) => (oracle.bootstrap(), oracle.log_dirs()),
            Broker::Ottla(process) => (process.address().to_string(), vec![process.data_dir().to_path_buf()]),
            Broker::OttlaCluster(cluster) => {
                (cluster.bootstrap(), cluster.ids().map(|id| cluster.data_dir(id)).collect())
            }
        };
        let text = |path: &Path| path.to_string_lossy().into_owned();
        let names =
            Names { bootstrap, dir: text(dir.path()), logs: logs.iter().map(|log| text(log)).collect() };
        let is_readable = !config.iter().any(|line| line.starts_with("sasl."));
        Self { broker, dir, names, is_readable, token: RefCell::default() }
    }

    pub(super) fn is_readable(&self) -> bool {
        self.is_readable
    }

    pub(super) fn bootstrap(&self) -> &str {
        &self.names.bootstrap
    }

    /// Runs a case's setup steps.
    ///
    /// # Errors
    /// Fails with a description if a step fails.
    pub(super) fn prepare(&mut self, runner: &mut dyn Runner, case: &Case) -> Result<(), String> {
        for step in &case.steps {
            let words = self.filled(step);
            let answer = match words[0].as_str() {
                "file" => {
                    std::fs::write(self.dir.path().join(&words[1]), words[2].replace("\\n", "\n"))
                        .expect("writing a file");
                    continue;
                }
                "stop" | "start" => {
                    let node = words.get(1).map(|id| id.parse().expect("a node"));
                    self.command(&words[0], node);
                    self.is_readable &= node.is_some();
                    continue;
                }
                "sleep" => {
                    std::thread::sleep(Duration::from_millis(words[1].parse().expect("milliseconds")));
                    continue;
                }
                name if name.starts_with("kafka-") => runner.run(&words, &step.stdin),
                name => {
                    let head = [format!("@{name}"), self.names.bootstrap.clone()];
                    runner.run(&[&head, &words[1..]].concat(), &step.stdin)
                }
            };
            if answer.code != 0 {
                return Err(format!("the step {words:?} fails: {answer:?}"));
            }
        }
        Ok(())
    }

    /// Runs the case's command line and returns the normalized output.
    pub(super) fn ask(&self, runner: &mut dyn Runner, case: &Case) -> NormalizedOutput {
        let (words, stdin) = (self.filled(&case.command), &case.command.stdin);
        let answer = match case.limit_ms {
            Some(limit_ms) => runner.run_for(limit_ms, &words, stdin),
            None => runner.run(&words, stdin),
        };
        if let Some(token) = delegation_token(&answer.out) {
            self.token.replace(token);
        }
        normal(&answer, &self.names, case.rules)
    }

    /// Runs the case with the real script and returns the normalized output.
    pub(super) fn ask_script(&self, case: &Case) -> NormalizedOutput {
        let words = self.filled(&case.command);
        let tool = Tool::kafka(&words[0]).args(&words[1..]).stdin(case.command.stdin.as_str());
        let finished = tool.env("KAFKA_OPTS", "-Dkafka.log.level=OFF -Duser.timezone=UTC").run();
        let code = finished.code.map_or(-1, i64::from);
        normal(&Answer { code, out: finished.stdout, err: finished.stderr }, &self.names, case.rules)
    }

    /// Stops the broker or one of several, or starts that one again.
    fn command(&mut self, command: &str, node: Option<i32>) {
        match (&mut self.broker, command, node) {
            (Broker::Kafka(oracle), "stop", None) => oracle.stop(),
            (Broker::Kafka(oracle), "stop", Some(id)) => oracle.stop_node(id),
            (Broker::Kafka(oracle), _, Some(id)) => oracle.restart_node(id),
            (Broker::Ottla(process), "stop", None) => process.stop(),
            (Broker::OttlaCluster(cluster), "stop", Some(id)) => cluster.stop(id),
            (Broker::OttlaCluster(cluster), "start", Some(id)) => cluster.restart(id),
            (_, command, node) => panic!("no step is {command} {node:?} here"),
        }
    }

    fn filled(&self, line: &Line) -> Vec<String> {
        let [token, hmac] = &*self.token.borrow();
        let fill = |word: &String| {
            let word = word.replace("{token}", token).replace("{hmac}", hmac);
            let word = word.replace("{bootstrap}", &self.names.bootstrap);
            word.replace("{dir}", &self.names.dir).replace("{log}", &self.names.logs[0])
        };
        line.words.iter().map(fill).collect()
    }
}
