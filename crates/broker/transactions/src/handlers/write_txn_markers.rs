//! WriteTxnMarkers, versions 0 to 2: a transaction coordinator, or `kafka-transactions.sh abort`, ends
//! transactions in this broker's partitions.
//!
//! - Version 2 (KIP-1228) adds the transaction version. From transaction version 2 on, markers have a higher
//!   epoch than the transaction's records.
//! - Responds once the markers are committed or `request.timeout.ms` has expired.
//! - A marker is written even if the producer has no records in the partition.

use std::ops::RangeInclusive;

use config::keys;
use model::{EndTxnMarker, ErrorCode, ProducerEpoch, ProducerId, TopicPartition, TransactionMarker};
use network::connection::Reply;
use node::responses::entries::truncate_topic_name;
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerPartitionResult, WritableTxnMarkerResult,
    WritableTxnMarkerTopicResult, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};
use protocol::{Decoder, Str, UnknownTags};
use tokio::time::Instant;

use crate::markers::{AppendedMarker, TransactionEnd};
use crate::{Context, topic_ids};

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=2;

/// A topic name, and the result for each partition.
type Topic = (Str, Vec<(i32, Result<AppendedMarker, ErrorCode>)>);

pub(super) fn handle(context: Context, input: Decoder) -> protocol::wire::Result<Reply> {
    let request: WriteTxnMarkersRequest = context.decode(input)?;
    // Append all markers in connection order before waiting for any of them.
    let appended: Vec<_> = request.markers.into_iter().map(|marker| append(&context, marker)).collect();
    let timeout = context.node.config.get_duration(keys::REQUEST_TIMEOUT_MS);
    let deadline = Instant::now() + timeout;
    Ok(context.reply_later(async move {
        let mut markers = Vec::with_capacity(appended.len());
        for (producer_id, topics) in appended.into_iter().filter(|(_, topics)| !topics.is_empty()) {
            markers.push(result(producer_id, topics, deadline).await);
        }
        WriteTxnMarkersResponse { markers, unknown_tags: UnknownTags::default() }
    }))
}

/// Appends one producer's markers. As in Kafka, topics without partitions are omitted from the result.
fn append(context: &Context, marker: WritableTxnMarker) -> (i64, Vec<Topic>) {
    let outcome =
        if marker.transaction_result { TransactionMarker::Commit } else { TransactionMarker::Abort };
    let end = TransactionEnd {
        producer: (ProducerId(marker.producer_id), ProducerEpoch(marker.producer_epoch)),
        marker: EndTxnMarker { marker: outcome, coordinator_epoch: marker.coordinator_epoch },
        transaction_version: i16::from(marker.transaction_version),
    };
    let requested = marker.topics.into_iter().filter(|topic| !topic.partition_indexes.is_empty());
    let topics = requested.map(|topic| {
        let (name, topic_id) = (truncate_topic_name(&topic.name), topic_ids::decode(&topic.unknown_tags));
        let append = |index: i32| {
            let id = TopicPartition::new(name, index);
            // Negative transaction versions do not exist.
            if end.transaction_version < 0 {
                return (index, Err(context.unknown_error("the transaction version is negative")));
            }
            (index, context.service.append_marker(&id, topic_id, end))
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
