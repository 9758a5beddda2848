//! Metadata replication for broker-only nodes, which observe the quorum. They fetch committed records,
//! starting with a snapshot if the leader names one.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use config::{Config, keys};
use controller::{Controller, SnapshotFetch, SnapshotId};
use model::{BrokerId, ErrorCode, LeaderEpoch, Offset, Uuid, clamp};
use network::peer::{ExpectedNode, PeerClient, PeerOptions, PeerSecurity};
use node::peers::Peers;
use protocol::Records;
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::fetch::{
    FetchPartition, FetchRequest, FetchTopic, LeaderIdAndEpoch, NodeEndpoint, PartitionData, ReplicaState,
    SnapshotId as SnapshotIdOnWire,
};
use protocol::messages::fetch_snapshot::{
    FetchSnapshotRequest, RequestPartitionSnapshot, RequestSnapshotId, RequestTopicSnapshot,
};

use crate::quorum::{alternatives, other_bootstrap_servers};

/// A Fetch version that has topic ids.
const FETCH_VERSION: i16 = 17;
const FETCH_SNAPSHOT_VERSION: i16 = 1;
/// A DescribeCluster version that has the endpoint type.
const DESCRIBE_CLUSTER_VERSION: i16 = 1;
const CONTROLLERS: i8 = 2;
const METADATA_TOPIC: &str = "__cluster_metadata";
const FETCH_WAIT: Duration = Duration::from_millis(500);
const FETCH_TIMEOUT: Duration = Duration::from_secs(3);
const FETCH_BYTES_MAX: i32 = 8 << 20;
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
const WARN_AFTER_ROUNDS: u32 = 100;

/// The cluster id and the controllers' addresses.
#[derive(Clone, Debug)]
pub struct Discovered {
    pub cluster_id: String,
    pub controllers: Vec<(BrokerId, String, u16)>,
}

/// Queries the configured controllers until one responds.
pub async fn discover(config: &Config, security: &PeerSecurity) -> Discovered {
    let client_id = format!("broker-{}", config.node_id());
    let voters: Vec<_> =
        config.quorum_voters().into_iter().map(|voter| (voter.id, voter.host, voter.port)).collect();
    let mut addresses: Vec<(String, u16)> =
        voters.iter().map(|(_, host, port)| (host.clone(), *port)).collect();
    addresses.extend(other_bootstrap_servers(config));
    for round in 1u32.. {
        let mut candidates = addresses.clone();
        for (host, port) in &addresses {
            candidates.extend(alternatives(host, *port, security).await);
        }
        for (host, port) in &candidates {
            let security = security.clone();
            let client =
                PeerClient::new(PeerOptions { security, ..PeerOptions::new(host, *port, &client_id) });
            let request =
                DescribeClusterRequest { endpoint_type: CONTROLLERS, ..DescribeClusterRequest::default() };
            let Ok(answer) = client.send_within(FETCH_TIMEOUT, DESCRIBE_CLUSTER_VERSION, &request).await
            else {
                continue;
            };
            if answer.error_code != ErrorCode::None.code() || answer.brokers.is_empty() {
                continue;
            }
            let reported = answer.brokers.iter().filter_map(|controller| {
                let port = u16::try_from(controller.port).ok()?;
                Some((BrokerId(controller.broker_id), controller.host.to_string(), port))
            });
            let controllers = if voters.is_empty() { reported.collect() } else { voters };
            return Discovered { cluster_id: answer.cluster_id.to_string(), controllers };
        }
        if round.is_multiple_of(WARN_AFTER_ROUNDS) {
            tracing::warn!(
                "no controller responds yet; check controller.quorum.voters and controller.quorum.bootstrap.servers. \
                 For a new cluster, format the first controller with `ottla storage format --standalone`"
            );
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
    Discovered { cluster_id: String::new(), controllers: Vec::new() }
}

/// Fetches the metadata log from its leader.
#[derive(Debug)]
pub struct MetadataFetcher {
    node_id: BrokerId,
    /// Id of the log directory that would hold the metadata log.
    directory_id: Uuid,
    controller: Arc<Controller>,
    /// Tried in addition to the voters while the leader or its address is unknown.
    bootstrap_servers: Vec<(String, u16)>,
    client: Option<((String, u16), PeerClient)>,
    /// The address of the last failed fetch. Another one is tried first, because a dead host costs a timeout.
    failed: Option<(String, u16)>,
    peers: Peers,
    snapshot_bytes_max: i32,
    /// Index of the controller to try next while the leader is unknown.
    next: usize,
}

impl MetadataFetcher {
    pub fn new(
        config: &Config,
        directory_id: Uuid,
        controller: Arc<Controller>,
        peers: Peers,
        found: Vec<(BrokerId, String, u16)>,
    ) -> Self {
        let mut bootstrap_servers = other_bootstrap_servers(config);
        bootstrap_servers.extend(found.iter().map(|(_, host, port)| (host.clone(), *port)));
        for (id, host, port) in found {
            controller.record_reported_controller(id, host, port);
        }
        let node_id = BrokerId(config.node_id());
        let snapshot_bytes_max = config.get_int(keys::CONTROLLER_QUORUM_FETCH_SNAPSHOT_MAX_BYTES);
        Self {
            node_id,
            directory_id,
            controller,
            bootstrap_servers,
            client: None,
            failed: None,
            peers,
            snapshot_bytes_max,
            next: 0,
        }
    }

    /// Follows the log for as long as it is polled.
    pub async fn run(mut self) {
        let mut was_redirected = false;
        loop {
            let fetched = self.fetch().await;
            let is_redirected = matches!(fetched, Ok(true));
            // During an election, two controllers can name each other.
            if std::mem::replace(&mut was_redirected, is_redirected) && is_redirected {
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
            if let Err(error) = fetched {
                tracing::debug!(%error, "failed to fetch metadata from the controller");
                self.controller.record_reported_leader(None);
                // The address may have led to another node: the next connection resolves it again.
                self.failed = self.client.take().map(|(server, _)| server);
                self.next = self.next.wrapping_add(1);
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
        }
    }

    /// Returns the leader's address or, while the leader is unknown, that of each controller in turn. A bootstrap server has no id.
    fn next_target(&self) -> Option<((String, u16), Option<BrokerId>)> {
        let known = |id: BrokerId| Some((self.controller.address_of(id)?, Some(id)));
        let leader = self.controller.leader().and_then(|(leader, _)| known(leader));
        leader.or_else(|| {
            let voters = self.controller.voters();
            let mut targets: Vec<_> = voters.iter().filter_map(|voter| known(voter.id)).collect();
            targets.extend(self.bootstrap_servers.iter().map(|server| (server.clone(), None)));
            let in_turn = targets.iter().cycle().skip(self.next % targets.len().max(1));
            let other = in_turn.take(targets.len()).find(|(server, _)| Some(server) != self.failed.as_ref());
            other.or(targets.first()).cloned()
        })
    }

    /// Returns whether the controller redirected this node to another one.
    async fn fetch(&mut self) -> io::Result<bool> {
        let (server, id) = self.next_target().ok_or_else(|| io::Error::other("no controller is known"))?;
        let request = request(self.node_id, self.directory_id, &self.controller);
        let known = self.client.take().filter(|(known, _)| *known == server);
        let (_, client) = self.client.insert(known.unwrap_or_else(|| {
            let client_id = format!("broker-{}-metadata", self.node_id);
            let Peers { controllers: security, quorum_traffic, .. } = self.peers.clone();
            let new = PeerOptions::new(&server.0, server.1, &client_id);
            let expected = id.map(|id| ExpectedNode::new(self.controller.image().cluster_id(), id));
            let options = PeerOptions { expected, security, traffic: Some(quorum_traffic), ..new };
            (server.clone(), PeerClient::new(options))
        }));
        let answer = client.send_within(FETCH_TIMEOUT, FETCH_VERSION, &request).await;
        let answer = answer.map_err(io::Error::other)?;
        self.note_leader(&answer.node_endpoints);
        let partition = answer.responses.into_iter().flat_map(|topic| topic.partitions).next();
        let Some(partition) = partition else {
            let code = ErrorCode::from_code(answer.error_code);
            return Err(io::Error::other(format!("controller at {}:{}: {code}", server.0, server.1)));
        };
        self.take(&server, &partition)?;
        let SnapshotIdOnWire { end_offset, epoch, .. } = partition.snapshot_id;
        if end_offset > 0 && partition.error_code == ErrorCode::None.code() {
            let snapshot = SnapshotId { end_offset: Offset(end_offset), epoch: LeaderEpoch(epoch) };
            self.fetch_snapshot(snapshot).await?;
        }
        Ok(partition.error_code == ErrorCode::NotLeaderOrFollower.code())
    }

    /// Fetches a snapshot in chunks. After a failure it starts over, because another controller's snapshot of
    /// the same entries may have different bytes.
    async fn fetch_snapshot(&self, id: SnapshotId) -> io::Result<()> {
        let Some(((host, port), client)) = &self.client else { return Ok(()) };
        let mut snapshot = self.controller.begin_snapshot(id);
        loop {
            let request = self.snapshot_request(&snapshot);
            let answer = client.send_within(FETCH_TIMEOUT, FETCH_SNAPSHOT_VERSION, &request).await;
            let answer = answer.map_err(io::Error::other)?;
            let piece = answer.topics.into_iter().flat_map(|topic| topic.partitions).next();
            let code = piece.as_ref().map_or(answer.error_code, |piece| piece.error_code);
            let (Some(piece), 0) = (piece, code) else {
                return Err(io::Error::other(format!(
                    "controller at {host}:{port}: {}",
                    ErrorCode::from_code(code)
                )));
            };
            let Records::Bytes(bytes) = &piece.unaligned_records else { return Ok(()) };
            if bytes.is_empty() {
                return Err(io::Error::other(format!(
                    "controller at {host}:{port}: received an empty snapshot chunk"
                )));
            }
            snapshot.push(bytes)?;
            if i64::try_from(snapshot.position()).is_ok_and(|position| position >= piece.size) {
                return self.controller.apply_snapshot(snapshot);
            }
        }
    }

    fn snapshot_request(&self, snapshot: &SnapshotFetch) -> FetchSnapshotRequest {
        let SnapshotId { end_offset, epoch } = snapshot.id();
        let partition = RequestPartitionSnapshot {
            partition: 0,
            current_leader_epoch: self.controller.leader().map_or(-1, |(_, epoch)| epoch.0),
            snapshot_id: RequestSnapshotId {
                end_offset: end_offset.0,
                epoch: epoch.0,
                ..RequestSnapshotId::default()
            },
            position: clamp::size_i64(snapshot.position()),
            ..RequestPartitionSnapshot::default()
        };
        let topic = RequestTopicSnapshot {
            name: METADATA_TOPIC.into(),
            partitions: vec![partition],
            ..RequestTopicSnapshot::default()
        };
        FetchSnapshotRequest {
            cluster_id: Some((&**self.controller.image().cluster_id()).into()),
            replica_id: self.node_id.0,
            max_bytes: self.snapshot_bytes_max,
            topics: vec![topic],
            ..FetchSnapshotRequest::default()
        }
    }

    /// Records unknown controller addresses. The leader may have become a voter in an entry that this node
    /// has not read yet.
    fn note_leader(&self, endpoints: &[NodeEndpoint]) {
        let server = |endpoint: &NodeEndpoint| {
            let port = u16::try_from(endpoint.port).ok()?;
            Some((BrokerId(endpoint.node_id), endpoint.host.to_string(), port))
        };
        let unknown =
            endpoints.iter().filter_map(server).filter(|(id, ..)| self.controller.address_of(*id).is_none());
        for (id, host, port) in unknown {
            self.controller.record_reported_controller(id, host, port);
        }
    }

    fn take(&self, from: &(String, u16), partition: &PartitionData) -> io::Result<()> {
        let reported = leader(&partition.current_leader);
        match ErrorCode::from_code(partition.error_code) {
            ErrorCode::None => {
                self.controller.record_reported_leader(reported);
                if let Records::Bytes(batches) = &partition.records {
                    self.controller.apply_fetched(batches)?;
                }
                Ok(())
            }
            ErrorCode::NotLeaderOrFollower
                if reported.is_some_and(|reported| self.is_other_address(reported.0, from)) =>
            {
                self.controller.record_reported_leader(reported);
                Ok(())
            }
            code => Err(io::Error::other(format!("controller at {}:{}: {code}", from.0, from.1))),
        }
    }

    fn is_other_address(&self, leader: BrokerId, requested: &(String, u16)) -> bool {
        self.controller.address_of(leader).is_some_and(|server| server != *requested)
    }
}

fn leader(reported: &LeaderIdAndEpoch) -> Option<(BrokerId, LeaderEpoch)> {
    (reported.leader_id >= 0).then_some((BrokerId(reported.leader_id), LeaderEpoch(reported.leader_epoch)))
}

fn request(node_id: BrokerId, directory_id: Uuid, controller: &Controller) -> FetchRequest {
    let image = controller.image();
    let partition = FetchPartition {
        fetch_offset: Offset(image.offset().0 + 1).0,
        partition_max_bytes: FETCH_BYTES_MAX,
        replica_directory_id: directory_id,
        ..FetchPartition::default()
    };
    let topic = FetchTopic {
        topic_id: Uuid::METADATA_TOPIC_ID,
        partitions: vec![partition],
        ..FetchTopic::default()
    };
    FetchRequest {
        cluster_id: Some((&**image.cluster_id()).into()),
        replica_state: ReplicaState { replica_id: node_id.0, ..ReplicaState::default() },
        max_wait_ms: clamp::millis_i32(FETCH_WAIT),
        max_bytes: FETCH_BYTES_MAX,
        topics: vec![topic],
        ..FetchRequest::default()
    }
}
