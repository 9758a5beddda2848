//! Reads a bounded sample of a topic's keys.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use model::{BATCH_HEADER_LEN, BatchHeader, Batches, Compression, Records, clamp, decompress};
use tokio::time::{Instant, timeout_at};

use super::PlacementError;
use crate::admin::Wait;
use crate::admin::offsets::{self, OffsetSpec, Wanted};
use crate::{ClientError, Cluster, RangeReader, RawBatches, ReaderOptions, Seek};

/// Offsets read at each end of the logs, shared among the partitions.
const OFFSETS: i32 = 4096;
const PARTITION_OFFSETS_MIN: i32 = 16;
/// Size of a fetch response. Reading one end of the logs stops after that many bytes, if the sample has [`KEYS_ENOUGH`].
const FETCH_BYTES: i32 = 1 << 20;
const PARTITION_BYTES_MIN: i32 = 16 << 10;
const KEYS_ENOUGH: usize = 64;
/// Limits on reading one end of the logs.
const BYTES_MAX: usize = 8 << 20;
const TIMEOUT: Duration = Duration::from_secs(5);
/// A batch that decompresses to more is skipped. The console samples in a broker's memory.
const BATCH_BYTES_MAX: usize = 16 << 20;

/// The keys of the newest and the oldest records of each partition.
///
/// Tombstones are left out, because one that missed its key says nothing about where the key is. So are empty keys, which
/// librdkafka places at random.
#[derive(Clone, Debug, Default)]
pub struct KeySample {
    pub(super) topic: String,
    pub(super) partition_count: i32,
    /// The partitions in which each key was found.
    pub(super) found: BTreeMap<Vec<u8>, BTreeSet<i32>>,
    pub(super) is_complete: bool,
}

impl KeySample {
    /// Reads the sample, without joining a group. Partitions that are offline are left out, unless no other has a record.
    ///
    /// # Errors
    /// The topic cannot be described, or may have records of which none can be read.
    pub async fn read(cluster: &Arc<Cluster>, topic: &str) -> Result<Self, PlacementError> {
        let partition_count = clamp::count_i32(cluster.topic(topic).await?.partitions.len()).max(1);
        let options = ReaderOptions {
            committed_only: false,
            max_wait: Duration::from_millis(50),
            bytes_max: FETCH_BYTES,
            partition_bytes_max: (FETCH_BYTES / partition_count).max(PARTITION_BYTES_MIN),
        };
        let mut sampler = Sampler {
            reader: RangeReader::new(Arc::clone(cluster), options),
            sample: Self {
                topic: topic.to_owned(),
                partition_count,
                found: BTreeMap::new(),
                is_complete: true,
            },
            has_records: false,
            error: None,
        };
        let window = i64::from((OFFSETS / partition_count).max(PARTITION_OFFSETS_MIN));
        let mut logs = sampler.locate().await;
        let newest =
            logs.iter().map(|(partition, log)| (*partition, (log.end - window).max(log.start)..log.end));
        sampler.read(newest.collect()).await;
        // Old records show whether the topic had fewer partitions. Those in tiered storage are too costly to read.
        logs.retain(|(_, log)| log.end - log.start > window);
        let wanted =
            logs.iter().map(|(partition, _)| Wanted::new(topic, *partition, OffsetSpec::EarliestLocal));
        let local_starts =
            offsets::list_with(cluster, &wanted.collect::<Vec<_>>(), Wait::AtMost(TIMEOUT)).await;
        let mut oldest = Vec::new();
        for ((partition, log), local_start) in logs.into_iter().zip(local_starts) {
            let start = local_start.map_or(log.start, |local| local.offset.max(log.start));
            sampler.sample.is_complete &= start == log.start && log.end - log.start <= 2 * window;
            oldest.push((partition, start..(start + window).min(log.end - window)));
        }
        sampler.read(oldest).await;
        match sampler.error {
            Some(error) if !sampler.has_records => {
                Err(PlacementError::Unreadable { topic: topic.to_owned(), error })
            }
            _ => Ok(sampler.sample),
        }
    }

    /// Returns each key with each partition in which it was found.
    pub fn keys(&self) -> impl Iterator<Item = (&[u8], i32)> {
        self.found
            .iter()
            .flat_map(|(key, partitions)| partitions.iter().map(|partition| (&key[..], *partition)))
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.found.is_empty()
    }

    /// Returns whether every record of the topic was read.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.is_complete
    }

    pub(super) fn add(&mut self, key: &[u8], partition: i32) {
        self.found.entry(key.to_vec()).or_default().insert(partition);
    }
}

struct Sampler {
    reader: RangeReader,
    sample: KeySample,
    has_records: bool,
    /// The first reason why a partition was not read.
    error: Option<ClientError>,
}

impl Sampler {
    /// Returns the offsets of each partition that is available.
    async fn locate(&mut self) -> Vec<(i32, Range<i64>)> {
        for partition in 0..self.sample.partition_count {
            self.reader.add(&self.sample.topic, partition, Seek::START, Some(Seek::END));
        }
        let is_in_time = tokio::time::timeout(TIMEOUT, self.reader.locate_available()).await.is_ok();
        let logs = self.reader.ranges().map(|(_, partition, log)| (partition, log)).collect();
        self.finish_step(is_in_time);
        logs
    }

    async fn read(&mut self, ranges: Vec<(i32, Range<i64>)>) {
        for (partition, range) in ranges {
            self.reader.set_range(&self.sample.topic, partition, range);
        }
        let deadline = Instant::now() + TIMEOUT;
        let mut bytes = 0;
        while !self.reader.is_done() {
            let has_enough = bytes >= FETCH_BYTES as usize && self.sample.found.len() >= KEYS_ENOUGH;
            if has_enough || bytes >= BYTES_MAX {
                self.sample.is_complete = false;
                break;
            }
            let Ok(fetched) = timeout_at(deadline, self.reader.next_batches()).await else {
                return self.finish_step(false);
            };
            for RawBatches { partition, read, offsets, .. } in fetched {
                let read = read.unwrap_or_default();
                for (header, batch) in Batches::new(&read).map_while(Result::ok) {
                    let block = &batch[BATCH_HEADER_LEN..];
                    let added =
                        (bytes < BYTES_MAX).then(|| self.add_batch(partition, &header, block, &offsets));
                    let added = added.flatten();
                    self.sample.is_complete &= added.is_some();
                    bytes += added.unwrap_or(FETCH_BYTES as usize);
                }
            }
        }
        self.finish_step(true);
    }

    /// Adds the keys of a batch's records within `offsets`. Returns its decompressed size, or `None` if it cannot be decoded.
    fn add_batch(
        &mut self,
        partition: i32,
        header: &BatchHeader,
        block: &[u8],
        offsets: &Range<i64>,
    ) -> Option<usize> {
        self.has_records = true;
        if header.attributes.is_control() {
            return Some(block.len());
        }
        let codec = header.attributes.compression().ok()?;
        let mut plain = Vec::new();
        if codec != Compression::None {
            decompress(codec, block, BATCH_BYTES_MAX, &mut plain).ok()?;
        }
        let block = if codec == Compression::None { block } else { &plain };
        for record in Records::new(block, header.records_count) {
            let record = record.ok()?;
            let is_wanted =
                offsets.contains(&header.base_offset.0.saturating_add(record.offset_delta.into()));
            if let Some(key) = record.key.filter(|key| is_wanted && !key.is_empty() && record.value.is_some())
            {
                self.sample.add(key, partition);
            }
        }
        Some(block.len())
    }

    /// Notes the partitions that have failed, and clears the reader.
    fn finish_step(&mut self, is_in_time: bool) {
        let late = || ClientError::TimedOut { address: "a leader".to_owned(), after: TIMEOUT };
        let failed = self.reader.unavailable().next().map(ClientError::from);
        if let Some(error) = failed.or_else(|| (!is_in_time).then(late)) {
            self.sample.is_complete = false;
            self.error.get_or_insert(error);
        }
        self.reader.retain(&BTreeSet::new());
    }
}
