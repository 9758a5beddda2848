//! Reconstructs a stopped node's state from its quorum files.

use std::io;
use std::path::Path;
use std::sync::Arc;

use metadata::MetadataImage;
use model::{LeaderEpoch, Millis, Offset};
use openraft::EntryPayload;
use openraft::entry::RaftEntry as _;
use storage::LogConfig;
use storage::fs::Fs;

use super::entry_batch::term;
use super::errors::{damaged, invalid};
use super::log_store::{LogStore, LogStoreOptions, METADATA_LOG_DIR};
use super::members::{Members, voters};
use super::quorum_state::QUORUM_STATE;
use super::snapshot::{SnapshotFiles, SnapshotId};
use crate::voters::Voter;

/// The state after applying the node's whole log, committed or not, as it would be if the node became leader
/// with this log.
#[derive(Clone, Debug)]
pub(crate) struct LastState {
    /// The id of a snapshot that covers the whole log.
    pub(crate) id: SnapshotId,
    /// The last term in which the node took part.
    pub(crate) term: LeaderEpoch,
    pub(crate) image: Arc<MetadataImage>,
    pub(crate) voters: Vec<Voter>,
    /// Whether the log ends in the middle of a voter change.
    pub(crate) are_voters_changing: bool,
}

impl LastState {
    /// Reads the state from the metadata log in the log directory `dir`. Returns `None` if the log is missing
    /// or empty.
    ///
    /// # Errors
    /// The files cannot be read, or are damaged.
    pub(crate) fn read(
        fs: &Arc<dyn Fs>,
        dir: &Path,
        cluster_id: &str,
        clock: fn() -> Millis,
    ) -> io::Result<Option<Self>> {
        let log_dir = dir.join(METADATA_LOG_DIR);
        // Check first, because opening a log store creates any missing files.
        if !fs.exists(&log_dir.join(QUORUM_STATE)) {
            return Ok(None);
        }
        let config = LogConfig::default();
        let options = LogStoreOptions { fs: Arc::clone(fs), dir: dir.to_owned(), clock, config };
        let store = LogStore::open(options)?;
        let state = Self::replay_entries(&store, &SnapshotFiles::new(Arc::clone(fs), log_dir), cluster_id);
        store.close()?;
        state
    }

    pub(super) fn replay_entries(
        store: &LogStore,
        files: &SnapshotFiles,
        cluster_id: &str,
    ) -> io::Result<Option<Self>> {
        let (mut image, mut last, mut members) = (MetadataImage::new(cluster_id), None, None);
        if let Some((_, snapshot)) = files.load_newest(cluster_id, store.start())? {
            image = MetadataImage::clone(&snapshot.snapshot.image);
            last = snapshot.meta.last_log_id;
            members = Some(snapshot.meta.last_membership.membership().clone());
        }
        loop {
            let next = last.as_ref().map_or(0, |last| last.index() + 1);
            let entries = store.read_from(next)?;
            if entries.is_empty() {
                break;
            }
            for entry in entries {
                let log_id = entry.log_id();
                let index = i64::try_from(log_id.index()).map_err(invalid)?;
                match entry.payload {
                    EntryPayload::Normal(batch) => {
                        image.apply(&batch.decode()?, Offset(index)).map_err(invalid)?;
                    }
                    EntryPayload::Membership(changed) => members = Some(changed),
                    EntryPayload::Blank => {}
                }
                last = Some(log_id);
            }
        }
        let (Some(last), Some(members)) = (last, members) else { return Ok(None) };
        let id = SnapshotId::of(&last).ok_or_else(|| damaged("log index is out of range"))?;
        let term = store.vote_term().unwrap_or(0).max(term(&last));
        let term = LeaderEpoch(i32::try_from(term).map_err(invalid)?);
        Ok(Some(Self::new(id, term, image, &members)))
    }

    fn new(id: SnapshotId, term: LeaderEpoch, image: MetadataImage, members: &Members) -> Self {
        let are_voters_changing = members.get_joint_config().len() > 1;
        Self { id, term, image: Arc::new(image), voters: voters(members), are_voters_changing }
    }
}
