//! Starts a controller from files that were copied one by one while it ran, so that they disagree with each other.
//!
//! `quorum-state` records a commit index only for entries that are durable. If the log lacks such an entry, this node has lost entries
//! that it acknowledged, and possibly votes:
//!
//! - The only voter continues from the intact prefix, as after a lost majority (`recovery`).
//! - Any other controller takes a new directory id. It is then a new replica that follows the log and votes only after it has been
//!   added, as if its disk had been replaced. Under its old identity it could help elect a leader that lacks committed entries.

use std::io;

use model::Uuid;

use super::NodeOptions;
use crate::raft::adopted::write_voter_directory;
use crate::raft::last_state::LastState;
use crate::raft::log_store::LogStore;
use crate::raft::members::key_of;
use crate::raft::recovery::write_snapshot;
use crate::raft::snapshot::{SnapshotFiles, SnapshotId, StateSnapshot};
use crate::raft::types::ReplicaKey;

/// The state that the node starts from.
pub(super) struct StartState {
    pub(super) key: ReplicaKey,
    pub(super) snapshot: Option<(SnapshotId, StateSnapshot)>,
    /// Lower bound on the number of committed entries that no other voter can supply.
    pub(super) lost_entries: u64,
}

/// Loads the newest snapshot and makes the log, the vote and the commit index consistent with it.
pub(super) fn load(options: &NodeOptions, log: &LogStore, files: &SnapshotFiles) -> io::Result<StartState> {
    let key = ReplicaKey { id: options.node_id, directory_id: options.directory_id };
    let snapshot = files.load_newest(&options.cluster_id, log.start())?;
    let mut start = StartState { key, snapshot, lost_entries: 0 };
    if let Some(committed) = log.missing_commit(start.snapshot.as_ref().map(|(id, _)| *id)) {
        match LastState::replay_entries(log, files, &options.cluster_id)? {
            Some(state) if state.voters.iter().map(key_of).eq([key]) => {
                write_snapshot(files, &state, key, (options.clock)())?;
                start.snapshot = files.load_newest(&options.cluster_id, log.start())?;
                start.lost_entries =
                    (committed + 1).saturating_sub(state.id.end_offset.0.unsigned_abs()).max(1);
                tracing::error!(
                    log_end_offset = state.id.end_offset.0,
                    committed_offset = committed,
                    "committed metadata is lost: the metadata log ends early, as in a backup of a running node. Continuing \
                     from the intact prefix; check the latest changes to topics, configurations, ACLs and users"
                );
            }
            None if options.quorum.founds_alone().is_some() => {
                return Err(io::Error::other(format!(
                    "quorum-state says that offset {committed} is committed, but there are no segments or snapshots in {}; \
                     restore them from a backup",
                    options.dir.display()
                )));
            }
            _ => start.key.directory_id = replace_identity(options, committed)?,
        }
        // Last, so that a crash before this point repeats the repair.
        log.forget_commit(&*options.fs)?;
    }
    log.raise_vote(start.snapshot.as_ref().map(|(id, _)| id.epoch));
    Ok(start)
}

fn replace_identity(options: &NodeOptions, committed: u64) -> io::Result<Uuid> {
    let directory_id = loop {
        if let Some(id) = Uuid::from_random((options.random)()) {
            break id;
        }
    };
    write_voter_directory(&*options.fs, &options.dir, directory_id)?;
    tracing::warn!(
        committed_offset = committed,
        %directory_id,
        "the metadata log lacks committed entries, as in a backup of a running node. This controller refetches them under a new \
         directory id, and does not vote until it has replaced its former self as a voter"
    );
    Ok(directory_id)
}
