//! Incremental fetch sessions (KIP-227): a reader lists its partitions once, and afterwards only the changes.
//!
//! No clock and no I/O. The handler resolves a request with [`FetchSessionCache::begin`], checks the
//! session's partitions that are due (`partitions.rs`), and lets the session decide which of them go into the
//! response.
//!
//! ```text
//! request (id, epoch)   meaning
//! (0, -1)               sessionless: all partitions in, all partitions out
//! (0,  0)               full fetch that opens a session, if the cache has room
//! (n,  0)               closes session n and opens another
//! (n, -1)               closes session n, sessionless
//! (n,  e)               incremental; e must be one more than the last
//! ```
//!
//! Sessions count against the memory budget. One that does not fit is not cached, and its client continues
//! with full requests.
//!
//! librdkafka uses no sessions. A connection therefore keeps the partitions of its last sessionless fetch, unknown to the client, so that
//! the next one checks only those that have changed.

mod partitions;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use model::{ErrorCode, Offset, Uuid};
use network::memory::{Account, Kind, MemoryBudget, Reservation};
use parking_lot::Mutex;
use replication::{FetchIsolation, Watch};
use storage::fs::serving::lock;
use timebase::Monotonic;

pub(crate) use partitions::{FetchOutcome, SLOT_BYTES, SessionPartition, SessionPartitions, Urgency};

/// A session that has been unused for this long can be evicted by any new one.
const EVICTION_MS: i64 = 120_000;
/// An unused session of this size is closed after [`EVICTION_MS`] even if no new one needs its memory.
const LARGE_SESSION_BYTES: usize = 1 << 20;

pub(crate) const INITIAL_EPOCH: i32 = 0;
pub(crate) const FINAL_EPOCH: i32 = -1;
const INVALID_SESSION_ID: i32 = 0;

/// A partition as fetch requests identify it: by topic id from version 13 on, by name before that. The unused
/// field is empty.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct FetchKey {
    pub topic_id: Uuid,
    pub topic: Arc<str>,
    pub partition: i32,
}

/// The fetch parameters for one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FetchParams {
    pub fetch_offset: Offset,
    pub log_start_offset: Offset,
    pub max_bytes: i32,
    pub current_leader_epoch: i32,
    pub last_fetched_epoch: i32,
    /// For a follower, the end of its fsynced log.
    pub durable_end: Offset,
}

/// The partitions that one reader fetches. A sessionless fetch has one for the duration of its request.
#[derive(Debug)]
pub(crate) struct FetchSession {
    /// The epoch that the next request must carry.
    epoch: i32,
    uses_topic_ids: bool,
    privileged: bool,
    last_used: Monotonic,
    isolation: FetchIsolation,
    /// The metadata offset at the last sessionless request.
    metadata_offset: Offset,
    pub partitions: SessionPartitions,
    /// Receives the partitions' change notifications.
    pub watch: Arc<Watch>,
    /// When all partitions were looked at last.
    pub scanned_at: Monotonic,
    /// Whether the follower's latest fetch, and the pipelined ones behind it, are answered at once.
    pub is_wait_ended: bool,
    /// Whether pipelined fetches have followed the latest ordinary one.
    is_pipelined: bool,
    /// `None` until the session is cached.
    memory: Option<Reservation>,
}

/// The session-related fields of a fetch request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FetchMetadata {
    pub session_id: i32,
    pub epoch: i32,
    pub uses_topic_ids: bool,
    pub is_from_follower: bool,
    pub isolation: FetchIsolation,
    /// The most partitions that the session may have.
    pub partitions_max: usize,
    pub metadata_offset: Offset,
    /// The connection that keeps the partitions if the request is sessionless, if any.
    pub connection: Option<u64>,
}

/// The sessions of a broker, at most `max.incremental.fetch.session.cache.slots`.
#[derive(Debug)]
pub(crate) struct FetchSessionCache {
    slots_max: usize,
    sessions: Mutex<HashMap<i32, Arc<Mutex<FetchSession>>, foldhash::fast::RandomState>>,
    /// The partitions of sessionless fetches, by connection. They take no slot, and give their memory up to sessions.
    of_connections: Mutex<HashMap<u64, Arc<Mutex<FetchSession>>, foldhash::fast::RandomState>>,
    /// Number of sessions evicted.
    pub evictions: AtomicU64,
    account: Arc<Account>,
}

/// The session that a request resolved to.
#[derive(Clone, Debug)]
pub(crate) struct FetchContext {
    pub session: Arc<Mutex<FetchSession>>,
    /// Whether the response lists all partitions, not only those that changed.
    pub is_full: bool,
    /// The session id that the response carries; 0 for none.
    pub session_id: i32,
    /// Whether the session outlives the request.
    pub is_kept: bool,
    pub is_from_follower: bool,
    /// Whether the session had any partition once the request was merged. Like `due_len`, this spares the handler a lock.
    pub has_partitions: bool,
    /// Number of partitions that were due for a check at that time.
    pub due_len: usize,
}

impl FetchContext {
    pub(crate) fn pipelined(session: Arc<Mutex<FetchSession>>, session_id: i32) -> Self {
        Self {
            session,
            is_full: false,
            session_id,
            is_kept: true,
            is_from_follower: true,
            has_partitions: true,
            due_len: 0,
        }
    }

    fn without_session(session: FetchSession) -> Self {
        Self::full(session, INVALID_SESSION_ID)
    }

    fn full(session: FetchSession, session_id: i32) -> Self {
        let (has_partitions, due_len) = (!session.partitions.is_empty(), session.partitions.due_len());
        let (is_kept, is_from_follower) = (session_id != INVALID_SESSION_ID, session.privileged);
        let session = Arc::new(Mutex::new(session));
        Self { session, is_full: true, session_id, is_kept, is_from_follower, has_partitions, due_len }
    }
}

impl FetchSessionCache {
    pub(crate) fn new(slots_max: usize, budget: &Arc<MemoryBudget>) -> Self {
        Self {
            slots_max,
            sessions: Mutex::default(),
            of_connections: Mutex::default(),
            evictions: AtomicU64::new(0),
            account: Account::new(budget),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.sessions.lock().len()
    }

    /// Returns the total number of partitions in all sessions.
    pub(crate) fn partition_count(&self) -> usize {
        let sessions: Vec<_> = self.sessions.lock().values().cloned().collect();
        sessions.iter().map(|session| session.lock().partitions.len()).sum()
    }

    /// Merges a request into its session.
    ///
    /// `next_id` gives random positive ids for a session that is opened.
    ///
    /// # Errors
    /// `FETCH_SESSION_ID_NOT_FOUND`, `INVALID_FETCH_SESSION_EPOCH`, `FETCH_SESSION_TOPIC_ID_ERROR`: top-level, with no partitions.
    pub(crate) fn begin(
        &self,
        request: FetchMetadata,
        partition_params: impl IntoIterator<Item = (FetchKey, FetchParams)>,
        forgotten: &[FetchKey],
        now: Monotonic,
        next_id: impl FnMut() -> i32,
    ) -> Result<FetchContext, ErrorCode> {
        if request.epoch == INITIAL_EPOCH || request.epoch == FINAL_EPOCH {
            if request.session_id != INVALID_SESSION_ID {
                self.close(request.session_id);
            }
            if let Some(connection) = request.connection.filter(|_| request.epoch == FINAL_EPOCH) {
                return Ok(self.begin_on_connection(connection, request, partition_params, now));
            }
            let mut session = FetchSession::new(request, now);
            session.partitions.replace(partition_params);
            if request.epoch == FINAL_EPOCH
                || session.partitions.is_empty()
                || !self.reserve(&mut session, request, now)
            {
                return Ok(FetchContext::without_session(session));
            }
            return Ok(self.open(session, now, next_id));
        }
        let session = self.get(request.session_id).ok_or(ErrorCode::FetchSessionIdNotFound)?;
        let mut locked = lock(&session);
        let is_empty = locked.merge(request, partition_params, forgotten, now)?;
        let fits = self.reserve(&mut locked, request, now);
        let due_len = locked.partitions.due_len();
        drop(locked);
        if !fits {
            self.close(request.session_id);
            return Err(ErrorCode::FetchSessionIdNotFound);
        }
        if is_empty {
            // An empty session is useless, so close it. The reader starts over with a full fetch.
            self.close(request.session_id);
        }
        let session_id = if is_empty { INVALID_SESSION_ID } else { request.session_id };
        let (is_kept, is_from_follower) = (!is_empty, request.is_from_follower);
        Ok(FetchContext {
            session,
            is_full: is_empty,
            session_id,
            is_kept,
            is_from_follower,
            has_partitions: !is_empty,
            due_len,
        })
    }

    pub(crate) fn get(&self, session_id: i32) -> Option<Arc<Mutex<FetchSession>>> {
        self.sessions.lock().get(&session_id).cloned()
    }

    /// Resolves a sessionless request with the partitions that its connection has kept. They stay if there is memory for them.
    fn begin_on_connection(
        &self,
        connection: u64,
        request: FetchMetadata,
        partition_params: impl IntoIterator<Item = (FetchKey, FetchParams)>,
        now: Monotonic,
    ) -> FetchContext {
        let kept = self.of_connections.lock().remove(&connection);
        let session = kept.unwrap_or_else(|| Arc::new(Mutex::new(FetchSession::new(request, now))));
        let mut locked = lock(&session);
        // The metadata holds the ACLs too.
        if (locked.isolation, locked.metadata_offset) != (request.isolation, request.metadata_offset) {
            locked.partitions.mark_all();
        }
        (locked.isolation, locked.metadata_offset, locked.last_used) =
            (request.isolation, request.metadata_offset, now);
        locked.partitions.replace(partition_params);
        let is_kept = locked.partitions.len() <= request.partitions_max && self.try_reserve(&mut locked);
        let (has_partitions, due_len) = (!locked.partitions.is_empty(), locked.partitions.due_len());
        drop(locked);
        if is_kept {
            self.of_connections.lock().insert(connection, Arc::clone(&session));
        }
        let session_id = INVALID_SESSION_ID;
        FetchContext {
            session,
            is_full: true,
            session_id,
            is_kept,
            is_from_follower: false,
            has_partitions,
            due_len,
        }
    }

    /// Frees the partitions that a connection has kept.
    pub(crate) fn forget_connection(&self, connection: u64) {
        let kept = self.of_connections.lock().remove(&connection);
        drop(kept);
    }

    /// Reserves the memory that `session` has grown by, if that much is free.
    fn try_reserve(&self, session: &mut FetchSession) -> bool {
        let missing_bytes = session.partitions.heap_bytes().saturating_sub(session.reserved_bytes());
        let empty = || self.account.reservation(Kind::FetchSessions);
        missing_bytes == 0 || session.memory.get_or_insert_with(empty).try_add(missing_bytes)
    }

    /// Like [`Self::try_reserve`], but evicts stale or less valuable sessions if necessary.
    fn reserve(&self, session: &mut FetchSession, request: FetchMetadata, now: Monotonic) -> bool {
        let bytes = session.partitions.heap_bytes();
        if bytes <= session.reserved_bytes() {
            return true;
        }
        if session.partitions.len() > request.partitions_max
            || bytes > self.account.budget().reservation_bytes_max(Kind::FetchSessions)
        {
            return false;
        }
        while !self.try_reserve(session) {
            let connection = self.of_connections.lock().keys().next().copied();
            if let Some(connection) = connection {
                self.forget_connection(connection);
                continue;
            }
            let (evicted, _) = evict_for_slot(&mut self.sessions.lock(), 0, session, now);
            if evicted.is_none() {
                return false;
            }
            self.evictions.fetch_add(1, Ordering::Relaxed);
        }
        true
    }

    /// Closes large sessions that their clients have abandoned. Returns the memory that they held, in bytes.
    pub(crate) fn expire_large_sessions(&self, now: Monotonic) -> usize {
        let is_expired =
            |session: &FetchSession| session.is_stale(now) && session.reserved_bytes() >= LARGE_SESSION_BYTES;
        let expired: Vec<_> = self
            .sessions
            .lock()
            .extract_if(|_, session| session.try_lock().is_some_and(|session| is_expired(&session)))
            .collect();
        self.evictions.fetch_add(expired.len() as u64, Ordering::Relaxed);
        let idle: Vec<_> = self
            .of_connections
            .lock()
            .extract_if(|_, session| session.try_lock().is_some_and(|session| session.is_stale(now)))
            .collect();
        drop(idle);
        expired.iter().map(|(_, session)| session.lock().reserved_bytes()).sum()
    }

    fn open(&self, session: FetchSession, now: Monotonic, mut next_id: impl FnMut() -> i32) -> FetchContext {
        let mut sessions = self.sessions.lock();
        let (evicted, has_room) = evict_for_slot(&mut sessions, self.slots_max, &session, now);
        if !has_room {
            return FetchContext::without_session(session);
        }
        let session_id = loop {
            let id = next_id();
            if id > 0 && !sessions.contains_key(&id) {
                break id;
            }
        };
        let opened = FetchContext::full(session, session_id);
        sessions.insert(session_id, Arc::clone(&opened.session));
        drop(sessions);
        self.evictions.fetch_add(u64::from(evicted.is_some()), Ordering::Relaxed);
        // Drop it outside the lock: it unregisters from each of its partitions.
        drop(evicted);
        opened
    }

    pub(crate) fn close(&self, session_id: i32) {
        let closed = self.sessions.lock().remove(&session_id);
        drop(closed);
    }
}

/// Frees a slot if necessary, by evicting a session that is stale or has lower priority than `new`. Returns
/// the evicted session and whether there is room.
fn evict_for_slot(
    sessions: &mut HashMap<i32, Arc<Mutex<FetchSession>>, foldhash::fast::RandomState>,
    slots_max: usize,
    new: &FetchSession,
    now: Monotonic,
) -> (Option<Arc<Mutex<FetchSession>>>, bool) {
    if sessions.len() < slots_max {
        return (None, true);
    }
    let victim = sessions
        .iter()
        .filter_map(|(id, session)| {
            // Skip locked sessions: they are in use, and may be waiting for a disk.
            let session = session.try_lock()?;
            Some((
                !session.is_stale(now),
                session.privileged,
                session.partitions.len(),
                session.last_used,
                *id,
            ))
        })
        .min();
    match victim {
        Some((fresh, other_privileged, other_size, _, id))
            if !fresh || (new.privileged, new.partitions.len()) > (other_privileged, other_size) =>
        {
            // A session that is not stale is evicted only if it is a consumer's and the new one is a
            // follower's.
            if fresh && (!new.privileged || other_privileged) {
                return (None, false);
            }
            (sessions.remove(&id), true)
        }
        _ => (None, false),
    }
}

impl FetchSession {
    fn new(request: FetchMetadata, now: Monotonic) -> Self {
        Self {
            epoch: 1,
            uses_topic_ids: request.uses_topic_ids,
            privileged: request.is_from_follower,
            last_used: now,
            isolation: request.isolation,
            metadata_offset: request.metadata_offset,
            partitions: SessionPartitions::default(),
            watch: Arc::default(),
            scanned_at: now,
            is_wait_ended: false,
            is_pipelined: false,
            memory: None,
        }
    }

    /// Returns whether this is a follower's session whose latest fetch had `epoch`.
    pub(crate) fn is_last_follower_fetch(&self, epoch: i32) -> bool {
        self.privileged && epoch > INITIAL_EPOCH && self.epoch == epoch.checked_add(1).unwrap_or(1)
    }

    /// Takes a pipelined fetch, which repeats the epoch of the latest ordinary one.
    pub(crate) fn admit_pipelined(&mut self, epoch: i32, now: Monotonic) -> Result<(), ErrorCode> {
        if !self.is_last_follower_fetch(epoch) {
            return Err(ErrorCode::InvalidFetchSessionEpoch);
        }
        (self.is_pipelined, self.last_used) = (true, now);
        Ok(())
    }

    fn is_stale(&self, now: Monotonic) -> bool {
        now.0.saturating_sub(self.last_used.0) > EVICTION_MS
    }

    fn reserved_bytes(&self) -> usize {
        self.memory.as_ref().map_or(0, Reservation::bytes)
    }

    /// Applies an incremental request, and returns whether the session is now empty.
    fn merge(
        &mut self,
        request: FetchMetadata,
        partition_params: impl IntoIterator<Item = (FetchKey, FetchParams)>,
        forgotten: &[FetchKey],
        now: Monotonic,
    ) -> Result<bool, ErrorCode> {
        if request.epoch != self.epoch {
            return Err(ErrorCode::InvalidFetchSessionEpoch);
        }
        if request.uses_topic_ids != self.uses_topic_ids {
            return Err(ErrorCode::FetchSessionTopicIdError);
        }
        self.epoch = self.epoch.checked_add(1).unwrap_or(1);
        self.last_used = now;
        self.is_wait_ended = false;
        if std::mem::take(&mut self.is_pipelined) {
            self.partitions.rewind();
        }
        if std::mem::replace(&mut self.isolation, request.isolation) != request.isolation {
            self.partitions.mark_all();
        }
        self.partitions.begin_request();
        partition_params.into_iter().for_each(|(key, params)| _ = self.partitions.upsert(key, params));
        forgotten.iter().for_each(|key| self.partitions.forget(key));
        Ok(self.partitions.is_empty())
    }
}

#[cfg(test)]
mod tests;
