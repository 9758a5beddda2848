//! Coordinators: state machines that persist their state in a partition of an internal topic.
//!
//! - [`shard`]: the interface of a coordinator, a pure state machine that decides in [`Shard::handle`] and
//!   changes its hard (persisted) state only in [`Shard::replay`].
//! - [`partition_writer`]: the partition operations that a coordinator needs. `coordinator` does not depend
//!   on `replication`.
//! - [`runtime`]: executes the effects of shards. There is one shard per partition of the internal topic,
//!   loaded by replay on becoming leader and dropped on losing the leadership. It has no group-specific
//!   logic.
//! - [`group`]: the shard of `__consumer_offsets`.
//! - [`share`]: the shard of `__share_group_state`.
//! - [`share_partition`]: a partition leader's state for the in-flight records of one share group.
//! - [`txn`]: the shard of `__transaction_state`.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests may spawn without a supervisor"))]

mod events;
pub mod group;
pub mod partition_writer;
mod record_codec;
pub mod runtime;
pub mod shard;
pub mod share;
pub mod share_partition;
#[cfg(test)]
mod test_rng;
#[cfg(test)]
mod test_scripts;
pub mod txn;

pub use partition_writer::{PartitionWriter, WriteError};
pub use shard::{CoordinatorRecord, Effect, Replay, Shard, Ticket, Write};
