//! Decodes the records that a share fetch has acquired. Pure: no I/O.

use std::ops::ControlFlow;
use std::sync::Arc;

use model::{Batches, ErrorCode};
use protocol::Records;
use protocol::messages::share_fetch::PartitionData;

use crate::reader::batches::Fetched;
use crate::{ClientError, Record};

/// Passes the acquired records of a partition to `accept` until it refuses one. The acquired ranges must be sorted. Returns the offset
/// of the first record that was refused or is damaged, or `i64::MAX`: an acquired offset before it that was not passed has no record.
///
/// # Errors
/// The first batch is damaged, or a batch is larger than `batch_bytes_max` when it is decompressed. Earlier records may have been passed.
pub fn visit_acquired(
    topic: &Arc<str>,
    data: &PartitionData,
    batch_bytes_max: usize,
    mut accept: impl FnMut(Record) -> ControlFlow<()>,
) -> Result<i64, ClientError> {
    let ranges = &data.acquired_records;
    let (Records::Bytes(bytes), Some(first), Some(last)) = (&data.records, ranges.first(), ranges.last())
    else {
        return Ok(i64::MAX);
    };
    let partition = data.partition_index;
    let wanted = first.first_offset..last.last_offset.saturating_add(1);
    let fetched = Fetched { topic, partition, bytes: bytes.clone(), wanted, aborted: Vec::new() };
    // Batches are sent whole, so they can have records that other workers hold.
    let visited = fetched.visit(batch_bytes_max, |record| {
        let next = ranges.partition_point(|range| range.last_offset < record.offset);
        let is_acquired = ranges.get(next).is_some_and(|range| range.first_offset <= record.offset);
        if is_acquired { accept(record) } else { ControlFlow::Continue(()) }
    });
    let next = visited.map_err(|reason| ClientError::Refused {
        code: ErrorCode::CorruptMessage,
        message: Some(reason),
        what: format!("a share fetch from {topic}-{partition}"),
    })?;
    let is_complete =
        Batches::new(bytes).all(|batch| batch.is_ok_and(|(header, _)| header.next_offset().0 <= next));
    Ok(if is_complete { i64::MAX } else { next })
}
