//! An in-memory metadata quorum under the caller's control, for single-threaded simulations of whole
//! clusters.
//!
//! Appended entries are committed immediately. The simulation decides which node leads and when each of the
//! others learns of committed entries. The controllers on top of it, and all their decisions, are the real
//! ones. openraft has its own tests.

use std::sync::Arc;

use metadata::MetadataRecord;
use model::{BrokerId, LeaderEpoch, Offset};
use parking_lot::Mutex;

use crate::published::Published;
use crate::raft::RaftError;

/// The committed log and the current leader. Clones share the same quorum.
#[derive(Clone, Debug, Default)]
pub struct SimQuorum(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// An entry's index is its offset.
    entries: Vec<Arc<[MetadataRecord]>>,
    leader: Option<BrokerId>,
    term: i32,
}

impl SimQuorum {
    /// Starts a new term with this leader, or none. The leader is active once it has applied everything
    /// committed.
    pub fn elect(&self, leader: Option<BrokerId>) {
        let mut state = self.0.lock();
        state.term += 1;
        state.leader = leader;
        if leader.is_some() {
            state.entries.push(Arc::default());
        }
    }

    #[must_use]
    pub fn leader(&self) -> Option<BrokerId> {
        self.0.lock().leader
    }

    /// Returns all committed entries from `offset` on.
    #[must_use]
    pub fn committed_from(&self, offset: Offset) -> Vec<Arc<[MetadataRecord]>> {
        let state = self.0.lock();
        usize::try_from(offset.0).ok().and_then(|from| state.entries.get(from..)).unwrap_or_default().to_vec()
    }
}

/// A controller's handle on the simulated quorum.
#[derive(Clone, Debug)]
pub(crate) struct SimVoter {
    pub(crate) id: BrokerId,
    pub(crate) quorum: SimQuorum,
    pub(crate) published: Arc<Published>,
}

impl SimVoter {
    pub(crate) fn leader(&self) -> Option<(BrokerId, LeaderEpoch)> {
        let state = self.quorum.0.lock();
        state.leader.map(|leader| (leader, LeaderEpoch(state.term)))
    }

    pub(crate) fn term(&self) -> Result<LeaderEpoch, RaftError> {
        let state = self.quorum.0.lock();
        let knows_all = self.applied_end() == state.entries.len();
        if state.leader != Some(self.id) || !knows_all {
            return Err(RaftError::NotController);
        }
        Ok(LeaderEpoch(state.term))
    }

    pub(crate) fn append(&self, records: &[MetadataRecord], term: LeaderEpoch) -> Result<Offset, RaftError> {
        if self.term()? != term {
            return Err(RaftError::NotController);
        }
        self.quorum.0.lock().entries.push(records.into());
        self.learn_next().map(|offset| offset.unwrap_or(Offset::NONE))
    }

    pub(crate) fn next_offset(&self) -> Offset {
        Offset(self.quorum.0.lock().entries.len() as i64)
    }

    /// Applies the next committed entry that this controller has not applied yet.
    pub(crate) fn learn_next(&self) -> Result<Option<Offset>, RaftError> {
        let next = self.applied_end();
        let entry = self.quorum.0.lock().entries.get(next).cloned();
        let Some(entry) = entry else { return Ok(None) };
        let offset = Offset(next as i64);
        self.published.apply(&entry, offset).map_err(|error| RaftError::Raft(error.to_string()))?;
        Ok(Some(offset))
    }

    fn applied_end(&self) -> usize {
        usize::try_from(self.published.image().offset().0 + 1).unwrap_or(0)
    }
}
