//! Rebalance counters for all shards of a broker since it started, and the latest events of their groups.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use model::{Millis, Offset};
use parking_lot::Mutex;

/// Events that wait to be taken. Further ones are dropped.
const EVENTS_MAX: usize = 2048;

#[derive(Debug)]
pub struct GroupEvent {
    pub group_id: Arc<str>,
    pub time: Millis,
    pub kind: GroupEventKind,
}

#[derive(Debug)]
pub enum GroupEventKind {
    Joined { client_id: Box<str>, client_host: Arc<str> },
    Left(Departure),
    RebalanceStarted { reason: &'static str, client_reason: Option<Box<str>> },
    RebalanceEnded { members: usize },
    OffsetJumped(OffsetJump),
}

/// A member's removal from its group.
#[derive(Debug)]
pub struct Departure {
    pub client_id: Box<str>,
    pub client_host: Arc<str>,
    /// The reason, unless the member asked to leave.
    pub eviction: Option<&'static str>,
    pub has_timed_out: bool,
    /// The client's own explanation in LeaveGroup (KIP-800).
    pub client_reason: Option<Box<str>>,
    /// The size of the group with this member.
    pub members: usize,
    pub is_share: bool,
}

/// A committed offset that has moved backwards, or that a client outside the group has moved.
#[derive(Debug)]
pub struct OffsetJump {
    pub topic: Box<str>,
    pub partition: i32,
    pub from: Offset,
    pub to: Offset,
    /// The number of the topic's partitions that have moved in this direction with it.
    pub count: u32,
}

/// The events since they were last taken.
#[derive(Debug, Default)]
pub struct GroupEvents {
    pub events: Vec<GroupEvent>,
    pub has_overflowed: bool,
}

/// State that outlives the shards, which are loaded and dropped as leadership moves.
#[derive(Debug, Default)]
pub struct Rebalances {
    classic: AtomicU64,
    consumer: AtomicU64,
    events: Mutex<GroupEvents>,
}

impl Rebalances {
    /// Returns the number of assignments submitted by classic group leaders.
    pub fn classic(&self) -> u64 {
        self.classic.load(Ordering::Relaxed)
    }

    /// Returns the number of consumer group epoch bumps.
    pub fn consumer(&self) -> u64 {
        self.consumer.load(Ordering::Relaxed)
    }

    pub fn take_events(&self) -> GroupEvents {
        std::mem::take(&mut self.events.lock())
    }

    pub(super) fn note(&self, group_id: &Arc<str>, time: Millis, kind: GroupEventKind) {
        let mut queue = self.events.lock();
        if queue.events.len() < EVENTS_MAX {
            queue.events.push(GroupEvent { group_id: Arc::clone(group_id), time, kind });
        } else {
            queue.has_overflowed = true;
        }
    }

    /// Queues a jump, or counts it with the previous event if that is alike, so that a reset of many partitions is one event.
    pub(super) fn note_jump(&self, group_id: &Arc<str>, time: Millis, jump: OffsetJump) {
        if let Some(GroupEvent { group_id: last_id, kind: GroupEventKind::OffsetJumped(last), .. }) =
            self.events.lock().events.last_mut()
            && last_id == group_id
            && last.topic == jump.topic
            && (last.to < last.from) == (jump.to < jump.from)
        {
            last.count = last.count.saturating_add(1);
            return;
        }
        self.note(group_id, time, GroupEventKind::OffsetJumped(jump));
    }

    pub(super) fn count_classic(&self) {
        self.classic.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn count_consumer(&self) {
        self.consumer.fetch_add(1, Ordering::Relaxed);
    }
}
