//! A test harness: a shard with an in-memory log, a clock, and the responses it has given.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use model::{ErrorCode, Millis, Offset, ProducerEpoch, ProducerId};
use timebase::{Monotonic, Now};

use crate::group::group_shard::GroupShard;
use crate::group::request::{GroupRequest, GroupResponse};
use crate::group::{Cluster, GroupConfig, GroupEffect};
use crate::shard::{CoordinatorRecord, Effect, Replay, ReplayContent, Shard, Ticket, Write};

/// A record of the log, or the end of a transaction.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Logged {
    Record(CoordinatorRecord, Option<(ProducerId, ProducerEpoch)>),
    End(ProducerId, bool),
}

pub(super) struct World {
    pub(super) now: Monotonic,
    /// Wall clock minus monotonic clock. Changing it steps the wall clock.
    pub(super) wall_offset_ms: i64,
    pub(super) shard: GroupShard,
    /// The cluster view that is passed to shards.
    pub(super) cluster: Cluster,
    pub(super) log: Vec<Logged>,
    /// Responses in order, each with its ticket.
    pub(super) answers: Vec<(Ticket, Answer)>,
    pub(super) open_tickets: BTreeSet<Ticket>,
    /// The next writes fail with this error.
    pub(super) failing: Option<ErrorCode>,
    /// Whether invariants are checked after each step, which takes time linear in the members.
    pub(super) checks: bool,
    next_ticket: u64,
    restarts: u32,
    last_id: Arc<AtomicU64>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Answer {
    Given(GroupResponse),
    /// The runtime's error for a failed write.
    Failed(ErrorCode),
}

/// Member ids are numbered consecutively, even across restarts.
pub(super) fn shard(config: GroupConfig, last_id: &Arc<AtomicU64>) -> GroupShard {
    let last_id = Arc::clone(last_id);
    GroupShard::new(config, move || u128::from(last_id.fetch_add(1, Ordering::Relaxed) + 1))
}

impl World {
    pub(super) fn new(config: GroupConfig) -> Self {
        let last_id = Arc::default();
        let mut world = Self {
            now: Monotonic(500),
            wall_offset_ms: 999_500,
            shard: shard(config, &last_id),
            last_id,
            cluster: Cluster::default(),
            log: Vec::new(),
            answers: Vec::new(),
            open_tickets: BTreeSet::new(),
            failing: None,
            checks: true,
            next_ticket: 1,
            restarts: 0,
        };
        let effects = world.shard.loaded(world.clocks());
        world.apply_effects(effects);
        world
    }

    pub(super) fn clocks(&self) -> Now {
        Now { wall: Millis(self.now.0 + self.wall_offset_ms), monotonic: self.now }
    }

    pub(super) fn ask(&mut self, request: GroupRequest) -> Ticket {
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

    pub(super) fn ask_now(&mut self, request: GroupRequest) -> GroupResponse {
        let ticket = self.ask(request);
        match self.answer(ticket) {
            Some(Answer::Given(response)) => response,
            other => panic!("{other:?}"),
        }
    }

    /// Advances time, one deadline at a time.
    pub(super) fn pass(&mut self, ms: i64) {
        let end = self.now.plus_ms(ms);
        while let Some(deadline) = self.shard.next_deadline().filter(|&deadline| deadline <= end) {
            self.now = deadline.max(self.now);
            let effects = self.shard.expire(self.clocks());
            self.apply_effects(effects);
        }
        self.now = end;
    }

    pub(super) fn end_transaction(&mut self, producer_id: ProducerId, is_commit: bool) {
        self.log.push(Logged::End(producer_id, is_commit));
        let offset = Offset(self.log.len() as i64 - 1);
        let now = self.clocks();
        replay(&mut self.shard, now, offset, &self.log[self.log.len() - 1]);
        self.shard.check();
    }

    /// Appends the metadata record of a share or streams group, or its tombstone.
    pub(super) fn append_other_group(&mut self, kind: i16, group_id: &str, exists: bool) {
        let length = group_id.len() as i16;
        let key = [&kind.to_be_bytes()[..], &length.to_be_bytes(), group_id.as_bytes()].concat();
        // Version 0, epoch 1, no hash, no tags.
        let value = exists.then(|| Bytes::from_static(&[0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0]));
        self.log.push(Logged::Record(CoordinatorRecord { key: key.into(), value }, None));
        let offset = Offset(self.log.len() as i64 - 1);
        let now = self.clocks();
        replay(&mut self.shard, now, offset, &self.log[self.log.len() - 1]);
        self.shard.check();
    }

    /// Replaces the shard with one loaded from the log, as after a restart. Waiting requests are dropped.
    /// Every second restart finds the log compacted.
    pub(super) fn restart(&mut self) {
        self.restarts += 1;
        self.shard = if self.restarts.is_multiple_of(2) { self.compacted() } else { self.fresh() };
        self.open_tickets.clear();
        let effects = self.shard.loaded(self.clocks());
        self.apply_effects(effects);
    }

    /// Returns a shard that has replayed the log but has not had `loaded` called.
    pub(super) fn fresh(&self) -> GroupShard {
        self.replayed(self.log.iter().enumerate())
    }

    /// Like [`Self::fresh`], but with only the last record of each key. Tombstones and transactions remain.
    fn compacted(&self) -> GroupShard {
        let key_of = |logged: &Logged| match logged {
            Logged::Record(record, None) => Some(record.key.clone()),
            _ => None,
        };
        let entries = self.log.iter().enumerate();
        let last: BTreeMap<_, _> = entries.clone().filter_map(|(at, it)| Some((key_of(it)?, at))).collect();
        self.replayed(entries.filter(|(at, it)| key_of(it).is_none_or(|key| last[&key] == *at)))
    }

    fn replayed<'a>(&self, entries: impl Iterator<Item = (usize, &'a Logged)>) -> GroupShard {
        let mut fresh = shard(self.shard.config.clone(), &self.last_id).within(self.cluster.clone());
        for (offset, logged) in entries {
            replay(&mut fresh, self.clocks(), Offset(offset as i64), logged);
        }
        fresh
    }

    pub(super) fn apply_effects(&mut self, effects: Vec<GroupEffect>) {
        for effect in effects {
            match effect {
                Effect::Reply(ticket, response) | Effect::ReplyWhenCommitted(ticket, response) => {
                    self.give(ticket, Answer::Given(response));
                }
                Effect::Write(write) => self.write(write),
            }
        }
        if self.checks {
            self.shard.check();
        }
    }

    fn write(&mut self, write: Write<GroupResponse, crate::group::GroupTag>) {
        assert!(!write.records.is_empty(), "an empty write");
        if let Some(error) = self.failing {
            for (ticket, _) in write.replies {
                self.give(ticket, Answer::Failed(error));
            }
            let effects = self.shard.write_failed(self.clocks(), write.tag);
            return self.apply_effects(effects);
        }
        for record in write.records {
            self.log.push(Logged::Record(record, write.producer));
            let offset = Offset(self.log.len() as i64 - 1);
            let now = self.clocks();
            replay(&mut self.shard, now, offset, &self.log[self.log.len() - 1]);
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

fn replay(shard: &mut GroupShard, now: Now, offset: Offset, logged: &Logged) {
    let replay = match logged {
        Logged::Record(CoordinatorRecord { key, value }, producer) => Replay {
            offset,
            producer: *producer,
            content: ReplayContent::Record { key, value: value.as_deref() },
        },
        Logged::End(producer_id, is_commit) => Replay {
            offset,
            producer: Some((*producer_id, ProducerEpoch(0))),
            content: ReplayContent::EndTransaction { is_commit: *is_commit },
        },
    };
    shard.replay(now, replay);
}

pub(super) fn bytes(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}
