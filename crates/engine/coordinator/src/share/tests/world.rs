//! A shard with a log in memory.

use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};

use model::{Millis, Offset, Uuid};
use timebase::{Monotonic, Now};

use crate::shard::{CoordinatorRecord, Effect, Replay, ReplayContent, Shard, Ticket};
use crate::share::{ShareConfig, ShareEffect, ShareHost, ShareRequest, ShareResponse, ShareShard};

pub(super) struct World {
    pub(super) now: Monotonic,
    /// Wall clock minus monotonic clock. Changing it steps the wall clock.
    pub(super) wall_offset_ms: i64,
    pub(super) shard: ShareShard,
    /// Records with their offsets. Pruning removes them from the front.
    pub(super) log: Vec<(Offset, CoordinatorRecord)>,
    end: Offset,
    /// The partition count of every topic.
    pub(super) partitions: Arc<AtomicI32>,
    /// Whether every topic is purged, from the next restart on.
    pub(super) is_purged: bool,
    pub(super) config: ShareConfig,
}

struct Host {
    partitions: Arc<AtomicI32>,
    is_purged: bool,
}

impl ShareHost for Host {
    fn partitions(&self, _topic_id: &Uuid) -> Option<i32> {
        Some(self.partitions.load(Ordering::Relaxed)).filter(|partitions| *partitions > 0)
    }

    fn is_purged(&self, _topic_id: &Uuid) -> bool {
        self.is_purged
    }
}

impl World {
    pub(super) fn new(updates_per_snapshot: u32) -> Self {
        let config = ShareConfig { updates_per_snapshot, ..ShareConfig::default() };
        let partitions = Arc::new(AtomicI32::new(4));
        let host = Host { partitions: Arc::clone(&partitions), is_purged: false };
        let mut shard = ShareShard::new(config.clone(), Box::new(host));
        let now = Now { wall: Millis(1_000_000), monotonic: Monotonic(500) };
        assert_eq!(shard.loaded(now), []);
        Self {
            now: now.monotonic,
            wall_offset_ms: 999_500,
            shard,
            log: Vec::new(),
            end: Offset::ZERO,
            partitions,
            is_purged: false,
            config,
        }
    }

    pub(super) fn clocks(&self) -> Now {
        Now { wall: Millis(self.now.0 + self.wall_offset_ms), monotonic: self.now }
    }

    pub(super) fn ask(&mut self, request: ShareRequest) -> ShareResponse {
        let effects = self.shard.handle(self.clocks(), Ticket(1), request);
        let mut answers = self.apply_effects(effects);
        assert_eq!(answers.len(), 1, "each ticket is answered once");
        answers.remove(0)
    }

    /// Advances time, one deadline at a time.
    pub(super) fn pass(&mut self, ms: i64) {
        let end = self.now.plus_ms(ms);
        while let Some(deadline) = self.shard.next_deadline().filter(|deadline| *deadline <= end) {
            self.now = deadline.max(self.now);
            let effects = self.shard.expire(self.clocks());
            assert_eq!(self.apply_effects(effects), []);
        }
        self.now = end;
    }

    /// Deletes the log up to the shard's redundant offset.
    pub(super) fn prune(&mut self) {
        if let ShareResponse::RedundantOffset(Some(start)) = self.ask(ShareRequest::RedundantOffset) {
            self.log.retain(|(offset, _)| *offset >= start);
        }
    }

    /// Replaces the shard with one loaded from the log.
    pub(super) fn restart(&mut self) {
        let host = Host { partitions: Arc::clone(&self.partitions), is_purged: self.is_purged };
        let mut fresh = ShareShard::new(self.config.clone(), Box::new(host));
        for (offset, record) in &self.log {
            replay(&mut fresh, self.clocks(), *offset, record);
        }
        fresh.check();
        let effects = fresh.loaded(self.clocks());
        self.shard = fresh;
        assert_eq!(self.apply_effects(effects), []);
    }

    fn apply_effects(&mut self, effects: Vec<ShareEffect>) -> Vec<ShareResponse> {
        let mut answers = Vec::new();
        for effect in effects {
            match effect {
                Effect::Reply(_, response) | Effect::ReplyWhenCommitted(_, response) => {
                    answers.push(response);
                }
                Effect::Write(write) => {
                    assert!(!write.records.is_empty(), "an empty write");
                    for record in write.records {
                        let now = self.clocks();
                        replay(&mut self.shard, now, self.end, &record);
                        self.log.push((self.end, record));
                        self.end.0 += 1;
                    }
                    answers.extend(write.replies.into_iter().map(|(_, response)| response));
                }
            }
        }
        self.shard.check();
        answers
    }
}

fn replay(shard: &mut ShareShard, now: Now, offset: Offset, record: &CoordinatorRecord) {
    let content = ReplayContent::Record { key: &record.key, value: record.value.as_deref() };
    shard.replay(now, Replay { offset, producer: None, content });
}
