//! A share partition: one share group's view of a partition that this broker leads.
//!
//! ```text
//!           state read from the share coordinator
//! Loading ─────────────────────────────────────────▶ Open
//!    │ read failed                                    │ leadership moved, or the
//!    └──────────────────▶ Closed ◀────────────────────┘ group's state was replaced
//! ```
//!
//! A closed share partition stays closed; the next fetch opens a new one. `coordinator`'s [`SharePartition`]
//! tracks the in-flight records under one short lock. The log is read without that lock. Lock order: this
//! lock, then the queue's.

mod accounting;
mod delivery;
mod failures;
mod fetching;
mod loading;
mod log_read;
mod receipts;
mod writing;

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use coordinator::share::SharePartitionKey;
use coordinator::share_partition::{AcknowledgeBatch, Effect, SharePartition, SharePartitionConfig};
use model::{ApiError, ErrorCode, LeaderEpoch, Offset, clamp};
use node::clock;
use node::reader::PartitionReader;
use parking_lot::Mutex;
use replication::{Partition, Watch, Watching};
use storage::fs::serving;
use supervisor::Task;
use tokio::runtime::Handle;
use tokio::sync::{Notify, Semaphore, oneshot};
use tokio::time::Instant;

use super::TimerTarget;
use super::accounts::{Account, Accounts};
use super::group::ShareGroup;
use super::queue::Queue;
use super::retry_delays::RetryDelays;
use super::timer::TimerQueue;
use crate::dead_letters::DeadLetters;
use crate::failure_reports::Survey;
use crate::share_states::ShareStates;
pub(crate) use failures::FailedJobsChange;
pub(crate) use fetching::{AcquireRequest, Acquired, Records};
use writing::Writes;
pub(crate) use writing::to_member_error;

/// Longest time for which an alarm is set. An alarm outlives its share partition, so those for long retry delays would pile up
/// while workers reconnect.
const TIMER_DELAY_MAX: Duration = Duration::from_secs(60);
/// Shortest time between the alarms of a group with a delivery delay, in which every record can have its own.
const TIMER_DELAY_MIN: Duration = Duration::from_millis(10);

#[derive(Debug)]
pub(crate) struct GroupPartition {
    pub group: Arc<ShareGroup>,
    pub partition: Arc<Partition>,
    key: SharePartitionKey,
    /// Leader epoch in which this share partition was opened.
    leader_epoch: LeaderEpoch,
    /// A random number that is not 0. The share coordinator takes edits of the failed jobs only from the latest load.
    load_id: u64,
    /// Notified when the state is no longer `Loading`.
    loaded: Notify,
    /// Held while the failed jobs are read and then changed.
    changing_failures: Semaphore,
    host: SharedServices,
    account: Arc<Account>,
    queue: Arc<Queue>,
    /// Notifies the queue of new records.
    watching: Watching,
    /// Hashes keys of records.
    hasher: foldhash::fast::RandomState,
    this: Weak<Self>,
    state: Mutex<State>,
}

/// Services shared by all share partitions of a broker.
#[derive(Clone, Debug)]
pub(super) struct SharedServices {
    pub(super) states: Arc<ShareStates>,
    pub(super) dead_letters: Arc<DeadLetters>,
    pub(super) reader: Arc<PartitionReader>,
    pub(super) timer: Arc<TimerQueue<TimerTarget>>,
    pub(super) retry_delays: Arc<RetryDelays>,
    pub(super) survey: Arc<Survey>,
    pub(super) runtime: Handle,
}

#[derive(Debug)]
enum State {
    Loading,
    Open(Box<Open>),
    /// Holds the error for members, or `None` if there is none that they would handle correctly.
    Closed(Option<ErrorCode>),
}

#[derive(Debug)]
struct Open {
    core: SharePartition,
    state_epoch: i32,
    /// The id of the load before this one, or 0. `None` if the share coordinator's release stores neither that nor failed jobs.
    previous_load_id: Option<u64>,
    /// The first offsets of the loaded records that wait for their dead letters, and that failed under such a release.
    unlisted_letters: BTreeSet<Offset>,
    writes: Writes,
    /// Number of record runs that are being written to the dead-letter queue.
    letters: u32,
    /// Deadline of the earliest alarm that is set.
    timer: Option<Instant>,
}

/// The state that a fetch observed before it tried to acquire records.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ObservedState {
    notifications: u64,
    /// End of the records that are visible to the group.
    end: Offset,
}

/// The outcome of an acknowledgement.
#[derive(Debug)]
pub(crate) enum Acknowledged {
    Done(Result<(), ApiError>),
    /// Resolves when the share coordinator has written it.
    Later(oneshot::Receiver<Result<(), ApiError>>),
}

impl Acknowledged {
    pub(crate) async fn outcome(self) -> Result<(), ApiError> {
        match self {
            Self::Done(outcome) => outcome,
            Self::Later(outcome) => {
                // The partition was closed before it was written.
                outcome.await.unwrap_or_else(|_| Err(ErrorCode::NotLeaderOrFollower.into()))
            }
        }
    }
}

impl GroupPartition {
    pub(super) fn new(
        group: Arc<ShareGroup>,
        partition: Arc<Partition>,
        leader_epoch: LeaderEpoch,
        host: SharedServices,
        accounts: &Accounts,
    ) -> Arc<Self> {
        let key = SharePartitionKey {
            group_id: Arc::clone(&group.id),
            topic_id: partition.topic_id(),
            partition: partition.id().partition,
        };
        let account = accounts.open(&key, &partition.id().topic);
        let queue = Arc::new(Queue::default());
        let watch = Arc::new(Watch::with_callback(Arc::clone(&queue) as _));
        let watching = Watching::new(&partition, &watch, 0);
        Arc::new_cyclic(|this| Self {
            group,
            partition,
            key,
            leader_epoch,
            load_id: rand::random::<u64>().max(1),
            loaded: Notify::new(),
            changing_failures: Semaphore::new(1),
            host,
            account,
            queue,
            watching,
            hasher: foldhash::fast::RandomState::default(),
            this: this.clone(),
            state: Mutex::new(State::Loading),
        })
    }

    pub(super) fn leader_epoch(&self) -> LeaderEpoch {
        self.leader_epoch
    }

    /// Applies a member's acknowledgements.
    pub(crate) fn acknowledge(
        &self,
        now: Instant,
        member_id: &str,
        batches: &[AcknowledgeBatch],
    ) -> Acknowledged {
        let mut state = serving::lock(&self.state);
        let open = match &mut *state {
            State::Open(open) => open,
            State::Loading => {
                let message = "Batch record not found. The request batch offsets are not found in the cache.";
                return Acknowledged::Done(Err(ApiError::new(ErrorCode::InvalidRecordState, message)));
            }
            State::Closed(_) => return Acknowledged::Done(Err(not_leader_error())),
        };
        match open.core.acknowledge(now, member_id, batches) {
            Ok(effects) => self.apply_and_confirm(open, effects),
            Err(error) => Acknowledged::Done(Err(error)),
        }
    }

    /// Executes effects, of which at most one is a write, and returns that write's result.
    fn apply_and_confirm(&self, open: &mut Open, effects: Vec<Effect>) -> Acknowledged {
        if !effects.iter().any(|effect| matches!(effect, Effect::Persist(_))) {
            self.apply_effects(open, effects, None);
            return Acknowledged::Done(Ok(()));
        }
        let (reply, outcome) = oneshot::channel();
        self.apply_effects(open, effects, Some(reply));
        Acknowledged::Later(outcome)
    }

    /// Releases the records of a member whose session has ended.
    pub(super) fn release(&self, now: Instant, member_id: &str) {
        if let State::Open(open) = &mut *serving::lock(&self.state) {
            let effects = open.core.release(now, member_id);
            self.apply_effects(open, effects, None);
        }
    }

    /// Handles the timeouts that have expired by `now`.
    pub(super) fn expire(&self, now: Instant) {
        if let State::Open(open) = &mut *serving::lock(&self.state) {
            if open.timer.is_none_or(|timer| timer > now) {
                // An earlier alarm has already run and set the next one.
                return;
            }
            open.timer = None;
            let effects = open.core.expire(now);
            self.apply_effects(open, effects, None);
        }
    }

    /// Reloads the group's settings, which may have changed.
    pub(super) fn configure(&self) {
        let config = self.config();
        if let State::Open(open) = &mut *serving::lock(&self.state) {
            open.core.configure(Instant::now(), config);
            self.set_timer(open);
        }
    }

    fn config(&self) -> SharePartitionConfig {
        self.host.dead_letters.warn_if_misconfigured(&self.group.id);
        let is_dead_lettering = self.host.dead_letters.is_enabled(&self.group.id);
        SharePartitionConfig { is_dead_lettering, ..self.group.settings().partition.clone() }
    }

    /// Closes the share partition. Waiting members receive the error `member_error`.
    pub(super) fn close(&self, member_error: Option<ErrorCode>) {
        self.mark_closed(&mut serving::lock(&self.state), member_error);
        self.queue.wake_all();
    }

    /// Runs work that the share partition waits for. A panic closes the partition, and the next fetch loads it again.
    pub(super) fn spawn(&self, name: &'static str, work: impl Future<Output = ()> + Send + 'static) {
        let (task, this) = (Task::isolated(name), self.this.clone());
        let work = task.catch_async(work);
        task.spawn_on(&self.host.runtime, async move {
            if work.await.is_none()
                && let Some(this) = this.upgrade()
            {
                this.close(None);
            }
        });
    }

    /// Closes the share partition, unless state writes or dead letters are pending. Returns whether it is closed.
    pub(super) fn close_if_idle(&self) -> bool {
        let mut state = serving::lock(&self.state);
        if matches!(&*state, State::Open(open) if open.writes.is_busy() || open.letters > 0) {
            return false;
        }
        self.mark_closed(&mut state, None);
        drop(state);
        self.queue.wake_all();
        true
    }

    fn mark_closed(&self, state: &mut State, member_error: Option<ErrorCode>) {
        match state {
            State::Closed(_) => return,
            State::Loading => {}
            State::Open(open) => {
                let delayed = open.core.delayed();
                self.host.retry_delays.save(Instant::now(), &self.key, delayed);
                self.account.entries.lock().set_blockage(Instant::now(), None);
            }
        }
        *state = State::Closed(member_error);
        self.loaded.notify_waiters();
    }

    #[must_use]
    pub(crate) fn is_closed(&self) -> bool {
        matches!(&*serving::lock(&self.state), State::Closed(_))
    }

    /// Returns the number of in-flight records, and how many of them are acquired.
    #[must_use]
    pub(crate) fn in_flight(&self) -> (u64, u64) {
        match &*serving::lock(&self.state) {
            State::Open(open) => (clamp::unsigned(open.core.in_flight()), open.core.acquired()),
            _ => (0, 0),
        }
    }

    /// Captures the current state for [`Self::wait`]. Call this before trying to acquire records.
    #[must_use]
    pub(crate) fn seen(&self) -> ObservedState {
        let notifications = self.queue.notifications();
        let isolation = self.group.settings().isolation;
        let offsets = self.partition.offsets(LeaderEpoch::NONE, clock::now());
        ObservedState {
            notifications,
            end: offsets.map_or(Offset(i64::MAX), |offsets| offsets.upper_bound(isolation)),
        }
    }

    /// Queues a fetch that found nothing, to be woken through `signal`. Returns false if something has
    /// changed since `seen`; the fetch must then try again.
    pub(crate) fn wait(&self, seen: &ObservedState, signal: &Arc<Notify>, now: Instant) -> bool {
        if !self.queue.join(seen.notifications, signal) {
            return false;
        }
        if self.is_full(now) {
            // No member could acquire new records now. Any event that changes this wakes the queue.
            return true;
        }
        !(self.listen(seen.end) && self.queue.leave(signal))
    }

    /// Subscribes the queue to records from `end` on. Returns true if some exist already, since they may have
    /// arrived before the subscription.
    fn listen(&self, end: Offset) -> bool {
        let isolation = self.group.settings().isolation;
        self.watching.arm(end, isolation);
        let offsets = self.partition.offsets(LeaderEpoch::NONE, clock::now());
        offsets.is_ok_and(|offsets| offsets.upper_bound(isolation) > end)
    }

    fn is_full(&self, now: Instant) -> bool {
        match &*serving::lock(&self.state) {
            State::Open(open) => open.core.next_read(now, 1).is_none(),
            _ => true,
        }
    }

    /// Removes a fetch from the queue. `has_scanned` is false if it may have been woken without then trying to
    /// acquire records.
    pub(crate) fn leave(&self, signal: &Arc<Notify>, has_scanned: bool) {
        if self.queue.leave(signal) {
            return;
        }
        if !has_scanned {
            self.queue.wake_next();
        }
        // The woken fetch takes the current records. Those queued behind it must be notified of later ones.
        if !self.queue.is_empty() {
            let seen = self.seen();
            if seen.end < Offset(i64::MAX) && self.listen(seen.end) {
                replication::WatchCallback::on_change(&*self.queue);
            }
        }
    }

    /// Wakes the next fetch. Called by a fetch that cannot use the available records.
    pub(crate) fn wake_next_fetch(&self) {
        self.queue.wake_next();
    }

    /// Executes the effects. `reply` receives the result of the state write.
    fn apply_effects(
        &self,
        open: &mut Open,
        effects: Vec<Effect>,
        mut reply: Option<oneshot::Sender<Result<(), ApiError>>>,
    ) {
        for effect in effects {
            match effect {
                Effect::Persist(write) => self.persist(open, write, reply.take()),
                Effect::DeadLetter(dead_letter) => {
                    if let Some(this) = self.this.upgrade() {
                        open.letters += 1;
                        let is_listed = open.previous_load_id.is_some()
                            && !open.unlisted_letters.remove(&dead_letter.first_offset);
                        self.spawn("dead-letter", async move {
                            this.send_dead_letter(dead_letter, is_listed).await;
                        });
                    }
                }
                Effect::Wake => replication::WatchCallback::on_change(&*self.queue),
            }
        }
        self.count_outcomes(open);
        self.set_timer(open);
    }

    fn set_timer(&self, open: &mut Open) {
        if let Some(deadline) = open.core.next_deadline()
            && open.timer.is_none_or(|timer| deadline < timer)
        {
            let now = Instant::now();
            let has_delay = self.group.settings().partition.delivery_delay_ms.is_some();
            let earliest = if has_delay { now + TIMER_DELAY_MIN } else { deadline };
            let at = deadline.max(earliest).min(now + TIMER_DELAY_MAX);
            if open.timer.is_some_and(|timer| timer <= at) {
                return;
            }
            open.timer = Some(at);
            self.host.timer.set(at, TimerTarget::Partition(self.this.clone()));
        }
    }
}

fn not_leader_error() -> ApiError {
    ApiError::new(ErrorCode::UnknownTopicOrPartition, "This server does not host this topic-partition.")
}

/// Returns the error of a closed share partition for a caller that is not a member, whose next request opens it again.
pub(crate) fn retriable(member_error: Option<ErrorCode>) -> ErrorCode {
    member_error
        .filter(|code| *code != ErrorCode::UnknownServerError)
        .unwrap_or(ErrorCode::CoordinatorNotAvailable)
}
