//! Defines a quorum before any of its voters runs: `ottla storage format` writes the voter set into each
//! voter's log.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use model::{LeaderEpoch, Millis};
use openraft::EntryPayload;
use openraft::entry::RaftEntry as _;
use storage::fs::Fs;

use super::entry_batch::log_id;
use super::errors::invalid;
use super::log_store::{LogStore, LogStoreOptions};
use super::members::{Members, info_of, key_of};
use super::types::Entry;
use crate::voters::Voter;

/// Starts the metadata log in the log directory `dir` with these voters. Every voter must start with the same
/// set. The log is durable on return.
///
/// # Errors
/// There is a log already, or it cannot be written.
pub fn write_first_voters(
    fs: Arc<dyn Fs>,
    dir: PathBuf,
    voters: &[Voter],
    clock: fn() -> Millis,
) -> io::Result<()> {
    let info = |voter: &Voter| (key_of(voter), info_of(voter));
    let nodes: BTreeMap<_, _> = voters.iter().map(info).collect();
    let members = Members::new(vec![nodes.keys().copied().collect()], nodes).map_err(invalid)?;
    let store = LogStore::open(LogStoreOptions { fs, dir, clock, config: storage::LogConfig::default() })?;
    // The same entry that openraft writes when it initialises a quorum.
    let entry = Entry::new(log_id(LeaderEpoch(0), 0)?, EntryPayload::Membership(members));
    let written = store.append_first(&entry);
    store.close()?;
    written
}
