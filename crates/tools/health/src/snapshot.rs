//! Collects the facts that the rules judge. The cost is a few small requests per broker; no log is opened.

use std::collections::BTreeMap;
use std::time::Duration;

use client::admin::{balancing, quorum};
use client::{ClientError, Cluster, Metadata, Target, Topic, Topics, now_ms};
use futures_util::future::{join_all, select_ok};
use model::{BrokerId, ErrorCode};
use protocol::balancing::NodeProgress;
use protocol::messages::describe_cluster::{DescribeClusterBroker, DescribeClusterRequest};
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::describe_log_dirs::{DescribeLogDirsRequest, DescribeLogDirsResult};
use protocol::messages::describe_quorum::ResponsePartitionData;
use protocol::tags;

use crate::NodeReport;
use crate::moves::AddedReplicas;

const TOPIC_RESOURCE: i8 = 2;
const TOPICS_PER_REQUEST: usize = 1000;
/// Wait for a description of the quorum before all brokers are asked for one.
const QUORUM_HEAD_START: Duration = Duration::from_secs(1);

/// The state of a cluster at one moment, as a client sees it.
#[derive(Debug)]
pub struct Snapshot {
    pub metadata: Metadata,
    /// Registered brokers that the controller considers down.
    pub fenced: Vec<BrokerId>,
    /// Brokers that the metadata lists as alive but that did not respond, with the error.
    pub unreachable: BTreeMap<BrokerId, String>,
    /// Facts that could not be read, with the reason.
    pub skipped: Vec<(String, String)>,
    /// The facts in `skipped` that the user is not authorized to read. Empty for a user with Describe on the cluster.
    pub denied: Vec<String>,
    pub(crate) brokers: BTreeMap<BrokerId, BrokerState>,
    pub(crate) quorum: Quorum,
    /// `min.insync.replicas` of at least the topics with an incomplete ISR.
    pub(crate) min_isr: BTreeMap<String, usize>,
    /// Replicas that a reassignment is adding, by topic and partition.
    pub(crate) adding: AddedReplicas,
    /// Nodes in maintenance, being decommissioned, or otherwise out of normal service.
    pub modes: Vec<NodeProgress>,
    /// When the snapshot was taken, in Unix milliseconds.
    pub(crate) time_ms: i64,
}

#[derive(Debug, Default)]
pub(crate) struct BrokerState {
    pub(crate) log_dirs: Vec<DescribeLogDirsResult>,
    pub(crate) report: Option<NodeReport>,
    /// The broker's clock minus ours.
    pub(crate) clock_offset_ms: Option<i64>,
}

#[derive(Debug)]
pub(crate) enum Quorum {
    /// The cluster has no KRaft quorum, or the user may not describe it.
    Unknown,
    Leaderless,
    Active(ResponsePartitionData),
}

impl Quorum {
    /// Returns whether the voters are known to come from `controller.quorum.voters`, and `id` is one of them.
    pub(crate) fn has_static_voter(&self, id: BrokerId) -> bool {
        let Self::Active(state) = self else { return false };
        quorum::is_static(state) && state.current_voters.iter().any(|voter| voter.replica_id == id.0)
    }
}

impl Snapshot {
    /// Reads the cluster's state, and waits at most `timeout` for each step.
    ///
    /// `controllers` is a second client of the same cluster. A request for the controller blocks its connection while no controller is
    /// active, so it must not share one with the other requests.
    ///
    /// # Errors
    /// No broker returns metadata.
    pub async fn collect(
        cluster: &Cluster,
        controllers: &Cluster,
        timeout: Duration,
    ) -> Result<Self, ClientError> {
        let mut snapshot = Self::new(cluster.metadata(Topics::All).await?);
        let incomplete = |topic: &&Topic| topic.partitions.iter().any(|p| p.isr.len() < p.replicas.len());
        let degraded: Vec<&Topic> = snapshot.metadata.topics.iter().filter(incomplete).collect();
        let probes = snapshot
            .metadata
            .brokers
            .iter()
            .map(|broker| async move { (broker.id, within(timeout, probe(cluster, broker.id)).await) });
        let (probes, fenced, min_isr, (described, adding, report)) = tokio::join!(
            join_all(probes),
            within(timeout, fenced_brokers(cluster)),
            min_isr(cluster, &degraded, timeout),
            async {
                let described =
                    within(timeout, Box::pin(describe_quorum(controllers, &snapshot.metadata))).await;
                let is_needed = described.is_ok() && !degraded.is_empty();
                let adding = if is_needed {
                    within(timeout, AddedReplicas::fetch(controllers)).await.ok()
                } else {
                    None
                };
                let report = match described {
                    Ok(_) => within(timeout, balancing::describe(controllers)).await,
                    Err(_) => Ok(None),
                };
                (described, adding.unwrap_or_default(), report)
            },
        );
        for (id, probed) in probes {
            match probed {
                Ok(state) => drop(snapshot.brokers.insert(id, state)),
                Err(error) if error.code().is_some() => snapshot.skip("log directories", &error),
                Err(error) => drop(snapshot.unreachable.insert(id, error.to_string())),
            }
        }
        match fenced {
            Ok(fenced) => snapshot.fenced = fenced.iter().map(|broker| BrokerId(broker.broker_id)).collect(),
            Err(error) => snapshot.skip("brokers", &error),
        }
        match min_isr {
            Ok(min_isr) => snapshot.min_isr = min_isr,
            Err(error) => snapshot.skip("min.insync.replicas", &error),
        }
        match described {
            Ok(state) if state.leader_id >= 0 => snapshot.quorum = Quorum::Active(state),
            Err(ClientError::UnsupportedVersion { .. }) => {}
            Err(error) if error.code() == Some(ErrorCode::ClusterAuthorizationFailed) => {
                snapshot.skip("the quorum", &error);
            }
            _ => snapshot.quorum = Quorum::Leaderless,
        }
        match report {
            Ok(report) => snapshot.modes = report.map_or_default(|report| report.nodes),
            Err(error) => snapshot.skip("maintenance and decommissions", &error),
        }
        snapshot.adding = adding;
        snapshot.time_ms = now_ms();
        Ok(snapshot)
    }

    pub(crate) fn new(metadata: Metadata) -> Self {
        Self {
            metadata,
            fenced: Vec::new(),
            unreachable: BTreeMap::new(),
            skipped: Vec::new(),
            denied: Vec::new(),
            brokers: BTreeMap::new(),
            quorum: Quorum::Unknown,
            min_isr: BTreeMap::new(),
            adding: AddedReplicas::default(),
            modes: Vec::new(),
            time_ms: 0,
        }
    }

    fn skip(&mut self, what: &str, error: &ClientError) {
        if self.skipped.iter().all(|(known, _)| known != what) {
            self.skipped.push((what.to_owned(), error.to_string()));
            if error.code() == Some(ErrorCode::ClusterAuthorizationFailed) {
                self.denied.push(what.to_owned());
            }
        }
    }
}

/// Describes the quorum through any broker that reaches it. The failure of one broker does not prove that there is no controller.
async fn describe_quorum(
    controllers: &Cluster,
    metadata: &Metadata,
) -> Result<ResponsePartitionData, ClientError> {
    // The broker that is asked first blocks its connection, so the addresses of the others are needed beforehand.
    controllers.metadata(Topics::None).await?;
    let through = |broker: Option<BrokerId>| {
        Box::pin(async move {
            if broker.is_some() {
                tokio::time::sleep(QUORUM_HEAD_START).await;
            }
            match quorum::describe_through(controllers, broker.map_or(Target::Any, Target::Broker)).await {
                Ok((state, _)) => Ok(Ok(state)),
                // Every broker would refuse.
                Err(error)
                    if matches!(
                        error.code(),
                        Some(ErrorCode::UnsupportedVersion | ErrorCode::ClusterAuthorizationFailed)
                    ) =>
                {
                    Ok(Err(error))
                }
                Err(error) => Err(error),
            }
        })
    };
    let mut requests = vec![through(None)];
    for broker in &metadata.brokers {
        requests.push(through(Some(broker.id)));
    }
    select_ok(requests).await?.0
}

/// Limits a request to `timeout`.
pub(crate) async fn within<T>(
    timeout: Duration,
    request: impl Future<Output = Result<T, ClientError>>,
) -> Result<T, ClientError> {
    let expired = |_| ClientError::Invalid(format!("no response within {timeout:?}"));
    tokio::time::timeout(timeout, request).await.map_err(expired)?
}

/// Returns the registered brokers that are down. Apache Kafka before 4.0 cannot list them, and yields none.
///
/// # Errors
/// No broker responds, or the request is refused.
pub async fn fenced_brokers(cluster: &Cluster) -> Result<Vec<DescribeClusterBroker>, ClientError> {
    let request =
        DescribeClusterRequest { include_fenced_brokers: true, ..DescribeClusterRequest::default() };
    let response = match cluster.send_any(&request).await {
        Err(ClientError::UnsupportedVersion { .. }) => return Ok(Vec::new()),
        response => response?,
    };
    ClientError::check(response.error_code, response.error_message.as_deref(), || "the brokers".to_owned())?;
    Ok(response.brokers.into_iter().filter(|broker| broker.is_fenced).collect())
}

async fn probe(cluster: &Cluster, id: BrokerId) -> Result<BrokerState, ClientError> {
    let mut request =
        DescribeLogDirsRequest { topics: Some(Vec::new()), ..DescribeLogDirsRequest::default() };
    request.unknown_tags.mark(tags::NODE_REPORT);
    let response = cluster.send_to(id, &request).await?;
    ClientError::check(response.error_code, None, || format!("broker {id}"))?;
    let report = NodeReport::read(&response.unknown_tags);
    let clock_offset_ms = report.as_ref().map(|report| report.time_ms.saturating_sub(now_ms()));
    Ok(BrokerState { log_dirs: response.results, report, clock_offset_ms })
}

/// Returns `min.insync.replicas` of those `topics` that the user may describe. `timeout` limits each request.
pub(crate) async fn min_isr(
    cluster: &Cluster,
    topics: &[&Topic],
    timeout: Duration,
) -> Result<BTreeMap<String, usize>, ClientError> {
    let resource = |topic: &&Topic| DescribeConfigsResource {
        resource_type: TOPIC_RESOURCE,
        resource_name: topic.name.clone(),
        configuration_keys: Some(vec!["min.insync.replicas".into()]),
        ..DescribeConfigsResource::default()
    };
    let mut values = BTreeMap::new();
    for chunk in topics.chunks(TOPICS_PER_REQUEST) {
        let resources = chunk.iter().map(resource).collect();
        let request = DescribeConfigsRequest { resources, ..DescribeConfigsRequest::default() };
        for topic in within(timeout, cluster.send_any(&request)).await?.results {
            let value = topic.configs.first().and_then(|config| config.value.as_ref()?.parse::<usize>().ok());
            values.extend(value.map(|value| (topic.resource_name.to_string(), value)));
        }
    }
    Ok(values)
}
