//! Counts the requests that are waiting in their second stage, which Kafka calls the purgatory size.

use std::sync::atomic::{AtomicI64, Ordering};

use network::counters::shards::Shards;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(usize)]
pub enum Operation {
    Produce,
    Fetch,
    ShareFetch,
}

/// Only the sum over the shards is meaningful, because a wait may start on one thread and end on another.
#[derive(Debug, Default)]
pub struct Waiting {
    shards: Shards<[AtomicI64; Operation::ALL.len()]>,
}

/// Counts as one waiting request until it is dropped.
#[derive(Debug)]
pub struct Wait<'a> {
    waiting: &'a Waiting,
    operation: Operation,
}

impl Operation {
    pub const ALL: [Self; 3] = [Self::Produce, Self::Fetch, Self::ShareFetch];

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Produce => "Produce",
            Self::Fetch => "Fetch",
            Self::ShareFetch => "ShareFetch",
        }
    }
}

impl Waiting {
    #[must_use]
    pub fn begin(&self, operation: Operation) -> Wait<'_> {
        self.add(operation, 1);
        Wait { waiting: self, operation }
    }

    #[must_use]
    pub fn count(&self, operation: Operation) -> i64 {
        let counts = self.shards.iter().filter_map(|shard| shard.get(operation as usize));
        counts.map(|count| count.load(Ordering::Relaxed)).sum()
    }

    fn add(&self, operation: Operation, n: i64) {
        if let Some(count) = self.shards.here().get(operation as usize) {
            count.fetch_add(n, Ordering::Relaxed);
        }
    }
}

impl Drop for Wait<'_> {
    fn drop(&mut self) {
        self.waiting.add(self.operation, -1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wait_is_counted_until_dropped_on_any_thread() {
        let waiting = Waiting::default();
        let (first, second) = (waiting.begin(Operation::Fetch), waiting.begin(Operation::Fetch));
        std::thread::scope(|scope| scope.spawn(|| drop(first)).join().unwrap());
        assert_eq!((waiting.count(Operation::Fetch), waiting.count(Operation::Produce)), (1, 0));
        drop(second);
        assert_eq!(waiting.count(Operation::Fetch), 0);
    }
}
