//! Keeps the replicas of this broker in step with one leader broker: one fetch for all partitions that it leads.
//!
//! ```text
//!          ┌────────────────────────────── again ◀──────────────────────────────┐
//! changed partitions ─▶ LeaderEndpoint::fetch ─▶ append / cut / begin anew ─▶ fsync, where that counts
//!                              │ error                    │ error
//!                              ▼ all wait                 ▼ the partition waits, or is set aside
//! ```
//!
//! Only what is asked differently than last time is told to the endpoint, which has a session with the leader: idle
//! partitions cost nothing. Where the leader counts what is fsynced, the next fetch waits for the fsync, so that its
//! offset is what is durable: one round trip acknowledges it. When much comes at a time, more is fetched during the fsync.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use model::{LeaderEpoch, Millis, Offset, Uuid};
use parking_lot::Mutex;
use storage::fs::serving::may_wait;
use storage::wakeups::together;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, sleep_until};

use crate::counters::Counter;
use crate::follower::FetchPosition;
use crate::partition::{LeaderOffsets, Partition, PartitionError};

/// After an error; doubled with each one more, up to `replica.fetch.backoff.ms`.
const BACKOFF_MIN: Duration = Duration::from_millis(20);
/// New partitions wait this long for the fetch that is under way; then it is given up for them.
const PATIENCE: Duration = Duration::from_millis(15);

/// After a response with so many bytes of records there are probably more.
const BUSY_BYTES: usize = 128 << 10;
/// So much may have come that is not fsynced.
const UNFLUSHED_BYTES_MAX: usize = 16 << 20;

/// A throttled partition is looked at this often, as the limit may have changed.
const THROTTLED_MAX: Duration = Duration::from_secs(1);

/// A partition by topic id and index.
pub type PartitionKey = (Uuid, i32);

/// What is asked of the leader for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionFetch {
    pub key: PartitionKey,
    pub topic: Arc<str>,
    pub position: FetchPosition,
}

/// What the leader said of one partition.
#[derive(Clone, Debug)]
pub struct Fetched {
    pub key: PartitionKey,
    pub answer: Answer,
}

#[derive(Clone, Debug)]
pub enum Answer {
    Records {
        records: Bytes,
        offsets: LeaderOffsets,
    },
    /// The largest epoch that both may share, and where it ends at the leader.
    Diverging {
        epoch: LeaderEpoch,
        end_offset: Offset,
    },
    /// The offset lies before the leader's log start.
    OutOfRange {
        log_start_offset: Offset,
    },
    /// The offset is in the leader's log, and in remote storage alone.
    MovedToTieredStorage,
    /// Another leader or epoch, or the leader cannot answer now.
    Refused(String),
}

/// The leader broker did not answer, or has forgotten the session: everything is asked anew.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{reason}")]
pub struct EndpointError {
    pub reason: String,
    /// The leader is there, only the session is not: no reason to wait.
    pub is_session_lost: bool,
}

/// The way to one leader broker. Implemented by the server over the wire.
pub trait LeaderEndpoint: Send {
    /// Whether the next fetch waits for records, or gives at once what there is.
    fn set_waits(&mut self, _waits: bool) {}
    /// Asks for `changed` in place of what was asked for them before, for the rest as before, and no more for
    /// `forgotten`. Waits for records as long as the configuration says, or until `interrupted`: `None` then, and nothing is known of
    /// the session any more. A response that has begun to come is taken, however long that takes.
    fn fetch(
        &mut self,
        changed: Vec<PartitionFetch>,
        forgotten: Vec<(PartitionKey, Arc<str>)>,
        interrupted: impl Future<Output = ()> + Send,
    ) -> impl Future<Output = Result<Option<Vec<Fetched>>, EndpointError>> + Send;
}

/// What a fetcher is told.
#[derive(Debug, Default)]
pub struct Mailbox {
    commands: Mutex<Vec<Command>>,
    signal: Notify,
    /// Fetches that were answered.
    pub answered: Counter,
}

#[derive(Debug)]
enum Command {
    Follow(Arc<Partition>, LeaderEpoch),
    Leave(PartitionKey),
    Stop,
}

impl Mailbox {
    /// The leader leads this partition in this epoch.
    pub fn follow(&self, partition: &Arc<Partition>, leader_epoch: LeaderEpoch) {
        self.send(Command::Follow(Arc::clone(partition), leader_epoch));
    }

    pub fn leave(&self, key: PartitionKey) {
        self.send(Command::Leave(key));
    }

    pub fn stop(&self) {
        self.send(Command::Stop);
    }

    fn send(&self, command: Command) {
        self.commands.lock().push(command);
        self.signal.notify_one();
    }
}

#[derive(Debug)]
struct Followed {
    partition: Arc<Partition>,
    leader_epoch: LeaderEpoch,
    /// What the leader's session has; `None` if it does not have the partition.
    asked: Option<FetchPosition>,
    /// Not asked for before.
    delayed_until: Option<Instant>,
    failures: u32,
}

/// One fetcher.
#[derive(Debug)]
pub struct Fetcher<E> {
    endpoint: E,
    mailbox: Arc<Mailbox>,
    clock: fn() -> Millis,
    backoff_max: Duration,
    partitions: HashMap<PartitionKey, Followed>,
    /// Those of which something may have changed since they were asked for.
    dirty: Vec<PartitionKey>,
    /// Those that are not asked for before some time.
    delayed: Vec<PartitionKey>,
    forgotten: Vec<(PartitionKey, Arc<str>)>,
    unflushed: Unflushed,
    failures: u32,
}

/// What has come and is to be acknowledged once it is fsynced.
#[derive(Debug, Default)]
struct Unflushed {
    /// Up to where.
    ends: HashMap<PartitionKey, (Arc<Partition>, Offset)>,
    bytes: usize,
}

impl<E: LeaderEndpoint> Fetcher<E> {
    pub fn new(endpoint: E, mailbox: Arc<Mailbox>, clock: fn() -> Millis, backoff_max: Duration) -> Self {
        Self {
            endpoint,
            mailbox,
            clock,
            backoff_max: backoff_max.max(BACKOFF_MIN),
            partitions: HashMap::new(),
            dirty: Vec::new(),
            delayed: Vec::new(),
            forgotten: Vec::new(),
            unflushed: Unflushed::default(),
            failures: 0,
        }
    }

    /// Fetches until it is told to stop.
    pub async fn run(mut self) {
        loop {
            if self.obey().await {
                return;
            }
            let changed = self.changed();
            if !self.partitions.values().any(|followed| followed.asked.is_some()) {
                self.wait_for_work().await;
                continue;
            }
            self.round(changed).await;
        }
    }

    /// Carries out what it was told; `true` for stop.
    async fn obey(&mut self) -> bool {
        let commands = std::mem::take(&mut *self.mailbox.commands.lock());
        let mut unflushed = Vec::new();
        for command in commands {
            match command {
                Command::Stop => return true,
                Command::Leave(key) => self.forget(key),
                Command::Follow(partition, leader_epoch) => {
                    let key = (partition.topic_id(), partition.id().partition);
                    self.forget(key);
                    // What this log has and the leader counts only once it is fsynced.
                    if let Ok(Some(end)) = partition.flush_as_follower(leader_epoch, (self.clock)()) {
                        unflushed.push((Arc::clone(&partition), end));
                    }
                    let followed =
                        Followed { partition, leader_epoch, asked: None, delayed_until: None, failures: 0 };
                    self.partitions.insert(key, followed);
                    self.dirty.push(key);
                }
            }
        }
        wait_until_durable(unflushed).await;
        false
    }

    fn forget(&mut self, key: PartitionKey) {
        // It may be cut and led by others from now on: nobody here waits for it.
        self.unflushed.ends.remove(&key);
        if let Some(followed) = self.partitions.remove(&key)
            && followed.asked.is_some()
        {
            self.forgotten.push((key, Arc::clone(&followed.partition.id().topic)));
        }
    }

    /// What is to be asked differently than before.
    fn changed(&mut self) -> Vec<PartitionFetch> {
        let now = Instant::now();
        let (partitions, dirty) = (&mut self.partitions, &mut self.dirty);
        self.delayed.retain(|key| {
            let Some(followed) = partitions.get_mut(key) else { return false };
            if followed.delayed_until.is_some_and(|until| until <= now) {
                followed.delayed_until = None;
                dirty.push(*key);
            }
            followed.delayed_until.is_some()
        });
        let mut changed = Vec::new();
        let mut refused = Vec::new();
        let mut seen = std::collections::HashSet::new();
        for key in std::mem::take(&mut self.dirty) {
            let Some(followed) = self.partitions.get_mut(&key) else { continue };
            if followed.delayed_until.is_some() || !seen.insert(key) {
                continue;
            }
            if let Some(wait) = followed.partition.throttled_for() {
                followed.delayed_until = Some(now + wait.min(THROTTLED_MAX));
                self.delayed.push(key);
                if followed.asked.take().is_some() {
                    self.forgotten.push((key, Arc::clone(&followed.partition.id().topic)));
                }
                continue;
            }
            match followed.partition.fetch_position(followed.leader_epoch, (self.clock)()) {
                Ok(position) if followed.asked == Some(position) => {}
                Ok(position) => {
                    followed.asked = Some(position);
                    let topic = Arc::clone(&followed.partition.id().topic);
                    self.forgotten.retain(|(forgotten, _)| *forgotten != key);
                    changed.push(PartitionFetch { key, topic, position });
                }
                Err(error) => refused.push((key, error)),
            }
        }
        refused.into_iter().for_each(|(key, error)| self.refused(key, &error));
        changed
    }

    /// This replica did not do what it should. Later it may.
    fn refused(&mut self, key: PartitionKey, error: &PartitionError) {
        match error {
            // It is said where it was found out.
            error if error.passes() => {
                tracing::debug!(partition = ?key, %error, "replica followed later");
                self.delay(key);
            }
            PartitionError::Storage(error) if !error.is_disk_failure() => {
                tracing::error!(partition = ?key, %error, "what the leader sent was not taken");
                self.delay(key);
            }
            error => self.set_aside(key, error),
        }
    }

    /// It cannot be followed any more, until the metadata says something new of it.
    fn set_aside(&mut self, key: PartitionKey, error: &PartitionError) {
        let is_news = matches!(
            error,
            PartitionError::FencedLeaderEpoch { .. }
                | PartitionError::NotReplica(_)
                | PartitionError::Deleted
        );
        if let Some(followed) = self.partitions.get(&key).filter(|_| !is_news) {
            tracing::error!(partition = %followed.partition.id(), %error, "replica set aside");
        }
        self.forget(key);
    }

    /// When the first of those that are delayed is to be asked for.
    fn next_delayed(&self) -> Option<Instant> {
        self.delayed.iter().filter_map(|key| self.partitions.get(key)?.delayed_until).min()
    }

    async fn wait_for_work(&self) {
        let deadline = self.next_delayed().unwrap_or_else(|| Instant::now() + Duration::from_secs(3600));
        tokio::select! {
            () = self.mailbox.signal.notified() => {}
            () = sleep_until(deadline) => {}
        }
    }

    async fn round(&mut self, changed: Vec<PartitionFetch>) {
        // What is not fsynced yet is to be acknowledged soon.
        self.endpoint.set_waits(self.unflushed.ends.is_empty());
        let forgotten = std::mem::take(&mut self.forgotten);
        let signal = &self.mailbox.signal;
        let next_delayed = self.next_delayed();
        let interrupted = async {
            match next_delayed {
                Some(until) => tokio::select! {
                    () = signal.notified() => {}
                    () = sleep_until(until) => {}
                },
                None => signal.notified().await,
            }
            sleep(PATIENCE).await;
        };
        match self.endpoint.fetch(changed, forgotten, interrupted).await {
            Ok(Some(fetched)) => {
                self.failures = 0;
                self.mailbox.answered.add(1);
                self.take(fetched).await;
            }
            Ok(None) => self.ask_all_anew(),
            Err(error) => self.failed(&error).await,
        }
    }

    fn ask_all_anew(&mut self) {
        self.forgotten.clear();
        for (key, followed) in &mut self.partitions {
            followed.asked = None;
            self.dirty.push(*key);
        }
    }

    async fn failed(&mut self, error: &EndpointError) {
        self.ask_all_anew();
        if error.is_session_lost && self.failures == 0 {
            self.failures = 1;
            return;
        }
        tracing::debug!(%error, "the leader was not reached");
        let wait = BACKOFF_MIN.saturating_mul(1 << self.failures.min(10)).min(self.backoff_max);
        self.failures = self.failures.saturating_add(1);
        tokio::select! {
            () = sleep(wait) => {}
            () = self.mailbox.signal.notified() => {
                // It is looked at in the next round; the leader is not asked more often for it.
                self.mailbox.signal.notify_one();
                sleep(BACKOFF_MIN).await;
            }
        }
    }

    /// Appends the records among the answers, and gives how many bytes they have.
    fn append(&mut self, fetched: &[Fetched]) -> usize {
        let (mut received, now) = (0, (self.clock)());
        for Fetched { key, answer } in fetched {
            let (Answer::Records { records, offsets }, Some(followed)) = (answer, self.partitions.get(key))
            else {
                continue;
            };
            let partition = Arc::clone(&followed.partition);
            received += records.len();
            partition.took_as_follower(records.len());
            let appended =
                partition.append_as_follower(followed.leader_epoch, records.clone(), *offsets, now);
            let done =
                appended.map(|end| self.unflushed.ends.extend(end.map(|end| (*key, (partition, end)))));
            self.note(*key, done);
        }
        received
    }

    /// What came of an answer that this replica was to follow.
    fn note(&mut self, key: PartitionKey, done: Result<(), PartitionError>) {
        self.dirty.push(key);
        if let Err(error) = done {
            self.refused(key, &error);
        } else if let Some(followed) = self.partitions.get_mut(&key) {
            followed.failures = 0;
        }
    }

    async fn take(&mut self, fetched: Vec<Fetched>) {
        let received = together(|| self.append(&fetched));
        for Fetched { key, answer } in fetched {
            let Some(followed) = self.partitions.get(&key) else { continue };
            let (partition, epoch, clock) =
                (Arc::clone(&followed.partition), followed.leader_epoch, self.clock);
            match answer {
                Answer::Records { .. } => {}
                Answer::Diverging { epoch: shared, end_offset } => {
                    let now = clock();
                    let cut = move || partition.truncate_as_follower(epoch, (shared, end_offset), now);
                    self.note(key, off_thread(cut).await);
                }
                Answer::OutOfRange { log_start_offset } => {
                    let now = clock();
                    self.note(
                        key,
                        off_thread(move || partition.restart_at(epoch, log_start_offset, now)).await,
                    );
                }
                Answer::MovedToTieredStorage => {
                    partition.begin_elsewhere();
                    self.delay(key);
                }
                Answer::Refused(reason) => {
                    tracing::debug!(partition = %partition.id(), reason, "the leader refused");
                    self.delay(key);
                }
            }
        }
        self.unflushed.bytes += received;
        if received < BUSY_BYTES || self.unflushed.bytes > UNFLUSHED_BYTES_MAX {
            let Unflushed { ends, .. } = std::mem::take(&mut self.unflushed);
            self.dirty.extend(ends.keys());
            wait_until_durable(ends.into_values()).await;
        } else {
            // The next fetch says how much of them is fsynced by then.
            self.dirty.extend(self.unflushed.ends.keys());
        }
    }

    /// The partition is not asked for until a while has passed.
    fn delay(&mut self, key: PartitionKey) {
        let Some(followed) = self.partitions.get_mut(&key) else { return };
        let wait = BACKOFF_MIN.saturating_mul(1 << followed.failures.min(10)).min(self.backoff_max);
        followed.failures = followed.failures.saturating_add(1);
        followed.delayed_until = Some(Instant::now() + wait);
        self.delayed.push(key);
        if followed.asked.take().is_some() {
            self.forgotten.push((key, Arc::clone(&followed.partition.id().topic)));
        }
    }
}

/// What waits for the disk for longer than a write.
async fn off_thread(
    work: impl FnOnce() -> Result<(), PartitionError> + Send + 'static,
) -> Result<(), PartitionError> {
    // A panic ends the fetcher's task as well.
    tokio::task::spawn_blocking(may_wait(work)).await.unwrap_or(Err(PartitionError::Offline))
}

async fn wait_until_durable(unflushed: impl IntoIterator<Item = (Arc<Partition>, Offset)>) {
    let signal = Arc::new(Notify::new());
    for (partition, end) in unflushed {
        // One that is gone is found to be so by the next who asks for it.
        while let Ok(false) = partition.is_durable_or_register(end, &signal) {
            signal.notified().await;
        }
    }
}

#[cfg(test)]
mod tests;
