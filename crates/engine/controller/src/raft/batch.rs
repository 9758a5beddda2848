//! The metadata records of one command as a record batch.

use std::fmt;
use std::io;

use bytes::{Bytes, BytesMut};
use metadata::{MetadataRecord, RecordError};
use model::batch::MAGIC;
use model::{
    Attributes, BATCH_HEADER_LEN, BatchHeader, Headers, LOG_OVERHEAD, LeaderEpoch, Millis, Offset,
    ProducerEpoch, ProducerId, Record, Records,
};

/// The metadata records of one command, which are applied atomically. They are stored as the encoded records
/// of a batch, one metadata record each. All have the batch's offset, so a command is one entry and takes one
/// offset.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct MetadataBatch {
    records: Bytes,
    count: i32,
}

impl MetadataBatch {
    /// # Errors
    /// See [`MetadataRecord::encode`].
    pub(super) fn encode(records: &[MetadataRecord]) -> Result<Self, RecordError> {
        let (mut bytes, mut count) = (Vec::new(), 0);
        for record in records {
            let value = MetadataRecord::encode_all(std::slice::from_ref(record))?;
            let headers = Headers::default();
            Record { offset_delta: 0, timestamp_delta: 0, key: None, value: Some(&value), headers }
                .encode(&mut bytes);
            count += 1;
        }
        Ok(Self { records: bytes.into(), count })
    }

    /// Wraps the records of a batch. They are not validated until [`Self::decode`].
    pub(super) fn of(records: Bytes, count: i32) -> Self {
        Self { records, count }
    }

    /// # Errors
    /// `InvalidData` if the records are corrupt or unknown to this version.
    pub(super) fn decode(&self) -> io::Result<Vec<MetadataRecord>> {
        decode_records(&self.records, self.count)
    }

    pub(super) fn len_bytes(&self) -> usize {
        self.records.len()
    }

    /// # Errors
    /// `InvalidInput` if the records are too large for a batch's length field.
    pub(super) fn to_batch(
        &self,
        base_offset: Offset,
        epoch: LeaderEpoch,
        time: Millis,
    ) -> io::Result<Bytes> {
        let batch_length = i32::try_from(BATCH_HEADER_LEN - LOG_OVERHEAD + self.records.len())
            .map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))?;
        let mut header = BatchHeader {
            base_offset,
            batch_length,
            partition_leader_epoch: epoch,
            magic: MAGIC,
            crc: 0,
            attributes: Attributes::default(),
            last_offset_delta: 0,
            base_timestamp: time.0,
            max_timestamp: time.0,
            producer_id: ProducerId::NONE,
            producer_epoch: ProducerEpoch::NONE,
            base_sequence: -1,
            records_count: self.count,
        };
        let mut batch = BytesMut::with_capacity(header.size());
        batch.extend_from_slice(&header.encode());
        batch.extend_from_slice(&self.records);
        header.write_with_crc(&mut batch);
        Ok(batch.freeze())
    }
}

impl fmt::Debug for MetadataBatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} records, {} bytes", self.count, self.records.len())
    }
}

impl fmt::Display for MetadataBatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// Decodes the metadata records in a batch's records. One record may hold several, as in the log's original
/// format.
///
/// # Errors
/// See [`MetadataBatch::decode`].
pub(super) fn decode_records(records: &[u8], count: i32) -> io::Result<Vec<MetadataRecord>> {
    let mut decoded = Vec::new();
    for record in Records::new(records, count) {
        let value = record.map_err(invalid_data)?.value.unwrap_or_default();
        decoded.extend(MetadataRecord::decode_all(Bytes::copy_from_slice(value)).map_err(invalid_data)?);
    }
    Ok(decoded)
}

fn invalid_data(error: impl std::error::Error + Send + Sync + 'static) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

#[cfg(test)]
mod tests {
    use model::{BatchBuilder, Batches};
    use protocol::records::metadata::feature_level_record::FeatureLevelRecord;

    use super::*;

    fn records() -> Vec<MetadataRecord> {
        let level = |feature_level| FeatureLevelRecord { feature_level, ..Default::default() }.into();
        vec![level(1), level(2), level(3)]
    }

    #[test]
    fn a_command_takes_one_offset_however_many_records_it_has() {
        let batch = MetadataBatch::encode(&records()).unwrap();
        assert_eq!(batch.decode().unwrap(), records());
        let bytes = batch.to_batch(Offset(7), LeaderEpoch(2), Millis(5)).unwrap();
        let (header, whole) = Batches::new(&bytes).next().unwrap().unwrap();
        assert_eq!((header.records_count, header.next_offset()), (3, Offset(8)));
        assert_eq!(decode_records(&whole[BATCH_HEADER_LEN..], 3).unwrap(), records());
    }

    #[test]
    fn a_log_with_several_metadata_records_in_one_record_is_read() {
        let mut batch = BatchBuilder::new();
        batch.push(0, None, Some(&MetadataRecord::encode_all(&records()).unwrap()), &[]);
        assert_eq!(decode_records(&batch.build()[BATCH_HEADER_LEN..], 1).unwrap(), records());
    }
}
