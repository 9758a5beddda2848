//! Makes the minimal changes that a batch needs before it is stored.

use bytes::{Bytes, BytesMut};
use model::compression::compress;
use model::{
    Attributes, BATCH_HEADER_LEN, BatchError, BatchHeader, Compression, LOG_OVERHEAD, Millis, TimestampType,
    clamp,
};

use super::{InvalidBatch, TopicCompression, ValidBatch, ValidationRules, over};

/// The changes to apply to a batch when it is stored.
pub(super) struct Stored {
    max_message_bytes: i32,
    timestamp_type: TimestampType,
    max_timestamp: i64,
    log_append_time: Option<Millis>,
    /// The topic's codec and level, if the producer chose another.
    codec: Option<(Compression, Option<i32>)>,
}

impl Stored {
    /// `sent` and `max_timestamp` are the codec and the largest record timestamp as the producer sent them.
    pub(super) fn new(rules: &ValidationRules, now: Millis, sent: Compression, max_timestamp: i64) -> Self {
        let timestamp_type = rules.timestamp_type;
        let log_append_time = (timestamp_type == TimestampType::LogAppendTime).then_some(now);
        Self {
            max_message_bytes: rules.max_message_bytes,
            timestamp_type,
            max_timestamp: log_append_time.map_or(max_timestamp, |time| time.0),
            log_append_time,
            codec: match rules.compression {
                TopicCompression::Codec { codec, level } if codec != sent => Some((codec, level)),
                _ => None,
            },
        }
    }

    pub(super) fn recompresses(&self) -> bool {
        self.codec.is_some()
    }

    /// `block` holds the records of `batch`, uncompressed.
    pub(super) fn of(
        &self,
        header: BatchHeader,
        batch: &Bytes,
        block: &[u8],
    ) -> Result<ValidBatch, InvalidBatch> {
        let attributes = header.attributes.with_timestamp_type(self.timestamp_type);
        if let Some((codec, level)) = self.codec {
            let block = compress(codec, level, block)
                .map_err(|error| InvalidBatch::InvalidRecord(error.to_string()))?;
            let bytes = self.rewritten(header, attributes.with_compression(codec), &block);
            if let Some((size, limit)) = over(bytes.len(), self.max_message_bytes) {
                return Err(InvalidBatch::TooLarge { size, limit });
            }
            return self.valid(bytes);
        }
        if attributes == header.attributes && self.max_timestamp == header.max_timestamp {
            return Ok(ValidBatch { header, bytes: batch.clone(), log_append_time: self.log_append_time });
        }
        let block = batch.get(BATCH_HEADER_LEN..).unwrap_or_default();
        self.valid(self.rewritten(header, attributes, block))
    }

    fn valid(&self, bytes: Bytes) -> Result<ValidBatch, InvalidBatch> {
        let batch = ValidBatch::built_here(bytes).map_err(InvalidBatch::Corrupt)?;
        Ok(ValidBatch { log_append_time: self.log_append_time, ..batch })
    }

    /// Returns the batch with new attributes, maximum timestamp and records, and an updated length and CRC.
    fn rewritten(&self, sent: BatchHeader, attributes: Attributes, block: &[u8]) -> Bytes {
        let mut out = BytesMut::with_capacity(BATCH_HEADER_LEN + block.len());
        out.resize(BATCH_HEADER_LEN, 0);
        out.extend_from_slice(block);
        // A length that overflows exceeds every limit anyway.
        let batch_length = clamp::count_i32(out.len() - LOG_OVERHEAD);
        let mut header = BatchHeader { batch_length, attributes, max_timestamp: self.max_timestamp, ..sent };
        header.write_with_crc(&mut out);
        out.freeze()
    }
}

impl ValidBatch {
    /// Wraps a batch that this broker built itself, such as an offset commit or a transaction marker, without
    /// validating it.
    ///
    /// # Errors
    /// The bytes are not exactly one complete batch.
    pub fn built_here(bytes: Bytes) -> Result<Self, BatchError> {
        let header = BatchHeader::parse(&bytes)?;
        if header.size() != bytes.len() {
            return Err(BatchError::Length(header.batch_length));
        }
        Ok(Self { header, bytes, log_append_time: None })
    }
}
