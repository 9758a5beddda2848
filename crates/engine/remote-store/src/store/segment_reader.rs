//! Reads a `.log` object in chunks of 1 MiB that are shared between readers.
//!
//! For a sequential reader, the next chunks are prefetched, including those of the following segments. The readers divide
//! the cache among them and release the chunks that they have passed, so that read-ahead does not evict unread chunks.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use model::{Offset, clamp};
use object_store::path::Path;

use super::Inner;
use super::names::LOG;
use crate::cache::Found;
use crate::error::RemoteError;
use crate::indexes::INTERVAL_BYTES;
use crate::remote_log::Piece;
use crate::segment::RemoteSegment;
use crate::topic_id_partition::TopicIdPartition;

pub(super) const CHUNK_BYTES: u64 = 1 << 20;
/// Most chunks read ahead for a sequential reader. A new reader gets `INITIAL_READ_AHEAD_CHUNKS`.
const READ_AHEAD_CHUNKS_MAX: usize = 8;
const INITIAL_READ_AHEAD_CHUNKS: usize = 1;
/// Chunks of a reader's share that are not for read-ahead: the two that a batch may span, and a spare one for new readers.
const RESERVED_CHUNKS: usize = 3;

pub(super) struct SegmentReader<'a> {
    inner: &'a Arc<Inner>,
    partition: &'a TopicIdPartition,
    segment: &'a Arc<RemoteSegment>,
    /// The pieces that follow this segment.
    following: &'a [Piece],
    read_ahead_chunks: usize,
    has_guessed: bool,
    path: Path,
    pub(super) size: u64,
}

impl<'a> SegmentReader<'a> {
    pub(super) fn new(
        inner: &'a Arc<Inner>,
        partition: &'a TopicIdPartition,
        segment: &'a Arc<RemoteSegment>,
        following: &'a [Piece],
        read_ahead_chunks: usize,
    ) -> Self {
        let (path, size) = (inner.path_of(partition, segment, LOG), segment.size_bytes.into());
        Self { inner, partition, segment, following, read_ahead_chunks, has_guessed: false, path, size }
    }

    /// Prefetches the chunks that would hold `offset` if all records had the same size. Used while waiting
    /// for the index, so that index and data arrive in one round trip.
    pub(super) fn guess(&mut self, offset: Offset) {
        self.has_guessed = true;
        let offsets = |from: Offset, to: Offset| u128::try_from(to.0.saturating_sub(from.0)).unwrap_or(0);
        let (start, end) = (self.segment.start_offset, self.segment.end_offset());
        let position = u128::from(self.size) * offsets(start, offset) / offsets(start, end).max(1);
        let border =
            u64::try_from(position).unwrap_or(self.size).saturating_add(CHUNK_BYTES / 2) / CHUNK_BYTES;
        // Fetch the chunks on both sides of the nearest boundary.
        self.inner.prefetch_chunks(self.partition, self.chunks_from(border.saturating_sub(1)).take(2));
    }

    /// Returns at least `needed` bytes from `position`, or `Damaged` if the segment ends first. Returns up to
    /// `wanted` bytes if they are already cached.
    pub(super) async fn read(
        &self,
        position: u64,
        needed: usize,
        wanted: usize,
    ) -> Result<Bytes, RemoteError> {
        let needed_end = position.saturating_add(needed.max(1) as u64);
        if needed_end > self.size {
            return Err(RemoteError::damaged(&self.path, "the segment ends in the middle of a batch"));
        }
        let (first, last) = (position / CHUNK_BYTES, (needed_end - 1) / CHUNK_BYTES);
        let reads_on = !self.has_guessed && self.cached(first).is_some();
        let chunks: Vec<_> = (first..=last).map(|number| self.chunk(number)).collect();
        let ahead = if reads_on { self.read_ahead_chunks } else { INITIAL_READ_AHEAD_CHUNKS };
        self.inner.prefetch_chunks(self.partition, self.chunks_from(last + 1).take(ahead));
        let skipped = clamp::size(position % CHUNK_BYTES);
        let (mut parts, mut len) = (Vec::with_capacity(chunks.len() + 1), 0);
        for chunk in chunks {
            let chunk = chunk.wait().await?;
            let part = if parts.is_empty() { chunk.slice(skipped.min(chunk.len())..) } else { chunk };
            len += part.len();
            parts.push(part);
        }
        let mut next = last + 1;
        while len < wanted
            && let Some(chunk) = self.cached(next)
        {
            let part = chunk.slice(..chunk.len().min(wanted - len));
            (len, next) = (len + part.len(), next + 1);
            parts.push(part);
        }
        Ok(join(&parts))
    }

    /// Returns exactly these bytes. Uses the chunks that were read ahead earlier, and downloads the rest without caching it.
    pub(super) async fn read_range(
        &self,
        Range { mut start, end }: Range<u64>,
    ) -> Result<Bytes, RemoteError> {
        let mut parts = Vec::new();
        while start < end {
            let skipped = clamp::size(start % CHUNK_BYTES);
            let mut part = match self.cached(start / CHUNK_BYTES).filter(|chunk| skipped < chunk.len()) {
                Some(chunk) => chunk.slice(skipped..),
                None => {
                    let _permit = self.inner.reads.acquire().await;
                    self.inner.objects.read(&self.path, start..end, self.size).await?
                }
            };
            part.truncate(clamp::size(end - start));
            start += part.len() as u64;
            parts.push(part);
        }
        Ok(join(&parts))
    }

    /// Evicts the chunks of the bytes that were `read`, except those that the next read needs.
    pub(super) fn release(&self, read: Range<u64>) {
        let end = if read.end < self.size {
            // The next read begins at an index entry.
            read.end.saturating_sub(INTERVAL_BYTES) / CHUNK_BYTES
        } else {
            self.size.div_ceil(CHUNK_BYTES)
        };
        for number in read.start.saturating_sub(INTERVAL_BYTES) / CHUNK_BYTES..end {
            self.inner.chunks.forget(&key(self.segment, number));
        }
    }

    /// Returns the error for bytes that are not valid batches. Evicts their chunks, so that the next read
    /// refetches them in case they were corrupted in transit.
    pub(super) fn damaged(&self, position: u64, len: usize, reason: String) -> RemoteError {
        for number in position / CHUNK_BYTES..=(position + len as u64) / CHUNK_BYTES {
            self.inner.chunks.forget(&key(self.segment, number));
        }
        RemoteError::damaged(&self.path, reason)
    }

    fn cached(&self, number: u64) -> Option<Bytes> {
        self.inner.chunks.get(&key(self.segment, number))
    }

    fn chunk(&self, number: u64) -> Found<Bytes> {
        self.inner.chunk(self.partition, self.segment, number)
    }

    /// Returns the chunks of this segment from `number` on, followed by those of the later segments.
    fn chunks_from(&self, number: u64) -> impl Iterator<Item = (&'a Arc<RemoteSegment>, u64)> {
        let of = |segment: &'a Arc<RemoteSegment>, from| {
            let end = u64::from(segment.size_bytes).div_ceil(CHUNK_BYTES);
            (from..end).map(move |number| (segment, number))
        };
        of(self.segment, number).chain(self.following.iter().flat_map(move |piece| of(&piece.segment, 0)))
    }
}

fn join(parts: &[Bytes]) -> Bytes {
    match parts {
        [part] => part.clone(),
        _ => parts.concat().into(),
    }
}

fn key(segment: &RemoteSegment, number: u64) -> (model::Uuid, u32) {
    // A segment has at most 4 GiB.
    (segment.id, u32::try_from(number).unwrap_or(u32::MAX))
}

impl Inner {
    /// Returns how many chunks each of `readers` may read ahead.
    pub(super) fn read_ahead_chunks(&self, readers: usize) -> usize {
        let share = self.chunks.bytes_max / clamp::size(CHUNK_BYTES) / readers.max(1);
        share.saturating_sub(RESERVED_CHUNKS).min(READ_AHEAD_CHUNKS_MAX)
    }

    fn chunk(
        self: &Arc<Self>,
        partition: &TopicIdPartition,
        segment: &RemoteSegment,
        number: u64,
    ) -> Found<Bytes> {
        self.chunks.get_or_load(&key(segment, number), || {
            let (inner, path) = (Arc::clone(self), self.path_of(partition, segment, LOG));
            let size = u64::from(segment.size_bytes);
            async move {
                let _permit = inner.reads.acquire().await;
                let from = number * CHUNK_BYTES;
                let bytes = inner.objects.read(&path, from..(from + CHUNK_BYTES).min(size), size).await?;
                let len = bytes.len();
                Ok((bytes, len))
            }
        })
    }

    /// Prefetches chunks, unless all read permits are in use.
    fn prefetch_chunks<'a>(
        self: &Arc<Self>,
        partition: &TopicIdPartition,
        chunks: impl Iterator<Item = (&'a Arc<RemoteSegment>, u64)>,
    ) {
        for (segment, number) in chunks {
            if self.reads.available_permits() == 0 {
                return;
            }
            drop(self.chunk(partition, segment, number));
            if number == 0 {
                // A reader that continues past the first records needs the index.
                drop(self.indexes(partition, segment));
            }
        }
    }
}
