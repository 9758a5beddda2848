//! Transaction requests to other brokers: markers for the partitions that they lead, and verification by the
//! coordinators that they host.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;

use config::keys;
use coordinator::txn::Producer;
use metadata::MetadataImage;
use model::{BrokerId, ErrorCode, ProducerEpoch, ProducerId, TopicPartition, TransactionMarker, Uuid, clamp};
use network::peer::{PeerClient, PeerPool};
use node::live_configs::LiveConfigs;
use node::request_batcher::RequestBatcher;
use parking_lot::Mutex;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic, AddPartitionsToTxnTopicResult,
    AddPartitionsToTxnTransaction,
};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerResult, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};
use protocol::tags;
use protocol::{Str, UnknownTags};
use tokio::time::Instant;

use crate::markers::TransactionEnd;
use crate::topic_ids::PartitionWithId;

const WRITE_TXN_MARKERS_VERSION: i16 = 2;
/// AddPartitionsToTxn versions for verifying and for adding partitions.
const VERIFY_VERSION: i16 = 4;
const ADD_VERSION: i16 = 5;

/// One error code per requested partition.
type Codes = Vec<ErrorCode>;
type ByKey<Key, Item, Response = Codes> = Mutex<HashMap<Key, Arc<RequestBatcher<Item, Response>>>>;

/// Connections to other brokers, and the request batchers for them.
#[derive(Debug)]
pub(super) struct Remote {
    /// Separate connections for each purpose, because marker responses wait for replication, and completions for markers.
    marker_clients: PeerPool,
    coordinator_clients: PeerPool,
    completion_clients: PeerPool,
    markers: ByKey<BrokerId, (TransactionEnd, Vec<PartitionWithId>)>,
    /// Keyed by broker and by whether partitions are added.
    verify_batchers: ByKey<(BrokerId, bool), VerifyRequest>,
    /// Transactional ids, each with the deadline of its wait.
    completions: ByKey<BrokerId, (Str, Instant), bool>,
}

/// A request to verify that partitions are part of a transaction, or to add them.
#[derive(Clone, Debug)]
pub(super) struct VerifyRequest {
    pub(super) transactional_id: Str,
    pub(super) producer: Producer,
    pub(super) partitions: Vec<PartitionWithId>,
}

impl Remote {
    pub(super) fn new(live: &LiveConfigs) -> Self {
        let timeout = live.config.get_duration(keys::REQUEST_TIMEOUT_MS);
        let pool = |client_id: &str| live.broker_pool(client_id, timeout);
        Self {
            marker_clients: pool("transaction-markers"),
            coordinator_clients: pool("transaction-partitions"),
            completion_clients: pool("transaction-completions"),
            markers: Mutex::default(),
            verify_batchers: Mutex::default(),
            completions: Mutex::default(),
        }
    }

    /// Sends the markers to the partitions' leader.
    pub(super) async fn write_markers(
        &self,
        image: &MetadataImage,
        leader: BrokerId,
        end: TransactionEnd,
        partitions: Vec<PartitionWithId>,
    ) -> Codes {
        let unreachable = vec![ErrorCode::NetworkException; partitions.len()];
        let Some(client) = self.marker_clients.broker(image, leader) else { return unreachable };
        let send = move |batch| write_markers(Arc::clone(&client), batch);
        batcher(&self.markers, leader).ask((end, partitions), send).await.unwrap_or(unreachable)
    }

    /// Sends the request to the broker that coordinates the transactional id.
    pub(super) async fn ask(
        &self,
        image: &MetadataImage,
        coordinator: BrokerId,
        adds: bool,
        verify_request: VerifyRequest,
    ) -> Codes {
        let unreachable = vec![ErrorCode::NetworkException; verify_request.partitions.len()];
        let Some(client) = self.coordinator_clients.broker(image, coordinator) else { return unreachable };
        let send = move |batch| ask(Arc::clone(&client), adds, batch);
        batcher(&self.verify_batchers, (coordinator, adds))
            .ask(verify_request, send)
            .await
            .unwrap_or(unreachable)
    }

    /// Returns true once the coordinator reports that the id's decided transaction is complete. Other waits in the same batch can
    /// delay the result beyond `deadline`.
    pub(super) async fn await_completion(
        &self,
        image: &MetadataImage,
        coordinator: BrokerId,
        transactional_id: &Str,
        deadline: Instant,
    ) -> bool {
        let Some(client) = self.completion_clients.broker(image, coordinator) else { return false };
        let send = move |batch| await_completions(Arc::clone(&client), batch);
        batcher(&self.completions, coordinator).ask((transactional_id.clone(), deadline), send).await
            == Some(true)
    }
}

async fn await_completions(client: Arc<PeerClient>, batch: Vec<(Str, Instant)>) -> Vec<bool> {
    let now = Instant::now();
    // Callers leave at their deadlines, so their entries would pile up behind a connection that hangs.
    if batch.iter().all(|(_, deadline)| *deadline <= now) {
        return Vec::new();
    }
    let transaction = |(transactional_id, deadline): (Str, Instant)| AddPartitionsToTxnTransaction {
        transactional_id,
        verify_only: true,
        unknown_tags: UnknownTags::of(
            tags::AWAIT_COMPLETION,
            &clamp::millis_i32(deadline.saturating_duration_since(now)),
        ),
        ..AddPartitionsToTxnTransaction::default()
    };
    let request = AddPartitionsToTxnRequest {
        transactions: batch.into_iter().map(transaction).collect(),
        ..AddPartitionsToTxnRequest::default()
    };
    // The retry that follows logs an unreachable coordinator.
    let Ok(response) = client.send(VERIFY_VERSION, &request).await else { return Vec::new() };
    response
        .results_by_transaction
        .iter()
        .map(|result| result.unknown_tags.has(tags::AWAIT_COMPLETION))
        .collect()
}

fn batcher<Key: Eq + Hash, Item, Response>(
    by_key: &ByKey<Key, Item, Response>,
    key: Key,
) -> Arc<RequestBatcher<Item, Response>> {
    Arc::clone(by_key.lock().entry(key).or_default())
}

async fn write_markers(
    client: Arc<PeerClient>,
    batch: Vec<(TransactionEnd, Vec<PartitionWithId>)>,
) -> Vec<Codes> {
    let marker = |(end, partitions): &(TransactionEnd, Vec<PartitionWithId>)| {
        let (ProducerId(producer_id), ProducerEpoch(producer_epoch)) = end.producer;
        let topic = |(name, topic_id, partition_indexes)| WritableTxnMarkerTopic {
            name,
            partition_indexes,
            unknown_tags: UnknownTags::of(tags::TOPIC_ID, &topic_id),
        };
        WritableTxnMarker {
            producer_id,
            producer_epoch,
            transaction_result: end.marker.marker == TransactionMarker::Commit,
            topics: by_topic(partitions).into_iter().map(topic).collect(),
            coordinator_epoch: end.marker.coordinator_epoch,
            transaction_version: i8::try_from(end.transaction_version).unwrap_or(i8::MAX),
            unknown_tags: UnknownTags::default(),
        }
    };
    let request = WriteTxnMarkersRequest {
        markers: batch.iter().map(marker).collect(),
        unknown_tags: UnknownTags::default(),
    };
    let results = match client.send(WRITE_TXN_MARKERS_VERSION, &request).await {
        Ok(response) => response.markers,
        Err(error) => {
            tracing::info!(%error, markers = batch.len(), "failed to send transaction markers to another broker");
            Vec::new()
        }
    };
    // The results are in request order.
    let mut results = results.into_iter();
    batch.iter().map(|(end, partitions)| marker_codes(*end, partitions, results.next())).collect()
}

fn marker_codes(
    end: TransactionEnd,
    partitions: &[PartitionWithId],
    result: Option<WritableTxnMarkerResult>,
) -> Codes {
    let result = result.filter(|result| result.producer_id == end.producer.0.0);
    let topics = result.map_or_default(|result| result.topics);
    let code = |id: &TopicPartition| {
        let topic = topics.iter().find(|topic| *topic.name == *id.topic)?;
        let partition = topic.partitions.iter().find(|of| of.partition_index == id.partition)?;
        Some(ErrorCode::from_code(partition.error_code))
    };
    partitions.iter().map(|(id, _)| code(id).unwrap_or(ErrorCode::NetworkException)).collect()
}

async fn ask(client: Arc<PeerClient>, adds: bool, batch: Vec<VerifyRequest>) -> Vec<Codes> {
    let transaction = |verify_request: &VerifyRequest| {
        let (ProducerId(producer_id), ProducerEpoch(producer_epoch)) = verify_request.producer;
        let topic = |(name, topic_id, partitions)| AddPartitionsToTxnTopic {
            name,
            partitions,
            unknown_tags: UnknownTags::of(tags::TOPIC_ID, &topic_id),
        };
        AddPartitionsToTxnTransaction {
            transactional_id: verify_request.transactional_id.clone(),
            producer_id,
            producer_epoch,
            verify_only: !adds,
            topics: by_topic(&verify_request.partitions).into_iter().map(topic).collect(),
            unknown_tags: UnknownTags::default(),
        }
    };
    let request = AddPartitionsToTxnRequest {
        transactions: batch.iter().map(transaction).collect(),
        ..AddPartitionsToTxnRequest::default()
    };
    let version = if adds { ADD_VERSION } else { VERIFY_VERSION };
    let (error, results) = match client.send(version, &request).await {
        Ok(response) => (response.error_code, response.results_by_transaction),
        Err(error) => {
            tracing::info!(%error, "failed to reach a transaction coordinator");
            (ErrorCode::NetworkException.code(), Vec::new())
        }
    };
    let error = ErrorCode::from_code(error);
    let otherwise = if error == ErrorCode::None { ErrorCode::NetworkException } else { error };
    // The results are in request order.
    let mut results = results.into_iter();
    let codes = |verify_request: &VerifyRequest| {
        let result =
            results.next().filter(|result| result.transactional_id == verify_request.transactional_id);
        let topics = result.map_or_default(|result| result.topic_results);
        verify_request
            .partitions
            .iter()
            .map(|(id, _)| verify_code(&topics, id).unwrap_or(otherwise))
            .collect()
    };
    batch.iter().map(codes).collect()
}

fn verify_code(topics: &[AddPartitionsToTxnTopicResult], id: &TopicPartition) -> Option<ErrorCode> {
    let topic = topics.iter().find(|topic| *topic.name == *id.topic)?;
    let partition = topic.results_by_partition.iter().find(|of| of.partition_index == id.partition)?;
    Some(ErrorCode::from_code(partition.partition_error_code))
}

fn by_topic(partitions: &[PartitionWithId]) -> Vec<(Str, Uuid, Vec<i32>)> {
    let mut topics: Vec<(Str, Uuid, Vec<i32>)> = Vec::new();
    for (id, topic_id) in partitions {
        match topics.iter_mut().find(|(_, known, _)| known == topic_id) {
            Some((_, _, indexes)) => indexes.push(id.partition),
            None => topics.push((Str::from(&*id.topic), *topic_id, vec![id.partition])),
        }
    }
    topics
}
