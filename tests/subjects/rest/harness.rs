//! Nodes that serve the HTTP API on free ports, and a client for it.

use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Deref;

use serde_json::{Value, json};
use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::ports::free_ports;

use crate::subjects::registry::harness::Registry;
pub(super) use crate::subjects::registry::harness::Response;

pub(super) const JSON: &str = "application/json";

/// Starts a broker with the API and the registry enabled.
pub(super) fn start(overrides: &[&str]) -> (BrokerProcess, Api) {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, free_ports(1)));
    let listeners = [&*format!("ottla.rest.listener={address}"), "ottla.registry.listener=127.0.0.1:0"];
    (BrokerProcess::start(&[&listeners, overrides].concat()), Api(Registry::at(address)))
}

/// Starts `count` combined nodes. The API of node `id` is at index `id - 1`, also after a restart.
pub(super) fn start_cluster(count: u8, overrides: &[&str]) -> (Cluster, Vec<Api>) {
    let port = free_ports(1);
    let listener = format!("ottla.rest.listener=127.0.0.{{id}}:{port}");
    let cluster = Cluster::start(count.into(), &[&[&*listener], overrides].concat());
    (cluster, (1..=count).map(|id| Api(Registry::at(([127, 0, 0, id], port).into()))).collect())
}

/// The API of one node. Each request uses a new connection.
#[derive(Clone, Debug)]
pub(super) struct Api(pub(super) Registry);

impl Deref for Api {
    type Target = Registry;

    fn deref(&self) -> &Registry {
        &self.0
    }
}

impl Api {
    pub(super) fn authorized(&self, authorization: &str) -> Self {
        Self(self.with_header("authorization", authorization))
    }

    pub(super) fn post(&self, path: &str, media_type: &str, body: &str) -> Response {
        self.with_header("content-type", media_type).call("POST", path, body)
    }

    /// Writes with the v2 API, in a format such as `json`.
    pub(super) fn v2(&self, topic: &str, format: &str, body: &Value) -> Response {
        self.post(&format!("/topics/{topic}"), &v2_type(format), &body.to_string())
    }

    /// Returns the path of a topic's records in the v3 API.
    pub(super) fn v3_path(&self, topic: &str) -> String {
        let clusters = self.get("/v3/clusters");
        format!("/v3/clusters/{}/topics/{topic}/records", clusters["data"][0]["cluster_id"].as_str().unwrap())
    }

    pub(super) fn v3(&self, topic: &str, body: &Value) -> Response {
        self.post(&self.v3_path(topic), JSON, &body.to_string())
    }

    /// Reads partition 0 in a format such as `json`.
    pub(super) fn read(&self, topic: &str, format: &str, query: &str) -> Response {
        let path = format!("/topics/{topic}/partitions/0/records?{query}");
        self.with_header("accept", &v2_type(format)).call("GET", &path, "")
    }
}

pub(super) fn v2_type(format: &str) -> String {
    format!("application/vnd.kafka.{format}.v2+json")
}

/// Returns the key, value and headers of each record, as a Kafka client reads them.
pub(super) fn stored(broker: &BrokerProcess, topic: &str) -> Vec<Value> {
    let output = broker.ottla(&["consume", topic, "--from", "start", "--raw", "-o", "json"]).stdout();
    let records = output.lines().map(|line| serde_json::from_str::<Value>(line).expect(line));
    records.map(|record| json!([record["key"], record["value"], record["headers"]])).collect()
}

/// Asserts that a response is an error with this code, whose message has `words`.
#[track_caller]
pub(super) fn assert_refused(response: &Response, code: i64, words: &str) {
    let (actual, message) = response.error();
    assert!(actual == code && message.contains(words), "{response:?}");
}

/// Returns a size from the status of the broker's process, such as `VmRSS`.
pub(super) fn memory_bytes(broker: &BrokerProcess, name: &str) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", broker.pid())).unwrap();
    let line = status.lines().find(|line| line.starts_with(name)).unwrap();
    line.split_whitespace().nth(1).unwrap().parse::<u64>().unwrap() << 10
}
