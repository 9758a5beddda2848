//! Appends batches from another cluster at their original offsets. Only Ottla brokers support this.

use std::collections::HashMap;

use bytes::Bytes;
use model::{ErrorCode, Uuid, clamp};
use protocol::Records;
use protocol::messages::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, ProduceResponse, TopicProduceData,
};
use protocol::tags;

use super::fan_out::{AtLeaders as _, Entries, by_topic};
use crate::{ClientError, Cluster};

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
    let topics: Vec<&str> = copies.iter().map(|copies| &*copies.topic).collect();
    cluster.load_topics(&topics).await;
    let mut items = Vec::with_capacity(copies.len());
    for copies in copies {
        let id = cluster.topic(&copies.topic).await.map(|topic| topic.id);
        items.push((copies.clone(), id.unwrap_or_default()));
    }
    let timeout_ms = clamp::millis_i32(cluster.options().request_timeout);
    Appending { timeout_ms }.ask(cluster, &items).await
}

struct Appending {
    timeout_ms: i32,
}

impl super::fan_out::AtLeaders for Appending {
    type Item = (Copies, Uuid);
    type Request = ProduceRequest;
    type Entry = PartitionProduceResponse;
    type Answer = Appended;

    fn partition((copies, _): &Self::Item) -> (&str, i32) {
        (&copies.topic, copies.partition)
    }

    fn may_repeat((copies, _): &Self::Item) -> bool {
        copies.batches.is_empty()
    }

    fn request(&self, items: &[&Self::Item]) -> ProduceRequest {
        let partition = |(copies, _): &&Self::Item| {
            let mut partition = PartitionProduceData {
                index: copies.partition,
                records: Records::Bytes(copies.batches.clone()),
                ..PartitionProduceData::default()
            };
            partition.unknown_tags.set(tags::COPIES, &model::Offset(copies.log_start_offset));
            partition
        };
        let topics = by_topic(items.iter().map(|item| (&*item.0.topic, *item))).into_iter();
        let topics = topics.map(|(name, items)| TopicProduceData {
            name: name.into(),
            topic_id: items.first().map_or(Uuid::ZERO, |(_, id)| *id),
            partition_data: items.iter().map(partition).collect(),
            ..TopicProduceData::default()
        });
        ProduceRequest {
            acks: -1,
            timeout_ms: self.timeout_ms,
            topic_data: topics.collect(),
            ..ProduceRequest::default()
        }
    }

    fn entries<'a>(response: &'a ProduceResponse, items: &[&'a Self::Item]) -> Entries<'a, Self::Entry> {
        let names: HashMap<Uuid, &str> = items.iter().map(|item| (item.1, &*item.0.topic)).collect();
        let mut entries = Entries::new();
        for topic in &response.responses {
            let name =
                names.get(&topic.topic_id).copied().filter(|_| topic.name.is_empty()).unwrap_or(&topic.name);
            entries.extend(topic.partition_responses.iter().map(|entry| ((name, entry.index), entry)));
        }
        entries
    }

    fn answer(found: &Self::Entry, (copies, _): &Self::Item) -> Result<Appended, ClientError> {
        let end = found.unknown_tags.read(tags::COPIES).map(|end| end.0);
        let what = || format!("imported records for {}-{}", copies.topic, copies.partition);
        match (ErrorCode::from_code(found.error_code), end) {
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
        }
    }
}
