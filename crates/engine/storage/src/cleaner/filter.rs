//! Decides which records of a batch are retained. Pure, and allocation-free once its buffers have grown.
//!
//! ```text
//! batch ─▶ aborted? marker of no data? ─yes─▶ no record stays
//!        └no▶ each record: newest of its key? and a value, or a tombstone before its horizon? ─▶ it stays
//! all stay, no horizon to set ─▶ the batch as it is
//! some stay ─▶ a batch with the same offsets, epochs, sequences and codec, of the records that stay
//! none stay ─▶ nothing; or the header alone, where that is still needed
//! ```
//!
//! When the cleaner first retains a tombstone, or a marker whose transaction has no data left, it gives the
//! batch a delete horizon: attribute bit 6 is set and the horizon replaces the base timestamp. Once the
//! horizon has passed, these records are removed, unless a copy of the log in progress has yet to read them.
//! The log's last record stays until another follows, because many clients find the end of a log only by reading that record.

use std::collections::HashMap;

use model::batch::MAGIC;
use model::compression::{Compression, DECOMPRESSED_BYTES_MAX, compress, decompress};
use model::{
    Attributes, BATCH_HEADER_LEN, BatchHeader, EndTxnMarker, LOG_OVERHEAD, LeaderEpoch, Millis, Offset,
    ProducerId, Record, Records, TimestampType,
};

use super::newest::Newest;
use super::offset_map::Fingerprint;
use super::transactions::Transactions;
use crate::log::LastOfProducer;
use crate::tombstones::Retained;

/// Delay before a tombstone that was retained past its horizon causes another run.
const RETRY_MS: i64 = 60_000;

/// The filter's parameters for one run on a log.
#[derive(Debug)]
pub(crate) struct FilterRules {
    /// The epoch at the log start offset, and then that of the last batch.
    pub(crate) leader_epoch: Option<LeaderEpoch>,
    pub(crate) now: Millis,
    pub(crate) delete_retention_ms: i64,
    /// Tombstones and markers from this offset on are retained past their horizon.
    pub(crate) held_from: Offset,
    /// Offset of the log's last record, if it must be kept.
    pub(crate) last_record: Option<Offset>,
    pub(crate) last_of_producers: HashMap<ProducerId, LastOfProducer>,
    /// The topic's codec and compression level. Other codecs use their default level.
    pub(crate) level_of: Option<(Compression, Option<i32>)>,
}

/// The result of filtering a batch.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Verdict<'a> {
    Removed,
    /// All records are retained and the batch is unchanged.
    Unchanged,
    /// The batch is replaced with this one.
    Rewritten(BatchHeader, &'a [u8]),
}

/// A `Verdict` whose bytes are in the scratch buffers.
enum Decision {
    Removed,
    Unchanged,
    Rewritten(BatchHeader),
}

/// Record counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    /// Records in all batches passed to the filter.
    pub(crate) read: u64,
    pub(crate) kept: u64,
    /// Records dropped because they have no key, which a compacted log requires.
    pub(crate) without_key: u64,
}

/// Filters the batches of one compaction run, in log order.
#[derive(Debug)]
pub(crate) struct Filter<'a> {
    rules: FilterRules,
    newest: &'a Newest,
    pub(crate) transactions: Transactions,
    pub(crate) counts: Counts,
    /// End offset of the current group's last batch that lost a marker, or a tombstone that was the newest record of its key.
    pub(crate) removed_below: Offset,
    pub(crate) retained: Retained,
    scratch: Scratch,
}

/// Buffers that are reused for each batch.
#[derive(Debug, Default)]
struct Scratch {
    plain: Vec<u8>,
    records: Vec<ScannedRecord>,
    output: OutputBuffers,
}

#[derive(Debug, Default)]
struct OutputBuffers {
    /// The retained records, uncompressed.
    block: Vec<u8>,
    /// The rewritten batch.
    out: Vec<u8>,
}

/// A record of the current batch.
#[derive(Clone, Copy, Debug)]
struct ScannedRecord {
    key: Option<Fingerprint>,
    offset_delta: i32,
    timestamp_delta: i64,
    /// Start of the record in the uncompressed block.
    start: usize,
    end: usize,
    is_tombstone: bool,
    is_retained: bool,
}

impl ScannedRecord {
    fn offset(&self, header: &BatchHeader) -> Offset {
        Offset(header.base_offset.0.saturating_add(i64::from(self.offset_delta)))
    }
}

impl<'a> Filter<'a> {
    pub(crate) fn new(rules: FilterRules, newest: &'a Newest, transactions: Transactions) -> Self {
        let without_last = rules.last_record.map(|offset| (offset, Retained::NONE.next_horizon));
        Self {
            rules,
            newest,
            transactions,
            counts: Counts::default(),
            removed_below: Offset(0),
            retained: Retained { without_last, ..Retained::NONE },
            scratch: Scratch::default(),
        }
    }

    /// Filters `batch`, whose checksum must have been verified. With `keep_header`, the header is retained
    /// even if no record is.
    ///
    /// # Errors
    /// The records cannot be read.
    pub(crate) fn filter(
        &mut self,
        header: &BatchHeader,
        batch: &[u8],
        keep_header: bool,
    ) -> Result<Verdict<'_>, String> {
        // A new replica builds its leader epoch cache from the batches. Without an epoch's first batch the start offset is too high,
        // and as the leader that replica would miss a follower's divergence.
        let begins_epoch = Some(header.partition_leader_epoch) > self.rules.leader_epoch;
        self.rules.leader_epoch = self.rules.leader_epoch.max(Some(header.partition_leader_epoch));
        let mut scratch = std::mem::take(&mut self.scratch);
        let decided = self.decide(header, batch, keep_header || begins_epoch, &mut scratch);
        self.scratch = scratch;
        Ok(match decided? {
            Decision::Removed => Verdict::Removed,
            Decision::Unchanged => Verdict::Unchanged,
            Decision::Rewritten(header) => Verdict::Rewritten(header, &self.scratch.output.out),
        })
    }

    fn decide(
        &mut self,
        header: &BatchHeader,
        batch: &[u8],
        keep_header: bool,
        Scratch { plain: buffer, records, output }: &mut Scratch,
    ) -> Result<Decision, String> {
        let is_control = header.attributes.is_control();
        let codec = header.attributes.compression().map_err(|error| error.to_string())?;
        let stored = batch.get(BATCH_HEADER_LEN..).unwrap_or_default();
        let plain = plain(codec, header, stored, buffer)?;
        let discardable = if is_control {
            let marker = EndTxnMarker::of_batch(header, batch).ok().flatten().map(|marker| marker.marker);
            self.transactions.on_control(header, marker)
        } else {
            self.transactions.on_data(header)
        };
        let horizon = header.attributes.has_delete_horizon().then_some(header.base_timestamp);
        let is_past_horizon = horizon.is_some_and(|horizon| horizon <= self.rules.now.0);
        let is_expired = is_past_horizon && header.last_offset() < self.rules.held_from;
        let is_last = Some(header.last_offset()) == self.rules.last_record;
        let discards_all = discardable && (!is_control || is_expired && !is_last);
        if discards_all && is_control {
            self.removed_below = header.next_offset();
        }
        self.see(header, plain, records, discards_all || is_control)?;
        if discards_all || is_control {
            records.iter_mut().for_each(|record| record.is_retained = !discards_all);
        } else {
            self.select_records(header, records, is_expired);
        }

        let kept = records.iter().filter(|record| record.is_retained).count();
        let has_tombstone = records.iter().any(|record| record.is_retained && record.is_tombstone);
        self.counts.read += records.len() as u64;
        self.counts.kept += kept as u64;
        let needs_horizon = horizon.is_none() && (has_tombstone && !is_control || discardable && is_control);
        let new_horizon = self.rules.now.0.saturating_add(self.rules.delete_retention_ms);
        if has_tombstone && !is_control {
            self.note_tombstones(header, records, horizon, new_horizon);
        }
        if kept == 0 {
            if !keep_header && !self.is_last_of_producer(header) {
                return Ok(Decision::Removed);
            }
            let empty = empty_batch(header, &mut output.out);
            return Ok(if output.out == batch { Decision::Unchanged } else { Decision::Rewritten(empty) });
        }
        if kept == records.len() && !needs_horizon {
            return Ok(Decision::Unchanged);
        }
        let horizon = needs_horizon.then_some(new_horizon);
        self.rewrite(header, codec, plain, records, horizon, output).map(Decision::Rewritten)
    }

    /// Records when the retained tombstones of a data batch can be removed. A batch without a `horizon` gets `new_horizon`.
    fn note_tombstones(
        &mut self,
        header: &BatchHeader,
        seen: &[ScannedRecord],
        horizon: Option<i64>,
        new_horizon: i64,
    ) {
        let mut tombstones = seen.iter().filter(|record| record.is_retained && record.is_tombstone);
        let has_others = tombstones.any(|record| Some(record.offset(header)) != self.rules.last_record);
        let is_held = has_others && horizon.is_some_and(|horizon| horizon <= self.rules.now.0);
        let horizon = horizon.unwrap_or(new_horizon);
        let due = Millis(if is_held { self.rules.now.0.saturating_add(RETRY_MS) } else { horizon });
        self.retained.next_horizon = self.retained.next_horizon.min(due);
        if let Some((_, next_horizon)) = self.retained.without_last.as_mut().filter(|_| has_others) {
            *next_horizon = due.min(*next_horizon);
        }
        // A batch was written before its first compaction, so a later timestamp is wrong. Treat such a tombstone as
        // old, or a timestamp far in the future would postpone its removal.
        let first_compacted = horizon.saturating_sub(self.rules.delete_retention_ms);
        let written = if header.max_timestamp <= first_compacted { header.max_timestamp } else { 0 };
        self.retained.oldest = self.retained.oldest.min(Millis(written));
    }

    /// Decodes the records into `seen` in one pass.
    fn see(
        &self,
        header: &BatchHeader,
        plain: &[u8],
        seen: &mut Vec<ScannedRecord>,
        without_keys: bool,
    ) -> Result<(), String> {
        seen.clear();
        let mut records = Records::new(plain, header.records_count);
        loop {
            let start = plain.len() - records.remaining_bytes();
            let Some(record) = records.next() else { return Ok(()) };
            let record = record.map_err(|error| error.to_string())?;
            seen.push(ScannedRecord {
                key: record.key.filter(|_| !without_keys).map(|key| self.newest.fingerprint(key)),
                offset_delta: record.offset_delta,
                timestamp_delta: record.timestamp_delta,
                start,
                end: plain.len() - records.remaining_bytes(),
                is_tombstone: record.value.is_none(),
                is_retained: true,
            });
        }
    }

    /// Decides for each record of a data batch whether it is retained.
    fn select_records(&mut self, header: &BatchHeader, seen: &mut [ScannedRecord], is_expired: bool) {
        let end_offset = self.newest.end_offset;
        if header.base_offset >= end_offset {
            return;
        }
        // Prefetch the map slots; see `touch`.
        let touched =
            seen.iter().filter_map(|record| record.key).fold(0, |sum, key| sum ^ self.newest.touch(key));
        std::hint::black_box(touched);
        for (records_before, record) in (self.counts.read..).zip(seen) {
            let offset = record.offset(header);
            if offset >= end_offset {
                continue;
            }
            record.is_retained = match record.key {
                Some(key) if self.newest.is_superseded(key, offset, records_before) => false,
                _ if Some(offset) == self.rules.last_record => true,
                Some(_) if record.is_tombstone && is_expired => {
                    self.removed_below = header.next_offset();
                    false
                }
                Some(_) => true,
                None => {
                    self.counts.without_key += 1;
                    false
                }
            };
        }
    }

    fn is_last_of_producer(&self, header: &BatchHeader) -> bool {
        if !header.has_producer_id() {
            return false;
        }
        match self.rules.last_of_producers.get(&header.producer_id) {
            Some(LastOfProducer::Data(last_offset)) => *last_offset == header.last_offset(),
            Some(LastOfProducer::Marker(epoch)) => {
                header.attributes.is_control() && header.producer_epoch == *epoch
            }
            None => false,
        }
    }

    /// Encodes a batch of the retained records. With a new `horizon`, timestamp deltas are rebased on it.
    /// Otherwise records are copied verbatim, since the base offset and base timestamp do not change.
    fn rewrite(
        &self,
        header: &BatchHeader,
        codec: Compression,
        plain: &[u8],
        seen: &[ScannedRecord],
        horizon: Option<i64>,
        OutputBuffers { block, out }: &mut OutputBuffers,
    ) -> Result<BatchHeader, String> {
        let base_timestamp = horizon.unwrap_or(header.base_timestamp);
        block.clear();
        let mut max_timestamp = i64::MIN;
        let mut count = 0;
        for kept in seen.iter().filter(|record| record.is_retained) {
            count += 1;
            max_timestamp = max_timestamp.max(header.base_timestamp.saturating_add(kept.timestamp_delta));
            let bytes = plain.get(kept.start..kept.end).unwrap_or_default();
            if horizon.is_none() {
                block.extend_from_slice(bytes);
                continue;
            }
            let shift = header.base_timestamp.saturating_sub(base_timestamp);
            for record in Records::new(bytes, 1) {
                let record = record.map_err(|error| error.to_string())?;
                let timestamp_delta = record.timestamp_delta.saturating_add(shift);
                Record { timestamp_delta, ..record }.encode(block);
            }
        }
        let max_timestamp = match header.attributes.timestamp_type() {
            TimestampType::CreateTime => max_timestamp,
            TimestampType::LogAppendTime => header.max_timestamp,
        };
        let attributes = match horizon {
            Some(_) => header.attributes.with_delete_horizon(true),
            None => header.attributes,
        };
        let header =
            BatchHeader { attributes, base_timestamp, max_timestamp, records_count: count, ..*header };
        if codec == Compression::None {
            return finish(header, block, out);
        }
        let level = self.rules.level_of.filter(|(of, _)| *of == codec).and_then(|(_, level)| level);
        let compressed = compress(codec, level, block).map_err(|error| error.to_string())?;
        finish(header, &compressed, out)
    }
}

/// Returns the records of a batch as one uncompressed block.
pub(crate) fn plain<'b>(
    codec: Compression,
    header: &BatchHeader,
    stored: &'b [u8],
    buffer: &'b mut Vec<u8>,
) -> Result<&'b [u8], String> {
    // An emptied batch has no compressed block at all.
    if codec == Compression::None || header.records_count == 0 {
        return Ok(stored);
    }
    decompress(codec, stored, DECOMPRESSED_BYTES_MAX, buffer).map_err(|error| error.to_string())?;
    Ok(buffer)
}

/// Encodes a header-only batch as Kafka does: without codec, base timestamp or delete horizon.
pub(crate) fn empty_batch(header: &BatchHeader, out: &mut Vec<u8>) -> BatchHeader {
    let attributes: Attributes =
        header.attributes.with_compression(Compression::None).with_delete_horizon(false);
    let header = BatchHeader { attributes, base_timestamp: -1, records_count: 0, ..*header };
    // Cannot fail: a bare header is never too large.
    finish(header, &[], out).unwrap_or(header)
}

/// Writes the header and the records to `out`, filling in the length and checksum.
fn finish(header: BatchHeader, records: &[u8], out: &mut Vec<u8>) -> Result<BatchHeader, String> {
    let size = BATCH_HEADER_LEN + records.len();
    let batch_length = i32::try_from(size - LOG_OVERHEAD).map_err(|_| "the rewritten batch is too large")?;
    let mut header = BatchHeader { batch_length, magic: MAGIC, ..header };
    out.clear();
    out.extend_from_slice(&header.encode());
    out.extend_from_slice(records);
    header.write_with_crc(out);
    Ok(header)
}
