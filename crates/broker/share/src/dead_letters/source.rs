//! Reads the keys, values and headers for dead letters from the source partition's log.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use model::{
    BATCH_HEADER_LEN, BatchHeader, Batches, Compression, LeaderEpoch, Millis, Offset, Records, decompress,
};
use network::file_work;
use node::clock;
use replication::{FetchIsolation, Partition, PartitionError, PartitionRead, ReadRequest, Watch, Watching};
use tokio::time::{Instant, timeout_at};

/// Size of one read. A larger batch is read whole.
const READ_BYTES: usize = 64 << 10;
/// Largest size of the two lengths of a header.
const HEADER_OVERHEAD: usize = 10;
/// Records are not copied from a batch that decompresses to more than this.
const DECOMPRESSED_BYTES_MAX: usize = 16 << 20;
/// Longest wait for remote storage per call. The group's queue is held up meanwhile.
const REMOTE_READ_TIMEOUT: Duration = Duration::from_secs(30);

/// Records by offset. A record without an entry is deleted or too large.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Contents {
    pub(super) records: BTreeMap<Offset, Content>,
    /// Last offset that was scanned (inclusive).
    pub(super) last_offset: Offset,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Content {
    pub(super) key: Option<Vec<u8>>,
    pub(super) value: Option<Vec<u8>>,
    pub(super) headers: Vec<(String, Option<Vec<u8>>)>,
    /// The most bytes that all of this takes in a letter.
    pub(super) size: usize,
}

impl Contents {
    pub(super) fn none(last_offset: Offset) -> Self {
        Self { records: BTreeMap::new(), last_offset }
    }
}

/// Reads up to `bytes_max` bytes of records between two inclusive offsets. Waits up to `REMOTE_READ_TIMEOUT` for
/// records that are only in remote storage.
pub(super) async fn read(
    partition: Arc<Partition>,
    (from, last): (Offset, Offset),
    bytes_max: usize,
) -> Contents {
    let watch = Arc::new(Watch::default());
    let watching = Watching::new(&partition, &watch, 0);
    let reading = Reading { contents: Contents::none(last), bytes_left: bytes_max, bytes_max };
    let mut source = Source { watching, next: from, last, reading };
    let deadline = Instant::now() + REMOTE_READ_TIMEOUT;
    loop {
        let is_on_its_way;
        let read = move || {
            let is_on_its_way = source.read(clock::now());
            (source, is_on_its_way)
        };
        (source, is_on_its_way) = file_work::run(read).await;
        if !is_on_its_way {
            break;
        }
        if timeout_at(deadline, watch.notified()).await.is_err() {
            let (partition, offset) = (partition.id(), source.next.0);
            tracing::warn!(%partition, offset, "failed to copy records to a dead-letter queue: remote storage timed out");
            break;
        }
    }
    source.reading.contents
}

/// The partition and offset range to read.
struct Source {
    /// Signals when records have arrived from remote storage.
    watching: Watching,
    next: Offset,
    last: Offset,
    reading: Reading,
}

/// The records read so far.
struct Reading {
    contents: Contents,
    bytes_left: usize,
    bytes_max: usize,
}

impl Source {
    /// Reads as far as possible. Returns true if more records are being fetched from remote storage.
    fn read(&mut self, now: Millis) -> bool {
        let partition = Arc::clone(self.watching.partition());
        // Retention may have removed the first records.
        let offsets = partition.offsets(LeaderEpoch::NONE, now);
        self.next = offsets.map_or(self.next, |offsets| self.next.max(offsets.log_start_offset));
        let mut bytes = Vec::new();
        while self.next <= self.last {
            bytes.clear();
            let read = self.read_some(&partition, now).map_err(|error| error.to_string());
            let read = read.and_then(|read| match read.slice {
                Some(slice) => slice.read_to(&mut bytes).map(|_| false).map_err(|error| error.to_string()),
                None => Ok(read.is_remote),
            });
            match read {
                Ok(false) => {}
                Ok(true) => return true,
                Err(error) => {
                    tracing::warn!(partition = %partition.id(), offset = self.next.0, %error, "failed to copy records to a dead-letter queue");
                    return false;
                }
            }
            match self.reading.add(&bytes, (self.next, self.last)) {
                Some(end) if end > self.next => self.next = end,
                _ => return false,
            }
        }
        false
    }

    fn read_some(&self, partition: &Partition, now: Millis) -> Result<PartitionRead, PartitionError> {
        let request = ReadRequest::by_leader(self.next, READ_BYTES);
        let read = partition.read(request, now)?;
        if !read.is_remote {
            return Ok(read);
        }
        // Only reads bounded by the high watermark are served from remote storage.
        let isolation = FetchIsolation::HighWatermark;
        self.watching.arm(self.next, isolation);
        partition.read(ReadRequest { isolation, ..request }, now)
    }
}

impl Reading {
    /// Adds the records of whole batches and returns the next offset. Returns `None` if the size limit or the
    /// end of the range is reached.
    fn add(&mut self, bytes: &[u8], (from, last): (Offset, Offset)) -> Option<Offset> {
        let mut end = from;
        for (header, batch) in Batches::new(bytes).map_while(Result::ok) {
            if header.base_offset > last {
                return None;
            }
            if header.next_offset() > from && !self.add_batch(&header, batch, (from, last)) {
                return None;
            }
            end = end.max(header.next_offset());
        }
        Some(end)
    }

    /// Adds one batch's records and returns whether there is room for more.
    fn add_batch(&mut self, header: &BatchHeader, batch: &[u8], (from, last): (Offset, Offset)) -> bool {
        if header.attributes.is_control() {
            return true;
        }
        let block = batch.get(BATCH_HEADER_LEN..).unwrap_or_default();
        let mut plain = Vec::new();
        let block = match header.attributes.compression() {
            Ok(Compression::None) => block,
            Ok(codec) if decompress(codec, block, DECOMPRESSED_BYTES_MAX, &mut plain).is_ok() => &plain,
            _ => return true,
        };
        for record in Records::new(block, header.records_count).map_while(Result::ok) {
            let offset = Offset(header.base_offset.0.saturating_add(record.offset_delta.into()));
            if offset < from {
                continue;
            }
            if offset > last {
                break;
            }
            let len = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
            let headers = record.headers.map(|(name, value)| (String::from_utf8_lossy(name), value));
            let headers_size: usize =
                headers.clone().map(|(name, value)| HEADER_OVERHEAD + name.len() + len(value)).sum();
            let size = len(record.key) + len(record.value) + headers_size;
            if size > self.bytes_max {
                continue;
            }
            let Some(left) = self.bytes_left.checked_sub(size) else {
                self.contents.last_offset = Offset(offset.0 - 1);
                return false;
            };
            self.bytes_left = left;
            let content = Content {
                key: record.key.map(Into::into),
                value: record.value.map(Into::into),
                headers: headers.map(|(name, value)| (name.into_owned(), value.map(Into::into))).collect(),
                size,
            };
            self.contents.records.insert(offset, content);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use model::BatchBuilder;

    use super::*;

    #[test]
    fn records_are_copied_from_all_batch_types_up_to_the_size_limit() {
        const LARGE: &str = "a value that is larger than four of the other records";
        let batch = |base_offset, codec, values: &[&str]| {
            let mut builder =
                BatchBuilder::new().with_base_offset(Offset(base_offset)).with_compression(codec, None);
            if base_offset == 2 {
                builder = builder.transactional();
            }
            for value in values {
                builder.push(1, Some(b"k"), Some(value.as_bytes()), &[("h", None)]);
            }
            builder.build()
        };
        let log = [
            batch(0, Compression::None, &["a", "b"]),
            batch(2, Compression::Lz4, &["c", LARGE, "d"]),
            batch(9, Compression::Zstd, &["e", "f", "g"]),
        ]
        .concat();
        let read = |from, last, bytes_max| {
            let contents = Contents::none(Offset(last));
            let mut reading = Reading { contents, bytes_left: bytes_max, bytes_max };
            let end = reading.add(&log, (Offset(from), Offset(last)));
            let Contents { records, last_offset } = reading.contents;
            let text = |(offset, content): (Offset, Content)| {
                format!("{}{}", offset.0, String::from_utf8(content.value.unwrap()).unwrap())
            };
            let records: Vec<_> = records.into_iter().map(text).collect();
            (records.join(" "), last_offset.0, end.map(|end| end.0))
        };
        assert_eq!(read(1, 10, 13 * 4), ("1b 2c 4d 9e".to_owned(), 9, None));
        assert_eq!(read(1, 3, 100), (format!("1b 2c 3{LARGE}"), 3, None));
        assert_eq!(read(10, 20, 100), ("10f 11g".to_owned(), 20, Some(12)));
    }
}
