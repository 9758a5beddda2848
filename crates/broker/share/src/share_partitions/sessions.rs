//! Share sessions: the partitions that a share group member fetches from this broker. Each member has one,
//! bound to its connection.
//!
//! ```text
//! epoch   ShareFetch                                     ShareAcknowledge
//!   0     opens a session, replacing any old one         rejected
//!   n     continues it; must be the previous epoch + 1   the same
//!  -1     ends it and releases the member's records      ends it
//! ```

use std::collections::{BTreeMap, HashMap};
use std::ops::Bound::{Excluded, Unbounded};
use std::sync::Arc;

use model::{ErrorCode, Uuid};
use parking_lot::Mutex;

use super::group_partition::GroupPartition;

const INITIAL_EPOCH: i32 = 0;
const FINAL_EPOCH: i32 = -1;

/// Topic id and partition index.
pub(crate) type PartitionKey = (Uuid, i32);

#[derive(Debug, Default)]
pub(crate) struct ShareSession {
    /// The partitions that the member fetches, each with its share partition once that is open.
    partitions: BTreeMap<PartitionKey, Option<Arc<GroupPartition>>>,
    /// The partition served last. The next fetch starts after it.
    served: Option<PartitionKey>,
    /// Whether the session has ended and the member's records have been released.
    pub has_ended: bool,
}

/// Whether a request opens, continues or ends its session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stage {
    Opens,
    Continues,
    Ends,
}

impl Stage {
    #[must_use]
    pub(crate) fn of(epoch: i32) -> Self {
        match epoch {
            INITIAL_EPOCH => Self::Opens,
            FINAL_EPOCH => Self::Ends,
            _ => Self::Continues,
        }
    }
}

impl ShareSession {
    pub(crate) fn update(
        &mut self,
        requested: impl IntoIterator<Item = PartitionKey>,
        forgotten: impl IntoIterator<Item = PartitionKey>,
    ) {
        for key in requested {
            self.partitions.entry(key).or_default();
        }
        for key in forgotten {
            self.partitions.remove(&key);
        }
    }

    /// Returns all partitions in round-robin order, starting after the one served last.
    pub(crate) fn round_robin(&self) -> impl Iterator<Item = (PartitionKey, Option<Arc<GroupPartition>>)> {
        let behind = self.served.map_or(Unbounded, Excluded);
        let first = self.partitions.range((behind, Unbounded));
        let then = self.partitions.iter().take_while(move |(key, _)| self.served >= Some(**key));
        first.chain(then).map(|(key, opened)| (*key, opened.clone()))
    }

    pub(crate) fn served(&mut self, key: PartitionKey) {
        self.served = Some(key);
    }

    pub(crate) fn opened(&mut self, key: PartitionKey, partition: &Arc<GroupPartition>) {
        if let Some(slot) = self.partitions.get_mut(&key) {
            *slot = Some(Arc::clone(partition));
        }
    }

    pub(super) fn open_partitions(&self) -> impl Iterator<Item = &Arc<GroupPartition>> {
        self.partitions.values().flatten()
    }

    pub(super) fn len(&self) -> usize {
        self.partitions.len()
    }
}

/// The sessions of one group.
#[derive(Debug, Default)]
pub(super) struct GroupSessions(HashMap<Arc<str>, SessionEntry>);

#[derive(Debug)]
struct SessionEntry {
    /// Epoch that the next request must have.
    epoch: i32,
    connection: u64,
    session: Arc<Mutex<ShareSession>>,
}

/// A member id and its session.
pub(super) type MemberSession = (Arc<str>, Arc<Mutex<ShareSession>>);

impl GroupSessions {
    /// Opens a session, replacing the member's old one, if `has_room` allows it. Also returns the old
    /// session's connection.
    pub(super) fn open(
        &mut self,
        member_id: &str,
        connection: u64,
        has_room: impl FnOnce(bool) -> bool,
    ) -> Result<(MemberSession, Option<u64>), ErrorCode> {
        let old = self.0.remove_entry(member_id);
        if !has_room(old.is_some()) {
            return Err(ErrorCode::ShareSessionLimitReached);
        }
        let old_connection = old.as_ref().map(|(_, known)| known.connection);
        let member_id = old.map_or_else(|| Arc::from(member_id), |(member_id, _)| member_id);
        let session = Arc::default();
        let known = SessionEntry { epoch: 1, connection, session: Arc::clone(&session) };
        self.0.insert(Arc::clone(&member_id), known);
        Ok(((member_id, session), old_connection))
    }

    /// Validates the epoch of a request in an existing session, and returns the session.
    pub(super) fn continue_session(
        &mut self,
        member_id: &str,
        epoch: i32,
    ) -> Result<MemberSession, ErrorCode> {
        let member = self.0.get_key_value(member_id).map(|(member_id, _)| Arc::clone(member_id));
        let (Some(member_id), Some(known)) = (member, self.0.get_mut(member_id)) else {
            return Err(ErrorCode::ShareSessionNotFound);
        };
        if epoch != FINAL_EPOCH {
            if epoch != known.epoch {
                return Err(ErrorCode::InvalidShareSessionEpoch);
            }
            known.epoch = epoch.checked_add(1).unwrap_or(1);
        }
        Ok((member_id, Arc::clone(&known.session)))
    }

    /// Ends the session if it is bound to `connection` (`None` matches any). Returns the session and its
    /// connection.
    pub(super) fn end(
        &mut self,
        member_id: &str,
        connection: Option<u64>,
    ) -> Option<(Arc<Mutex<ShareSession>>, u64)> {
        let is_of =
            |known: &&SessionEntry| connection.is_none_or(|connection| connection == known.connection);
        self.0.get(member_id).filter(is_of)?;
        self.0.remove(member_id).map(|known| (known.session, known.connection))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Arc<Mutex<ShareSession>>> {
        self.0.values().map(|known| &known.session)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(partition: i32) -> PartitionKey {
        (Uuid::ZERO, partition)
    }

    #[test]
    fn partitions_are_served_round_robin() {
        let mut session = ShareSession::default();
        session.update((0..4).map(key), [key(2)]);
        let turn = |session: &ShareSession| {
            session.round_robin().map(|((_, partition), _)| partition).collect::<Vec<_>>()
        };
        assert_eq!(turn(&session), [0, 1, 3]);
        session.served(key(0));
        assert_eq!(turn(&session), [1, 3, 0]);
        session.served(key(3));
        assert_eq!(turn(&session), [0, 1, 3]);
        session.update([], [key(3)]);
        assert_eq!(turn(&session), [0, 1]);
    }

    #[test]
    fn requests_without_the_next_epoch_are_rejected() {
        let mut sessions = GroupSessions::default();
        let continue_session =
            |sessions: &mut GroupSessions, epoch| sessions.continue_session("m", epoch).map(drop).err();
        assert_eq!(continue_session(&mut sessions, 1), Some(ErrorCode::ShareSessionNotFound));
        assert_eq!(continue_session(&mut sessions, -1), Some(ErrorCode::ShareSessionNotFound));
        sessions.open("m", 7, |_| true).unwrap();
        assert_eq!(continue_session(&mut sessions, 2), Some(ErrorCode::InvalidShareSessionEpoch));
        assert_eq!(continue_session(&mut sessions, 1), None);
        assert_eq!(continue_session(&mut sessions, 1), Some(ErrorCode::InvalidShareSessionEpoch));
        assert_eq!(continue_session(&mut sessions, -1), None);
        assert_eq!(continue_session(&mut sessions, 2), None);
    }

    #[test]
    fn a_session_ends_with_the_connection_that_opened_it() {
        let mut sessions = GroupSessions::default();
        sessions.open("m", 7, |_| true).unwrap();
        sessions.open("m", 8, |_| true).unwrap();
        assert!(sessions.end("m", Some(7)).is_none(), "it was opened anew on another");
        assert!(sessions.end("m", Some(8)).is_some());
        assert!(sessions.is_empty());
        assert_eq!(sessions.open("m", 9, |_| false).err(), Some(ErrorCode::ShareSessionLimitReached));
    }
}
