//! Per-partition traffic counters, for metrics.
//!
//! Each partition has its own counters. A thread that updates them has just held the partition's lock, so the
//! cache line is already local. Sums are computed on demand.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

macro_rules! counters {
    ($($(#[doc = $doc:literal])+ $name:ident),*) => {
        /// Counters since the broker started.
        #[derive(Debug, Default)]
        pub struct PartitionCounters {
            $($(#[doc = $doc])+ pub $name: Counter,)*
            /// On a follower, the number of committed records that it lacked at its last fetch response.
            pub missing: AtomicI64,
        }

        /// Sums of [`PartitionCounters`].
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct Traffic { $($(#[doc = $doc])+ pub $name: u64),* }

        impl Traffic {
            pub fn add(&mut self, counters: &PartitionCounters) {
                $(self.$name += counters.$name.get();)*
            }

            pub fn add_traffic(&mut self, other: &Self) {
                $(self.$name += other.$name;)*
            }
        }
    };
}

counters! {
    /// Records that were appended.
    messages_in,
    /// Bytes of batches that were appended.
    bytes_in,
    /// Bytes of batches sent to consumers.
    bytes_out,
    /// Bytes of batches that were too large.
    bytes_rejected,
    /// Produce requests that included the partition.
    produce_requests,
    /// Consumer fetch requests that included the partition.
    fetch_requests,
    /// Produce requests that failed for the partition.
    failed_produce_requests,
    /// Fetch requests that failed for the partition.
    failed_fetch_requests,
    /// Times that a replica left the ISR while this broker was the leader.
    isr_shrinks,
    /// Times that a replica joined the ISR while this broker was the leader.
    isr_expands,
    /// Bytes of batches received as a follower.
    replication_bytes_in,
    /// Bytes of batches sent to followers.
    replication_bytes_out
}

/// A monotonically increasing counter.
#[derive(Debug, Default)]
pub struct Counter(AtomicU64);

impl Counter {
    #[inline]
    pub fn add(&self, n: u64) {
        self.0.fetch_add(n, Ordering::Relaxed);
    }

    #[must_use]
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}
