//! Replicates partitions from one leader broker, with a single fetch for all of them.
//!
//! ```text
//!          ┌────────────────────────────── again ◀──────────────────────────────┐
//! changed partitions ─▶ LeaderEndpoint::fetch ─▶ append, truncate, restart ─▶ request an fsync
//!                              │ error                    │ error
//!                              ▼ all wait                 ▼ the partition waits
//! ```
//!
//! Only a command removes a partition. After any error it is retried, and the mailbox has the cause until a response is applied.
//!
//! The endpoint keeps a fetch session with the leader and receives only the partitions whose fetch position
//! has changed, so idle partitions cost nothing. The next fetch does not wait for the fsync: durable ends are
//! reported while it is outstanding (`unflushed.rs`). Nor does it wait for a checkpoint (`log_starts.rs`), or for a partition that is busy.

mod backlog;
mod disk_work;
mod endpoint;
mod log_starts;
mod mailbox;
mod unflushed;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use model::{LeaderEpoch, Millis, Offset};
use tokio::time::{Instant, sleep, sleep_until};

use crate::follower::FetchPosition;
use crate::partition::admission::SMALL_WRITE_BYTES_MAX;
use crate::partition::restarting::Restart;
use crate::partition::{Partition, PartitionError};
use crate::throttle::Rate;
use disk_work::{Append, Stuck, wait_until_durable};
pub use endpoint::{
    Answer, DurableEndReporter, EndpointError, Fetched, LeaderEndpoint, PartitionFetch, PartitionKey,
};
use log_starts::LogStarts;
use mailbox::Command;
pub use mailbox::Mailbox;
use unflushed::Unflushed;

/// Backoff after the first error. It doubles with each further error, up to `replica.fetch.backoff.ms`.
const BACKOFF_MIN: Duration = Duration::from_millis(20);
/// Number of truncations and restarts in a row after which a partition backs off. A diverged log may need a few.
const CORRECTIONS_MAX: u32 = 3;
/// How long new partitions wait for the fetch in progress before it is interrupted.
const NEW_PARTITION_WAIT: Duration = Duration::from_millis(15);
/// Interval of the search for condemned logs. Nothing else visits an idle partition for as long as the session lasts.
const CONDEMNED_CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// A response with this many record bytes suggests that the leader has more, so fetching continues during the fsync even without reports.
const BUSY_BYTES: usize = 128 << 10;

/// Minimum pause of a throttled partition. Each pause takes it out of the fetch session and puts it back.
const THROTTLED_MIN: Duration = Duration::from_millis(50);
/// Maximum delay before a throttled partition is rechecked, since the limit may have changed.
const THROTTLED_MAX: Duration = Duration::from_secs(1);

#[derive(Debug)]
struct Followed {
    partition: Arc<Partition>,
    leader_epoch: LeaderEpoch,
    /// The position in the leader's fetch session, or `None` if the session does not include the partition.
    requested: Option<FetchPosition>,
    /// The partition is not fetched before this time.
    delayed_until: Option<Instant>,
    failures: u32,
    /// The high watermark in the leader's last response.
    leader_high_watermark: Option<Offset>,
    /// The rate at which the requested records are charged to the follower throttle.
    rate: Option<Rate>,
    /// The last response with records for this partition had many. See `backlog.rs`.
    is_bulk: bool,
    /// When the partition last received throttled or bulk records.
    served_at: Option<Instant>,
    stuck: Option<Stuck>,
}

impl Followed {
    /// Updates `rate` for a fetch from `offset`, and returns how long the throttle delays that fetch.
    fn throttle(&mut self, offset: Offset) -> Option<Duration> {
        let is_exempt = self.leader_high_watermark.is_some_and(|high_watermark| offset >= high_watermark);
        self.rate = if is_exempt { None } else { self.partition.follower_rate() };
        let pause = self.partition.follower_pause(self.rate?)?;
        Some(pause.clamp(THROTTLED_MIN, THROTTLED_MAX))
    }
}

/// The fetch loop for one leader broker.
#[derive(Debug)]
pub struct Fetcher<E> {
    endpoint: E,
    mailbox: Arc<Mailbox>,
    clock: fn() -> Millis,
    backoff: Backoff,
    partitions: HashMap<PartitionKey, Followed>,
    /// Partitions whose position may have changed since they were last requested.
    dirty: Vec<PartitionKey>,
    /// Partitions that are backing off or throttled.
    delayed: Vec<PartitionKey>,
    /// Partitions to remove from the session, with their topic names.
    forgotten: HashMap<PartitionKey, Arc<str>>,
    /// Whether a partition has left and rejoined since the last fetch. It may have dropped records that the leader counts as sent.
    has_rejoined: bool,
    unflushed: Unflushed,
    log_starts: LogStarts,
    condemned_checked_at: Instant,
    failures: u32,
}

impl<E: LeaderEndpoint> Fetcher<E> {
    pub fn new(endpoint: E, mailbox: Arc<Mailbox>, clock: fn() -> Millis, backoff_max: Duration) -> Self {
        Self {
            endpoint,
            mailbox,
            clock,
            backoff: Backoff::new(BACKOFF_MIN, backoff_max.max(BACKOFF_MIN)),
            partitions: HashMap::new(),
            dirty: Vec::new(),
            delayed: Vec::new(),
            forgotten: HashMap::new(),
            has_rejoined: false,
            unflushed: Unflushed::default(),
            log_starts: LogStarts::default(),
            condemned_checked_at: Instant::now(),
            failures: 0,
        }
    }

    /// Fetches until it receives a stop command.
    pub async fn run(mut self) {
        while !self.step().await {}
    }

    /// Fetches once, or waits until there is something to fetch. Returns `true` if the fetcher must stop.
    async fn step(&mut self) -> bool {
        if self.apply_commands().await {
            return true;
        }
        if self.condemned_checked_at.elapsed() >= CONDEMNED_CHECK_INTERVAL {
            self.condemned_checked_at = Instant::now();
            let condemned = self
                .partitions
                .iter()
                .filter(|(_, it)| !it.partition.is_busy() && it.partition.is_condemned());
            self.dirty.extend(condemned.map(|(key, _)| *key));
        }
        self.log_starts.maybe_store(&self.mailbox);
        let changed = self.changed();
        if self.partitions.values().any(|followed| followed.requested.is_some()) {
            self.round(changed).await;
        } else {
            self.wait_for_work().await;
        }
        false
    }

    /// Applies the queued commands. Returns `true` if the fetcher must stop.
    async fn apply_commands(&mut self) -> bool {
        let commands = std::mem::take(&mut *self.mailbox.commands.lock());
        let mut unflushed = Vec::new();
        for command in commands {
            match command {
                Command::Stop => return true,
                Command::Leave(key) => self.forget(key),
                Command::LogStartsStored { keys, has_failed } => {
                    self.log_starts.is_storing = false;
                    // The log directory has logged a failure. The leader repeats its offsets when the partition rejoins the session.
                    if has_failed {
                        for key in keys {
                            self.delay(key, "failed to store the log start offset".to_owned());
                        }
                    } else {
                        self.dirty.extend(keys);
                    }
                }
                Command::Follow(partition, leader_epoch) => {
                    let key = (partition.topic_id(), partition.id().partition);
                    self.forget(key);
                    // Flush the records already in this log, if the leader counts them only once they are
                    // fsynced.
                    if let Ok(Some(end)) = partition.flush_as_follower(leader_epoch, (self.clock)()) {
                        unflushed.push((Arc::clone(&partition), end));
                    }
                    let followed = Followed {
                        partition,
                        leader_epoch,
                        requested: None,
                        delayed_until: None,
                        failures: 0,
                        leader_high_watermark: None,
                        rate: None,
                        is_bulk: false,
                        served_at: None,
                        stuck: None,
                    };
                    self.partitions.insert(key, followed);
                    self.dirty.push(key);
                }
            }
        }
        wait_until_durable(unflushed).await;
        false
    }

    fn forget(&mut self, key: PartitionKey) {
        // The partition may be truncated under another leader from now on, so stop waiting for its flush.
        self.unflushed.remove(key);
        self.mailbox.problems.lock().remove(&key);
        if let Some(followed) = self.partitions.remove(&key)
            && followed.requested.is_some()
        {
            self.forgotten.insert(key, Arc::clone(&followed.partition.id().topic));
        }
    }

    /// Returns the partitions whose fetch position has changed.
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
        let mut has_bulk_returned = false;
        let mut dirty = std::mem::take(&mut self.dirty);
        dirty.sort_unstable();
        dirty.dedup();
        for key in dirty {
            let Some(followed) = self.partitions.get_mut(&key) else { continue };
            if followed.delayed_until.is_some() {
                continue;
            }
            followed.stuck.take_if(|stuck| stuck.is_finished());
            if followed.stuck.is_some() || followed.partition.is_busy() {
                refused.push((key, PartitionError::Hung));
                continue;
            }
            let position = match followed.partition.fetch_position(followed.leader_epoch, (self.clock)()) {
                Ok(position) => position,
                Err(error) => {
                    refused.push((key, error));
                    continue;
                }
            };
            if let Some(pause) =
                followed.throttle(position.offset).or_else(|| followed.disk_pause(self.clock))
            {
                self.suspend(key, now + pause);
                continue;
            }
            has_bulk_returned |= followed.is_bulk && followed.requested.is_none();
            // Other partitions may use up the rate, and the leader serves this one for as long as it is in the session.
            if followed.rate.is_some() {
                self.dirty.push(key);
            }
            self.unflushed.note_sent(key, position.durable_end);
            if followed.requested.replace(position) != Some(position) {
                self.has_rejoined |= self.forgotten.remove(&key).is_some();
                changed.push(PartitionFetch {
                    key,
                    topic: Arc::clone(&followed.partition.id().topic),
                    position,
                });
            }
        }
        if !self.dirty.is_empty() || has_bulk_returned {
            // Throttled and bulk partitions leave the session for each pause, and the leader queues them in the order of their return.
            changed.sort_by_cached_key(|fetch| self.partitions.get(&fetch.key).and_then(|it| it.served_at));
        }
        refused.into_iter().for_each(|(key, error)| self.refused(key, &error));
        changed
    }

    /// Backs off after a local error for a partition.
    fn refused(&mut self, key: PartitionKey, error: &PartitionError) {
        let is_new = self.delay(key, error.to_string());
        let Some(followed) = self.partitions.get(&key).filter(|_| is_new) else { return };
        // The metadata has changed, and the command that follows from it is normally on its way.
        let is_outdated = matches!(
            error,
            PartitionError::FencedLeaderEpoch { .. }
                | PartitionError::NotReplica(_)
                | PartitionError::Deleted
        );
        if is_outdated {
            self.unflushed.remove(key);
        }
        let partition = followed.partition.id();
        // A transient error has been logged where it was detected.
        if is_outdated || error.is_transient() {
            tracing::debug!(%partition, %error, "failed to replicate a partition; will retry");
        } else {
            tracing::error!(%partition, %error, "failed to replicate a partition; will retry");
        }
    }

    /// Returns the earliest time at which a delayed partition is due.
    fn next_delayed(&self) -> Option<Instant> {
        self.delayed.iter().filter_map(|key| self.partitions.get(key)?.delayed_until).min()
    }

    async fn wait_for_work(&mut self) {
        let deadline = self.next_delayed().unwrap_or_else(|| Instant::now() + Duration::from_secs(3600));
        tokio::select! {
            () = self.mailbox.signal.notified() => {}
            () = sleep_until(deadline) => {}
        }
    }

    async fn round(&mut self, changed: Vec<PartitionFetch>) {
        // The response must come in time to resume a delayed partition, or for the next fetch to acknowledge unflushed records.
        // Interrupting the fetch instead can cost the connection and the session.
        let until_due = self.next_delayed().map(|due| due.saturating_duration_since(Instant::now()));
        let may_wait = self.unflushed.is_empty() || self.endpoint.reporter().is_some();
        self.endpoint.limit_wait(if may_wait { until_due } else { Some(Duration::ZERO) });
        self.fit_response_to_disks();
        let forgets_any = std::mem::take(&mut self.has_rejoined) || !self.forgotten.is_empty();
        if !self.endpoint.prepare(&changed, forgets_any).await {
            return self.reset_session();
        }
        let reporter = self.endpoint.reporter();
        let forgotten = std::mem::take(&mut self.forgotten).into_iter().collect();
        let mailbox = &self.mailbox;
        let interrupted = async {
            // The signal may be left over from commands that are already applied.
            while mailbox.commands.lock().is_empty() {
                mailbox.signal.notified().await;
            }
            sleep(NEW_PARTITION_WAIT).await;
        };
        let began = Instant::now();
        let fetched = tokio::select! {
            // The leader takes only reports that follow their fetch.
            biased;
            fetched = self.endpoint.fetch(changed, forgotten, interrupted) => fetched,
            never = self.unflushed.report(reporter) => match never {},
        };
        match &fetched {
            Ok(Some(_)) if self.failures > 0 => self.note_fetch(None),
            Err(error) if !error.is_session_lost => self.note_fetch(Some(began.elapsed())),
            _ => {}
        }
        match fetched {
            Ok(Some(fetched)) => {
                self.failures = 0;
                self.mailbox.answered.add(1);
                self.take(fetched).await;
            }
            Ok(None) => self.reset_session(),
            Err(error) => self.failed(&error).await,
        }
    }

    fn note_fetch(&self, failed_after: Option<Duration>) {
        // A partition may have got another leader during the fetch.
        let is_current = |it: &&Followed| it.partition.leader().1 == it.leader_epoch;
        if let Some(followed) = self.partitions.values().find(is_current) {
            followed.partition.note_fetch(failed_after);
        }
    }

    fn reset_session(&mut self) {
        self.forgotten.clear();
        for (key, followed) in &mut self.partitions {
            followed.requested = None;
            self.dirty.push(*key);
        }
    }

    async fn failed(&mut self, error: &EndpointError) {
        self.reset_session();
        if error.is_session_lost && self.failures == 0 {
            self.failures = 1;
            return;
        }
        tracing::debug!(%error, "failed to fetch from the leader");
        let wait = self.backoff.pause_after(self.failures);
        self.failures = self.failures.saturating_add(1);
        tokio::select! {
            () = sleep(wait) => {}
            () = self.mailbox.signal.notified() => {
                // The next round handles the command, which must not make us retry the leader more often.
                self.mailbox.signal.notify_one();
                sleep(BACKOFF_MIN).await;
            }
        }
    }

    /// Appends the records in the responses and returns their size in bytes.
    async fn append(&mut self, fetched: &[Fetched]) -> usize {
        let (mut received, mut appends) = (0, Vec::with_capacity(fetched.len()));
        for Fetched { key, answer } in fetched {
            let (Answer::Records { records, offsets }, Some(followed)) =
                (answer, self.partitions.get_mut(key))
            else {
                continue;
            };
            received += records.len();
            followed.partition.record_fetched_bytes(records.len(), followed.rate);
            if !records.is_empty() {
                followed.is_bulk = records.len() > SMALL_WRITE_BYTES_MAX;
                followed.served_at = (followed.is_bulk || followed.rate.is_some()).then(Instant::now);
            }
            followed.leader_high_watermark = Some(offsets.high_watermark);
            let (partition, leader_epoch) = (Arc::clone(&followed.partition), followed.leader_epoch);
            appends.push(Append { partition, leader_epoch, records: records.clone(), offsets: *offsets });
        }
        let (results, mut stuck) = disk_work::append(appends, (self.clock)()).await;
        let mut results = results.into_iter();
        for Fetched { key, answer } in fetched {
            let (Answer::Records { offsets, .. }, Some(followed)) = (answer, self.partitions.get_mut(key))
            else {
                continue;
            };
            let appended = results.next().unwrap_or_else(|| {
                followed.stuck = stuck.take();
                Err(PartitionError::Hung)
            });
            if appended.is_ok()
                && followed.requested.is_some_and(|it| it.log_start_offset < offsets.log_start_offset)
                && followed.partition.has_unstored_log_start()
            {
                self.log_starts.waiting.insert(*key, Arc::clone(&followed.partition));
            }
            let unflushed =
                |end| self.unflushed.insert(*key, &followed.partition, followed.leader_epoch, end);
            let done = appended.map(|end| end.into_iter().for_each(unflushed));
            self.note(*key, done);
        }
        received
    }

    /// Records the result of applying a partition's response.
    fn note(&mut self, key: PartitionKey, done: Result<(), PartitionError>) {
        self.dirty.push(key);
        if let Err(error) = done {
            self.refused(key, &error);
        } else if self.partitions.get_mut(&key).is_some_and(|it| std::mem::take(&mut it.failures) > 0) {
            self.mailbox.problems.lock().remove(&key);
        }
    }

    async fn restart_together(&mut self, fetched: &[Fetched]) {
        let restart = |Fetched { key, answer }: &Fetched| {
            let &Answer::OutOfRange { log_start_offset } = answer else { return None };
            let Followed { partition, leader_epoch, .. } = self.partitions.get(key)?;
            Some(Restart { partition: Arc::clone(partition), leader_epoch: *leader_epoch, log_start_offset })
        };
        let restarts: Vec<Restart> = fetched.iter().filter_map(restart).collect();
        let [first, _, ..] = &restarts[..] else { return };
        let (logs, now) = (Arc::clone(first.partition.log_manager()), (self.clock)());
        let work = move || {
            Partition::restart_together(restarts, now);
            Ok(())
        };
        // Work that a hung disk delays is harmless later, because it checks each log under its lock.
        drop(disk_work::run(&logs, work).await);
    }

    async fn take(&mut self, fetched: Vec<Fetched>) {
        let received = self.append(&fetched).await;
        self.mailbox.received_bytes.add(received as u64);
        self.restart_together(&fetched).await;
        self.yield_to_disks(&fetched).await;
        for Fetched { key, answer } in fetched {
            let Some(followed) = self.partitions.get(&key) else { continue };
            let (partition, epoch, clock) =
                (Arc::clone(&followed.partition), followed.leader_epoch, self.clock);
            match answer {
                Answer::Records { .. } => {}
                Answer::Diverging { epoch: shared, end_offset } => {
                    let now = clock();
                    let cut = move || partition.truncate_as_follower(epoch, (shared, end_offset), now);
                    self.correct(key, cut).await;
                }
                Answer::OutOfRange { log_start_offset } => {
                    let now = clock();
                    self.correct(key, move || partition.restart_at(epoch, log_start_offset, now)).await;
                }
                Answer::MovedToTieredStorage => {
                    partition.restart_from_remote();
                    self.delay(
                        key,
                        "its log must first restart after the segments in remote storage".to_owned(),
                    );
                }
                Answer::Refused(reason) => {
                    tracing::debug!(partition = %partition.id(), reason, "the leader rejected a fetch");
                    self.delay(key, format!("the leader rejects its fetches: {reason}"));
                }
            }
        }
        // The next fetch states how much has been fsynced by then.
        self.dirty.extend(self.unflushed.keys());
        // A leader of an older version takes no reports. Waiting lets one round trip acknowledge the records.
        if received < BUSY_BYTES && self.endpoint.reporter().is_none() {
            wait_until_durable(self.unflushed.take()).await;
        }
    }

    /// Truncates or restarts a log. The leader answers a position that it rejects at once, so a correction
    /// that does not help would repeat in a tight loop.
    async fn correct(
        &mut self,
        key: PartitionKey,
        work: impl FnOnce() -> Result<(), PartitionError> + Send + 'static,
    ) {
        let Some(followed) = self.partitions.get_mut(&key) else { return };
        let done = disk_work::run(followed.partition.log_manager(), work).await.unwrap_or_else(|stuck| {
            followed.stuck = Some(stuck);
            Err(PartitionError::Hung)
        });
        self.dirty.push(key);
        match (done, self.partitions.get_mut(&key)) {
            (Err(error), _) => self.refused(key, &error),
            (Ok(()), Some(followed)) if followed.failures < CORRECTIONS_MAX => followed.failures += 1,
            (Ok(()), _) => {
                self.delay(key, "the leader keeps rejecting its position after truncations".to_owned());
            }
        }
    }

    /// Backs off from fetching the partition. Returns whether `problem` is new.
    fn delay(&mut self, key: PartitionKey, problem: String) -> bool {
        let Some(followed) = self.partitions.get_mut(&key) else { return false };
        let wait = self.backoff.pause_after(followed.failures);
        followed.failures = followed.failures.saturating_add(1);
        self.suspend(key, Instant::now() + wait);
        let mut problems = self.mailbox.problems.lock();
        let is_new = problems.get(&key) != Some(&problem);
        problems.insert(key, problem);
        is_new
    }

    /// Takes the partition out of the fetch session until the given time.
    fn suspend(&mut self, key: PartitionKey, until: Instant) {
        let Some(followed) = self.partitions.get_mut(&key) else { return };
        followed.delayed_until = Some(until);
        self.delayed.push(key);
        if followed.requested.take().is_some() {
            self.forgotten.insert(key, Arc::clone(&followed.partition.id().topic));
        }
    }
}

#[cfg(test)]
mod tests;
