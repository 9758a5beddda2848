//! Per-partition traffic counters, for metrics.
//!
//! Each partition has its own counters. A thread that updates them has just held the partition's lock, so the
//! cache line is already local. Sums are computed on demand.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use model::ErrorCode;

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
    /// Records sent to consumers from the local log, counted by their offsets.
    messages_out,
    /// Bytes of batches sent to consumers.
    bytes_out,
    /// Bytes of batches that were too large.
    bytes_rejected,
    /// Produce requests that included the partition.
    produce_requests,
    /// Consumer fetch requests that included the partition.
    fetch_requests,
    /// Follower fetch requests that included the partition.
    replica_fetch_requests,
    /// Produce requests that appended to the partition and no longer wait for its replicas.
    timed_produces,
    /// The sum of the latencies of `timed_produces`, in microseconds.
    produce_us,
    /// The sum of the latencies of `fetch_requests` in microseconds, without the wait for new records.
    fetch_us,
    /// Produce requests that failed for the partition unexpectedly.
    failed_produce_requests,
    /// Fetch requests that failed for the partition unexpectedly.
    failed_fetch_requests,
    /// Times that this broker, as the leader, removed a replica from the ISR.
    isr_shrinks,
    /// Times that a replica joined the ISR while this broker was the leader.
    isr_expands,
    /// Bytes of batches received as a follower.
    replication_bytes_in,
    /// Bytes of batches sent to followers.
    replication_bytes_out
}

impl PartitionCounters {
    pub(crate) fn count_isr_change(&self, size_before: usize, size_after: usize) {
        self.isr_shrinks.add(u64::from(size_after < size_before));
        self.isr_expands.add(u64::from(size_after > size_before));
    }

    /// Counts a batch that the broker has appended on its own behalf, as Kafka does.
    pub fn count_own_batch(&self, records: u64, bytes: usize) {
        self.produce_requests.add(1);
        self.messages_in.add(records);
        self.bytes_in.add(bytes as u64);
    }

    /// Counts a failed produce request, except for the errors that Kafka does not count either.
    pub fn count_failed_produce(&self, error: ErrorCode) {
        use ErrorCode::{CorruptMessage, MessageTooLarge, RecordListTooLarge};
        let is_ordinary = is_about_placement(error)
            || matches!(error, MessageTooLarge | RecordListTooLarge | CorruptMessage);
        self.failed_produce_requests.add(u64::from(!is_ordinary));
    }

    /// Counts a failed fetch request, except for the errors that Kafka does not count either.
    pub fn count_failed_fetch(&self, error: ErrorCode) {
        let is_ordinary = is_about_placement(error) || error == ErrorCode::OffsetOutOfRange;
        self.failed_fetch_requests.add(u64::from(!is_ordinary));
    }

    #[inline]
    pub fn time_produce(&self, latency: Duration) {
        self.timed_produces.add(1);
        self.produce_us.add_micros(latency);
    }
}

/// Returns whether the error sends the client to another broker, or makes it refresh its metadata.
fn is_about_placement(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::UnknownTopicOrPartition
            | ErrorCode::UnknownTopicId
            | ErrorCode::InconsistentTopicId
            | ErrorCode::NotLeaderOrFollower
            | ErrorCode::UnknownLeaderEpoch
            | ErrorCode::FencedLeaderEpoch
            | ErrorCode::ReplicaNotAvailable
            | ErrorCode::KafkaStorageError
    )
}

/// A monotonically increasing counter.
#[derive(Debug, Default)]
pub struct Counter(AtomicU64);

impl Counter {
    #[inline]
    pub fn add(&self, n: u64) {
        self.0.fetch_add(n, Ordering::Relaxed);
    }

    #[inline]
    pub fn add_micros(&self, duration: Duration) {
        self.add(u64::try_from(duration.as_micros()).unwrap_or(0));
    }

    #[must_use]
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}
