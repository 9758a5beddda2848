//! Reads the part of a topic that is within given bounds.

use std::sync::Arc;

use client::{ClientError, Cluster, Record};

use crate::Bounds;

#[derive(Clone, Debug, Default)]
pub struct ScanOptions {
    pub bounds: Bounds,
    /// Whether to wait for new records. Otherwise the scan ends at the end offsets that it found when opened.
    pub follow: bool,
    /// Whether to skip records of open and aborted transactions (`read_committed`).
    pub committed_only: bool,
}

/// Counts the chunks that [`Scan::next`] has returned.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    pub offsets_done: u64,
    /// Offsets between the start and end offsets that the scan found when opened, or `offsets_done` if larger.
    pub offsets_total: u64,
    /// Bytes fetched, before decompression.
    pub bytes: u64,
}

/// A partition that could not be read, or not to its end.
#[derive(Clone, Debug)]
pub struct Skipped {
    pub partition: i32,
    pub error: ClientError,
}

/// Fetched batches of one partition, not yet decompressed. `Send + 'static`. Iterating is CPU-bound, and yields
/// the records in order, at most a few thousand at a time. An error describes a corrupt batch, and is the last
/// item.
#[derive(Debug)]
pub struct Chunk {}

impl Chunk {
    pub fn partition(&self) -> i32 {
        unimplemented!()
    }

    /// Returns the offset at which the partition continues after this chunk.
    pub fn next_offset(&self) -> i64 {
        unimplemented!()
    }
}

impl Iterator for Chunk {
    type Item = Result<Vec<Record>, String>;

    fn next(&mut self) -> Option<Self::Item> {
        unimplemented!()
    }
}

/// A running scan, which prefetches a few MiB. Dropping it cancels its requests.
#[derive(Debug)]
pub struct Scan {}

impl Scan {
    /// Finds the start and end offset of each partition within the bounds.
    ///
    /// # Errors
    /// The topic does not exist, or the user may not read it.
    pub async fn open(
        _cluster: Arc<Cluster>,
        _topic: &str,
        _options: ScanOptions,
    ) -> Result<Self, ClientError> {
        unimplemented!()
    }

    /// Returns the next chunk, or `None` at the end. Each partition's chunks come in order. Cancel safe.
    ///
    /// # Errors
    /// The topic was deleted, or the user may not read it. An unavailable partition is not an error: see
    /// [`Self::skipped`].
    pub async fn next(&mut self) -> Result<Option<Chunk>, ClientError> {
        unimplemented!()
    }

    pub fn progress(&self) -> Progress {
        unimplemented!()
    }

    /// Returns the partitions skipped so far. If there are any, the caller must say that the result is incomplete.
    pub fn skipped(&self) -> &[Skipped] {
        unimplemented!()
    }
}
