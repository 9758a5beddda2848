//! Kafka's core data types: identifiers, error codes, record batches, records and compression.
//!
//! No I/O, no async, no clock. All other crates build on these types.

pub mod api_error;
pub mod batch;
pub mod batch_builder;
mod boolean;
pub mod calendar;
pub mod clamp;
pub mod compression;
pub mod control;
pub mod error_code;
mod hash;
pub mod ids;
pub mod record;
mod seeded_random;
pub mod shell;
pub mod uuid;
mod varint;

pub use api_error::ApiError;
pub use batch::{
    Attributes, BATCH_HEADER_LEN, BatchError, BatchHeader, Batches, LOG_OVERHEAD, TimestampType,
};
pub use batch_builder::BatchBuilder;
pub use boolean::is_true;
pub use compression::{Compression, CompressionError, compress, decompress};
pub use control::{ControlRecordType, EndTxnMarker, TransactionMarker};
pub use error_code::ErrorCode;
pub use hash::murmur2;
pub use ids::{
    BrokerEpoch, BrokerId, LeaderEpoch, Millis, Offset, ProducerEpoch, ProducerId, TopicPartition,
};
pub use record::{Headers, Record, RecordError, Records};
pub use seeded_random::SeededRandom;
pub use uuid::Uuid;
