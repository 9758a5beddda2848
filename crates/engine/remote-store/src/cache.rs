//! A size-bounded cache that loads each value once, however many callers wait for it.
//!
//! Each load runs in its own task, so it survives a cancelled caller and the next caller finds the result.

use std::collections::{BTreeMap, HashMap};
use std::hash::Hash;
use std::sync::Arc;

use parking_lot::Mutex;
use supervisor::Task;
use tokio::sync::watch;

use crate::error::RemoteError;

#[derive(Debug)]
pub(crate) struct LoadingCache<K, V> {
    pub(crate) bytes_max: usize,
    state: Mutex<State<K, V>>,
}

#[derive(Debug)]
struct State<K, V> {
    ready: HashMap<K, Ready<V>>,
    /// The keys of `ready`, least recently used first.
    by_use: BTreeMap<u64, K>,
    uses: u64,
    /// `uses` at the last call of `trim`.
    trimmed_at: u64,
    bytes: usize,
    loading: HashMap<K, Loading<V>>,
}

#[derive(Debug)]
struct Ready<V> {
    value: V,
    bytes: usize,
    last_use: u64,
}

type Loading<V> = watch::Receiver<Option<Result<V, RemoteError>>>;

/// A value that is cached or being loaded.
#[derive(Debug)]
pub(crate) enum Found<V> {
    Ready(V),
    Loading(Loading<V>),
}

impl<V: Clone> Found<V> {
    pub(crate) async fn wait(self) -> Result<V, RemoteError> {
        let mut loading = match self {
            Self::Ready(value) => return Ok(value),
            Self::Loading(loading) => loading,
        };
        let loaded = loading.wait_for(Option::is_some).await.ok().and_then(|loaded| loaded.clone());
        loaded.unwrap_or_else(|| {
            let (action, object) = ("read", "an object".to_owned());
            Err(RemoteError::Unavailable { action, object, reason: "the process is shutting down".into() })
        })
    }
}

impl<K, V> LoadingCache<K, V>
where
    K: Clone + Eq + Hash + Send + Sync + 'static,
    V: Clone + Send + Sync + 'static,
{
    pub(crate) fn new(bytes_max: usize) -> Arc<Self> {
        let state = State {
            ready: HashMap::new(),
            by_use: BTreeMap::new(),
            uses: 0,
            trimmed_at: 0,
            bytes: 0,
            loading: HashMap::new(),
        };
        Arc::new(Self { bytes_max, state: Mutex::new(state) })
    }

    /// Returns the value if it is cached.
    pub(crate) fn get(&self, key: &K) -> Option<V> {
        self.state.lock().touch(key)
    }

    /// Returns the cached value or its load, which is started unless it is already in progress. `load` yields
    /// the value and its size in bytes.
    pub(crate) fn get_or_load<F>(self: &Arc<Self>, key: &K, load: impl FnOnce() -> F) -> Found<V>
    where
        F: Future<Output = Result<(V, usize), RemoteError>> + Send + 'static,
    {
        let mut state = self.state.lock();
        if let Some(value) = state.touch(key) {
            return Found::Ready(value);
        }
        // A channel that closed without a result means that the load panicked, or that its runtime has shut down.
        if let Some(loading) = state.loading.get(key).filter(|loading| loading.has_changed().is_ok()) {
            return Found::Loading(loading.clone());
        }
        let (sender, receiver) = watch::channel(None);
        state.loading.insert(key.clone(), receiver.clone());
        drop(state);
        let (cache, key, load) = (Arc::clone(self), key.clone(), load());
        Task::isolated("remote-cache-load").spawn(async move {
            let loaded = load.await;
            let mut state = cache.state.lock();
            state.loading.remove(&key);
            if let Ok((value, bytes)) = &loaded {
                state.insert(key, value.clone(), *bytes, cache.bytes_max);
            }
            drop(state);
            sender.send_replace(Some(loaded.map(|(value, _)| value)));
        });
        Found::Loading(receiver)
    }

    /// Evicts a value that is invalid or no longer needed.
    pub(crate) fn forget(&self, key: &K) {
        let mut state = self.state.lock();
        if let Some(ready) = state.ready.remove(key) {
            state.by_use.remove(&ready.last_use);
            state.bytes -= ready.bytes;
        }
    }

    /// Evicts the values that were not used since the last call.
    pub(crate) fn trim(&self) {
        let mut state = self.state.lock();
        let since = state.trimmed_at;
        while state.by_use.first_key_value().is_some_and(|(last_use, _)| *last_use <= since) {
            state.forget_oldest();
        }
        state.trimmed_at = state.uses;
    }
}

impl<K: Clone + Eq + Hash, V: Clone> State<K, V> {
    fn touch(&mut self, key: &K) -> Option<V> {
        let ready = self.ready.get_mut(key)?;
        self.uses += 1;
        self.by_use.remove(&ready.last_use);
        ready.last_use = self.uses;
        self.by_use.insert(self.uses, key.clone());
        Some(ready.value.clone())
    }

    fn insert(&mut self, key: K, value: V, bytes: usize, bytes_max: usize) {
        while self.bytes.saturating_add(bytes) > bytes_max && !self.ready.is_empty() {
            self.forget_oldest();
        }
        // A value that is too large for the cache is only delivered to the current waiters.
        if bytes <= bytes_max {
            self.uses += 1;
            self.bytes += bytes;
            self.by_use.insert(self.uses, key.clone());
            self.ready.insert(key, Ready { value, bytes, last_use: self.uses });
        }
    }

    fn forget_oldest(&mut self) {
        if let Some((_, key)) = self.by_use.pop_first()
            && let Some(ready) = self.ready.remove(&key)
        {
            self.bytes -= ready.bytes;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    #[tokio::test]
    async fn concurrent_loads_are_shared_and_the_oldest_entry_is_evicted() {
        let cache = LoadingCache::<u32, u32>::new(20);
        static LOADS: AtomicUsize = AtomicUsize::new(0);
        let load = |key: u32| {
            cache.get_or_load(&key, move || async move {
                LOADS.fetch_add(1, Ordering::Relaxed);
                Ok((key * 2, 10))
            })
        };
        let (a, b) = (load(1), load(1));
        assert_eq!((a.wait().await, b.wait().await), (Ok(2), Ok(2)));
        assert_eq!(LOADS.load(Ordering::Relaxed), 1);
        load(2).wait().await.unwrap();
        assert_eq!(cache.get(&1), Some(2));
        load(3).wait().await.unwrap();
        assert_eq!([1, 2, 3].map(|key| cache.get(&key)), [Some(2), None, Some(6)]);
    }

    #[tokio::test]
    async fn load_error_reaches_all_waiters_and_is_not_cached() {
        let cache = LoadingCache::<u32, u32>::new(20);
        let error = RemoteError::Missing { object: "x".into() };
        let failing = cache.get_or_load(&1, || {
            let error = error.clone();
            async move { Err(error) }
        });
        assert_eq!(failing.wait().await, Err(error));
        assert_eq!(cache.get_or_load(&1, || async { Ok((5, 1)) }).wait().await, Ok(5));
    }

    #[tokio::test]
    async fn trim_evicts_unused_entries() {
        let cache = LoadingCache::<u32, u32>::new(20);
        for key in [1, 2] {
            cache.get_or_load(&key, || async { Ok((0, 1)) }).wait().await.unwrap();
        }
        cache.trim();
        assert!(cache.get(&1).is_some());
        cache.trim();
        assert_eq!([1, 2].map(|key| cache.get(&key).is_some()), [true, false]);
    }
}
