//! Metadata snapshots. A snapshot holds the state after all entries up to a given one, so those entries need
//! not be kept.
//!
//! ```text
//! state machine ── keeper: size or age limit reached ──▶ <end offset>-<epoch>.checkpoint ──▶ openraft is notified
//!                     └ too many, or too old: the log start moves to the next snapshot, and the older one is removed
//!
//! start-up     loads the latest readable snapshot, then the log after it
//! a voter      that needs purged entries receives the snapshot from the leader (`transfer`)
//! an observer  learns of it from a fetch response, and fetches the file in chunks
//! ```
//!
//! The log starts at the oldest snapshot, or at its first entry, so it is complete from every snapshot on. A
//! corrupt snapshot is therefore dispensable as long as an older one exists.

mod batches;
mod files;
mod limits;
mod transfer;

use std::sync::Arc;

use metadata::MetadataImage;
use model::{LeaderEpoch, Millis, Offset};
use openraft::alias::SnapshotOf;

use super::entry_batch::term;
use super::types::{LogId, Meta};
pub(crate) use batches::{SnapshotBatches, SnapshotReader};
pub(crate) use files::{SnapshotFiles, parse as parse_snapshot_name, snapshot_ids};
pub use limits::SnapshotOptions;
pub(crate) use limits::StoredSnapshot;
pub(super) use transfer::{Chunk, Incoming, answer_from_wire, pieces};

/// Identifies a snapshot, in the same way as Kafka does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SnapshotId {
    /// The offset after the snapshot's last entry.
    pub end_offset: Offset,
    /// The epoch of the snapshot's last entry.
    pub epoch: LeaderEpoch,
}

impl SnapshotId {
    /// Returns the id of the snapshot whose last entry is `last`.
    pub(super) fn of(last: &LogId) -> Option<Self> {
        let index = i64::try_from(last.index()).ok()?;
        let epoch = i32::try_from(term(last)).ok()?;
        Some(Self { end_offset: Offset(index.checked_add(1)?), epoch: LeaderEpoch(epoch) })
    }
}

/// The snapshot data that openraft passes around. It is a shared image, so nothing is copied.
#[derive(Clone, Debug)]
pub(super) struct ImageSnapshot {
    pub(super) image: Arc<MetadataImage>,
    /// When its last entry was applied on the node that made the snapshot.
    pub(super) time: Millis,
}

pub(super) type StateSnapshot = SnapshotOf<Meta, ImageSnapshot>;
