//! Infers the quorum state from the metadata log if `quorum-state` is lost, because an operator deleted it or
//! a backup lacks it.
//!
//! The log starts at the oldest snapshot, and this node must not vote again in the log's last term. A vote in
//! a later term cannot be recovered; it matters only if the quorum is in the middle of that election.

use std::io;
use std::path::Path;

use model::{LeaderEpoch, Offset};
use storage::fs::Fs;

use super::entry_batch::log_id;
use super::snapshot::{SnapshotId, snapshot_ids};
use super::types::{LogId, ReplicaKey, Vote};

/// Returns the id of the last entry before the log in `dir` starts, or `None` if nothing was ever purged.
pub(super) fn purged(fs: &dyn Fs, dir: &Path) -> io::Result<Option<LogId>> {
    let names = fs.read_dir(dir)?;
    let Some(first) = first_segment(&names).filter(|first| *first > Offset::ZERO) else { return Ok(None) };
    let oldest = snapshot_ids(&names).into_iter().find(|snapshot| snapshot.end_offset >= first);
    tracing::warn!(dir = %dir.display(), %first, ?oldest, "quorum-state is missing; deriving the log start offset from the segments and snapshots");
    oldest.map(|snapshot| log_id(snapshot.epoch, snapshot.end_offset.0 - 1)).transpose()
}

/// Returns the purge point that fits the files in `dir`. It differs from `stored` if the log was purged while it was being copied,
/// so that `quorum-state` is older or newer than the segments and snapshots.
pub(super) fn purged_of_copy(fs: &dyn Fs, dir: &Path, stored: Option<LogId>) -> io::Result<Option<LogId>> {
    let names = fs.read_dir(dir)?;
    let Some(first) = first_segment(&names) else { return Ok(stored) };
    let snapshots = snapshot_ids(&names);
    let start = stored.as_ref().and_then(SnapshotId::of).map_or(Offset::ZERO, |id| id.end_offset);
    let is_covered = start == Offset::ZERO || snapshots.iter().any(|snapshot| snapshot.end_offset >= start);
    if is_covered && first <= start {
        return Ok(stored);
    }
    if first == Offset::ZERO {
        return Ok(None);
    }
    let oldest = snapshots.iter().find(|snapshot| snapshot.end_offset >= first);
    oldest.map_or(Ok(stored), |snapshot| log_id(snapshot.epoch, snapshot.end_offset.0 - 1).map(Some))
}

fn first_segment(names: &[String]) -> Option<Offset> {
    names.iter().filter_map(|name| name.strip_suffix(".log")?.parse().ok().map(Offset)).min()
}

/// Returns a vote for no real candidate in the term of the log's last entry. Term 0 has no votes.
pub(super) fn vote(last: Option<LeaderEpoch>) -> Option<Vote> {
    let term = u64::try_from(last?.0).ok().filter(|term| *term > 0)?;
    Some(Vote::new(term, ReplicaKey::default()))
}
