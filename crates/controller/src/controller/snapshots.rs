//! Snapshots of the metadata for nodes that follow it from outside the quorum: the active controller hands them out in
//! pieces, and an observer puts them together.

use std::fmt;
use std::io;

use bytes::Bytes;
use model::Offset;

use super::Controller;
use crate::node::Node;
use crate::raft::{SnapshotId, SnapshotReader};

/// A piece of a snapshot, and how long the whole is.
#[derive(Clone, Debug)]
pub struct SnapshotPiece {
    pub bytes: Bytes,
    pub size_bytes: u64,
}

/// The newest snapshot of the metadata that this node has on disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NewestSnapshot {
    pub size_bytes: u64,
    /// Since it was written.
    pub age_ms: i64,
}

/// Why there is no piece.
#[derive(Debug)]
pub enum SnapshotRefusal {
    NotActive,
    /// There is none of that name, or none any more.
    NotFound,
    /// It ends before.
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

    /// Where the next piece begins.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.position
    }

    /// Takes the next piece.
    ///
    /// # Errors
    /// It is damaged.
    pub fn push(&mut self, piece: &[u8]) -> io::Result<()> {
        self.position += piece.len() as u64;
        self.reader.push(piece)
    }
}

impl Controller {
    /// A piece of a snapshot that the active controller has.
    ///
    /// # Errors
    /// See [`SnapshotRefusal`].
    pub fn fetch_snapshot(
        &self,
        id: SnapshotId,
        position: i64,
        bytes_max: usize,
    ) -> Result<SnapshotPiece, SnapshotRefusal> {
        let Node::Voter(node) = &self.node else { return Err(SnapshotRefusal::NotActive) };
        if !self.is_active() {
            return Err(SnapshotRefusal::NotActive);
        }
        let is_before = position < 0;
        let position = u64::try_from(position).unwrap_or(0);
        let read = node.read_snapshot(id, position, bytes_max).map_err(SnapshotRefusal::Unreadable)?;
        let (bytes, size_bytes) = read.ok_or(SnapshotRefusal::NotFound)?;
        if is_before || position >= size_bytes {
            return Err(SnapshotRefusal::PositionOutOfRange);
        }
        Ok(SnapshotPiece { bytes, size_bytes })
    }

    /// Looks at the disk. `None` without a snapshot, where it cannot be read, and on a node that is no controller.
    #[must_use]
    pub fn newest_snapshot(&self) -> Option<NewestSnapshot> {
        let (size_bytes, written) = self.node.voter()?.newest_stored_snapshot()?;
        let age_ms = (self.options.clock)().0.saturating_sub(written.0).max(0);
        Some(NewestSnapshot { size_bytes, age_ms })
    }

    /// An observer was told to fetch this snapshot.
    #[must_use]
    pub fn begin_snapshot(&self, id: SnapshotId) -> SnapshotFetch {
        let reader = SnapshotReader::new(&self.options.cluster_id, id);
        SnapshotFetch { id, reader, position: 0 }
    }

    /// Puts a snapshot, all of which has been fetched, in place of everything there is, unless it is older.
    ///
    /// # Errors
    /// It is not whole.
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
                "metadata snapshot of the active controller loaded"
            );
            if let Node::Observer(observer) = &self.node {
                observer.learn(voters);
            }
            self.published.replace(&image);
        }
        Ok(())
    }
}
