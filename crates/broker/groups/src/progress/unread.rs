//! Counts the records after an offset from the headers of their batches, because offsets also count markers, aborted records and gaps.

use std::collections::HashMap;
use std::ops::{ControlFlow, Range};

use diagnosis::progress::Unread;
use model::batch::BatchHeader;
use model::{Offset, ProducerId};
use node::clock;
use replication::{FetchIsolation, Partition, PartitionOffsets, ReadRequest};

use crate::lag::batch_timestamp;

/// A read ends with its segment, so a scan takes several.
const READS_MAX: usize = 16;

/// Scans batches of about `bytes_max` from `from` on. Returns `None` if the log cannot be read. Blocks on the disk.
pub(super) fn count(
    partition: &Partition,
    from: i64,
    offsets: &PartitionOffsets,
    bytes_max: usize,
) -> Option<Unread> {
    let end = offsets.high_watermark.0;
    let mut count = Count::new(from.max(offsets.log_start_offset.0).min(end));
    let mut bytes_left = bytes_max;
    for _ in 0..READS_MAX {
        if count.next >= end || bytes_left == 0 {
            break;
        }
        // Only a read below the last stable offset lists the aborted transactions.
        let is_stable = count.next < offsets.last_stable_offset.0;
        let isolation = if is_stable { FetchIsolation::TxnCommitted } else { FetchIsolation::HighWatermark };
        let request = ReadRequest { isolation, ..ReadRequest::by_leader(Offset(count.next), bytes_left) };
        let read = partition.read_replica(request, clock::now()).ok()?;
        let Some(slice) = &read.slice else {
            let timestamp = partition.remote_timestamp(Offset(count.next)).filter(|_| read.is_remote);
            count.first = count.first.or(timestamp.map(|timestamp| (count.next, timestamp)));
            break;
        };
        let mut aborted = HashMap::<_, Vec<_>>::new();
        for it in &read.aborted_transactions {
            aborted.entry(it.producer_id).or_default().push(it.first_offset.0..it.last_offset.0);
        }
        let visit = |_, header: &BatchHeader| {
            if header.base_offset.0 >= end {
                return ControlFlow::Break(());
            }
            count.add(header, &aborted);
            ControlFlow::Continue(())
        };
        slice.visit_headers(visit).ok()?;
        bytes_left = bytes_left.saturating_sub(slice.len());
    }
    Some(count.finish(end, clock::now().0))
}

struct Count {
    /// The first offset that has not been scanned.
    next: i64,
    /// The offset and timestamp of the first record.
    first: Option<(i64, i64)>,
    records: i64,
    /// Markers and aborted records.
    overhead: i64,
    is_exact: bool,
}

impl Count {
    fn new(from: i64) -> Self {
        Self { next: from, first: None, records: 0, overhead: 0, is_exact: true }
    }

    /// `aborted` has each producer's aborted offsets, in ascending order.
    fn add(&mut self, header: &BatchHeader, aborted: &HashMap<ProducerId, Vec<Range<i64>>>) {
        let base = header.base_offset.0;
        let start = base.max(self.next);
        let offsets = (header.next_offset().0 - start).max(0);
        let records = offsets.min(header.records_count.into());
        self.next = self.next.max(header.next_offset().0);
        let is_aborted = aborted.get(&header.producer_id).is_some_and(|ranges| {
            ranges
                .get(ranges.partition_point(|range| range.end <= base))
                .is_some_and(|range| range.start <= base)
        });
        if header.attributes.is_control() || (header.attributes.is_transactional() && is_aborted) {
            self.overhead += records;
        } else if records > 0 {
            // The header does not say which of its offsets compaction has removed.
            self.is_exact &= start == base || header.records_count > header.last_offset_delta;
            self.records += records;
            self.first.get_or_insert((start, batch_timestamp(header)));
        }
    }

    fn finish(self, end: i64, now_ms: i64) -> Unread {
        let unscanned = (end - self.next).max(0);
        Unread {
            first: self.first.map_or(self.next.min(end), |(offset, _)| offset),
            // Producers' clocks may be ahead. A record without a timestamp tells nothing.
            age_ms: self
                .first
                .filter(|(_, timestamp)| *timestamp >= 0)
                .map(|(_, timestamp)| (now_ms - timestamp).max(0)),
            end,
            records: self.records + unscanned,
            is_exact: self.is_exact && unscanned == 0,
            overhead: self.overhead as f64 / (self.overhead + self.records).max(1) as f64,
        }
    }
}

#[test]
fn markers_and_aborted_records_do_not_count() {
    use model::{BatchBuilder, ProducerEpoch};

    let header = |offset, records, is_control| {
        let batch = BatchBuilder::new().with_base_offset(Offset(offset)).with_producer(
            ProducerId(7),
            ProducerEpoch(0),
            0,
        );
        let mut batch = if is_control { batch.transactional().control() } else { batch.transactional() };
        (0..records).for_each(|_| batch.push(1_000 + offset, None, Some(b"v"), &[]));
        BatchHeader::parse(&batch.build()).unwrap()
    };
    let aborted = HashMap::from([(ProducerId(7), Vec::from([2..5, 20..30]))]);
    let mut count = Count::new(1);
    for (offset, records, is_control) in
        [(1, 1, true), (2, 3, false), (5, 1, true), (6, 2, false), (8, 1, true)]
    {
        count.add(&header(offset, records, is_control), &aborted);
    }
    let unread = count.finish(9, 2_000);
    assert_eq!((unread.first, unread.records, unread.age_ms, unread.is_exact), (6, 2, Some(994), true));
}
