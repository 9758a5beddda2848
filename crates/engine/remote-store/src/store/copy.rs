//! Uploads segments in parts, and deletes them.

use std::sync::Arc;

use bytes::Bytes;
use model::clamp;
use object_store::path::Path;
use object_store::{MultipartUpload, PutPayload};
use storage::fs::File;
use storage::fs::mapped_reads::copy_exact_at;
use storage::fs::serving::allow_blocking;
use supervisor::Task;
use tokio::runtime::Handle;
use tokio::task::{JoinError, JoinSet};
use transport::buffer::BufferPool;

use super::names::{INDEXES, LOG};
use super::{Inner, LogState, RemoteStore, SegmentFiles};
use crate::error::RemoteError;
use crate::indexes::{IndexEntry, SegmentIndexes};
use crate::segment::RemoteSegment;
use crate::topic_id_partition::TopicIdPartition;
use crate::uploads::Uploads;
use crate::walk::SegmentWalk;

/// Size of an upload part; stores require at least 5 MiB. A smaller segment is sent in one request.
pub(super) const PART_BYTES: u64 = 8 << 20;
/// Maximum number of parts of one segment in flight.
const PARTS_AT_ONCE: usize = 3;
/// Bytes of a part written per system call. Some kernels do not preempt within a call, so writing a part in
/// one piece would delay client requests by milliseconds.
const PIECE_BYTES: usize = 128 << 10;
/// Maximum size of an `.indexes` object.
pub(super) const INDEXES_BYTES_MAX: u64 = 256 << 20;

impl RemoteStore {
    /// Uploads a segment and returns the number of bytes sent. The store has all of it on return. Parts of 8
    /// MiB are read on the blocking pool, at most eight at a time across all uploads.
    ///
    /// # Errors
    /// `Local` if the file's batches are corrupt or do not belong to the segment. After any error or
    /// cancellation, objects may be left behind; see [`RemoteStore::delete`].
    pub async fn copy(
        &self,
        partition: &TopicIdPartition,
        segment: &RemoteSegment,
        files: SegmentFiles,
    ) -> Result<u64, RemoteError> {
        let store_id = self.check().await?;
        self.inner.create_local_folder(partition).await;
        let path = self.inner.path_of(partition, segment, LOG);
        let copying =
            Copying { inner: &self.inner, path: &path, size: segment.size_bytes.into(), log: files.log };
        let entries = copying.run(SegmentWalk::new(segment)).await?;
        let indexes = SegmentIndexes {
            segment_id: segment.id,
            start_offset: segment.start_offset,
            log_bytes: segment.size_bytes.into(),
            entries,
            aborted: files.aborted,
            leader_epochs: files.leader_epochs,
            producer_snapshot: files.producer_snapshot,
        };
        let indexes = Bytes::from(indexes.encode());
        let bytes = u64::from(segment.size_bytes) + indexes.len() as u64;
        self.inner.objects.write(&self.inner.path_of(partition, segment, INDEXES), indexes).await?;
        // The upload does not count if the directory has been unmounted, or if other brokers will look for it
        // in another store.
        self.check_id_unchanged(segment.store_id().unwrap_or(store_id)).await?;
        Ok(bytes)
    }

    /// Deletes whichever objects of a segment exist.
    ///
    /// # Errors
    /// Some objects may remain, so call it again.
    pub async fn delete(
        &self,
        partition: &TopicIdPartition,
        segment: &RemoteSegment,
    ) -> Result<(), RemoteError> {
        // Check the marker: in an empty or unmounted location, every object looks deleted.
        self.recheck().await?;
        for suffix in [LOG, INDEXES] {
            self.inner.objects.delete(&self.inner.path_of(partition, segment, suffix)).await?;
        }
        Ok(())
    }

    /// Returns the state of the log at the end of a segment.
    ///
    /// # Errors
    /// `Missing`, `Damaged`, or the store is unavailable.
    pub async fn log_state(
        &self,
        partition: &TopicIdPartition,
        segment: &RemoteSegment,
    ) -> Result<LogState, RemoteError> {
        self.check().await?;
        let indexes = self.inner.load_indexes(partition, segment).await?;
        Ok(LogState { leader_epochs: indexes.leader_epochs, producer_snapshot: indexes.producer_snapshot })
    }
}

impl Inner {
    pub(super) async fn load_indexes(
        &self,
        partition: &TopicIdPartition,
        segment: &RemoteSegment,
    ) -> Result<SegmentIndexes, RemoteError> {
        let path = self.path_of(partition, segment, INDEXES);
        let bytes = self.objects.read_whole(&path, INDEXES_BYTES_MAX).await?;
        let indexes = SegmentIndexes::decode(&bytes).map_err(|reason| RemoteError::damaged(&path, reason))?;
        let is_its = indexes.segment_id == segment.id
            && indexes.start_offset == segment.start_offset
            && indexes.log_bytes == u64::from(segment.size_bytes);
        if is_its {
            Ok(indexes)
        } else {
            Err(RemoteError::damaged(&path, "the index belongs to a different segment"))
        }
    }
}

/// The upload of a `.log` file.
struct Copying<'a> {
    inner: &'a Inner,
    path: &'a Path,
    size: u64,
    log: Arc<dyn File>,
}

impl Copying<'_> {
    async fn run(&self, walk: SegmentWalk) -> Result<Vec<IndexEntry>, RemoteError> {
        let entries = if self.size <= PART_BYTES {
            let _permit = self.inner.parts.acquire().await;
            let (walk, bytes) = self.part(walk, 0).await?;
            let entries = walk.finish().map_err(|reason| self.unusable(reason))?;
            self.inner.objects.write(self.path, bytes).await?;
            entries
        } else {
            let mut upload = Upload(Some(self.inner.objects.begin(self.path).await?));
            let sent = self.send_parts(&mut upload, walk).await;
            upload.end(self.inner.objects.uploads(), self.path, sent).await?
        };
        let stored = self.inner.objects.size(self.path).await?;
        if stored != self.size {
            return Err(RemoteError::damaged(
                self.path,
                format!("the object has {stored} bytes, but {} were sent", self.size),
            ));
        }
        Ok(entries)
    }

    async fn send_parts(
        &self,
        upload: &mut Upload,
        mut walk: SegmentWalk,
    ) -> Result<Vec<IndexEntry>, RemoteError> {
        let failed = |error: JoinError| Err(RemoteError::of("write", self.path, &error.into()));
        let mut under_way = JoinSet::new();
        let mut position = 0;
        while position < self.size {
            if under_way.len() >= PARTS_AT_ONCE
                && let Some(sent) = under_way.join_next().await
            {
                sent.unwrap_or_else(failed)?;
            }
            let permit = Arc::clone(&self.inner.parts).acquire_owned().await;
            let (next, bytes) = self.part(walk, position).await?;
            (walk, position) = (next, position + bytes.len() as u64);
            let Some(upload) = &mut upload.0 else { break };
            let part = upload.put_part(in_pieces(&bytes));
            let (uploads, path, len) =
                (Arc::clone(self.inner.objects.uploads()), self.path.clone(), bytes.len());
            Task::isolated("remote-upload").spawn_in(&mut under_way, async move {
                let _permit = permit;
                uploads.send(&path, len, part).await
            });
        }
        while let Some(sent) = under_way.join_next().await {
            sent.unwrap_or_else(failed)?;
        }
        walk.finish().map_err(|reason| self.unusable(reason))
    }

    /// Reads and verifies the part at `position`, once the quota allows it.
    async fn part(&self, mut walk: SegmentWalk, position: u64) -> Result<(SegmentWalk, Bytes), RemoteError> {
        let len = clamp::size((self.size - position).min(PART_BYTES));
        if let Some(pace) = &self.inner.copy_pace {
            tokio::time::sleep(pace(len)).await;
        }
        let log = Arc::clone(&self.log);
        let read = allow_blocking(move || {
            // The store's client keeps a part for retries, so it gets a copy and not the map.
            let mut buffer = BufferPool::shared().take_whole(len);
            let part = buffer.bytes_mut().get_mut(..len).unwrap_or_default();
            copy_exact_at(&*log, part, position).map_err(|error| error.to_string())?;
            let bytes = buffer.freeze(len);
            walk.take(&bytes)?;
            Ok((walk, bytes))
        });
        let read = Task::isolated("remote-upload").spawn_blocking(read).await;
        read.unwrap_or_else(|error| Err(error.to_string())).map_err(|reason| self.unusable(reason))
    }

    fn unusable(&self, reason: String) -> RemoteError {
        RemoteError::Local { object: self.path.to_string(), reason }
    }
}

fn in_pieces(bytes: &Bytes) -> PutPayload {
    let pieces = (0..bytes.len()).step_by(PIECE_BYTES);
    pieces.map(|from| bytes.slice(from..bytes.len().min(from + PIECE_BYTES))).collect()
}

/// A multipart upload that is aborted unless it completes. Otherwise the store would keep and bill its parts
/// without listing them.
struct Upload(Option<Box<dyn MultipartUpload>>);

impl Upload {
    async fn end<T>(
        mut self,
        uploads: &Uploads,
        path: &Path,
        sent: Result<T, RemoteError>,
    ) -> Result<T, RemoteError> {
        let Some(upload) = &mut self.0 else { return sent };
        let ended = match sent {
            Ok(sent) => uploads.send(path, 0, upload.complete()).await.map(|_| sent),
            Err(error) => Err(error),
        };
        if ended.is_err()
            && let Err(error) = uploads.send(path, 0, upload.abort()).await
        {
            tracing::debug!(object = %path, %error, "failed to abort a multipart upload; its parts may remain in the store");
        }
        self.0 = None;
        ended
    }
}

impl Drop for Upload {
    fn drop(&mut self) {
        if let Some(mut upload) = self.0.take()
            && let Ok(runtime) = Handle::try_current()
        {
            Task::isolated("remote-upload-cleanup")
                .spawn_on(&runtime, async move { drop(upload.abort().await) });
        }
    }
}
