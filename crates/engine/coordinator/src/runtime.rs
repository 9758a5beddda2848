//! Executes the effects that shards return. Nothing here is specific to groups or transactions.
//!
//! ```text
//!            start_load              run ends            handle, replay, expire
//!   Absent ────────────▶ Loading ───────────────▶ Active ───┐
//!     ▲  ▲                  │ failed, or overtaken    │     │ under the slot's lock, on the caller's thread
//!     │  └──────────────────┘                         │◀────┘
//!     └──────────── unload: waiting tickets get NOT_COORDINATOR
//! ```
//! A request runs on the caller's thread: the slot is locked, the shard decides, its records are appended
//! under the lock (which orders them), and the lock is released. A caller that has to wait gets a future. The
//! lock is short, synchronous and never held across an `await`; see
//! `docs/development/decisions/0003-coordinator-shards.md`.

mod answer;
mod load;
mod load_times;
mod slot;
mod timers;

use std::fmt;
use std::sync::Arc;

use model::{Compression, ErrorCode, LeaderEpoch, Offset, ProducerEpoch, ProducerId};
use parking_lot::RwLock;
use timebase::Now;

pub use answer::{Pending, Submitted};
pub use load::Load;
pub use load_times::LoadTimes;
use slot::Slot;
use timers::Alarm;

use crate::{PartitionWriter, Shard};

/// The shards of one internal topic on this broker, one for each partition that it leads.
pub struct Runtime<S: Shard> {
    topic: &'static str,
    /// Compression of the batches that the shards write.
    compression: Compression,
    /// Indexed by partition. Grows when this broker first leads a partition.
    slots: RwLock<Vec<Arc<Slot<S>>>>,
    alarm: Alarm,
    pub load_times: LoadTimes,
}

impl<S: Shard> Runtime<S> {
    #[must_use]
    pub fn new(topic: &'static str, compression: Compression) -> Self {
        Self {
            topic,
            compression,
            slots: RwLock::default(),
            alarm: Alarm::default(),
            load_times: LoadTimes::default(),
        }
    }

    /// Hands a request to the shard of `partition`.
    pub fn submit(&self, partition: i32, now: Now, request: S::Request) -> Submitted<S::Response> {
        match self.slot(partition) {
            Some(slot) => slot.submit(self.effect_context(now), request),
            None => Submitted::Done(Err(ErrorCode::NotCoordinator)),
        }
    }

    /// Ends a transaction in `partition`. `append` writes the marker and returns the offset after it, and the
    /// shard then replays the marker, so both steps are ordered with the shard's other writes. Returns that
    /// offset. The marker can still be lost until it is committed.
    ///
    /// # Errors
    /// The shard is absent or still loading, or `append` fails.
    pub fn end_transaction(
        &self,
        partition: i32,
        now: Now,
        producer: (ProducerId, ProducerEpoch),
        is_commit: bool,
        append: impl FnOnce() -> Result<Offset, ErrorCode>,
    ) -> Result<Offset, ErrorCode> {
        let slot = self.slot(partition).ok_or(ErrorCode::NotCoordinator)?;
        slot.end_transaction(self.effect_context(now), producer, is_commit, append)
    }

    /// Starts loading `shard` because this broker leads `partition` in `leader_epoch`. Returns the load,
    /// which must run on a thread that may block and which activates the shard. Returns `None` if there is
    /// nothing to do: the epoch is stale, or it directly follows the one in which the shard is already
    /// active. After a failed load, the same epoch may be retried.
    #[must_use]
    pub fn start_load(
        self: &Arc<Self>,
        partition: i32,
        leader_epoch: LeaderEpoch,
        writer: Arc<dyn PartitionWriter>,
        shard: S,
    ) -> Option<Load<S>> {
        let slot = self.slot_or_new(partition)?;
        let number = slot.start_load(leader_epoch)?;
        Some(Load { runtime: Arc::clone(self), slot, number, writer, shard })
    }

    /// Returns whether a shard failed to load for a partition that this broker leads.
    #[must_use]
    pub fn has_failed_loads(&self) -> bool {
        self.slots().iter().any(|slot| slot.has_failed())
    }

    /// Drops the shard because `partition` has another leader, or none, in `leader_epoch`. Waiting requests
    /// fail.
    pub fn unload(&self, partition: i32, leader_epoch: LeaderEpoch) {
        if let Some(slot) = self.slot(partition) {
            slot.unload(leader_epoch);
        }
    }

    /// Drops every shard, when the topic is deleted or the broker stops.
    pub fn unload_all(&self) {
        self.slots().iter().for_each(|slot| slot.unload_and_reset_epoch());
    }

    /// Returns the partitions that this broker leads, whether loaded or still loading, in order.
    #[must_use]
    pub fn partitions(&self) -> Vec<i32> {
        let led = self.slots().into_iter().filter(|slot| slot.is_led());
        led.map(|slot| slot.partition).collect()
    }

    fn slot(&self, partition: i32) -> Option<Arc<Slot<S>>> {
        self.slots.read().get(usize::try_from(partition).ok()?).cloned()
    }

    fn slot_or_new(&self, partition: i32) -> Option<Arc<Slot<S>>> {
        let index = usize::try_from(partition).ok()?;
        let mut slots = self.slots.write();
        for missing in slots.len()..=index {
            slots.push(Arc::new(Slot::new(i32::try_from(missing).ok()?)));
        }
        slots.get(index).cloned()
    }

    fn slots(&self) -> Vec<Arc<Slot<S>>> {
        self.slots.read().clone()
    }

    fn effect_context(&self, now: Now) -> EffectContext<'_> {
        EffectContext { topic: self.topic, compression: self.compression, alarm: &self.alarm, now }
    }
}

/// The context that a slot needs to execute effects.
#[derive(Clone, Copy, Debug)]
struct EffectContext<'a> {
    topic: &'static str,
    compression: Compression,
    alarm: &'a Alarm,
    now: Now,
}

impl<S: Shard> fmt::Debug for Runtime<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Runtime")
            .field("topic", &self.topic)
            .field("slots", &self.slots.read().len())
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
