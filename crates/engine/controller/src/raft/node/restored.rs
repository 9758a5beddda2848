//! Starts a controller from files that disagree with each other, because they are damaged or were copied one by one while it ran.
//!
//! `quorum-state` records a commit index only for entries that are durable. If the log lacks such an entry, this node has lost entries
//! that it acknowledged, and possibly votes:
//!
//! - The only voter continues from the intact prefix, as after a lost majority (`recovery`). If intact entries follow the damage, it
//!   waits for an operator instead.
//! - Any other controller takes a new directory id. It is then a new replica that follows the log and votes only after it has been
//!   added, as if its disk had been replaced. Under its old identity it could help elect a leader that lacks committed entries.

use std::io;
use std::sync::Arc;

use model::{Offset, Uuid};
use storage::checkpoint::store_text;
use storage::log_manager::RESTORED;

use super::{NodeOptions, lost_log};
use crate::raft::adopted::write_voter_directory;
use crate::raft::last_state::LastState;
use crate::raft::log_store::{LogStore, LogStoreOptions, METADATA_LOG_DIR};
use crate::raft::members::key_of;
use crate::raft::quorum_state::QUORUM_STATE;
use crate::raft::recovery::write_snapshot;
use crate::raft::snapshot::{SnapshotFiles, SnapshotId, StateSnapshot};
use crate::raft::types::ReplicaKey;

const STRAY_SUFFIX: &str = ".stray";

/// The state that the node starts from.
pub(super) struct StartState {
    pub(super) key: ReplicaKey,
    pub(super) snapshot: Option<(SnapshotId, StateSnapshot)>,
    /// Lower bound on the number of committed entries that no other voter can supply.
    pub(super) lost_entries: u64,
}

/// Opens the log, and loads the state that it continues.
pub(super) fn open(options: &mut NodeOptions, files: &SnapshotFiles) -> io::Result<(LogStore, StartState)> {
    let attempt = |options: &NodeOptions| {
        let (fs, dir, config) =
            (Arc::clone(&options.fs), options.dir.clone(), options.snapshots.log_config());
        let log = LogStore::open(LogStoreOptions { fs, dir, clock: options.clock, config })?;
        let start = load(options, &log, files).inspect_err(|_| drop(log.close()))?;
        if let Err(error) = lost_log::mark(options) {
            tracing::warn!(%error, "failed to record that the directory has a metadata log; the next start tries again");
        }
        Ok::<_, io::Error>((log, start))
    };
    if lost_log::is_lost(options)? {
        options.directory_id = start_without_log(options)?;
    }
    match attempt(options) {
        Err(error)
            if error.kind() == io::ErrorKind::InvalidData
                && options.quorum.founds_alone().is_none()
                && !files.has_intact()? =>
        {
            options.directory_id = start_over(options, &error)?;
            attempt(options)
        }
        opened => opened,
    }
}

/// Returns whether the node has once set its metadata aside. It then belongs to a cluster, and must not help to form another.
pub(super) fn has_started_over(options: &NodeOptions) -> bool {
    options.fs.exists(&options.dir.join(METADATA_LOG_DIR).join(format!("{QUORUM_STATE}{STRAY_SUFFIX}")))
}

/// Loads the newest snapshot and makes the log, the vote and the commit index consistent with it.
fn load(options: &NodeOptions, log: &LogStore, files: &SnapshotFiles) -> io::Result<StartState> {
    let key = ReplicaKey { id: options.node_id, directory_id: options.directory_id };
    let snapshot = files.load_newest(&options.cluster_id, log.start())?;
    let mut start = StartState { key, snapshot, lost_entries: 0 };
    if let Some(committed) = log.missing_commit(start.snapshot.as_ref().map(|(id, _)| *id)) {
        match LastState::replay_entries(log, files, &options.cluster_id)? {
            Some(state) if state.voters.iter().map(key_of).eq([key]) => {
                refuse_damage(options, state.id.end_offset)?;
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
            _ => {
                start.key.directory_id = {
                    let id = replace_identity(options)?;
                    tracing::warn!(
                        committed_offset = committed,
                        directory_id = %id,
                        "the metadata log lacks committed entries, after damage or as in a backup of a running node. This controller refetches \
                         them under a new directory id, and does not vote until it has replaced its former self as a voter"
                    );
                    id
                }
            }
        }
        // Last, so that a crash before this point repeats the repair.
        log.forget_commit(&*options.fs)?;
    }
    log.raise_vote(start.snapshot.as_ref().map(|(id, _)| id.epoch));
    Ok(start)
}

/// Fails if recovery has set entries aside, unless the directory is a backup. They show that the log was whole and has been damaged.
fn refuse_damage(options: &NodeOptions, end: Offset) -> io::Result<()> {
    let dir = options.dir.join(METADATA_LOG_DIR);
    if options.is_copy || !options.fs.read_dir(&dir)?.iter().any(|name| name.contains(STRAY_SUFFIX)) {
        return Ok(());
    }
    Err(io::Error::other(format!(
        "the metadata log is damaged at offset {end}, and no other controller has a copy; the later entries are in {}/*{STRAY_SUFFIX}. Restore \
         that directory from a backup, or create the file {} to start without the topics and other changes in those entries",
        dir.display(),
        options.dir.join(RESTORED).display()
    )))
}

/// Sets aside a log and snapshots from which no state can be built, so that the node fetches both from the quorum. Returns its new
/// directory id.
fn start_over(options: &NodeOptions, error: &io::Error) -> io::Result<Uuid> {
    let (fs, dir) = (&*options.fs, options.dir.join(METADATA_LOG_DIR));
    let directory_id = replace_identity(options)?;
    tracing::error!(%error, %directory_id, "the metadata is damaged; renaming its files to *{STRAY_SUFFIX}, and fetching it from the quorum");
    let mut names = fs.read_dir(&dir)?;
    names.retain(|name| name.ends_with(".log") || name.ends_with(".checkpoint"));
    // Last, so that a crash before it repeats the repair.
    for name in names.iter().map(String::as_str).chain([QUORUM_STATE]) {
        fs.rename(&dir.join(name), &dir.join(format!("{name}{STRAY_SUFFIX}")))?;
        fs.sync_dir(&dir)?;
    }
    Ok(directory_id)
}

/// Like [`start_over`], for a node that has nothing left to set aside.
fn start_without_log(options: &NodeOptions) -> io::Result<Uuid> {
    let (fs, dir) = (&*options.fs, options.dir.join(METADATA_LOG_DIR));
    fs.create_dir_all(&dir)?;
    // For `has_started_over`.
    store_text(fs, &dir.join(format!("{QUORUM_STATE}{STRAY_SUFFIX}")), "").map_err(io::Error::other)?;
    let directory_id = replace_identity(options)?;
    tracing::warn!(
        %directory_id,
        "the metadata log is missing. This controller fetches it from the quorum under a new directory id, and does not vote until it \
         has replaced its former self as a voter"
    );
    Ok(directory_id)
}

fn replace_identity(options: &NodeOptions) -> io::Result<Uuid> {
    let directory_id = loop {
        if let Some(id) = Uuid::from_random((options.random)()) {
            break id;
        }
    };
    write_voter_directory(&*options.fs, &options.dir, directory_id)?;
    Ok(directory_id)
}
