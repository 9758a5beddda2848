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
use node::forwarding::{Forwarded, ProduceForwarder, SourceResponse};
use protocol::Records;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, ProduceResponse, TopicProduceData};
use replication::Partition;
use supervisor::Task;
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::running::{Running, RunningMirrors};
use crate::source::{ForwardingClient, REQUEST_TIMEOUT};

/// Why a cluster leaves its mirrors' sources alone.
pub(crate) const UNCONFIRMED: &str = "this cluster runs on restored data; if the original is gone for good, run `ottla cluster confirm-original`";

type Outcome = Result<Forwarded, ApiError>;

/// One batch on its way. It counts as in flight until it is dropped.
struct InFlight {
    running: Arc<Running>,
    state: Arc<MirrorTopic>,
    id: (Uuid, i32),
    /// Empty once it is sent, because the memory budget covers it only until then.
    batch: Bytes,
    /// The number of offsets that it takes.
    offset_count: i64,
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

/// Batches with the senders of their results, by topic in the source.
type Batches = BTreeMap<(String, Uuid), Vec<(oneshot::Sender<Outcome>, InFlight)>>;

impl ProduceForwarder for RunningMirrors {
    fn forward(
        &self,
        connection: u64,
        batches: Vec<(Arc<Partition>, Bytes)>,
    ) -> BoxFuture<'_, Vec<Result<SourceResponse, ApiError>>> {
        Box::pin(async move {
            let mut outcomes = Vec::with_capacity(batches.len());
            let mut requests: BTreeMap<(Arc<str>, BrokerId), (Arc<ForwardingClient>, Batches)> =
                BTreeMap::new();
            let mut named = BTreeSet::new();
            for (partition, batch) in &batches {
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
                    let client = Arc::clone(flight.running.definition().source.forwarding(connection));
                    let (leader, topic_id) = route(&client.cluster, &flight.state, flight.id.1).await?;
                    let (_, request) = requests
                        .entry((Arc::clone(&flight.running.name), leader))
                        .or_insert_with(|| (client, Batches::new()));
                    let (sender, response) = oneshot::channel();
                    request
                        .entry((flight.state.source_name.clone(), topic_id))
                        .or_default()
                        .push((sender, flight));
                    Ok(response)
                };
                outcomes.push(routed.await);
            }
            let mut sent = Vec::new();
            for ((_, leader), (client, batches)) in requests {
                sent.push(send(client, leader, batches));
            }
            join_all(sent).await;
            outcomes
        })
    }
}

impl RunningMirrors {
    fn admit(&self, partition: &Partition, batch: &Bytes) -> Result<InFlight, ApiError> {
        let id = (partition.topic_id(), partition.id().partition);
        let offset_count = i64::from(BatchHeader::parse(batch).map_err(not_sent)?.last_offset_delta) + 1;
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
            return Ok(InFlight { running, state, id, batch: batch.clone(), offset_count, offsets: None });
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

/// Returns once the request is written. A task awaits the response, so that a promotion does not depend on the producer's connection.
async fn send(client: Arc<ForwardingClient>, leader: BrokerId, mut batches: Batches) {
    let permit = client.reserve(batches.values().map(Vec::len).sum()).await;
    let request = take_request(&mut batches);
    match client.cluster.send_in_order(leader, &request).await {
        Ok(response) => drop(Task::isolated("mirror-forward").spawn(async move {
            report(&client.cluster, batches, &response.await);
            drop(permit);
        })),
        Err(error) => report(&client.cluster, batches, &Err(error)),
    }
}

/// Moves the batches' bytes into a request.
fn take_request(batches: &mut Batches) -> ProduceRequest {
    let data = |(_, it): &mut (_, InFlight)| PartitionProduceData {
        index: it.id.1,
        records: Records::Bytes(std::mem::take(&mut it.batch)),
        ..Default::default()
    };
    let topic_data = batches.iter_mut().map(|((name, topic_id), batches)| TopicProduceData {
        name: name.as_str().into(),
        topic_id: *topic_id,
        partition_data: batches.iter_mut().map(data).collect(),
        ..TopicProduceData::default()
    });
    let timeout_ms = clamp::millis_i32(REQUEST_TIMEOUT / 2);
    ProduceRequest { acks: -1, timeout_ms, topic_data: topic_data.collect(), ..ProduceRequest::default() }
}

/// Passes each batch's result to its producer.
fn report(client: &Cluster, batches: Batches, response: &Result<ProduceResponse, ClientError>) {
    let mut results = BTreeMap::new();
    for topic in response.iter().flat_map(|response| &response.responses) {
        results.extend(
            topic.partition_responses.iter().map(|it| ((&*topic.name, topic.topic_id, it.index), it)),
        );
    }
    for ((name, topic_id), batches) in batches {
        for (sender, mut flight) in batches {
            let index = flight.id.1;
            let result =
                results.get(&(&*name, Uuid::ZERO, index)).or_else(|| results.get(&("", topic_id, index)));
            let stored = match (response, result) {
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
            if let Ok(stored) = &stored {
                let base = stored.base_offset.0;
                flight.offsets = Some((base, base.saturating_add(flight.offset_count)));
            } else {
                client.forget_topic(&name);
            }
            // The producer may have disconnected.
            drop(sender.send(stored.map_err(|error| for_producer(&error))));
        }
    }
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
