//! Looks up the timestamps of records for tools that show a group's lag in time.

use model::Offset;
use model::batch::{BatchHeader, TimestampType};
use node::{Node, clock};
use protocol::diagnostics::{FirstTimestamp, OffsetRange};
use replication::{FetchIsolation, Partition, ReadRequest};
use storage::LogSlice;
use storage::stored_records::with_records;

use crate::lag::local_replica;

/// Ranges that one call answers at most.
const RANGES_MAX: usize = 1_000;
/// A call starts no further lookup after this time.
const DURATION_MS_MAX: i64 = 200;
/// Consecutive batches without a wanted record that are skipped.
const SKIPPED_BATCHES_MAX: usize = 64;

/// Returns the first timestamps of a prefix of `ranges`, which is not empty. `may_read` is given a topic. Blocks on the disk.
pub fn first_timestamps(
    node: &Node,
    ranges: &[OffsetRange<'_>],
    may_read: &dyn Fn(&str) -> bool,
) -> Vec<FirstTimestamp> {
    let started = clock::monotonic();
    let image = node.image();
    let ranges = &ranges[..ranges.len().min(RANGES_MAX)];
    let mut answers = Vec::new();
    for same in ranges.chunk_by(|a, b| (a.topic, a.partition) == (b.topic, b.partition)) {
        let OffsetRange { topic, partition, .. } = same[0];
        let replica = local_replica(node, &image, topic, partition).filter(|_| may_read(topic));
        let mut rest = same;
        while !rest.is_empty() {
            let found = replica.as_ref().and_then(|replica| look_up(replica, rest));
            let found = found.unwrap_or_else(|| vec![FirstTimestamp::Unknown]);
            rest = &rest[found.len()..];
            answers.extend(found);
            if clock::monotonic().ms_since(started) > DURATION_MS_MAX || node.shutdown.is_cancelled() {
                return answers;
            }
        }
    }
    answers
}

/// Answers the first of `ranges`, and the following ones whose record is in the same batch.
fn look_up(partition: &Partition, ranges: &[OffsetRange<'_>]) -> Option<Vec<FirstTimestamp>> {
    let mut unread = ranges[0].offsets.clone();
    for _ in 0..SKIPPED_BATCHES_MAX {
        if unread.is_empty() {
            return Some(vec![FirstTimestamp::NoRecord]);
        }
        let request = ReadRequest::by_leader(Offset(unread.start), 1);
        let request = ReadRequest { isolation: FetchIsolation::HighWatermark, ..request };
        let slice = partition.read_replica(request, clock::now()).ok()?.slice?;
        let header = first_header(&slice)?;
        if !header.attributes.is_control() && header.records_count > 0 {
            let found = search(&header, &slice, ranges)?;
            if !found.is_empty() {
                return Some(found);
            }
        }
        unread.start = header.next_offset().0;
    }
    None
}

fn first_header(slice: &LogSlice) -> Option<BatchHeader> {
    let mut first = None;
    let visited = slice.visit_headers(|_, header| {
        first = Some(*header);
        std::ops::ControlFlow::Break(())
    });
    visited.ok().and(first)
}

/// Answers the ranges for as long as they ascend, and the batch has a record at or after their start.
fn search(header: &BatchHeader, slice: &LogSlice, ranges: &[OffsetRange<'_>]) -> Option<Vec<FirstTimestamp>> {
    let answer =
        |range: &OffsetRange<'_>, offset: i64, timestamp_delta: i64| match header.attributes.timestamp_type()
        {
            _ if offset >= range.offsets.end => FirstTimestamp::NoRecord,
            TimestampType::LogAppendTime => FirstTimestamp::Record(header.max_timestamp),
            TimestampType::CreateTime => {
                FirstTimestamp::Record(header.base_timestamp.saturating_add(timestamp_delta))
            }
        };
    let base = header.base_offset.0;
    // The header has the first record's timestamp, unless compaction has changed the batch.
    let is_whole = header.records_count == header.last_offset_delta.saturating_add(1);
    if ranges[0].offsets.start <= base && is_whole && !header.attributes.has_delete_horizon() {
        return Some(vec![answer(&ranges[0], base, 0)]);
    }
    let mut batch = Vec::new();
    slice.read_to(&mut batch).ok()?;
    let ascending = ranges.chunk_by(|a, b| a.offsets.start <= b.offsets.start).next()?;
    let found = with_records(header, batch.get(..header.size())?, |records| {
        let mut found = Vec::new();
        for record in records {
            let record = record.map_err(|error| error.to_string())?;
            let offset = base.saturating_add(record.offset_delta.into());
            while let Some(range) = ascending.get(found.len()).filter(|range| range.offsets.start <= offset) {
                found.push(answer(range, offset, record.timestamp_delta));
            }
        }
        Ok(found)
    });
    found.ok()
}
