//! Who reads many partitions is told which of them have news, instead of looking at all of them.
//!
//! ```text
//!             arm: has looked, and found all that there is
//!   ┌──────────────▶ quiet ── news that can wait ──▶ noted
//!   │                  │ what it waits for             │ what it waits for
//!   │                  ▼                               ▼
//!   └──────────────── told ◀───────────────────────────┘
//! ```
//!
//! A partition has one watcher for each session that reads it, which stays from fetch to fetch. News are told once until
//! the reader looks again, so that what waits to be taken is bounded by the partitions that it watches.

use std::fmt;
use std::sync::Arc;

use model::Offset;
use parking_lot::Mutex;
use storage::wakeups;
use tokio::sync::Notify;

use super::{FetchIsolation, Partition};

/// Where the partitions of one reader leave their news.
#[derive(Debug, Default)]
pub struct Watch {
    news: Mutex<Vec<u32>>,
    signal: Notify,
    on_news: Option<Arc<dyn OnNews>>,
}

/// Hears at once when a partition has what is waited for.
pub trait OnNews: fmt::Debug + Send + Sync {
    /// Called under the partition's lock: it must take no lock under which a partition is asked for anything.
    fn has_news(&self);
}

impl Watch {
    /// For who watches one partition, and does not wait: `on_news` is called instead.
    #[must_use]
    pub fn calling(on_news: Arc<dyn OnNews>) -> Self {
        Self { on_news: Some(on_news), ..Self::default() }
    }

    /// Gives `take` the token of each partition that has news. Some may be named twice, or be watched no more.
    pub fn take_news(&self, take: impl FnMut(u32)) {
        self.news.lock().drain(..).for_each(take);
    }

    /// Returns when a partition has what is waited for, maybe at once.
    pub async fn notified(&self) {
        self.signal.notified().await;
    }

    fn tell(&self, token: u32) {
        if self.on_news.is_none() {
            self.news.lock().push(token);
        }
    }

    fn wake(self: &Arc<Self>) {
        match &self.on_news {
            Some(on_news) => on_news.has_news(),
            None => {
                let watch = Arc::clone(self);
                wakeups::wake(move || watch.signal.notify_one());
            }
        }
    }
}

/// One partition that is watched, for as long as this lives.
#[derive(Debug)]
pub struct Watching {
    partition: Arc<Partition>,
    watch: Arc<Watch>,
    token: u32,
}

impl Watching {
    /// News of `partition` come to `watch` under the name of `token`, once it is armed.
    #[must_use]
    pub fn new(partition: &Arc<Partition>, watch: &Arc<Watch>, token: u32) -> Self {
        partition.add_watcher(Watcher {
            watch: Arc::clone(watch),
            token,
            isolation: FetchIsolation::LogEnd,
            offset: Offset::NONE,
            told: Told::All,
        });
        Self { partition: Arc::clone(partition), watch: Arc::clone(watch), token }
    }

    #[must_use]
    pub fn is_of(&self, partition: &Arc<Partition>) -> bool {
        Arc::ptr_eq(&self.partition, partition)
    }

    /// It may be deleted.
    #[must_use]
    pub fn partition(&self) -> &Arc<Partition> {
        &self.partition
    }

    /// To be called before the partition is read: what comes from now on is told. The reader waits for something at
    /// `offset`, as far as `isolation` shows it.
    pub fn arm(&self, offset: Offset, isolation: FetchIsolation) {
        self.partition.with_watchers(|watchers| {
            if let Some(watcher) = watchers.find(&self.watch, self.token) {
                (watcher.offset, watcher.isolation, watcher.told) = (offset, isolation, Told::Nothing);
            }
        });
    }
}

impl Drop for Watching {
    fn drop(&mut self) {
        self.partition.with_watchers(|watchers| watchers.remove(&self.watch, self.token));
    }
}

/// The watchers of one partition.
#[derive(Debug, Default)]
pub(crate) struct Watchers(Vec<Watcher>);

#[derive(Debug)]
pub(crate) struct Watcher {
    watch: Arc<Watch>,
    token: u32,
    isolation: FetchIsolation,
    offset: Offset,
    told: Told,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Told {
    Nothing,
    /// That there are news, but nobody was woken for them.
    Noted,
    All,
}

impl Watchers {
    pub(crate) fn add(&mut self, watcher: Watcher) {
        self.0.push(watcher);
    }

    fn find(&mut self, watch: &Arc<Watch>, token: u32) -> Option<&mut Watcher> {
        self.0.iter_mut().find(|watcher| watcher.token == token && Arc::ptr_eq(&watcher.watch, watch))
    }

    fn remove(&mut self, watch: &Arc<Watch>, token: u32) {
        let found = self.0.iter().position(|it| it.token == token && Arc::ptr_eq(&it.watch, watch));
        if let Some(index) = found {
            self.0.swap_remove(index);
        }
        if self.0.is_empty() {
            // An idle partition keeps no memory for them.
            self.0 = Vec::new();
        }
    }

    /// Whether a consumer has read everything before `high_watermark`, and waits for more or will ask for it.
    pub(crate) fn await_commit(&self, high_watermark: Offset) -> bool {
        self.0.iter().any(|it| {
            it.isolation != FetchIsolation::LogEnd && it.told != Told::All && it.offset >= high_watermark
        })
    }

    /// Whether one waits for the last stable offset.
    pub(crate) fn await_stable(&self) -> bool {
        self.0.iter().any(|it| it.isolation == FetchIsolation::TxnCommitted && it.told != Told::All)
    }

    /// The end that `isolation` shows is at `end` now. Readers who see less far hear of it when they look.
    #[inline]
    pub(crate) fn moved(&mut self, isolation: FetchIsolation, end: Offset) {
        for watcher in &mut self.0 {
            if watcher.isolation == isolation && end > watcher.offset {
                watcher.tell(Told::All);
            }
        }
    }

    /// The high watermark has moved: all are told of it with the next answer.
    pub(crate) fn note(&mut self) {
        self.0.iter_mut().for_each(|watcher| watcher.tell(Told::Noted));
    }

    /// Something is there for who waits for the record at `offset`. Who is called, and does not wait, may look for it elsewhere than
    /// where it hears of new records.
    pub(crate) fn wake_at(&mut self, offset: Offset) {
        for watcher in &mut self.0 {
            if watcher.offset == offset || watcher.watch.on_news.is_some() {
                watcher.tell(Told::All);
            }
        }
    }

    /// The partition is gone, failed, or led by another.
    pub(crate) fn wake_all(&mut self) {
        self.0.iter_mut().for_each(|watcher| watcher.tell(Told::All));
    }
}

impl Watcher {
    #[inline]
    fn tell(&mut self, what: Told) {
        if self.told >= what {
            return;
        }
        if self.told == Told::Nothing {
            self.watch.tell(self.token);
        }
        self.told = what;
        if what == Told::All {
            self.watch.wake();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn watcher(watch: &Arc<Watch>, token: u32, isolation: FetchIsolation, offset: i64) -> Watcher {
        Watcher { watch: Arc::clone(watch), token, isolation, offset: Offset(offset), told: Told::Nothing }
    }

    fn news(watch: &Watch) -> Vec<u32> {
        let mut tokens = Vec::new();
        watch.take_news(|token| tokens.push(token));
        tokens
    }

    #[tokio::test]
    async fn a_reader_is_woken_for_what_it_waits_for_and_told_once() {
        let watch = Arc::new(Watch::default());
        let mut watchers = Watchers::default();
        watchers.add(watcher(&watch, 3, FetchIsolation::HighWatermark, 5));
        watchers.add(watcher(&watch, 4, FetchIsolation::LogEnd, 7));
        watchers.moved(FetchIsolation::LogEnd, Offset(7));
        watchers.moved(FetchIsolation::HighWatermark, Offset(5));
        assert!(news(&watch).is_empty(), "nothing that they have not read");

        watchers.note();
        watchers.note();
        assert_eq!(news(&watch), [3, 4]);
        watchers.moved(FetchIsolation::HighWatermark, Offset(6));
        watch.notified().await;
        assert!(news(&watch).is_empty(), "told before");

        watchers.find(&watch, 3).unwrap().told = Told::Nothing;
        watchers.moved(FetchIsolation::HighWatermark, Offset(6));
        watchers.moved(FetchIsolation::HighWatermark, Offset(7));
        assert_eq!(news(&watch), [3]);
    }

    #[test]
    fn who_leaves_is_told_nothing() {
        let watch = Arc::new(Watch::default());
        let mut watchers = Watchers::default();
        watchers.add(watcher(&watch, 0, FetchIsolation::LogEnd, 0));
        watchers.add(watcher(&watch, 1, FetchIsolation::TxnCommitted, 0));
        assert!(watchers.await_stable() && watchers.await_commit(Offset(0)));
        watchers.remove(&watch, 1);
        assert!(!watchers.await_stable() && !watchers.await_commit(Offset(0)));
        watchers.wake_all();
        assert_eq!(news(&watch), [0]);
    }
}
