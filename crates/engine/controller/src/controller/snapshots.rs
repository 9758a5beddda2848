//! Metadata snapshots for observers: the active controller serves them in chunks, and the observer
//! reassembles them.

use std::fmt;
use std::io;

use bytes::Bytes;
use model::{Offset, clamp};

use super::Controller;
use crate::node::Node;
use crate::raft::{SnapshotId, SnapshotReader};

/// A chunk of a snapshot, with the snapshot's total size.
#[derive(Clone, Debug)]
pub struct SnapshotChunk {
    pub bytes: Bytes,
    pub size_bytes: u64,
}

/// The latest metadata snapshot on this node's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NewestSnapshot {
    pub size_bytes: u64,
    /// Time since the snapshot was written.
    pub age_ms: i64,
}

/// The reason why a snapshot chunk cannot be served.
#[derive(Debug)]
pub enum FetchSnapshotError {
    NotActive,
    /// The snapshot does not exist, or has been deleted.
    NotFound,
    /// The position is outside the snapshot.
    PositionOutOfRange,
    Unreadable(io::Error),
}

/// A snapshot that an observer is fetching.
pub struct SnapshotFetch {
    id: SnapshotId,
    reader: SnapshotReader,
    position: u64,
}

impl fmt::Debug for SnapshotFetch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SnapshotFetch").field("id", &self.id).field("position", &self.position).finish()
    }
}

impl SnapshotFetch {
    #[must_use]
    pub fn id(&self) -> SnapshotId {
        self.id
    }

    /// Returns the position of the next chunk.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.position
    }

    /// Appends the next chunk.
    ///
    /// # Errors
    /// The chunk is corrupt.
    pub fn push(&mut self, piece: &[u8]) -> io::Result<()> {
        self.position += piece.len() as u64;
        self.reader.push(piece)
    }
}

impl Controller {
    /// Reads a chunk of a snapshot on the active controller.
    ///
    /// # Errors
    /// See [`FetchSnapshotError`].
    pub fn fetch_snapshot(
        &self,
        id: SnapshotId,
        position: i64,
        bytes_max: usize,
    ) -> Result<SnapshotChunk, FetchSnapshotError> {
        let Node::Voter(node) = &self.node else { return Err(FetchSnapshotError::NotActive) };
        if !self.is_active() {
            return Err(FetchSnapshotError::NotActive);
        }
        let is_before = position < 0;
        let position = clamp::unsigned(position);
        let read = node.read_snapshot(id, position, bytes_max).map_err(FetchSnapshotError::Unreadable)?;
        let (bytes, size_bytes) = read.ok_or(FetchSnapshotError::NotFound)?;
        if is_before || position >= size_bytes {
            return Err(FetchSnapshotError::PositionOutOfRange);
        }
        Ok(SnapshotChunk { bytes, size_bytes })
    }

    /// Checks the disk for the latest snapshot. Returns `None` if there is none, it cannot be read, or this
    /// node is not a controller.
    #[must_use]
    pub fn newest_snapshot(&self) -> Option<NewestSnapshot> {
        let (size_bytes, written) = self.node.voter()?.newest_stored_snapshot()?;
        let age_ms = (self.options.clock)().0.saturating_sub(written.0).max(0);
        Some(NewestSnapshot { size_bytes, age_ms })
    }

    /// Starts fetching the snapshot that this observer was directed to.
    #[must_use]
    pub fn begin_snapshot(&self, id: SnapshotId) -> SnapshotFetch {
        let reader = SnapshotReader::new(&self.options.cluster_id, id);
        SnapshotFetch { id, reader, position: 0 }
    }

    /// Replaces the image with a fully fetched snapshot, unless the snapshot is older.
    ///
    /// # Errors
    /// The snapshot is incomplete.
    pub fn apply_snapshot(&self, fetched: SnapshotFetch) -> io::Result<()> {
        if let Some(reason) = self.failure() {
            return Err(io::Error::other(reason));
        }
        let SnapshotFetch { id, reader, position } = fetched;
        let (image, voters) = reader.finish_image()?;
        if id.end_offset > Offset(self.published.image().offset().0 + 1) {
            let (end_offset, epoch) = (id.end_offset.0, id.epoch.0);
            tracing::info!(
                end_offset,
                epoch,
                bytes = position,
                "loaded a metadata snapshot from the active controller"
            );
            if let Node::Observer(observer) = &self.node {
                observer.learn(voters);
            }
            self.published.replace(&image);
        }
        Ok(())
    }
}
