//! The shard of `__share_group_state`: the progress of share groups (KIP-932) in the partitions that they
//! read.
//!
//! ```text
//!  group coordinator ── Initialize ──▶ ┌───────┐ ◀── Read, Write ── leader of the partition
//!                    ── Delete ──────▶ │ shard │ ◀── ReadSummary ── group coordinator (lag, offsets)
//!                                      └───────┘
//! ```
//! Each share partition (group, topic, partition) has a snapshot in the log, followed by updates. A write
//! appends an update or, after a number of updates, a new snapshot. The log before the oldest current
//! snapshot can be deleted; [`ShareShard`] reports that offset. Idle partitions get a new snapshot
//! periodically, so that they do not hold back deletion.
//!
//! Two epochs guard the state. The state epoch increases when the group coordinator reinitialises it, and the
//! leader epoch when a new partition leader reads it. A request with a lower epoch is fenced.
//!
//! Ottla adds the [failed jobs](FailedJobs), in tagged fields that Kafka ignores.

mod batches;
mod config;
mod failed;
mod initialize;
mod offset_ranges;
mod read;
mod records;
mod request;
mod share_shard;
mod state;
#[cfg(test)]
mod tests;
mod write;

pub use batches::{DeliveryState, StateBatch, combine};
pub use config::{ShareConfig, ShareHost};
pub use failed::{Edit, EditKind, Edits, FAILED_RANGES_MAX, FailedJobs, Failure, FailureCause, Redriven};
pub use offset_ranges::{ALL_OFFSETS, OffsetRanges};
pub use request::{SharePartitionKey, ShareRequest, ShareResponse, StateSummary, WriteState};
pub use share_shard::ShareShard;
pub use state::{Progress, ShareState};

type ShareEffect = crate::shard::Effect<ShareResponse, ()>;
