//! Appends batches from another cluster at their original offsets. Only Ottla brokers support this.

use bytes::Bytes;
use model::ErrorCode;
use protocol::Records;
use protocol::messages::produce::{
    PartitionProduceData, ProduceRequest, ProduceResponse, TopicProduceData, TopicProduceResponse,
};

use super::fan_out::AtLeaders as _;
use crate::{ClientError, Cluster};

/// Tagged field with the log start offset in requests and the log end offset in responses. See
/// `docs/formats.md`.
const COPIES_TAG: u32 = 20_000;

/// Batches to append to one partition.
#[derive(Clone, Debug)]
pub struct Copies {
    pub topic: String,
    pub partition: i32,
    /// Start offset of the source log. An empty target log starts there too.
    pub log_start_offset: i64,
    /// Complete batches. Leave empty to query the log end offset.
    pub batches: Bytes,
}

/// The outcome of an append.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Appended {
    /// The new log end offset. Everything before it is committed.
    Until(i64),
    /// Nothing was written because the offsets are already in use. Holds the log end offset.
    Taken(i64),
}

/// Appends the batches. Returns one result per item, in input order.
///
/// A request without batches must succeed before any batches are sent: it writes nothing even on a cluster
/// that lacks this feature. Batches are never retried. After an error it is unknown whether they were
/// written, and the next attempt may return [`Appended::Taken`].
pub async fn append(cluster: &Cluster, copies: &[Copies]) -> Vec<Result<Appended, ClientError>> {
    // Newer request versions identify topics by ID.
    let mut items = Vec::with_capacity(copies.len());
    for copies in copies {
        let id = cluster.topic(&copies.topic).await.map(|topic| topic.id);
        items.push((copies.clone(), id.unwrap_or_default()));
    }
    let timeout_ms = i32::try_from(cluster.options().request_timeout.as_millis()).unwrap_or(i32::MAX);
    Appending { timeout_ms }.ask(cluster, &items).await
}

struct Appending {
    timeout_ms: i32,
}

impl super::fan_out::AtLeaders for Appending {
    type Item = (Copies, model::Uuid);
    type Request = ProduceRequest;
    type Answer = Appended;

    fn partition((copies, _): &Self::Item) -> (&str, i32) {
        (&copies.topic, copies.partition)
    }

    fn may_repeat((copies, _): &Self::Item) -> bool {
        copies.batches.is_empty()
    }

    fn request(&self, items: &[&Self::Item]) -> ProduceRequest {
        let mut topic_data: Vec<TopicProduceData> = Vec::new();
        for (copies, topic_id) in items {
            let mut partition = PartitionProduceData {
                index: copies.partition,
                records: Records::Bytes(copies.batches.clone()),
                ..PartitionProduceData::default()
            };
            let start = Bytes::copy_from_slice(&copies.log_start_offset.to_be_bytes());
            partition.unknown_tags.push(COPIES_TAG, start);
            match topic_data.iter_mut().find(|topic| topic.name == *copies.topic) {
                Some(topic) => topic.partition_data.push(partition),
                None => topic_data.push(TopicProduceData {
                    name: copies.topic.as_str().into(),
                    topic_id: *topic_id,
                    partition_data: vec![partition],
                    ..TopicProduceData::default()
                }),
            }
        }
        ProduceRequest { acks: -1, timeout_ms: self.timeout_ms, topic_data, ..ProduceRequest::default() }
    }

    fn answer(
        response: &ProduceResponse,
        (copies, id): &Self::Item,
    ) -> Option<Result<Appended, ClientError>> {
        let is_it = |topic: &&TopicProduceResponse| {
            topic.name == *copies.topic || (!id.is_zero() && topic.topic_id == *id)
        };
        let mut partitions =
            response.responses.iter().filter(is_it).flat_map(|topic| &topic.partition_responses);
        let found = partitions.find(|found| found.index == copies.partition)?;
        let end = found.unknown_tags.get(COPIES_TAG).and_then(|field| field.as_ref().try_into().ok());
        let end = end.map(i64::from_be_bytes);
        let what = || format!("imported records for {}-{}", copies.topic, copies.partition);
        Some(match (ErrorCode::from_code(found.error_code), end) {
            (ErrorCode::None, Some(end)) => Ok(Appended::Until(end)),
            (ErrorCode::OffsetOutOfRange, Some(end)) => Ok(Appended::Taken(end)),
            (ErrorCode::None | ErrorCode::InvalidRecord | ErrorCode::CorruptMessage, None) if copies.batches.is_empty() => {
                Err(ClientError::Invalid(
                    "the target cluster does not accept records with their original offsets: it must run this version of \
                     Ottla"
                        .to_owned(),
                ))
            }
            (code, _) => ClientError::check(code.code(), found.error_message.as_deref(), what)
                .and_then(|()| Err(ClientError::Invalid(format!("{}: the response has no log end offset", what())))),
        })
    }
}
