//! The batches that move a consumer's position over offsets without records. They are sent, but never stored.

use bytes::Bytes;
use model::{
    Attributes, BATCH_HEADER_LEN, BatchHeader, EndTxnMarker, LOG_OVERHEAD, Offset, ProducerEpoch, ProducerId,
    TransactionMarker,
};

/// A kind of filler. No single kind suits every client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Filler {
    /// A commit marker of no producer, at the last offset. librdkafka and KafkaJS count a marker, but not an empty batch.
    Marker,
    /// The same marker just before the fetch offset, in a batch that extends to the last offset. segmentio/kafka-go would hand a
    /// later marker to the application as a record, and rewinds after an empty batch.
    EarlyMarker,
    /// A batch without records, as Kafka sends it. Clients that predate transactions cannot parse a marker.
    EmptyBatch,
}

impl Filler {
    /// Builds the batch that leads a consumer from `from` to the end of `last`.
    pub(super) fn batch(self, from: Offset, last: &BatchHeader) -> Bytes {
        let marker = EndTxnMarker { marker: TransactionMarker::Commit, coordinator_epoch: 0 };
        let mut batch = marker.batch(last.max_timestamp, ProducerId::NONE, ProducerEpoch::NONE).to_vec();
        let mut header = BatchHeader::parse(&batch).unwrap_or_else(|_| unreachable!("a marker is a batch"));
        header.base_offset = last.last_offset();
        header.partition_leader_epoch = last.partition_leader_epoch;
        match self {
            Self::Marker => {}
            Self::EarlyMarker => {
                header.base_offset = Offset(from.0 - 1);
                header.last_offset_delta = i32::try_from(last.next_offset().0 - from.0).unwrap_or(i32::MAX);
            }
            Self::EmptyBatch => {
                batch.truncate(BATCH_HEADER_LEN);
                (header.attributes, header.records_count) = (Attributes::default(), 0);
                header.batch_length = (BATCH_HEADER_LEN - LOG_OVERHEAD) as i32;
            }
        }
        header.write_with_crc(&mut batch);
        batch.into()
    }
}
