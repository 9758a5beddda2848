//! Batches lookups of the end offsets of `__remote_log_metadata` partitions.
//!
//! All partitions that this broker leads need an end offset at the same time, and a leader accepts only a
//! limited number of concurrent requests. So each leader gets one request at a time, and callers that arrive
//! meanwhile share the next one.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, OnceLock};

use model::{BrokerId, ErrorCode, Offset};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

/// End offsets by partition index.
pub(super) type Ends = BTreeMap<i32, Result<Offset, ErrorCode>>;

#[derive(Debug, Default)]
pub(super) struct EndOffsetBatcher(Mutex<HashMap<Option<BrokerId>, Arc<LeaderLookups>>>);

/// The pending lookups for one leader.
#[derive(Debug)]
struct LeaderLookups {
    turn: Semaphore,
    next: Mutex<Arc<Lookup>>,
}

#[derive(Debug, Default)]
struct Lookup {
    indexes: Mutex<BTreeSet<i32>>,
    answer: OnceLock<Ends>,
}

impl EndOffsetBatcher {
    /// Returns the end offset of partition `index`, as of this call or later. One of the waiting callers runs
    /// `ask` for all of them.
    pub(super) async fn end<F: Future<Output = Ends>>(
        &self,
        leader: Option<BrokerId>,
        index: i32,
        ask: impl FnOnce(BTreeSet<i32>) -> F,
    ) -> Result<Offset, ErrorCode> {
        let lookups = Arc::clone(self.0.lock().entry(leader).or_default());
        let lookup = lookups.join(index);
        // The semaphore is never closed.
        let _turn = lookups.turn.acquire().await;
        let answer = match lookup.answer.get() {
            Some(answer) => answer,
            None => {
                let answer = ask(lookups.close(&lookup)).await;
                lookup.answer.get_or_init(|| answer)
            }
        };
        answer.get(&index).copied().unwrap_or(Err(ErrorCode::UnknownTopicOrPartition))
    }
}

impl Default for LeaderLookups {
    fn default() -> Self {
        Self { turn: Semaphore::new(1), next: Mutex::default() }
    }
}

impl LeaderLookups {
    fn join(&self, index: i32) -> Arc<Lookup> {
        let next = self.next.lock();
        next.indexes.lock().insert(index);
        Arc::clone(&next)
    }

    /// Closes the request and returns its partitions. Later callers join the next request.
    fn close(&self, lookup: &Arc<Lookup>) -> BTreeSet<i32> {
        let mut next = self.next.lock();
        if Arc::ptr_eq(&next, lookup) {
            *next = Arc::default();
        }
        lookup.indexes.lock().clone()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::join_all;

    use super::*;

    #[tokio::test]
    async fn concurrent_lookups_share_two_requests() {
        let (requested, lookups) = (EndOffsetBatcher::default(), Mutex::new(Vec::new()));
        let ask = |indexes: BTreeSet<i32>| {
            lookups.lock().push(indexes.len());
            async move {
                tokio::task::yield_now().await;
                indexes.into_iter().map(|index| (index, Ok(Offset(index.into())))).collect()
            }
        };
        let ends = join_all((0..1_000).map(|number| requested.end(None, number % 50, ask))).await;
        assert!((0..1_000).zip(ends).all(|(number, end)| end == Ok(Offset(number % 50))));
        assert_eq!(*lookups.lock(), [1, 50], "the first one is alone");
    }
}
