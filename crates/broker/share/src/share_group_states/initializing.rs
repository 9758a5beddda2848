//! Allows only one initialization at a time for each share partition. A second one would undo the progress
//! that members have made since the first.

use std::collections::BTreeSet;

use coordinator::share::SharePartitionKey;
use parking_lot::Mutex;
use tokio::sync::Notify;

#[derive(Debug, Default)]
pub(crate) struct Initializing {
    keys: Mutex<BTreeSet<SharePartitionKey>>,
    /// Notified when keys are released.
    ended: Notify,
}

/// Guard that grants the exclusive right to initialize `keys`.
#[derive(Debug)]
pub(super) struct InitializationGuard<'a> {
    initializing: &'a Initializing,
    pub(super) keys: BTreeSet<SharePartitionKey>,
}

impl Initializing {
    /// Claims those of `keys` that are free.
    pub(super) fn begin(&self, keys: impl Iterator<Item = SharePartitionKey>) -> InitializationGuard<'_> {
        let mut busy = self.keys.lock();
        InitializationGuard {
            initializing: self,
            keys: keys.filter(|key| busy.insert(key.clone())).collect(),
        }
    }

    /// Waits until all of `keys` are free, then claims them.
    pub(super) async fn begin_all(&self, keys: BTreeSet<SharePartitionKey>) -> InitializationGuard<'_> {
        loop {
            let ended = self.ended.notified();
            {
                let mut busy = self.keys.lock();
                if busy.is_disjoint(&keys) {
                    busy.extend(keys.iter().cloned());
                    return InitializationGuard { initializing: self, keys };
                }
            }
            ended.await;
        }
    }
}

impl Drop for InitializationGuard<'_> {
    fn drop(&mut self) {
        self.initializing.keys.lock().retain(|key| !self.keys.contains(key));
        self.initializing.ended.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use model::Uuid;

    use super::*;

    #[test]
    fn initialization_of_a_share_partition_is_exclusive() {
        let key = |partition| SharePartitionKey { group_id: "g".into(), topic_id: Uuid::ZERO, partition };
        let initializing = Initializing::default();
        let first = initializing.begin([0, 1].map(key).into_iter());
        let second = initializing.begin([1, 2].map(key).into_iter());
        assert_eq!(second.keys, [key(2)].into());
        let mut all = Box::pin(initializing.begin_all([0, 2].map(key).into()));
        assert!((&mut all).now_or_never().is_none());
        drop(first);
        assert!((&mut all).now_or_never().is_none());
        drop(second);
        assert_eq!(all.now_or_never().unwrap().keys.len(), 2);
        assert!(initializing.keys.lock().is_empty());
    }
}
