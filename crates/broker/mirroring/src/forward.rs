//! Sends produced batches to the source, so that producers can move to this cluster before the promotion.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use client::copy::map_producer_ids;
use client::{ClientError, Cluster};
use controller::BoxFuture;
use futures_util::future::join_all;
use metadata::{MirrorPhase, MirrorTopic};
use model::{ApiError, BatchHeader, BrokerId, ErrorCode, Offset, Uuid, clamp};
use node::forwarding::{Forwarded, ProduceForwarder};
use protocol::Records;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use replication::Partition;
use tokio::time::Instant;

use crate::running::{Running, RunningMirrors};
use crate::source::{REQUEST_TIMEOUT, Source};

/// Why a cluster leaves its mirrors' sources alone.
pub(crate) const UNCONFIRMED: &str = "this cluster runs on restored data; if the original is gone for good, run `ottla cluster confirm-original`";

type Outcome = Result<Forwarded, ApiError>;

/// One batch on its way. It counts as in flight until it is dropped.
struct InFlight {
    running: Arc<Running>,
    state: Arc<MirrorTopic>,
    id: (Uuid, i32),
    batch: Bytes,
    /// Its base and end offset, once the source has stored it.
    offsets: Option<(i64, i64)>,
}

impl Drop for InFlight {
    fn drop(&mut self) {
        if let Some(progress) = self.running.progress.lock().get_mut(&self.id) {
            progress.writes.forwarded(self.offsets, Instant::now());
        }
    }
}

/// Batches with their positions in the request, by topic in the source.
type Batches = BTreeMap<(String, Uuid), Vec<(usize, InFlight)>>;

impl ProduceForwarder for RunningMirrors {
    fn forward(&self, connection: u64, batches: Vec<(Arc<Partition>, Bytes)>) -> BoxFuture<'_, Vec<Outcome>> {
        Box::pin(async move {
            let mut outcomes: Vec<Outcome> =
                vec![Err(not_sent("the topic is being promoted")); batches.len()];
            let mut requests: BTreeMap<(Arc<str>, BrokerId), (Arc<Source>, Batches)> = BTreeMap::new();
            let mut named = BTreeSet::new();
            for (position, (partition, batch)) in batches.iter().enumerate() {
                let routed = async {
                    let mut flight = self.admit(partition, batch)?;
                    // A response has one result per partition.
                    if !named.insert(flight.id) {
                        return Err(ApiError::new(
                            ErrorCode::InvalidRequest,
                            "The request names the partition twice.",
                        ));
                    }
                    flight.batch = map_producer_ids(batch, |id| Some(flight.state.producer_ids.apply(id)))
                        .map_err(not_sent)?;
                    let source = Arc::clone(&flight.running.definition().source);
                    let (leader, topic_id) =
                        route(source.forwarding(connection), &flight.state, flight.id.1).await?;
                    let request = requests
                        .entry((Arc::clone(&flight.running.name), leader))
                        .or_insert_with(|| (source, Batches::new()));
                    request
                        .1
                        .entry((flight.state.source_name.clone(), topic_id))
                        .or_default()
                        .push((position, flight));
                    Ok(())
                };
                if let Err(error) = routed.await {
                    outcomes[position] = Err(error);
                }
            }
            let mut sent = Vec::new();
            for ((_, leader), (source, batches)) in requests {
                sent.push(async move { send(source.forwarding(connection), leader, batches).await });
            }
            for (position, outcome) in join_all(sent).await.into_iter().flatten() {
                outcomes[position] = outcome;
            }
            outcomes
        })
    }
}

impl RunningMirrors {
    fn admit(&self, partition: &Partition, batch: &Bytes) -> Result<InFlight, ApiError> {
        let id = (partition.topic_id(), partition.id().partition);
        for running in self.all() {
            // The phase is read under the lock, so that a status which reports the partition as drained counts this batch.
            let mut progress = running.progress.lock();
            let Some(state) = running
                .node()
                .image()
                .mirror_topic(id.0)
                .filter(|state| state.mirror == *running.name)
                .cloned()
            else {
                continue;
            };
            if !running.node().may_change_shared_state() {
                return Err(not_sent(UNCONFIRMED));
            }
            let is_open = match state.phase {
                // In a switchover, the source is read-only from the start.
                MirrorPhase::Promoting(promotion) => !promotion.is_draining && !promotion.is_reverse,
                phase => phase == MirrorPhase::Mirroring,
            };
            // Its producer would wait in vain for the copy.
            let copying = progress
                .get_mut(&id)
                .filter(|progress| progress.is_current && is_open && state.is_forwarding);
            copying
                .ok_or_else(|| not_sent("the mirror does not copy the partition at the moment"))?
                .writes
                .in_flight += 1;
            drop(progress);
            return Ok(InFlight { running, state, id, batch: batch.clone(), offsets: None });
        }
        Err(not_sent("the mirror was deleted"))
    }
}

/// Describes the risk that forwarding lets anyone write to a source which requires credentials.
pub(crate) fn exposure(running: &Running) -> Option<String> {
    let (node, image) = (running.node(), running.node().image());
    let is_exposed = node.authorization.is_none()
        && running.definition().source.connection.has_credentials()
        && image.topics_of_mirror(&running.name).any(|(_, state)| state.is_forwarding && state.is_copying());
    is_exposed.then(|| {
        "this cluster has no authorizer, so any client can write to the source as the mirror's user; set authorizer.class.name, or end \
         the forwarding"
            .to_owned()
    })
}

/// Every client retries this error, and knows that nothing was written.
fn not_sent(cause: impl std::fmt::Display) -> ApiError {
    ApiError::new(
        ErrorCode::NotEnoughReplicas,
        format!("Failed to forward the batch to the mirror's source: {cause}"),
    )
}

/// Returns the partition's leader in the source, and its topic's id.
async fn route(client: &Cluster, state: &MirrorTopic, index: i32) -> Result<(BrokerId, Uuid), ApiError> {
    let topic = client.topic(&state.source_name).await.map_err(not_sent)?;
    let leader = topic
        .partition(index)
        .and_then(|partition| partition.leader)
        .filter(|_| topic.id.to_string() == state.source_id);
    leader.map(|leader| (leader, topic.id)).ok_or_else(|| {
        client.forget_topic(&state.source_name);
        not_sent("the partition has no leader there")
    })
}

async fn send(client: &Cluster, leader: BrokerId, batches: Batches) -> Vec<(usize, Outcome)> {
    let data = |(_, it): &(usize, InFlight)| PartitionProduceData {
        index: it.id.1,
        records: Records::Bytes(it.batch.clone()),
        ..Default::default()
    };
    let topic_data = batches.iter().map(|((name, topic_id), batches)| TopicProduceData {
        name: name.as_str().into(),
        topic_id: *topic_id,
        partition_data: batches.iter().map(data).collect(),
        ..TopicProduceData::default()
    });
    let timeout_ms = clamp::millis_i32(REQUEST_TIMEOUT / 2);
    let request = ProduceRequest {
        acks: -1,
        timeout_ms,
        topic_data: topic_data.collect(),
        ..ProduceRequest::default()
    };
    let response = client.send_to(leader, &request).await;
    let mut results = BTreeMap::new();
    for topic in response.iter().flat_map(|response| &response.responses) {
        results.extend(
            topic.partition_responses.iter().map(|it| ((&*topic.name, topic.topic_id, it.index), it)),
        );
    }
    let mut outcomes = Vec::new();
    for ((name, topic_id), batches) in batches {
        for (position, mut flight) in batches {
            let index = flight.id.1;
            let result =
                results.get(&(&*name, Uuid::ZERO, index)).or_else(|| results.get(&("", topic_id, index)));
            let stored = match (&response, result) {
                (Err(error), _) => Err(error.clone()),
                (Ok(_), None) => Err(ClientError::Invalid("the response lacks the partition".to_owned())),
                (Ok(_), Some(it)) => {
                    ClientError::check(it.error_code, it.error_message.as_deref(), || "the source".to_owned())
                        .map(|()| Forwarded {
                            base_offset: Offset(it.base_offset),
                            log_append_time_ms: it.log_append_time_ms,
                        })
                }
            };
            if let (Ok(stored), Ok(header)) = (&stored, BatchHeader::parse(&flight.batch)) {
                let base = stored.base_offset.0;
                flight.offsets = Some((base, base.saturating_add(i64::from(header.last_offset_delta) + 1)));
            } else {
                client.forget_topic(&name);
            }
            outcomes.push((position, stored.map_err(|error| for_producer(&error))));
        }
    }
    outcomes
}

/// Passes on the source's verdict on the batch. An error that concerns the route becomes one that every producer retries.
fn for_producer(error: &ClientError) -> ApiError {
    use ErrorCode as E;
    let message = format!("Failed to forward the batch to the mirror's source: {error}");
    match error.code() {
        Some(
            E::UnknownTopicOrPartition
            | E::UnknownTopicId
            | E::LeaderNotAvailable
            | E::NotEnoughReplicas
            | E::PolicyViolation,
        ) => not_sent(error),
        None if matches!(error, ClientError::Unreachable { .. }) => not_sent(error),
        // The batch may have been written. With this code, its successors wait for its retry.
        None
        | Some(
            E::NotLeaderOrFollower
            | E::RequestTimedOut
            | E::NotEnoughReplicasAfterAppend
            | E::KafkaStorageError,
        ) => ApiError::new(E::NotLeaderOrFollower, message),
        Some(code) => ApiError::new(code, message),
    }
}
