//! Raw batches as the cluster stores them: not decompressed, and including control batches and aborted
//! records.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use model::Batches;
use protocol::messages::fetch::PartitionData;

use super::fetch::batches_of;
use super::{Key, Readable};
use crate::ClientError;

/// One partition's result from one fetch.
#[derive(Clone, Debug)]
pub struct RawBatches {
    pub topic: Arc<str>,
    pub partition: i32,
    /// Complete batches, or empty if there is no new data. The first may start before the requested offset.
    /// After an error, the partition is no longer read.
    pub read: Result<Bytes, ClientError>,
    /// From the requested offset to the offset after the last batch.
    pub offsets: Range<i64>,
    pub high_watermark: i64,
    pub log_start_offset: i64,
}

impl Readable for RawBatches {
    fn take(
        key: &Key,
        wanted: Range<i64>,
        partition: PartitionData,
        out: &mut Vec<Self>,
    ) -> Result<i64, String> {
        let bytes = batches_of(&partition);
        let (mut from, mut to, mut next) = (0, 0, wanted.start);
        for batch in Batches::new(&bytes) {
            let (header, batch) = batch.map_err(|error| error.to_string())?;
            to += batch.len();
            if header.next_offset().0 <= wanted.start {
                from = to;
            } else {
                next = header.next_offset().0;
            }
        }
        out.push(Self {
            topic: Arc::clone(&key.0),
            partition: key.1,
            read: Ok(bytes.slice(from..to)),
            offsets: wanted.start..next,
            high_watermark: partition.high_watermark,
            log_start_offset: partition.log_start_offset,
        });
        Ok(next)
    }

    fn failed(key: &Key, error: &ClientError) -> Option<Self> {
        Some(Self {
            topic: Arc::clone(&key.0),
            partition: key.1,
            read: Err(error.clone()),
            offsets: -1..-1,
            high_watermark: -1,
            log_start_offset: -1,
        })
    }
}
