//! Produces a single record from a form.

use axum::http::StatusCode;
use client::producer::partition_of;
use client::text::shell_quote;
use model::{BatchBuilder, ErrorCode};
use protocol::Records;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use serde::Deserialize;
use serde_json::json;

use crate::answer::{Failure, Page, refused};
use crate::ask::Missing;
use crate::topology::Topology;
use crate::user::User;

const TIMEOUT_MS: i32 = 10_000;
/// `acks=all`: success means that all in-sync replicas have the record.
const ALL: i16 = -1;

/// A record as submitted by the form.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Draft {
    /// If absent, the key selects the partition as in Kafka's clients.
    partition: Option<i32>,
    key: Option<String>,
    /// `None` is a tombstone.
    value: Option<String>,
    #[serde(default)]
    headers: Vec<(String, Option<String>)>,
}

pub(crate) async fn produce(user: &User, topic: &str, draft: &Draft) -> Result<Page, Failure> {
    let topology = Topology::of(user, topic).await?;
    let count = topology.topics.get(topic).map_or(0, |topic| topic.partitions.len());
    let partition = draft.partition.unwrap_or_else(|| partition(draft.key.as_deref(), count, rand::random()));
    let place = format!("{topic}-{partition}");
    let leader = topology.leader(topic, partition).ok_or_else(|| {
        let said = if usize::try_from(partition).is_ok_and(|index| index < count) {
            "it has no leader now"
        } else {
            "there is no such partition"
        };
        Failure::new(StatusCode::CONFLICT, format!("{place}: {said}"))
    })?;
    let mut batch = BatchBuilder::new();
    let headers: Vec<(&str, Option<&[u8]>)> =
        draft.headers.iter().map(|(name, value)| (&**name, value.as_ref().map(String::as_bytes))).collect();
    batch.push(
        user.now(),
        draft.key.as_ref().map(String::as_bytes),
        draft.value.as_ref().map(String::as_bytes),
        &headers,
    );
    let data = PartitionProduceData {
        index: partition,
        records: Records::Bytes(batch.build()),
        ..PartitionProduceData::default()
    };
    let data = TopicProduceData {
        name: topic.into(),
        topic_id: topology.id(topic),
        partition_data: vec![data],
        ..TopicProduceData::default()
    };
    let request = ProduceRequest {
        acks: ALL,
        timeout_ms: TIMEOUT_MS,
        topic_data: vec![data],
        ..ProduceRequest::default()
    };
    let response = user.cluster.send_to(leader, &request).await?;
    let written =
        response.responses.into_iter().flat_map(|topic| topic.partition_responses).next().unwrap_or_default();
    if written.error_code == ErrorCode::NotEnoughReplicas.code() {
        let said = format!("{place}: not written, too few replicas are in sync for min.insync.replicas");
        return Err(Failure::new(StatusCode::CONFLICT, said));
    }
    refused(written.error_code, written.error_message.as_deref(), &place)?;
    let body = json!({ "topic": topic, "partition": partition, "offset": written.base_offset });
    Ok(Page::new(body, command(user, topic, draft), Missing::default()))
}

/// Picks a partition as Kafka's clients do, so that equal keys share one.
fn partition(key: Option<&str>, count: usize, random: u32) -> i32 {
    let count = i32::try_from(count).unwrap_or(i32::MAX).max(1);
    match key {
        Some(key) => partition_of(key.as_bytes(), count),
        None => i32::try_from(random >> 1).unwrap_or(0) % count,
    }
}

fn command(user: &User, topic: &str, draft: &Draft) -> String {
    let tool = user.command("kafka-console-producer.sh").option("--topic", topic);
    let value = draft.value.as_deref().unwrap_or("NULL");
    let (line, tool) = match &draft.key {
        Some(key) => (format!("{key}\t{value}"), tool.with("--reader-property parse.key=true")),
        None => (value.to_owned(), tool),
    };
    let tool = if draft.value.is_none() { tool.with("--reader-property null.marker=NULL") } else { tool };
    format!("printf '%s\\n' {} | {}", shell_quote(&line), String::from(tool))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_without_a_key_goes_anywhere_and_never_nowhere() {
        assert_eq!(partition(None, 3, 14), 1);
        assert_eq!(partition(None, 0, u32::MAX), 0);
        assert_eq!(partition(Some("a"), 9, 1), partition(Some("a"), 9, 2));
    }
}
