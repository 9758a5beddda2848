//! Writes a node's own records to the leader of their partition, by a local append or a Produce request.

use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use bytes::Bytes;
use controller::NewTopic;
use metadata::{MetadataImage, TopicImage};
use model::{ApiError, BrokerId, ErrorCode, Offset, Uuid, clamp};
use network::peer::PeerPool;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::{Records, UnknownTags};
use replication::ReplicaManager;
use storage::validate::{ValidationRules, validate};
use tokio::time::Instant;

use crate::controller_channel::ControllerChannel;
use crate::live_configs::LiveConfigs;
use crate::{clock, shards};

/// Timeout for replication.
const APPEND_TIMEOUT: Duration = Duration::from_secs(10);
/// Time for which attempts are retried. The last attempt may end later.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(30);
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(2));
/// The first Produce version with topic ids.
const PRODUCE_VERSION: i16 = 13;

/// Writes to topics, whichever broker leads their partitions.
#[derive(Debug)]
pub struct TopicWriter {
    node_id: BrokerId,
    live: Arc<LiveConfigs>,
    replicas: Arc<ReplicaManager>,
    controller: Arc<ControllerChannel>,
    clients: PeerPool,
}

impl TopicWriter {
    /// `client_id` identifies the requests to other brokers.
    pub fn new(
        client_id: &str,
        live: Arc<LiveConfigs>,
        replicas: Arc<ReplicaManager>,
        controller: Arc<ControllerChannel>,
    ) -> Self {
        let clients = live.broker_pool(client_id, APPEND_TIMEOUT + Duration::from_secs(5));
        Self { node_id: BrokerId(live.config.node_id()), live, replicas, controller, clients }
    }

    /// Writes a batch and waits until it is committed. `topic_of` is called before each attempt, and a
    /// missing topic is created. `index_of` selects the partition.
    ///
    /// # Errors
    /// The last attempt's error. The batch may still have been written, even twice.
    pub async fn write(
        &self,
        topic_of: impl Fn(&MetadataImage) -> Result<NewTopic, ApiError>,
        index_of: impl Fn(&TopicImage) -> i32,
        batch: &Bytes,
    ) -> Result<(), ApiError> {
        let deadline = Instant::now() + DELIVERY_TIMEOUT;
        let mut backoff = BACKOFF;
        loop {
            let error = match self.attempt(&topic_of, &index_of, batch).await {
                Err(error) if is_transient(error.code) => error,
                done => return done,
            };
            let pause = backoff.next_pause();
            if Instant::now() + pause >= deadline {
                return Err(error);
            }
            tokio::time::sleep(pause).await;
        }
    }

    /// Makes a single attempt of [`Self::write`].
    pub async fn attempt(
        &self,
        topic_of: &impl Fn(&MetadataImage) -> Result<NewTopic, ApiError>,
        index_of: &impl Fn(&TopicImage) -> i32,
        batch: &Bytes,
    ) -> Result<(), ApiError> {
        let mut image = self.live.image();
        let wanted = topic_of(&image)?;
        let name = Arc::clone(&wanted.name);
        if image.topic(&name).is_none() {
            shards::create(&self.controller, wanted).await?;
            image = self.live.image();
        }
        let topic = image.topic(&name).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let index = index_of(topic);
        let leader = topic.partition(index).and_then(|partition| partition.leader);
        let leader = leader.ok_or(ErrorCode::LeaderNotAvailable)?;
        if leader == self.node_id {
            self.append(topic.id, index, batch).await
        } else {
            self.produce(&image, leader, topic, index, batch).await
        }
    }

    /// Appends locally, like a producer's batch with `acks=all`.
    async fn append(&self, topic_id: Uuid, index: i32, batch: &Bytes) -> Result<(), ApiError> {
        let topic = self.replicas.topic_by_id(topic_id).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let partition = topic.partition(index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let now = clock::now();
        let valid = validate(batch, &ValidationRules::of(&topic.config(), true), now)
            .map_err(|invalid| ApiError::new(invalid.error_code(), invalid.to_string()))?;
        let records = clamp::unsigned(valid.header.records_count);
        let appended = partition.append_as_leader(&valid, true, now).map_err(|error| error.error_code())?;
        partition.counters.count_own_batch(records, batch.len());
        let end = (appended.leader_epoch, Offset(appended.last_offset.0 + 1));
        let committed = partition.wait_while_leading(end, Instant::now() + APPEND_TIMEOUT).await;
        committed.map_err(|error| error.error_code().into())
    }

    async fn produce(
        &self,
        image: &MetadataImage,
        leader: BrokerId,
        topic: &TopicImage,
        index: i32,
        batch: &Bytes,
    ) -> Result<(), ApiError> {
        let client = self.clients.broker(image, leader).ok_or(ErrorCode::LeaderNotAvailable)?;
        let data = PartitionProduceData {
            index,
            records: Records::Bytes(batch.clone()),
            unknown_tags: UnknownTags::default(),
        };
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: clamp::millis_i32(APPEND_TIMEOUT),
            topic_data: vec![TopicProduceData {
                name: (&*topic.name).into(),
                topic_id: topic.id,
                partition_data: vec![data],
                unknown_tags: UnknownTags::default(),
            }],
            ..ProduceRequest::default()
        };
        let response = client.send(PRODUCE_VERSION, &request).await;
        let response =
            response.map_err(|error| ApiError::new(ErrorCode::NetworkException, error.to_string()))?;
        let partitions = response.responses.into_iter().flat_map(|topic| topic.partition_responses);
        let answer = partitions.into_iter().next().ok_or(ErrorCode::UnknownServerError)?;
        match ErrorCode::from_code(answer.error_code) {
            ErrorCode::None => Ok(()),
            code => {
                let message = answer.error_message.map(|message| message.to_string());
                Err(ApiError { code, message })
            }
        }
    }
}

/// Returns whether to retry. Timeouts are excluded, because the batch may have been written.
pub fn is_transient(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::NotLeaderOrFollower
            | ErrorCode::LeaderNotAvailable
            | ErrorCode::UnknownTopicOrPartition
            | ErrorCode::UnknownTopicId
            | ErrorCode::NotEnoughReplicas
            // Not all brokers have joined yet.
            | ErrorCode::InvalidReplicationFactor
            | ErrorCode::NotController
            | ErrorCode::NetworkException
    )
}
