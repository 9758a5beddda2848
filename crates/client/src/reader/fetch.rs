//! One Fetch request to one broker.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use model::{BrokerId, Uuid, clamp};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use protocol::{Records, UnknownTags, tags};

use super::epochs::NO_EPOCH;
use super::{Key, ReaderOptions};
use crate::ClientError;
use crate::cluster::{CallOptions, Cluster, Lane, Target};

/// Where to fetch a partition from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FetchPosition {
    pub(super) topic_id: Uuid,
    pub(super) offset: i64,
    /// The leader epoch of the last record that was read, or −1.
    pub(super) last_epoch: i32,
}

pub(super) struct Fetch {
    request: FetchRequest,
    names: HashMap<Uuid, Arc<str>>,
    max_wait: Duration,
}

#[derive(Debug)]
pub(super) struct Response {
    pub(super) partitions: Vec<(Key, PartitionData)>,
    /// Whether a quota applied, in which case the broker may have withheld records.
    pub(super) is_throttled: bool,
}

impl Fetch {
    /// Builds the request from each partition's position, sorted by topic. `turn` counts the fetches.
    pub(super) fn new(options: &ReaderOptions, turn: usize, wanted: &[(Key, FetchPosition)]) -> Self {
        let mut topics: Vec<FetchTopic> = Vec::new();
        let mut names = HashMap::new();
        for ((name, index), FetchPosition { topic_id, offset, last_epoch }) in wanted {
            let partition = FetchPartition {
                partition: *index,
                fetch_offset: *offset,
                last_fetched_epoch: *last_epoch,
                partition_max_bytes: options.partition_bytes_max,
                ..FetchPartition::default()
            };
            match topics.last_mut().filter(|topic| topic.topic == **name) {
                Some(topic) => topic.partitions.push(partition),
                None => {
                    names.insert(*topic_id, Arc::clone(name));
                    topics.push(FetchTopic {
                        topic: (&**name).into(),
                        topic_id: *topic_id,
                        partitions: vec![partition],
                        ..FetchTopic::default()
                    });
                }
            }
        }
        // Rotate the order, so that earlier partitions cannot starve later ones. The counter is hashed
        // because, with two brokers taking turns, one would always get even numbers.
        let turn = turn.wrapping_mul(0x9e37_79b9) >> 8;
        for topic in &mut topics {
            let first = turn % topic.partitions.len().max(1);
            topic.partitions.rotate_left(first);
        }
        let first = (turn >> 8) % topics.len().max(1);
        topics.rotate_left(first);
        let request = FetchRequest {
            max_wait_ms: clamp::millis_i32(options.max_wait),
            min_bytes: 1,
            max_bytes: options.bytes_max,
            isolation_level: i8::from(options.committed_only),
            topics,
            unknown_tags: UnknownTags::of(tags::STORED_BATCHES, &()),
            ..FetchRequest::default()
        };
        Self { request, names, max_wait: options.max_wait }
    }

    pub(super) async fn send(mut self, cluster: &Cluster, broker: BrokerId) -> Result<Response, ClientError> {
        let timeout = cluster.options().request_timeout + self.max_wait;
        let call_options = CallOptions { version_max: i16::MAX, lane: Lane::Waiting, timeout };
        let mut response = cluster.call(Target::Broker(broker), &self.request, call_options).await;
        if matches!(response, Err(ClientError::UnsupportedVersion { .. })) {
            // Before Kafka 2.7, a fetch cannot name an epoch. Nothing was sent.
            let partitions = self.request.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
            partitions.for_each(|partition| partition.last_fetched_epoch = NO_EPOCH);
            response = cluster.call(Target::Broker(broker), &self.request, call_options).await;
        }
        let response = response?;
        ClientError::check(response.error_code, None, || "a fetch".to_owned())?;
        let mut partitions = Vec::new();
        for topic in response.responses {
            let name = self.names.get(&topic.topic_id).filter(|_| !topic.topic_id.is_zero());
            let name = name.map_or_else(|| Arc::from(&*topic.topic), Arc::clone);
            let keyed = |data: PartitionData| ((Arc::clone(&name), data.partition_index), data);
            partitions.extend(topic.partitions.into_iter().map(keyed));
        }
        Ok(Response { partitions, is_throttled: response.throttle_time_ms > 0 })
    }
}

/// Returns the batches in a partition's response.
pub(super) fn batches_of(data: &PartitionData) -> Bytes {
    match &data.records {
        Records::Bytes(bytes) => bytes.clone(),
        Records::Null | Records::Elsewhere(_) => Bytes::new(),
    }
}
