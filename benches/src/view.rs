//! Cluster state as brokers report it: leaders, in-sync replicas and the active controller.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use protocol::Str;
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, DescribeQuorumResponse, RequestPartitionData, RequestTopicData,
};
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponse};

use crate::clock;
use crate::connection::Connection;
use crate::load::Route;

const METADATA_VERSION: i16 = 7;
const DESCRIBE_QUORUM_VERSION: i16 = 1;
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// One broker's answer to a metadata request.
#[derive(Clone, Debug)]
pub struct View {
    pub brokers: BTreeMap<i32, SocketAddr>,
    /// The partitions of all requested topics, ordered by topic and index.
    pub partitions: Vec<PartitionView>,
}

#[derive(Clone, Copy, Debug)]
pub struct PartitionView {
    pub index: i32,
    /// The leader's ID, or -1 if there is none.
    pub leader: i32,
    pub in_sync: usize,
}

impl View {
    /// # Errors
    /// When the broker does not answer, or has an error for a topic.
    pub fn of(address: SocketAddr, topics: &[String]) -> anyhow::Result<Self> {
        Self::on(&mut Connection::open(address)?, topics)
    }

    /// # Errors
    /// As [`Self::of`].
    pub fn on(connection: &mut Connection, topics: &[String]) -> anyhow::Result<Self> {
        let topic = |name: &String| MetadataRequestTopic {
            name: Some(Str::from(name.as_str())),
            ..MetadataRequestTopic::default()
        };
        let request = MetadataRequest {
            topics: Some(topics.iter().map(topic).collect()),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        let response: MetadataResponse = connection.call(METADATA_VERSION, &request)?;
        let mut view = Self { brokers: BTreeMap::new(), partitions: Vec::new() };
        for broker in &response.brokers {
            let address = format!("{}:{}", broker.host, broker.port);
            view.brokers.insert(broker.node_id, address.parse().context("a broker's address")?);
        }
        for topic in &response.topics {
            ensure!(topic.error_code == 0, "Metadata: error {}", topic.error_code);
            let first = view.partitions.len();
            view.partitions.extend(topic.partitions.iter().map(|partition| PartitionView {
                index: partition.partition_index,
                leader: partition.leader_id,
                in_sync: partition.isr_nodes.len(),
            }));
            view.partitions[first..].sort_by_key(|partition| partition.index);
        }
        Ok(view)
    }

    #[must_use]
    pub fn address_of_leader(&self, partition: i32) -> Option<SocketAddr> {
        let partition = self.partitions.iter().find(|view| view.index == partition)?;
        self.brokers.get(&partition.leader).copied()
    }

    /// Returns `connections` routes per leader, which divide up its partitions of this view's only topic.
    ///
    /// # Errors
    /// When a partition has no leader.
    pub fn routes(&self, connections: usize) -> anyhow::Result<Vec<Route>> {
        let mut led: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
        for partition in &self.partitions {
            led.entry(partition.leader).or_default().push(partition.index);
        }
        let mut routes = Vec::new();
        for connection in 0..connections {
            // Interleave the leaders, so that requests go to them in turn.
            for (leader, partitions) in &led {
                let address = *self.brokers.get(leader).context("a partition without a leader")?;
                let mut own: Vec<i32> =
                    partitions.iter().copied().skip(connection).step_by(connections).collect();
                if own.is_empty() {
                    own.push(partitions[connection % partitions.len()]);
                }
                routes.push(Route { address, partitions: own });
            }
        }
        Ok(routes)
    }
}

/// Waits until `address` responds and its view of `topics` satisfies `is_wished`.
///
/// # Errors
/// When that takes longer than `limit`.
pub fn wait_until(
    address: SocketAddr,
    topics: &[String],
    limit: Duration,
    is_wished: impl Fn(&View) -> bool,
) -> anyhow::Result<View> {
    let deadline = clock::now() + limit;
    loop {
        match View::of(address, topics) {
            Ok(view) if is_wished(&view) => return Ok(view),
            Ok(_) => {
                ensure!(clock::now() < deadline, "{topics:?} did not reach the expected state on {address}");
            }
            Err(error) => ensure!(clock::now() < deadline, "{address}: {error:#}"),
        }
        std::thread::sleep(RETRY_PAUSE);
    }
}

/// The id of the active controller, as this broker knows it.
///
/// # Errors
/// When the broker does not know.
pub fn active_controller(address: SocketAddr) -> anyhow::Result<i32> {
    let topic = RequestTopicData {
        topic_name: "__cluster_metadata".into(),
        partitions: vec![RequestPartitionData::default()],
        ..RequestTopicData::default()
    };
    let request = DescribeQuorumRequest { topics: vec![topic], ..DescribeQuorumRequest::default() };
    let response: DescribeQuorumResponse =
        Connection::open(address)?.call(DESCRIBE_QUORUM_VERSION, &request)?;
    let partition = response.topics.first().and_then(|topic| topic.partitions.first()).context("a quorum")?;
    ensure!(response.error_code == 0 && partition.error_code == 0, "DescribeQuorum returned an error");
    Ok(partition.leader_id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_share_the_partitions_of_their_leader() {
        let address = |port| SocketAddr::from(([127, 0, 0, 1], port));
        let partition = |index, leader| PartitionView { index, leader, in_sync: 3 };
        let view = View {
            brokers: BTreeMap::from([(1, address(1)), (2, address(2))]),
            partitions: vec![partition(0, 1), partition(1, 2), partition(2, 1), partition(3, 1)],
        };
        let routes = view.routes(2).unwrap();
        let route =
            |port, partitions: &[i32]| Route { address: address(port), partitions: partitions.into() };
        assert_eq!(routes, [route(1, &[0, 3]), route(2, &[1]), route(1, &[2]), route(2, &[1])]);
        assert_eq!(view.address_of_leader(1), Some(address(2)));
    }
}
