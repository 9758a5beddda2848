//! Recovers from a lost majority: makes one stopped controller the only voter, with the metadata that it has.
//!
//! The lost voters may have committed entries that the survivor lacks, and brokers may have acted on them. The recovered metadata
//! therefore skips ahead in every counter that must never repeat a value:
//!
//! ```text
//! term                         to the next generation, which locks out the old controllers (`generation`)
//! metadata offset              broker epochs are offsets
//! leader and partition epochs  partition logs may hold batches of later epochs; coordinator epochs are leader epochs
//! next producer id             see `rewind`
//! ```
//!
//! The result is a single snapshot far beyond the end of the log. Renaming it into place is the only step, so a crash leaves either
//! the old state or the recovered one. The next start discards the log before the snapshot.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

use metadata::{MetadataImage, MetadataRecord};
use model::{BrokerId, Millis, Offset};
use openraft::storage::{Snapshot, SnapshotMeta};
use storage::fs::Fs;
use storage::meta_properties::MetaProperties;

use super::adopted::voter_directory;
use super::entry_batch::log_id;
use super::errors::invalid;
use super::generation::{check_not_superseded, next_generation};
use super::last_state::LastState;
use super::log_store::METADATA_LOG_DIR;
use super::members::{Members, key_of};
use super::snapshot::{ImageSnapshot, SnapshotFiles, SnapshotId};
use super::types::{ReplicaKey, StoredMembership, VoterInfo};
use crate::rewind::skip_producer_ids;
use crate::voters::{Voter, kraft_version};

/// Upper bounds on what the lost entries can have consumed.
const OFFSETS_SKIPPED: i64 = 100_000_000;
const EPOCHS_SKIPPED: i32 = 100_000;
/// No cluster issues this many producer ids in a millisecond, so two recoveries from one copy continue at different ids.
const PRODUCER_IDS_PER_MS: u128 = 1_000;

/// The metadata of a stopped controller, from which a new quorum can start.
#[derive(Debug)]
pub struct QuorumRecovery {
    files: Arc<SnapshotFiles>,
    state: LastState,
    survivor: ReplicaKey,
    clock: fn() -> Millis,
}

impl QuorumRecovery {
    /// Reads the metadata log in `dir`, including entries that are not known to be committed. The caller holds the directory's lock.
    ///
    /// # Errors
    /// There is no metadata log, it cannot be read, or an earlier recovery superseded it.
    pub fn read(
        fs: &Arc<dyn Fs>,
        dir: &Path,
        identity: &MetaProperties,
        clock: fn() -> Millis,
    ) -> io::Result<Self> {
        check_not_superseded(&**fs, dir)?;
        let state = LastState::read(fs, dir, &identity.cluster_id, clock)?;
        let directory_id = voter_directory(&**fs, dir)?.or(identity.directory_id);
        let (Some(state), Some(directory_id)) = (state, directory_id) else {
            let message =
                format!("{} has no metadata log; run this on a controller that kept its disk", dir.display());
            return Err(io::Error::new(io::ErrorKind::NotFound, message));
        };
        let files = SnapshotFiles::new(Arc::clone(fs), dir.join(METADATA_LOG_DIR));
        Ok(Self { files, state, survivor: ReplicaKey { id: identity.node_id, directory_id }, clock })
    }

    /// Returns the end offset of the log and the epoch of its last entry.
    #[must_use]
    pub fn log_end(&self) -> SnapshotId {
        self.state.id
    }

    #[must_use]
    pub fn image(&self) -> &MetadataImage {
        &self.state.image
    }

    /// Returns the voters that the recovery removes.
    #[must_use]
    pub fn removed_voters(&self) -> Vec<&Voter> {
        self.state.voters.iter().filter(|voter| key_of(voter) != self.survivor).collect()
    }

    /// Returns the `kraft.version` of the quorum, which the recovery keeps.
    #[must_use]
    pub fn kraft_version(&self) -> i16 {
        kraft_version(&self.state.voters)
    }

    #[must_use]
    pub fn survivor(&self) -> BrokerId {
        self.survivor.id
    }

    /// Makes this controller the only voter. The change is durable on return.
    ///
    /// # Errors
    /// The snapshot cannot be written; nothing has changed then.
    pub fn apply(self) -> io::Result<()> {
        write_snapshot(&self.files, &self.state, self.survivor, (self.clock)())
    }
}

/// Writes the first snapshot of the next generation, with `survivor` as the only voter.
pub(super) fn write_snapshot(
    files: &SnapshotFiles,
    state: &LastState,
    survivor: ReplicaKey,
    time: Millis,
) -> io::Result<()> {
    let epoch = next_generation(state.term).ok_or_else(|| exhausted("the quorum's epoch"))?;
    let offset = state.id.end_offset.0.checked_add(OFFSETS_SKIPPED).ok_or_else(|| exhausted("the offset"))?;
    let last = log_id(epoch, offset)?;
    let id = SnapshotId::of(&last).ok_or_else(|| exhausted("the offset"))?;
    // A survivor that was no voter reports its listeners when it starts.
    let known = state.voters.iter().find(|voter| voter.id == survivor.id);
    let info = VoterInfo {
        listeners: known.map_or_default(|voter| voter.listeners.clone()),
        kraft_version: kraft_version(&state.voters),
    };
    let members =
        Members::new(vec![[survivor].into()], BTreeMap::from([(survivor, info)])).map_err(invalid)?;
    let snapshot = Snapshot {
        meta: SnapshotMeta {
            last_log_id: Some(last),
            last_membership: StoredMembership::new(Some(last), members),
        },
        snapshot: ImageSnapshot { image: Arc::new(skip_ahead(&state.image, Offset(offset), time)?), time },
    };
    files.store(id, &snapshot).map(drop)
}

/// Returns `image` at `offset`, with all epochs and the next producer id raised.
fn skip_ahead(image: &MetadataImage, offset: Offset, time: Millis) -> io::Result<MetadataImage> {
    let skip = |epoch: i32| epoch.checked_add(EPOCHS_SKIPPED).ok_or_else(|| exhausted("a partition's epoch"));
    let mut records: Vec<MetadataRecord> = image.records().collect();
    for record in &mut records {
        if let MetadataRecord::Partition(partition) = record {
            partition.leader_epoch = skip(partition.leader_epoch)?;
            partition.partition_epoch = skip(partition.partition_epoch)?;
        }
    }
    records.push(skip_producer_ids(image, u128::from(time.0.unsigned_abs()) * PRODUCER_IDS_PER_MS).into());
    let mut recovered = MetadataImage::new(Arc::clone(image.cluster_id()));
    recovered.apply(&records, offset).map_err(invalid)?;
    Ok(recovered)
}

fn exhausted(counter: &str) -> io::Error {
    io::Error::other(format!("{counter} is too high to be raised again"))
}
