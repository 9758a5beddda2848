//! Provides the server for each measurement.

use std::time::Duration;

use anyhow::Context as _;

use super::Settings;
use crate::admin::{self, Durability};
use crate::batch::BatchShape;
use crate::floor::Mode;
use crate::load::Peer;
use crate::measure::{self, FetchPlan, ProducePlan, Target};
use crate::server::{ClusterServers, FloorServer, KafkaServer, OttlaServer, System};

/// Time for a running broker to remove the files of a deleted topic.
const DELETED_WITHIN: Duration = Duration::from_secs(2);

/// The floor and Ottla start on an empty directory for each measurement. Apache Kafka needs gigabytes of
/// traffic to warm up its JIT compiler, so one instance is reused and its topics are deleted after each
/// measurement.
#[derive(Debug)]
pub(super) struct Bench {
    pub(super) settings: Settings,
    kafka: Option<KafkaServer>,
    cluster: Option<(System, ClusterServers)>,
    runs: u32,
}

impl Bench {
    pub(super) fn new(settings: Settings) -> Self {
        Self { settings, kafka: None, cluster: None, runs: 0 }
    }

    pub(super) fn stop_kafka(&mut self) {
        self.kafka = None;
    }

    pub(super) fn stop_cluster(&mut self) {
        self.cluster = None;
    }

    /// Returns an unused topic name.
    pub(super) fn topic(&mut self) -> String {
        self.runs += 1;
        format!("bench-{}", self.runs)
    }

    /// Returns a three-broker cluster, reusing the running one if it is the same system. Apache Kafka is
    /// warmed up first.
    pub(super) fn cluster(&mut self, system: System) -> anyhow::Result<&mut ClusterServers> {
        if self.cluster.as_ref().is_some_and(|(running, _)| *running != system) {
            self.cluster = None;
        }
        if self.cluster.is_none() {
            let cluster = ClusterServers::start(system)?;
            if system == System::Kafka {
                warm_up_cluster(&cluster, &self.settings).context("warming up Apache Kafka")?;
            }
            self.cluster = Some((system, cluster));
        }
        self.cluster.as_mut().map(|(_, cluster)| cluster).context("a cluster")
    }

    /// Runs `measure` with a target and an unused topic name.
    pub(super) fn with_target<T>(
        &mut self,
        system: System,
        floor: Mode,
        measure: impl FnOnce(Target, String) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let topic = self.topic();
        match system {
            System::Floor => {
                let server = FloorServer::start(floor)?;
                measure(Target { address: server.address(), pid: server.pid(), peer: Peer::Floor }, topic)
            }
            System::Ottla | System::Baseline => {
                let server = OttlaServer::start_of(system, &[])?;
                measure(Target { address: server.address(), pid: server.pid(), peer: Peer::Kafka }, topic)
            }
            System::Kafka => {
                let target = self.warm_kafka()?;
                let result = measure(target, topic.clone());
                delete(target, &topic);
                result
            }
        }
    }

    fn warm_kafka(&mut self) -> anyhow::Result<Target> {
        if let Some(server) = &self.kafka {
            return Ok(target(server));
        }
        let server = KafkaServer::start()?;
        warm_up(target(&server), self.settings.kafka_warm_up_bytes).context("warming up Apache Kafka")?;
        Ok(target(self.kafka.insert(server)))
    }
}

fn target(server: &KafkaServer) -> Target {
    Target { address: server.address(), pid: server.pid(), peer: Peer::Kafka }
}

/// Deletes a topic, ignoring errors: a measurement that failed early may not have created it.
fn delete(target: Target, topic: &str) {
    admin::delete_topic(target.address, topic).ok();
    std::thread::sleep(DELETED_WITHIN);
}

/// Warms up a cluster with large and small replicated requests.
fn warm_up_cluster(cluster: &ClusterServers, settings: &Settings) -> anyhow::Result<()> {
    eprintln!("warming up three Apache Kafka brokers with {} MiB", settings.cluster_warm_up_bytes >> 20);
    measure::produce_replicated(cluster, "warm-up", settings.cluster_warm_up_bytes)?;
    measure::produce_single(cluster, "warm-up-small", settings.cluster_warm_up_bytes >> 13)?;
    for topic in ["warm-up", "warm-up-small"] {
        admin::delete_topic(cluster.address(1), topic).ok();
    }
    std::thread::sleep(DELETED_WITHIN);
    Ok(())
}

/// Warms up with large and small requests and with fetches, in four rounds so that the disk does not fill.
fn warm_up(target: Target, bytes: u64) -> anyhow::Result<()> {
    eprintln!("warming up Apache Kafka with {} GiB", bytes >> 30);
    let shape = BatchShape { record_bytes: 1024, batch_bytes: 64 << 10 };
    for round in 0..4 {
        let topic = format!("warm-up-{round}");
        let plan = FetchPlan {
            topic: topic.clone(),
            shape,
            log_bytes: bytes / 4,
            fetch_bytes: 1 << 20,
            connections: 1,
            bytes: bytes / 4,
        };
        measure::fetch(target, &plan)?;
        delete(target, &topic);
    }
    let topic = "warm-up-small".to_owned();
    let plan = ProducePlan {
        topic: topic.clone(),
        partitions: 4,
        durability: Durability::PageCache,
        acks: 1,
        shape: BatchShape::single(1024),
        connections: 16,
        in_flight: 1,
        requests: (bytes >> 30).max(1) * 20_000,
    };
    measure::produce(target, &plan)?;
    delete(target, &topic);
    Ok(())
}
