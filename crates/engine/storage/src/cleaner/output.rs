//! Writes the output segment of a compaction, with file names that end in `.cleaned`.

use std::io::IoSlice;
use std::sync::Arc;

use model::{BatchHeader, Millis, Offset};

use super::Pace;
use crate::error::StorageError;
use crate::fs::{BackgroundWriter, DiskBacklog, File};
use crate::gaps::GapIndexWriter;
use crate::location::LogLocation;
use crate::segment::Segment;
use crate::txn_index::AbortedTxn;

/// Bytes buffered before a write.
const WRITE_BYTES: usize = 1 << 20;
/// Bytes written between syncs, at most. Syncing a whole segment at once would delay the syncs of appends for a long
/// time.
const SYNC_BYTES: u64 = 16 << 20;

/// A `.cleaned` segment that is being written.
pub(crate) struct Output<'a> {
    segment: Segment,
    file: Arc<dyn File>,
    gap_index: GapIndexWriter,
    pending: Vec<u8>,
    writer: BackgroundWriter<'a>,
    interval_bytes: i32,
    pace: &'a dyn Pace,
}

impl<'a> Output<'a> {
    pub(crate) fn create(
        location: &Arc<LogLocation>,
        base_offset: Offset,
        interval_bytes: i32,
        now: Millis,
        pace: &'a dyn Pace,
        backlog: &'a DiskBacklog,
    ) -> Result<Self, StorageError> {
        // An earlier process may have left the end of its swap unsynced. A power loss could then bring back its `.swap` files beside
        // these, and startup would throw them away.
        location.fs.sync_dir(&location.dir).map_err(|error| StorageError::io(&location.dir, error))?;
        let segment = Segment::new(location, base_offset, now);
        // A failed run may have left these files behind.
        segment.remove()?;
        let file = segment.create_file()?;
        let gap_index = GapIndexWriter::new(location, base_offset);
        let writer = BackgroundWriter::new(backlog);
        Ok(Self { segment, file, gap_index, pending: Vec::new(), writer, interval_bytes, pace })
    }

    pub(crate) fn push(&mut self, header: &BatchHeader, batch: &[u8]) -> Result<(), StorageError> {
        self.segment.add(header, self.interval_bytes);
        // The index files are synced at the end.
        drop(self.segment.maybe_write_out());
        self.gap_index.add(header).map_err(|error| StorageError::io(&self.segment.path(), error))?;
        self.pending.extend_from_slice(batch);
        if self.pending.len() >= WRITE_BYTES { self.write() } else { Ok(()) }
    }

    fn write(&mut self) -> Result<(), StorageError> {
        let failed = |error| StorageError::io(&self.segment.path(), error);
        let bytes = self.pending.len() as u64;
        let position = self.segment.size - bytes;
        self.file.write_at(&[IoSlice::new(&self.pending)], position).map_err(failed)?;
        self.writer.pace(bytes, SYNC_BYTES, || self.file.sync_data()).map_err(failed)?;
        self.pending.clear();
        self.pace.did_io(bytes);
        Ok(())
    }

    /// Completes the files and syncs their contents, but not their directory entries. Deletes them on
    /// failure.
    pub(crate) fn finish(mut self, aborted: &[AbortedTxn]) -> Result<Segment, StorageError> {
        match self.complete(aborted) {
            Ok(()) => Ok(self.segment),
            Err(error) => {
                self.discard();
                Err(error)
            }
        }
    }

    fn complete(&mut self, aborted: &[AbortedTxn]) -> Result<(), StorageError> {
        self.write()?;
        let path = self.segment.path();
        let failed = |error| StorageError::io(&path, error);
        // Create the transaction index even if it is empty: it replaces the old segment's.
        self.segment.txn_index.create_file()?;
        for aborted in aborted {
            self.segment.txn_index.push(*aborted)?;
        }
        self.gap_index.finish().map_err(failed)?;
        let files = self.segment.seal()?;
        files.iter().try_for_each(|file| file.sync_data()).map_err(failed)?;
        self.writer.sync(|| self.file.sync_data()).map_err(failed)
    }

    /// Deletes the files.
    pub(crate) fn discard(self) {
        discard(&self.segment);
    }
}

/// Deletes the output files. Any that cannot be deleted are removed at the next startup.
pub(crate) fn discard(segment: &Segment) {
    if let Err(error) = segment.remove() {
        tracing::warn!(%error, "failed to delete unused compaction output");
    }
}
