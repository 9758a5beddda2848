//! Notices a metadata log that is gone altogether, as after `rm -r __cluster_metadata-0`.
//!
//! Such a node looks new, but its directory still has the id with which it has voted and acknowledged entries. With an empty log it would
//! vote for any candidate, even one that lacks those entries. So a marker outside the log's directory records that the log existed.

use std::io;

use storage::fs::Open;
use storage::log_manager::QUORUM_MEMBER;

use super::NodeOptions;
use crate::raft::log_store::METADATA_LOG_DIR;
use crate::raft::quorum_state::QUORUM_STATE;

/// Returns whether this controller has lost its log, and must fetch it from the quorum under a new identity.
///
/// # Errors
/// It would found a new cluster instead, which knows none of the topics; or the OS error.
pub(super) fn is_lost(options: &NodeOptions) -> io::Result<bool> {
    let (fs, dir) = (&*options.fs, options.dir.join(METADATA_LOG_DIR));
    let is_of_log =
        |name: &String| name == QUORUM_STATE || name.ends_with(".log") || name.ends_with(".checkpoint");
    if fs.exists(&dir) && fs.read_dir(&dir)?.iter().any(is_of_log) {
        return Ok(false);
    }
    let was_member = fs.exists(&options.dir.join(QUORUM_MEMBER));
    if options.quorum.founds_alone().is_some() && (was_member || options.has_partitions) {
        return Err(io::Error::other(format!(
            "the metadata log {} is missing, and no other controller is configured that has a copy. Mount its disk, correct \
             metadata.log.dir, or restore it from a backup. To start a new, empty cluster, empty all log directories",
            dir.display()
        )));
    }
    Ok(was_member)
}

/// Durably records that the directory has a metadata log. Call this once the log is open, and before the node votes.
pub(super) fn mark(options: &NodeOptions) -> io::Result<()> {
    let (fs, marker) = (&*options.fs, options.dir.join(QUORUM_MEMBER));
    if fs.exists(&marker) {
        return Ok(());
    }
    // Otherwise a power cut could keep the marker and lose the log.
    fs.sync_dir(&options.dir.join(METADATA_LOG_DIR))?;
    fs.sync_dir(&options.dir)?;
    fs.open(&marker, Open::CreateNew)?;
    fs.sync_dir(&options.dir)
}
