//! Keeps the controllers of a lost quorum out of the one that was recovered from it.
//!
//! A recovery raises the term to the next multiple of [`TERMS_PER_GENERATION`], so the term of a node's last applied entry tells how
//! many recoveries its metadata has been through. Every request and response between controllers carries that generation, unless
//! the sender has no metadata yet. Nodes of different generations never exchange votes or entries, and the older one stops: its log may
//! hold committed entries that the recovered quorum has dropped.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use model::LeaderEpoch;
use protocol::UnknownTags;
use protocol::tags;
use storage::checkpoint::store_text;
use storage::fs::Fs;
use storage::fs::serving::run_blocking;

use super::log_store::METADATA_LOG_DIR;
use super::state_machine::StateMachine;

/// Far more elections than a cluster ever holds. It leaves room for 255 recoveries in a 32-bit leader epoch.
const TERMS_PER_GENERATION: i32 = 1 << 23;
/// Marker file in the directory of a superseded metadata log.
const SUPERSEDED: &str = "superseded";

/// Returns the number of recoveries that preceded `term`.
pub(crate) fn generation_of(term: LeaderEpoch) -> i32 {
    term.0 / TERMS_PER_GENERATION
}

/// Returns the first term of the generation after that of `term`, if there is room for one.
pub(super) fn next_generation(term: LeaderEpoch) -> Option<LeaderEpoch> {
    (generation_of(term) + 1).checked_mul(TERMS_PER_GENERATION).map(LeaderEpoch)
}

/// Fails if the metadata log in `dir`, a log directory, is marked as superseded.
pub(super) fn check_not_superseded(fs: &dyn Fs, dir: &Path) -> io::Result<()> {
    let log_dir = dir.join(METADATA_LOG_DIR);
    if fs.exists(&log_dir.join(SUPERSEDED)) { Err(io::Error::other(explanation(&log_dir))) } else { Ok(()) }
}

fn explanation(log_dir: &Path) -> String {
    format!(
        "the metadata quorum was recovered without this controller, so its metadata log is obsolete. To rejoin, move {} out of the \
         log directory and start the node again",
        log_dir.display()
    )
}

/// This node's generation.
#[derive(Debug)]
pub(super) struct Generation {
    state_machine: StateMachine,
    fs: Arc<dyn Fs>,
    log_dir: PathBuf,
    superseded: OnceLock<String>,
}

impl Generation {
    pub(super) fn new(state_machine: StateMachine, fs: Arc<dyn Fs>, dir: &Path) -> Self {
        Self { state_machine, fs, log_dir: dir.join(METADATA_LOG_DIR), superseded: OnceLock::new() }
    }

    fn own(&self) -> Option<i32> {
        let term = i32::try_from(self.state_machine.applied_term()?).ok()?;
        Some(generation_of(LeaderEpoch(term)))
    }

    /// Returns why this node must stop, once it has met a later generation.
    pub(super) fn superseded(&self) -> Option<&str> {
        self.superseded.get().map(String::as_str)
    }

    /// Adds this node's generation to an outgoing message.
    pub(super) fn stamp(&self, tags: &mut UnknownTags) {
        if let Some(own) = self.own() {
            tags.set(tags::GENERATION, &own);
        }
    }

    /// Checks a message from controller `sender` of the same cluster. A later generation supersedes this node permanently.
    pub(super) fn check(&self, sender: i32, tags: &UnknownTags) -> Result<(), String> {
        match (self.own(), tags.read(tags::GENERATION)) {
            (Some(own), Some(theirs)) if theirs < own => {
                return Err(format!(
                    "controller {sender} has a metadata log from before the quorum was recovered"
                ));
            }
            (Some(own), Some(theirs)) if theirs > own => self.supersede(),
            _ => {}
        }
        self.superseded().map_or(Ok(()), |reason| Err(reason.to_owned()))
    }

    /// The marker keeps the old controllers from forming a majority after a restart, when the recovered ones may be unreachable.
    fn supersede(&self) {
        let reason = explanation(&self.log_dir);
        if self.superseded.set(reason.clone()).is_err() {
            return;
        }
        tracing::error!("{reason}");
        let path = self.log_dir.join(SUPERSEDED);
        if let Err(error) = run_blocking(|| store_text(&*self.fs, &path, &format!("{reason}\n"))) {
            tracing::warn!(%error, "failed to mark the metadata log as superseded");
        }
    }
}

#[test]
fn each_recovery_starts_a_new_generation_until_the_terms_run_out() {
    let first = next_generation(LeaderEpoch(17)).unwrap();
    assert_eq!([LeaderEpoch(17), first, LeaderEpoch(first.0 + 1000)].map(generation_of), [0, 1, 1]);
    assert_eq!(next_generation(first).map(generation_of), Some(2));
    assert_eq!(next_generation(LeaderEpoch(i32::MAX - 1)), None);
}
