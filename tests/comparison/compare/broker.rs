//! The broker that the cases run against, and the connection to it.

use std::net::SocketAddr;
use std::time::Duration;

use testkit::{Outcome, RawClient, Request};
use tests::broker_process::BrokerProcess;
use tests::oracle::Oracle;
use tests::subject::KEEPS_OLD_RECORDS;

/// Longer than any request here may take.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Time allowed for Apache Kafka's broker to apply a change that its controller has acknowledged.
const KAFKA_METADATA_DELAY: Duration = Duration::from_millis(400);

/// Settings shared by both brokers, so that dependent results are equal.
pub(super) const CONFIG: [&str; 7] = [
    KEEPS_OLD_RECORDS,
    "auto.create.topics.enable=false",
    "num.partitions=4",
    "group.initial.rebalance.delay.ms=0",
    // Use a single coordinator, so that there is only one to wait for.
    "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1",
    // Small enough for a test to fill a group.
    "group.consumer.max.size=3",
];

pub(super) struct Broker {
    process: Process,
    client: Option<RawClient>,
    /// Name of the last request that was sent.
    last_request: &'static str,
}

enum Process {
    Kafka(Oracle),
    Ottla(BrokerProcess),
}

impl Broker {
    pub(super) fn kafka(config: &[&str]) -> Self {
        Self { process: Process::Kafka(Oracle::start(config)), client: None, last_request: "" }
    }

    pub(super) fn kafka_3(config: &[&str]) -> Self {
        Self {
            process: Process::Kafka(Oracle::start_release("3.9.1", config)),
            client: None,
            last_request: "",
        }
    }

    pub(super) fn ottla(config: &[&str]) -> Self {
        let process = BrokerProcess::start(&[config, &["node.id=1"]].concat());
        Self { process: Process::Ottla(process), client: None, last_request: "" }
    }

    pub(super) fn log_dir(&self) -> String {
        let dir = match &self.process {
            Process::Kafka(oracle) => oracle.log_dir(),
            Process::Ottla(process) => process.data_dir().to_owned(),
        };
        dir.to_string_lossy().into_owned()
    }

    /// Opens another connection.
    pub(super) fn connect(&self) -> RawClient {
        RawClient::connect(self.address(), "compare", TIMEOUT).expect("a connection")
    }

    pub(super) fn ask<Q: Request>(&mut self, request: &Q, version: i16) -> Outcome<Q::Response> {
        self.await_metadata(Q::NAME);
        let mut client = self.client.take().unwrap_or_else(|| self.connect());
        let outcome = client.ask(request, version);
        if matches!(outcome, Outcome::Answer(_) | Outcome::NotSent) {
            self.client = Some(client);
        }
        outcome
    }

    /// Pauses between a change of Apache Kafka's metadata and a request that may read it, so that no stale
    /// response is recorded. Kafka does not report when a change has been applied.
    fn await_metadata(&mut self, request: &'static str) {
        let last = std::mem::replace(&mut self.last_request, request);
        let is_change =
            ["Alter", "Create", "Delete", "Incremental"].iter().any(|verb| last.starts_with(verb));
        if is_change && last != request && matches!(self.process, Process::Kafka(_)) {
            std::thread::sleep(KAFKA_METADATA_DELAY);
        }
    }

    fn address(&self) -> SocketAddr {
        match &self.process {
            Process::Kafka(oracle) => oracle.address(),
            Process::Ottla(process) => process.address(),
        }
    }
}
