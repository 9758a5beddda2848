//! `quorum-state`: the vote, the known commit index, and the last purged entry.
//!
//! ```text
//! two slots, at 0 and 4096; the valid one has a correct CRC and the higher counter
//!   0  8  "OTTLAQS1"
//!   8  8  counter           one higher with every write
//!  16  1  vote: 0 none, 1 not committed, 2 committed
//!  17  8    term
//!  25 20    replica key     node id, directory id
//!  45  1  committed: 0 none, 1
//!  46 16    term, index
//!  62  1  purged: 0 none, 1
//!  63 16    term, index
//!  79  4  CRC-32C of the 79 bytes before
//! ```
//!
//! Votes and purges are synced before they take effect. The commit index is a hint that may be lost, so it is
//! not synced. An unsynced write may tear, however, so it always goes to the slot that was *not* synced last.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::{Buf, BufMut};
use model::{BrokerId, LeaderEpoch, Uuid};
use storage::fs::{File, Fs, Open};

use super::entry_batch::{log_id, term};
use super::types::{LogId, ReplicaKey, Vote};

/// The file's name in the directory of the metadata log, as in Kafka; the contents are ours.
pub(crate) const QUORUM_STATE: &str = "quorum-state";
const MAGIC: &[u8; 8] = b"OTTLAQS1";
const BODY_BYTES: usize = 79;
const SLOT_BYTES: usize = BODY_BYTES + 4;
const SLOT_DISTANCE: u64 = 4096;

#[derive(Debug)]
pub(super) struct QuorumState {
    file: Arc<dyn File>,
    counter: u64,
    /// The slot that was synced last, which must not be overwritten.
    synced_slot: u64,
    state: State,
    /// Directories that must be synced before the file is certain to survive a crash.
    unsynced_dirs: Vec<PathBuf>,
    /// Whether the state was found in the file, or has been written to it.
    is_known: bool,
    /// Whether a sync has failed. The file's contents are then unknown, and another sync would not reveal
    /// that.
    has_failed: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct State {
    pub(super) vote: Option<Vote>,
    pub(super) committed: Option<LogId>,
    pub(super) purged: Option<LogId>,
}

impl QuorumState {
    /// Opens the file in `dir`, creating both if needed. A file without a valid slot was never synced; it
    /// becomes durable with the first [`Self::store`] and is not needed before then.
    pub(super) fn open(fs: &dyn Fs, dir: &Path) -> io::Result<Self> {
        let path = dir.join(QUORUM_STATE);
        // Also for an existing file, because the process that created it may have died before syncing them.
        let unsynced_dirs = [Some(dir), dir.parent()].into_iter().flatten().map(Path::to_owned).collect();
        if !fs.exists(&path) {
            fs.create_dir_all(dir)?;
            let file = fs.open(&path, Open::CreateNew)?;
            file.set_len(2 * SLOT_DISTANCE)?;
            let (counter, synced_slot, state) = (0, 1, State::default());
            let (is_known, has_failed) = (false, false);
            return Ok(Self { file, counter, synced_slot, state, unsynced_dirs, is_known, has_failed });
        }
        let file = fs.open(&path, Open::Write)?;
        let slots = [read_slot(&*file, 0)?, read_slot(&*file, 1)?];
        let newest = (0..).zip(slots).filter_map(|(slot, found)| found.map(|(n, state)| (n, slot, state)));
        let (counter, synced_slot, state) =
            newest.max_by_key(|(counter, ..)| *counter).unwrap_or((0, 1, State::default()));
        // The slot that was read may never have been synced. Sync it before the other slot can be
        // overwritten.
        file.sync_data()?;
        let (is_known, has_failed) = (counter > 0, false);
        Ok(Self { file, counter, synced_slot, state, unsynced_dirs, is_known, has_failed })
    }

    /// Returns false if the node is new or its file was lost.
    pub(super) fn is_known(&self) -> bool {
        self.is_known
    }

    /// Sets the last purged entry as inferred from the log, when the file does not have it.
    pub(super) fn assume_purged(&mut self, purged: Option<LogId>) {
        self.state.purged = purged;
    }

    /// Like [`Self::assume_purged`], for the vote.
    pub(super) fn assume_vote(&mut self, vote: Option<Vote>) {
        self.state.vote = vote;
    }

    /// Records that these directories have been synced since the file was opened.
    pub(super) fn dirs_synced(&mut self, dirs: &[PathBuf]) {
        self.unsynced_dirs.retain(|dir| !dirs.contains(dir));
    }

    pub(super) fn get(&self) -> State {
        self.state
    }

    /// Stores the state and syncs it before returning.
    pub(super) fn store(&mut self, fs: &dyn Fs, state: State) -> io::Result<()> {
        self.store_unsynced(state)?;
        let synced = self.file.sync_data().and_then(|()| self.sync_dirs(fs));
        self.has_failed = synced.is_err();
        synced?;
        self.synced_slot = 1 - self.synced_slot;
        Ok(())
    }

    fn sync_dirs(&mut self, fs: &dyn Fs) -> io::Result<()> {
        while let Some(dir) = self.unsynced_dirs.last() {
            fs.sync_dir(dir)?;
            self.unsynced_dirs.pop();
        }
        Ok(())
    }

    /// Stores the state without syncing. If a crash loses it, the previously stored state is found.
    pub(super) fn store_unsynced(&mut self, state: State) -> io::Result<()> {
        if self.has_failed {
            return Err(io::Error::other(
                "an earlier fsync of quorum-state failed; its contents are unknown until the node restarts",
            ));
        }
        self.counter += 1;
        let slot = encode(self.counter, &state)?;
        self.file.write_at(&[IoSlice::new(&slot)], (1 - self.synced_slot) * SLOT_DISTANCE)?;
        self.state = state;
        self.is_known = true;
        Ok(())
    }
}

fn encode(counter: u64, state: &State) -> io::Result<Vec<u8>> {
    let mut slot = Vec::with_capacity(SLOT_BYTES);
    slot.put_slice(MAGIC);
    slot.put_u64(counter);
    let kind = state.vote.map_or(0, |vote| 1 + u8::from(vote.committed));
    let leader = state.vote.map(|vote| vote.leader_id);
    let key = leader.map_or_else(ReplicaKey::default, |leader| leader.voted_for);
    slot.put_u8(kind);
    slot.put_u64(leader.map_or(0, |leader| leader.term));
    slot.put_i32(key.id.0);
    slot.put_slice(&key.directory_id.0);
    for id in [&state.committed, &state.purged] {
        slot.put_u8(u8::from(id.is_some()));
        slot.put_u64(id.as_ref().map_or(0, term));
        slot.put_u64(id.as_ref().map_or(0, |id| id.index()));
    }
    slot.put_u32(model::batch::crc(&slot));
    Ok(slot)
}

fn read_slot(file: &dyn File, slot: u64) -> io::Result<Option<(u64, State)>> {
    let mut bytes = [0; SLOT_BYTES];
    if file.read_at(&mut bytes, slot * SLOT_DISTANCE)? != SLOT_BYTES {
        return Ok(None);
    }
    let (body, sum) = bytes.split_at(BODY_BYTES);
    if !body.starts_with(MAGIC) || sum != model::batch::crc(body).to_be_bytes() {
        return Ok(None);
    }
    let mut rest = &body[MAGIC.len()..];
    let counter = rest.get_u64();
    let (kind, vote_term, id) = (rest.get_u8(), rest.get_u64(), rest.get_i32());
    let mut directory_id = Uuid::ZERO;
    rest.copy_to_slice(&mut directory_id.0);
    let key = ReplicaKey { id: BrokerId(id), directory_id };
    let vote = match kind {
        0 => None,
        1 => Some(Vote::new(vote_term, key)),
        _ => Some(Vote::new_committed(vote_term, key)),
    };
    let mut take_id = || {
        let (is_some, term, index) = (rest.get_u8() == 1, rest.get_u64(), rest.get_u64());
        let term = i32::try_from(term).ok().map(LeaderEpoch);
        let index = i64::try_from(index).ok();
        is_some.then(|| log_id(term?, index?).ok()).flatten()
    };
    let (committed, purged) = (take_id(), take_id());
    Ok(Some((counter, State { vote, committed, purged })))
}

#[cfg(test)]
mod tests {
    use storage::sim_fs::SimFs;

    use super::*;

    fn state(vote_term: u64, committed: i64) -> State {
        let key = ReplicaKey { id: BrokerId(3), directory_id: Uuid([5; 16]) };
        State {
            vote: Some(Vote::new_committed(vote_term, key)),
            committed: Some(log_id(LeaderEpoch(2), committed).unwrap()),
            purged: None,
        }
    }

    #[test]
    fn stored_state_survives_reopening() {
        let fs = SimFs::new();
        let dir = Path::new("/d/__cluster_metadata-0");
        let mut file = QuorumState::open(&fs, dir).unwrap();
        assert_eq!(file.get(), State::default());
        for term in 1..5 {
            file.store(&fs, state(term, 7)).unwrap();
            file.store_unsynced(state(term, 8)).unwrap();
            file.store_unsynced(state(term, 9)).unwrap();
            assert_eq!(QuorumState::open(&fs, dir).unwrap().get(), state(term, 9));
        }
    }

    #[test]
    fn vote_survives_a_power_cut() {
        let fs = SimFs::new();
        fs.create_dir_all(Path::new("/d")).unwrap();
        fs.sync_all();
        let dir = Path::new("/d/__cluster_metadata-0");
        let mut file = QuorumState::open(&fs, dir).unwrap();
        for term in 1..4 {
            file.store(&fs, state(term, 7)).unwrap();
            for seed in 0..20 {
                let found = QuorumState::open(&fs.crash(seed), dir).unwrap().get();
                assert_eq!(found, state(term, 7));
            }
        }
    }

    #[test]
    fn after_a_failed_sync_nothing_is_written_any_more() {
        for failing in 0..3 {
            let fs = SimFs::new();
            let dir = Path::new("/d/__cluster_metadata-0");
            let mut file = QuorumState::open(&fs, dir).unwrap();
            fs.fail_sync(failing, platform::Errno::IO);
            file.store(&fs, state(1, 7)).unwrap_err();
            let syncs = fs.counts().syncs;
            file.store(&fs, state(1, 7)).unwrap_err();
            file.store_unsynced(state(1, 8)).unwrap_err();
            assert_eq!(fs.counts().syncs, syncs, "a second sync would say that all is well");
        }
    }

    #[test]
    fn a_torn_commit_index_never_costs_the_vote() {
        let fs = SimFs::new();
        let dir = Path::new("/d/__cluster_metadata-0");
        let mut file = QuorumState::open(&fs, dir).unwrap();
        for term in 1..4 {
            file.store(&fs, state(term, 7)).unwrap();
            for committed in 8..11 {
                file.store_unsynced(state(term, committed)).unwrap();
                let torn = (1 - file.synced_slot) * SLOT_DISTANCE + 20;
                file.file.write_at(&[IoSlice::new(&[0xff; 8])], torn).unwrap();
                let found = QuorumState::open(&fs, dir).unwrap().get();
                assert_eq!(found.vote, state(term, 0).vote);
            }
        }
    }
}
