//! The bounded state of one client. Times are seconds of the table's clock.

use super::fetches::Positions;
use super::{
    Client, Failure, INTERVAL_S, Identity, RECENT_S, Reason, Resource, TopicName, TopicUse, Traffic, Trouble,
    truncate,
};

/// Topics that are listed per client. Further ones count only towards its totals.
pub(super) const TOPICS_MAX: usize = 16;
pub(super) const TROUBLES_MAX: usize = 6;
/// A pause of this length ends a series of retriable errors.
const RETRY_GAP_S: u32 = 30;
/// A series of retriable errors is reported once it has this length and count, which no failover or rebalance causes.
const RETRIES_S: u32 = 90;
const RETRIES_MIN: u64 = 10;
/// A trouble without an occurrence for this long is the first of its reason to make room.
const STALE_S: u32 = 60;
/// A transaction may stay open for this long after its producer has gone, so the producer is remembered.
const TRANSACTIONAL_S: u32 = 3_600;
/// A departure is reported with an error of at most this long before, which covers the session timeout of a client that crashed.
const LAST_ERROR_S: u32 = 120;
/// The table's clock counts whole seconds, and advances only about once a second.
const CLOCK_SLACK_S: u32 = 2;

/// One occurrence of a trouble.
#[derive(Clone, Copy)]
pub struct Occurrence<'a> {
    pub reason: Reason,
    pub resource: Resource<&'a str>,
    pub failure: Option<Failure<&'static str>>,
    /// See [`Reason`].
    pub amount: u64,
    /// Formatted at most once a second.
    pub detail: &'a dyn std::fmt::Display,
    /// See [`Trouble::is_fatal`].
    pub is_fatal: bool,
}

impl std::fmt::Debug for Occurrence<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:?} on {:?}: {}", self.reason, self.resource, self.detail)
    }
}

impl<'a> Occurrence<'a> {
    #[must_use]
    pub fn new(reason: Reason, resource: Resource<&'a str>, detail: &'a dyn std::fmt::Display) -> Self {
        let is_fatal = matches!(reason, Reason::AuthenticationFailed | Reason::JoinRefused | Reason::Fenced);
        Self { reason, resource, failure: None, amount: 0, detail, is_fatal }
    }

    #[must_use]
    pub fn with_amount(self, amount: impl TryInto<u64>) -> Self {
        Self { amount: amount.try_into().unwrap_or(0), ..self }
    }
}

#[derive(Debug, Default)]
pub(super) struct Entry {
    pub(super) software: Box<str>,
    pub(super) connections: u64,
    pub(super) connected_at: Option<u32>,
    pub(super) used_at: u32,
    pub(super) producers: Window,
    pub(super) transactional_id: Box<str>,
    pub(super) positions: Positions,
    written: Window,
    read: Window,
    throttled_ms: Window,
    topics: Vec<TopicEntry>,
    troubles: Vec<TroubleEntry>,
}

#[derive(Debug, Default)]
struct TopicEntry {
    name: TopicName,
    used_at: u32,
    written: Window,
    read: Window,
    has_written: bool,
    read_at: Option<u32>,
}

#[derive(Debug)]
struct TroubleEntry {
    reason: Reason,
    resource: Resource<Box<str>>,
    failure: Option<Failure<&'static str>>,
    count: u64,
    largest: u64,
    detail: Box<str>,
    first_at: u32,
    last_at: u32,
    is_fatal: bool,
}

impl TroubleEntry {
    fn report(&self, now: u32) -> Trouble {
        Trouble {
            reason: self.reason,
            resource: self.resource.map(str::to_owned),
            failure: self
                .failure
                .map(|it| Failure { request: it.request.to_owned(), error: it.error.to_owned() }),
            count: self.count,
            largest: self.largest,
            detail: self.detail.to_string(),
            first_s_ago: now.saturating_sub(self.first_at),
            last_s_ago: now.saturating_sub(self.last_at),
            is_fatal: self.is_fatal,
        }
    }

    fn is_reported(&self) -> bool {
        self.reason != Reason::RetriableError
            || (self.count >= RETRIES_MIN && self.last_at.saturating_sub(self.first_at) >= RETRIES_S)
    }
}

impl Entry {
    /// An upper bound on the heap memory of an entry, with its names but without its positions.
    #[cfg(test)]
    pub(super) const BYTES_MAX: usize = size_of::<(Identity, Self)>()
        + 4 * 256
        + TOPICS_MAX * size_of::<TopicEntry>()
        + TROUBLES_MAX.next_power_of_two() * size_of::<TroubleEntry>()
        + TROUBLES_MAX * 2 * 256;

    pub(super) fn wrote(&mut self, now: u32, topic: &TopicName, bytes: usize) {
        self.written.add(now, bytes as u64);
        if let Some(topic) = self.topic(now, topic) {
            topic.written.add(now, bytes as u64);
            topic.has_written = true;
        }
    }

    pub(super) fn read(&mut self, now: u32, topic: &TopicName, bytes: usize) {
        self.read.add(now, bytes as u64);
        if let Some(topic) = self.topic(now, topic) {
            topic.read.add(now, bytes as u64);
            topic.read_at = Some(now);
        }
    }

    fn topic(&mut self, now: u32, name: &TopicName) -> Option<&mut TopicEntry> {
        let index = match self.topics.iter().position(|topic| topic.name == *name) {
            Some(index) => index,
            None => {
                if self.topics.len() == TOPICS_MAX {
                    let unused = self.topics.iter().position(|topic| topic.used_at + RECENT_S < now)?;
                    self.topics.swap_remove(unused);
                }
                self.topics.push(TopicEntry { name: name.clone(), ..TopicEntry::default() });
                self.topics.len() - 1
            }
        };
        self.topics[index].used_at = now;
        Some(&mut self.topics[index])
    }

    pub(super) fn note(&mut self, now: u32, occurrence: Occurrence<'_>) {
        let Occurrence { reason, resource, failure, amount, detail, is_fatal } = occurrence;
        if reason == Reason::Throttled {
            self.throttled_ms.add(now, amount);
        }
        let resource = resource.map(truncate);
        let detail = || truncate(&detail.to_string()).into();
        self.troubles.retain(|it| it.reason != Reason::RetriableError || now <= it.last_at + RETRY_GAP_S);
        let is_same = |it: &&mut TroubleEntry| {
            it.reason == reason && it.failure == failure && it.resource.parts() == resource.parts()
        };
        if let Some(trouble) = self.troubles.iter_mut().find(is_same) {
            if trouble.last_at != now {
                trouble.detail = detail();
            }
            trouble.count += 1;
            trouble.is_fatal |= is_fatal;
            trouble.largest = trouble.largest.max(amount);
            trouble.last_at = now;
            return;
        }
        if self.troubles.len() == TROUBLES_MAX {
            // The reasons are declared with the most serious first.
            self.troubles
                .sort_by_key(|it| (it.reason, it.last_at + STALE_S < now, std::cmp::Reverse(it.count)));
            if reason >= Reason::RequestFailed && self.troubles.last().is_some_and(|it| it.reason < reason) {
                return;
            }
            self.troubles.pop();
        }
        self.troubles.push(TroubleEntry {
            reason,
            resource: resource.map(Box::from),
            failure,
            count: 1,
            largest: amount,
            detail: detail(),
            first_at: now,
            last_at: now,
            is_fatal,
        });
    }

    /// See [`ClientTable::last_error`](super::ClientTable::last_error).
    pub(super) fn last_error(&self, group_id: &str, left_at: u32) -> Option<Trouble> {
        let errors = self.troubles.iter().filter(|it| {
            let is_of_another_group =
                matches!(&it.resource, Resource::Group(id) if **id != *truncate(group_id));
            it.reason.is_error()
                && it.is_reported()
                && !is_of_another_group
                && it.first_at <= left_at + CLOCK_SLACK_S
                && left_at <= it.last_at + LAST_ERROR_S
        });
        errors.map(|it| it.report(left_at)).min_by_key(Trouble::last_error_order)
    }

    pub(super) fn resolve(&mut self, reason: Reason) {
        self.troubles.retain(|trouble| trouble.reason != reason);
    }

    /// Drops old troubles, and returns whether the client is still of interest.
    pub(super) fn expire(&mut self, now: u32) -> bool {
        self.troubles.retain(|trouble| now <= trouble.last_at + trouble.reason.retention_s());
        let retention_s = if self.transactional_id.is_empty() { RECENT_S } else { TRANSACTIONAL_S };
        self.connections > 0 || now <= self.used_at + retention_s || !self.troubles.is_empty()
    }

    /// Estimates how much an operator would miss the entry.
    pub(super) fn weight(&self, now: u32) -> u64 {
        let troubles: u64 = self.troubles.iter().filter(|it| it.is_reported()).map(|it| it.count).sum();
        let bytes = self.written.per_minute(now) + self.read.per_minute(now);
        10 * troubles
            + self.connections
            + self.producers.counts_at(now).iter().sum::<u64>()
            + bytes.div_ceil(1 << 20)
    }

    pub(super) fn report(&self, now: u32, identity: Identity) -> Client {
        let traffic = |written: &Window, read: &Window| Traffic {
            written: written.per_minute(now),
            read: read.per_minute(now),
        };
        let topic = |it: &TopicEntry| TopicUse {
            topic: it.name.to_string(),
            traffic: traffic(&it.written, &it.read),
            has_written: it.has_written,
            read_s_ago: it.read_at.map(|at| now.saturating_sub(at)),
            has_unfetched: false,
        };
        let [_, new_producers @ ..] = self.producers.counts_at(now);
        Client {
            identity,
            software: self.software.to_string(),
            connections: self.connections,
            connected_s_ago: self.connected_at.map(|at| now.saturating_sub(at)),
            traffic: traffic(&self.written, &self.read),
            new_producers,
            throttled_ms_per_minute: self.throttled_ms.per_minute(now),
            transactional_id: self.transactional_id.to_string(),
            topics: self.topics.iter().map(topic).collect(),
            troubles: self.troubles.iter().filter(|it| it.is_reported()).map(|it| it.report(now)).collect(),
        }
    }
}

/// Counts of the current interval and the three before it, the newest first.
#[derive(Debug, Default)]
pub(super) struct Window {
    interval: u32,
    counts: [u64; 4],
}

impl Window {
    pub(super) fn add(&mut self, now: u32, amount: u64) {
        if now / INTERVAL_S > self.interval {
            *self = Self { interval: now / INTERVAL_S, counts: self.counts_at(now) };
        }
        self.counts[0] += amount;
    }

    fn counts_at(&self, now: u32) -> [u64; 4] {
        let passed = (now / INTERVAL_S).saturating_sub(self.interval) as usize;
        std::array::from_fn(|age| age.checked_sub(passed).map_or(0, |index| self.counts[index]))
    }

    fn per_minute(&self, now: u32) -> u64 {
        self.counts_at(now).iter().sum::<u64>() * 60 / u64::from(3 * INTERVAL_S + now % INTERVAL_S)
    }
}
