//! Coordinators: state machines whose memory is a partition of an internal topic.
//!
//! - [`shard`]: what a coordinator is to the runtime: a pure state machine that decides in [`Shard::handle`] and
//!   changes its hard state only in [`Shard::replay`].
//! - [`partition_writer`]: what a coordinator needs of a partition. `coordinator` does not know `replication`.
//! - [`runtime`]: carries the effects of shards out; one shard per partition of the internal topic, loaded by replay
//!   when leadership comes and dropped when it goes. Nothing in it is about groups.
//! - [`group`]: the shard of `__consumer_offsets`.
//! - [`share`]: the shard of `__share_group_state`.
//! - [`share_partition`]: what the leader of a partition knows of one share group's records in flight.
//! - [`txn`]: the shard of `__transaction_state`.

mod events;
pub mod group;
pub mod partition_writer;
mod record_codec;
pub mod runtime;
pub mod shard;
pub mod share;
pub mod share_partition;
#[cfg(test)]
mod test_chance;
#[cfg(test)]
mod test_scripts;
pub mod txn;

pub use partition_writer::{PartitionWriter, WriteError};
pub use shard::{CoordinatorRecord, Effect, Replay, Shard, Ticket, Write};
