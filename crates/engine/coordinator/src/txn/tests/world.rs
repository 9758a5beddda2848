//! A shard with a log in memory, a clock, and producer ids that may run out.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicI16, AtomicI64, Ordering};

use model::{ErrorCode, Millis, Offset, ProducerId, Uuid};
use parking_lot::Mutex;
use timebase::{Monotonic, Now};

use crate::shard::{CoordinatorRecord, Effect, Replay, ReplayContent, Shard, Ticket, Write};
use crate::txn::{
    TransactionVersion, TxnConfig, TxnEffect, TxnHost, TxnRequest, TxnResponse, TxnShard, TxnTag,
};

pub(super) struct World {
    pub(super) now: Monotonic,
    /// Wall clock minus monotonic clock. Changing it steps the wall clock.
    pub(super) wall_offset_ms: i64,
    pub(super) shard: TxnShard,
    pub(super) log: Vec<CoordinatorRecord>,
    /// Responses in order, each with its ticket.
    pub(super) answers: Vec<(Ticket, Answer)>,
    pub(super) open_tickets: BTreeSet<Ticket>,
    /// The next writes fail with this error.
    pub(super) failing: Option<ErrorCode>,
    pub(super) cluster: Arc<Cluster>,
    next_ticket: u64,
    coordinator_epoch: i32,
}

/// State shared by all shards of a test.
pub(super) struct Cluster {
    pub(super) version: AtomicI16,
    pub(super) next_producer_id: AtomicI64,
    pub(super) ids_left: AtomicI64,
    /// The id that every topic name has.
    pub(super) topic_id: Mutex<Option<Uuid>>,
}

struct Host(Arc<Cluster>);

impl TxnHost for Host {
    fn next_producer_id(&mut self) -> Option<ProducerId> {
        let left = self.0.ids_left.fetch_sub(1, Ordering::Relaxed);
        if left <= 0 {
            self.0.ids_left.store(0, Ordering::Relaxed);
            return None;
        }
        Some(ProducerId(self.0.next_producer_id.fetch_add(1, Ordering::Relaxed)))
    }

    fn transaction_version(&self) -> TransactionVersion {
        TransactionVersion::from_level(self.0.version.load(Ordering::Relaxed))
    }

    fn topic_id(&self, _: &str) -> Option<Uuid> {
        *self.0.topic_id.lock()
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Answer {
    Given(TxnResponse),
    /// The runtime's error for a failed write.
    Failed(ErrorCode),
}

impl World {
    pub(super) fn new(config: TxnConfig, version: i16) -> Self {
        let cluster = Arc::new(Cluster {
            version: AtomicI16::new(version),
            next_producer_id: AtomicI64::new(1),
            ids_left: AtomicI64::new(i64::MAX),
            topic_id: Mutex::new(None),
        });
        let shard = TxnShard::new(config, 0, Box::new(Host(Arc::clone(&cluster))));
        let mut world = Self {
            now: Monotonic(500),
            wall_offset_ms: 999_500,
            shard,
            log: Vec::new(),
            answers: Vec::new(),
            open_tickets: BTreeSet::new(),
            failing: None,
            cluster,
            next_ticket: 1,
            coordinator_epoch: 0,
        };
        let effects = world.shard.loaded(world.clocks());
        world.apply_effects(effects);
        world
    }

    pub(super) fn clocks(&self) -> Now {
        Now { wall: Millis(self.now.0 + self.wall_offset_ms), monotonic: self.now }
    }

    pub(super) fn ask(&mut self, request: TxnRequest) -> Ticket {
        let ticket = Ticket(self.next_ticket);
        self.next_ticket += 1;
        self.open_tickets.insert(ticket);
        let effects = self.shard.handle(self.clocks(), ticket, request);
        self.apply_effects(effects);
        ticket
    }

    /// Removes and returns the response for a ticket, if there is one.
    pub(super) fn answer(&mut self, ticket: Ticket) -> Option<Answer> {
        let idx = self.answers.iter().position(|(of, _)| *of == ticket)?;
        Some(self.answers.remove(idx).1)
    }

    /// Advances time, one deadline at a time.
    pub(super) fn pass(&mut self, ms: i64) {
        let end = self.now.plus_ms(ms);
        while let Some(deadline) = self.shard.next_deadline().filter(|&deadline| deadline <= end) {
            assert!(deadline >= self.now || self.now == end, "a deadline in the past would spin");
            self.now = deadline.max(self.now);
            let effects = self.shard.expire(self.clocks());
            self.apply_effects(effects);
        }
        self.now = end;
    }

    /// Replaces the shard with one loaded from the log, as after a restart. Waiting requests are dropped.
    pub(super) fn restart(&mut self) {
        self.coordinator_epoch += 1;
        self.shard = self.fresh();
        self.open_tickets.clear();
        let effects = self.shard.loaded(self.clocks());
        self.apply_effects(effects);
    }

    /// Returns a shard that has replayed the log but has not had `loaded` called.
    pub(super) fn fresh(&self) -> TxnShard {
        let host = Box::new(Host(Arc::clone(&self.cluster)));
        let mut fresh = TxnShard::new(self.shard.config.clone(), self.coordinator_epoch, host);
        for (offset, record) in (0..).zip(&self.log) {
            replay(&mut fresh, self.clocks(), offset, record);
        }
        fresh
    }

    fn apply_effects(&mut self, effects: Vec<TxnEffect>) {
        self.carry_out_unchecked(effects);
        self.shard.check();
    }

    fn carry_out_unchecked(&mut self, effects: Vec<TxnEffect>) {
        for effect in effects {
            match effect {
                Effect::Reply(ticket, response) | Effect::ReplyWhenCommitted(ticket, response) => {
                    self.give(ticket, Answer::Given(response));
                }
                Effect::Write(write) => self.write(write),
            }
        }
    }

    fn write(&mut self, write: Write<TxnResponse, TxnTag>) {
        assert!(!write.records.is_empty(), "an empty write");
        if let Some(error) = self.failing {
            for (ticket, _) in write.replies {
                self.give(ticket, Answer::Failed(error));
            }
            let effects = self.shard.write_failed(self.clocks(), write.tag);
            return self.carry_out_unchecked(effects);
        }
        for record in write.records {
            let now = self.clocks();
            replay(&mut self.shard, now, self.log.len() as i64, &record);
            self.log.push(record);
        }
        for (ticket, response) in write.replies {
            self.give(ticket, Answer::Given(response));
        }
    }

    fn give(&mut self, ticket: Ticket, answer: Answer) {
        assert!(self.open_tickets.remove(&ticket), "{ticket:?} was answered twice, or never asked");
        self.answers.push((ticket, answer));
    }
}

fn replay(shard: &mut TxnShard, now: Now, offset: i64, record: &CoordinatorRecord) {
    let content = ReplayContent::Record { key: &record.key, value: record.value.as_deref() };
    shard.replay(now, Replay { offset: Offset(offset), producer: None, content });
}

/// Returns the request of a shard's only collector, which has received all earlier responses.
pub(super) fn next_markers() -> TxnRequest {
    TxnRequest::NextMarkers { collector: 0, is_retry: false }
}
