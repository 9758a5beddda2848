//! WriteTxnMarkers, versions 1 to 2: a transaction coordinator, or `kafka-transactions.sh abort`, ends transactions here.
//!
//! - 2 (KIP-1228): the version of the transaction. From 2 on its markers have a later epoch than its records.
//! - Answered when the markers are committed, or `request.timeout.ms` are over.
//! - A producer without records in the partition gets its marker too.

use std::ops::RangeInclusive;
use std::time::Duration;

use model::{EndTxnMarker, ErrorCode, ProducerEpoch, ProducerId, TopicPartition, TransactionMarker};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerPartitionResult, WritableTxnMarkerResult,
    WritableTxnMarkerTopicResult, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};
use protocol::{Decoder, Str, UnknownTags};
use tokio::time::Instant;

use super::entries::truncate_topic_name;
use crate::broker::Broker;
use crate::broker::markers::{AppendedMarker, TransactionEnd};
use crate::config::keys;
use crate::context::RequestContext;
use crate::net::connection::Reply;

pub(super) const VERSIONS: RangeInclusive<i16> = 1..=2;

/// One topic: its name, and what came of each partition.
type Topic = (Str, Vec<(i32, Result<AppendedMarker, ErrorCode>)>);

pub(super) fn handle(context: RequestContext, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: WriteTxnMarkersRequest = context.decode(input)?;
    // All are appended here, in the connection's order, before any is waited for.
    let appended: Vec<_> =
        request.markers.into_iter().map(|marker| append(&context.broker, marker)).collect();
    let timeout_ms = u64::try_from(context.broker.config.get_int(keys::REQUEST_TIMEOUT_MS)).unwrap_or(0);
    let deadline = Instant::now() + Duration::from_millis(timeout_ms);
    Ok(context.reply_later(async move {
        let mut markers = Vec::with_capacity(appended.len());
        for (producer_id, topics) in appended.into_iter().filter(|(_, topics)| !topics.is_empty()) {
            markers.push(result(producer_id, topics, deadline).await);
        }
        WriteTxnMarkersResponse { markers, unknown_tags: UnknownTags::default() }
    }))
}

/// Kafka has no answer for what names no partition.
fn append(broker: &Broker, marker: WritableTxnMarker) -> (i64, Vec<Topic>) {
    let outcome =
        if marker.transaction_result { TransactionMarker::Commit } else { TransactionMarker::Abort };
    let end = TransactionEnd {
        producer: (ProducerId(marker.producer_id), ProducerEpoch(marker.producer_epoch)),
        marker: EndTxnMarker { marker: outcome, coordinator_epoch: marker.coordinator_epoch },
        transaction_version: i16::from(marker.transaction_version),
    };
    let asked = marker.topics.into_iter().filter(|topic| !topic.partition_indexes.is_empty());
    let topics = asked.map(|topic| {
        let name = truncate_topic_name(&topic.name);
        let append = |index: i32| {
            let id = TopicPartition::new(name, index);
            // There are no such versions.
            if end.transaction_version < 0 {
                return (index, Err(ErrorCode::UnknownServerError));
            }
            (index, broker.append_marker(&id, end))
        };
        let partitions = topic.partition_indexes.iter().map(|index| append(*index)).collect();
        (topic.name.clone(), partitions)
    });
    (marker.producer_id, topics.collect())
}

async fn result(producer_id: i64, topics: Vec<Topic>, deadline: Instant) -> WritableTxnMarkerResult {
    let mut results = Vec::with_capacity(topics.len());
    for (name, appended) in topics {
        let mut partitions = Vec::with_capacity(appended.len());
        for (partition_index, appended) in appended {
            let written = match appended {
                Ok(appended) => appended.committed(deadline).await,
                Err(error) => Err(error),
            };
            let error_code = written.err().unwrap_or(ErrorCode::None).code();
            let unknown_tags = UnknownTags::default();
            partitions.push(WritableTxnMarkerPartitionResult { partition_index, error_code, unknown_tags });
        }
        results.push(WritableTxnMarkerTopicResult { name, partitions, unknown_tags: UnknownTags::default() });
    }
    WritableTxnMarkerResult { producer_id, topics: results, unknown_tags: UnknownTags::default() }
}
