//! Decides which leaders to ask for the jobs of one queue, and which waiting callers get them.
//!
//! Pure: no clock and no I/O. The driver passes events in, calls [`Dispatch::step`], and sends the requests.
//!
//! Jobs are acquired without waiting, at a leader that has reported some, for callers that no other request has. So there is always a
//! caller for each job. The other leaders are *watched* with a long poll, or *probed*, neither of which acquires anything.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use model::{BrokerId, Uuid};
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::failure::Failure;

/// Limit on the jobs of one response, and of one request to a leader.
pub(super) const JOBS_MAX: usize = 1_000;
/// How long a caller waits for a leader or coordinator that is changing, even if it would not wait for jobs.
const RETRY_TIME: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// Pause after a leader has reported jobs and then had none, so that a false report that persists causes no busy loop.
const FALSE_ALARM_PAUSE: Duration = Duration::from_millis(10);
const METADATA_MAX_AGE: Duration = Duration::from_secs(5);

pub(super) struct Dispatch<J> {
    /// The callers for whom no jobs are being acquired, oldest first.
    waiters: VecDeque<Waiter<J>>,
    /// The number of callers so far. A request that is sent now *covers* those with a lower number.
    arrivals: u64,
    leaders: BTreeMap<BrokerId, Leader>,
    /// The leader at which jobs were last acquired. The others go first.
    served: Option<BrokerId>,
    refresh_at: Instant,
    is_refreshing: bool,
    /// Why the metadata is outdated, or a partition has no leader.
    metadata_failure: Option<Failure>,
}

/// A caller that waits for jobs.
pub(super) struct Caller<J> {
    pub(super) jobs_max: usize,
    pub(super) wait_end: Instant,
    pub(super) reply: oneshot::Sender<Result<Vec<J>, Failure>>,
}

struct Waiter<J> {
    caller: Caller<J>,
    number: u64,
    retry_end: Instant,
}

/// The partitions of one topic that a broker leads.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Source {
    pub(super) topic: Arc<str>,
    pub(super) topic_id: Uuid,
    pub(super) partitions: Vec<i32>,
}

#[derive(Default)]
pub(super) struct Leadership {
    pub(super) sources: BTreeMap<BrokerId, Vec<Source>>,
    /// Names a partition without a leader.
    pub(super) offline: Option<Failure>,
}

struct Leader {
    sources: Arc<[Source]>,
    state: State,
    /// Whether a probe or an acquisition is in flight. A watch has a connection of its own.
    is_asked: bool,
    is_watched: bool,
    /// The callers that had arrived when a request was sent that found nothing.
    empty_for: u64,
    paused_until: Instant,
}

#[derive(PartialEq)]
enum State {
    /// The leader must be probed. In a new group, that also fixes the offsets at which its partitions start.
    Unknown,
    Empty,
    Reported,
    Delivering,
    /// Some or all of its partitions fail, so it is probed at intervals.
    Failing(Failure),
}

pub(super) enum Request<J> {
    /// Fetches the topics' metadata. Has the callers that it covers.
    Metadata(u64),
    Fetch(Fetch<J>),
}

pub(super) struct Fetch<J> {
    pub(super) leader: BrokerId,
    pub(super) sources: Arc<[Source]>,
    pub(super) kind: Kind,
    covers: u64,
    waiters: Vec<Waiter<J>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// Has the limit on the jobs.
    Acquire(usize),
    Probe,
    Watch,
}

pub(super) struct Fetched<J> {
    pub(super) jobs: Vec<J>,
    /// Whether the leader has reported or delivered anything.
    pub(super) has_jobs: bool,
    pub(super) failure: Option<Failure>,
}

impl<J> Fetched<J> {
    pub(super) fn failed(failure: Failure) -> Self {
        Self { jobs: Vec::new(), has_jobs: false, failure: Some(failure) }
    }
}

impl<J> Dispatch<J> {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            waiters: VecDeque::new(),
            arrivals: 0,
            leaders: BTreeMap::new(),
            served: None,
            refresh_at: now,
            is_refreshing: false,
            metadata_failure: None,
        }
    }

    pub(super) fn add(&mut self, now: Instant, caller: Caller<J>) {
        let retry_end = caller.wait_end.max(now + RETRY_TIME);
        self.waiters.push_back(Waiter { caller, number: self.arrivals, retry_end });
        self.arrivals += 1;
    }

    pub(super) fn is_idle(&self) -> bool {
        self.waiters.is_empty()
    }

    /// Answers the callers whose time is up, and returns the requests to send.
    pub(super) fn step(&mut self, now: Instant) -> Vec<Request<J>> {
        self.waiters.retain(|waiter| !waiter.caller.reply.is_closed());
        self.answer_expired(now);
        let mut requests = Vec::new();
        if self.waiters.is_empty() {
            return requests;
        }
        if now >= self.refresh_at && !self.is_refreshing {
            self.is_refreshing = true;
            requests.push(Request::Metadata(self.arrivals));
        }
        // This comes first, or a leader with a backlog would take every caller before the others are asked.
        self.look_for_jobs(now, &mut requests);
        self.acquire(&mut requests);
        requests
    }

    /// Returns when [`Self::step`] is due without another event.
    pub(super) fn next_step(&self, now: Instant) -> Option<Instant> {
        let of_waiters = self.waiters.iter().flat_map(|waiter| [waiter.caller.wait_end, waiter.retry_end]);
        let of_leaders = self.leaders.values().map(|leader| leader.paused_until);
        let times = of_waiters.chain(of_leaders).chain([self.refresh_at]);
        times.filter(|time| *time > now).min().filter(|_| !self.waiters.is_empty())
    }

    /// A caller gets no jobs only if every leader has had none since it arrived. If one fails, the caller gets that failure.
    fn answer_expired(&mut self, now: Instant) {
        if self.waiters.iter().all(|waiter| now < waiter.caller.wait_end) {
            return;
        }
        let failure = self.leaders.values().find_map(|leader| match &leader.state {
            State::Failing(failure) => Some(failure),
            _ => None,
        });
        if let Some(failure) = failure.or(self.metadata_failure.as_ref()).cloned() {
            self.answer(Some(&failure), |waiter| now >= waiter.retry_end);
        } else if now < self.refresh_at {
            let empty_for = self.leaders.values().map(|leader| leader.empty_for).min().unwrap_or(u64::MAX);
            self.answer(None, |waiter| now >= waiter.caller.wait_end && waiter.number < empty_for);
        }
    }

    fn answer(&mut self, failure: Option<&Failure>, is_due: impl Fn(&Waiter<J>) -> bool) {
        for waiter in std::mem::take(&mut self.waiters) {
            if is_due(&waiter) {
                drop(waiter.caller.reply.send(failure.cloned().map_or_else(|| Ok(Vec::new()), Err)));
            } else {
                self.waiters.push_back(waiter);
            }
        }
    }

    fn look_for_jobs(&mut self, now: Instant, requests: &mut Vec<Request<J>>) {
        let expired = self.waiters.iter().filter(|waiter| now >= waiter.caller.wait_end);
        let newest_expired = expired.map(|waiter| waiter.number).max();
        let newest_expired = newest_expired.filter(|_| !self.leaders.values().any(Leader::has_jobs));
        for (id, leader) in &mut self.leaders {
            if leader.has_jobs() || leader.is_asked || now < leader.paused_until {
                continue;
            }
            if leader.state != State::Empty || newest_expired.is_some_and(|it| it >= leader.empty_for) {
                requests.push(leader.ask(*id, Kind::Probe, self.arrivals, Vec::new()));
            } else if !leader.is_watched {
                requests.push(leader.ask(*id, Kind::Watch, self.arrivals, Vec::new()));
            }
        }
    }

    fn acquire(&mut self, requests: &mut Vec<Request<J>>) {
        while !self.waiters.is_empty() {
            let ready = self.leaders.iter_mut().filter(|(_, leader)| leader.has_jobs() && !leader.is_asked);
            let Some((id, leader)) = ready.min_by_key(|(id, _)| Some(**id) <= self.served) else { return };
            let mut waiters = Vec::new();
            let mut jobs_max = 0;
            while let Some(waiter) = self.waiters.pop_front_if(|_| jobs_max < JOBS_MAX) {
                jobs_max += waiter.caller.jobs_max;
                waiters.push(waiter);
            }
            self.served = Some(*id);
            requests.push(leader.ask(*id, Kind::Acquire(jobs_max.min(JOBS_MAX)), self.arrivals, waiters));
        }
    }

    pub(super) fn refreshed(&mut self, now: Instant, covers: u64, result: Result<Leadership, Failure>) {
        self.is_refreshing = false;
        match result {
            Ok(Leadership { sources, offline }) => {
                let mut former = std::mem::take(&mut self.leaders);
                let leader = |(id, sources)| (id, Leader::with_sources(former.remove(&id), sources, now));
                self.leaders = sources.into_iter().map(leader).collect();
                self.refresh_at = now + if offline.is_some() { RETRY_INTERVAL } else { METADATA_MAX_AGE };
                self.metadata_failure = offline;
            }
            Err(failure) if is_transient(&failure) => {
                self.refresh_at = now + RETRY_INTERVAL;
                self.metadata_failure = Some(failure);
            }
            // The refresh stays due, so later callers cause another.
            Err(failure) => {
                self.leaders.clear();
                self.metadata_failure = None;
                self.answer(Some(&failure), |waiter| waiter.number < covers);
            }
        }
    }

    /// Returns the jobs whose callers have disconnected meanwhile.
    pub(super) fn fetched(&mut self, now: Instant, fetch: Fetch<J>, fetched: Fetched<J>) -> Vec<J> {
        let Fetch { leader, kind, covers, waiters, .. } = fetch;
        let Fetched { jobs, has_jobs, failure } = fetched;
        let surplus = self.distribute(waiters, jobs);
        match &failure {
            Some(failure) if is_transient(failure) => {
                self.refresh_at = self.refresh_at.min(now + RETRY_INTERVAL);
            }
            Some(failure) => self.answer(Some(failure), |waiter| waiter.number < covers),
            None => {}
        }
        let Some(leader) = self.leaders.get_mut(&leader) else { return surplus };
        let is_acquisition = matches!(kind, Kind::Acquire(_));
        if kind == Kind::Watch {
            leader.is_watched = false;
        } else {
            leader.is_asked = false;
        }
        match failure {
            Some(failure) if !is_transient(&failure) => leader.state = State::Unknown,
            _ if has_jobs => leader.state = if is_acquisition { State::Delivering } else { State::Reported },
            Some(failure) => {
                leader.state = State::Failing(failure);
                leader.paused_until = now + RETRY_INTERVAL;
            }
            // A watch may have been sent for other partitions than the leader has now.
            None if kind == Kind::Watch && leader.state != State::Empty => {}
            None => {
                if is_acquisition && leader.state == State::Reported {
                    leader.paused_until = now + FALSE_ALARM_PAUSE;
                }
                leader.state = State::Empty;
                leader.empty_for = leader.empty_for.max(covers);
            }
        }
        surplus
    }

    /// Shares the jobs evenly. The callers that get none keep their places in the line.
    fn distribute(&mut self, mut waiters: Vec<Waiter<J>>, jobs: Vec<J>) -> Vec<J> {
        waiters.retain(|waiter| !waiter.caller.reply.is_closed());
        let mut jobs = jobs.into_iter();
        let mut surplus = Vec::new();
        // Those that want the least go first, and leave the rest of their shares to the others.
        let unserved = waiters.split_off(waiters.len().min(jobs.len()));
        waiters.sort_by_key(|waiter| waiter.caller.jobs_max);
        for (others, waiter) in (0..waiters.len()).rev().zip(waiters) {
            let share = jobs.len().div_ceil(others + 1).min(waiter.caller.jobs_max);
            if let Err(Ok(refused)) = waiter.caller.reply.send(Ok(jobs.by_ref().take(share).collect())) {
                surplus.extend(refused);
            }
        }
        unserved.into_iter().rev().for_each(|waiter| self.waiters.push_front(waiter));
        surplus.extend(jobs);
        surplus
    }
}

impl Leader {
    /// Returns a new leader, or a former one with its current partitions.
    fn with_sources(former: Option<Self>, sources: Vec<Source>, now: Instant) -> Self {
        match former {
            Some(former) if *former.sources == *sources => former,
            _ => Self {
                sources: sources.into(),
                state: State::Unknown,
                is_asked: former.as_ref().is_some_and(|former| former.is_asked),
                is_watched: former.as_ref().is_some_and(|former| former.is_watched),
                empty_for: 0,
                paused_until: now,
            },
        }
    }

    fn has_jobs(&self) -> bool {
        matches!(self.state, State::Reported | State::Delivering)
    }

    fn ask<J>(&mut self, id: BrokerId, kind: Kind, covers: u64, waiters: Vec<Waiter<J>>) -> Request<J> {
        if kind == Kind::Watch {
            self.is_watched = true;
        } else {
            self.is_asked = true;
        }
        Request::Fetch(Fetch { leader: id, sources: Arc::clone(&self.sources), kind, covers, waiters })
    }
}

pub(super) fn is_transient(failure: &Failure) -> bool {
    matches!(failure.status, 429 | 503)
}
