//! Makes producers and mirrors wait before they append: for room in the disk's [`DiskBacklog`], and for the end of a drain (`drain.rs`).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use model::{Millis, Uuid};
use parking_lot::Mutex;
use storage::fs::{DiskBacklog, Writer};
use storage::log_manager::{LogDir, ManagedLog};
use tokio::sync::Semaphore;
use tokio::time::sleep;

use super::{Host, Partition};

/// A write of more bytes than this is bulk.
pub(crate) const SMALL_WRITE_BYTES_MAX: usize = 64 << 10;
/// So is a write to a log whose own backlog exceeds this fraction of the disk's bound.
const QUIET_LOGS_PER_BOUND: u64 = 64;

/// The bulk writers that wait for room. They take turns, so that none starves.
#[derive(Debug, Default)]
pub struct WriterQueues {
    /// By the id of the log directory.
    turns: Mutex<BTreeMap<Uuid, Arc<Semaphore>>>,
    waiting: AtomicUsize,
}

/// Counts a writer in `WriterQueues::waiting` until it is admitted or cancelled.
struct Waiting<'a>(&'a AtomicUsize);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Host {
    /// Returns whether any write may begin at once. Otherwise call [`Self::wait_for_room`] and [`Self::wait_for_drains`].
    #[inline]
    #[must_use]
    pub fn admits_all(&self) -> bool {
        self.writer_queues.waiting.load(Ordering::Relaxed) == 0
            && self.has_room(Writer::Bulk)
            && !self.early_acks.is_any_paused(self.monotonic_clock)
    }

    /// Returns whether every disk has room for this kind of writer.
    #[inline]
    pub(crate) fn has_room(&self, writer: Writer) -> bool {
        self.log_manager.dirs().iter().all(|dir| dir.device().backlog().has_room(writer))
    }

    /// Returns the least room that a working disk has for followers.
    pub(crate) fn room_for_followers(&self) -> Option<u64> {
        let working = self.log_manager.dirs().iter().filter(|dir| dir.is_responsive());
        working.map(|dir| dir.device().backlog().room(Writer::Follower)).min()
    }

    /// Waits until the disks of these partitions have room for a write of `bytes`. Skips the partitions that this broker does not lead.
    pub async fn wait_for_room(&self, partitions: &[Arc<Partition>], bytes: usize, now: Millis) {
        let mut dirs: BTreeMap<Uuid, (Arc<LogDir>, Writer)> = BTreeMap::new();
        let led = partitions.iter().filter(|partition| partition.leader().0 == Some(self.node_id));
        for log in led.filter_map(|partition| partition.bounded_log(now)) {
            let is_quiet = log.backlog_bytes() <= log.dir().device().backlog().bound() / QUIET_LOGS_PER_BOUND;
            let (_, writer) =
                dirs.entry(log.dir().id()).or_insert_with(|| (Arc::clone(log.dir()), Writer::Small));
            if bytes > SMALL_WRITE_BYTES_MAX || !is_quiet {
                *writer = Writer::Bulk;
            }
        }
        for (dir, writer) in dirs.into_values() {
            match writer {
                Writer::Bulk => self.wait_in_turn(&dir).await,
                _ => self.wait_for_disk(&dir, writer).await,
            }
        }
    }

    async fn wait_in_turn(&self, dir: &LogDir) {
        let queues = &self.writer_queues;
        queues.waiting.fetch_add(1, Ordering::Relaxed);
        let _waiting = Waiting(&queues.waiting);
        let turns =
            Arc::clone(queues.turns.lock().entry(dir.id()).or_insert_with(|| Arc::new(Semaphore::new(1))));
        let _turn = turns.acquire().await;
        self.wait_for_disk(dir, Writer::Bulk).await;
    }

    pub(crate) async fn wait_for_disk(&self, dir: &LogDir, writer: Writer) {
        while lacks_room(dir, writer) {
            self.flush_unrequested();
            sleep(DiskBacklog::POLL_INTERVAL).await;
        }
    }

    /// Waits until none of these partitions is being drained. Call this last before an append with `acks=0` or `acks=1`.
    pub async fn wait_for_drains(&self, partitions: &[Arc<Partition>]) {
        let is_paused = || partitions.iter().any(|partition| partition.pauses_early_acks(&partition.lock()));
        while self.early_acks.is_any_paused(self.monotonic_clock) && is_paused() {
            sleep(DiskBacklog::POLL_INTERVAL).await;
        }
    }

    /// Requests a flush of the written records that no client has waited for.
    pub(crate) fn flush_unrequested(&self) {
        self.unflushed_partitions.take().iter().for_each(|partition| partition.flush_unrequested());
    }
}

impl Partition {
    /// Returns the log, unless its topic has Kafka's durability or the log cannot be opened.
    pub(crate) fn bounded_log(&self, now: Millis) -> Option<Arc<ManagedLog>> {
        (self.settings.config.load().flush_messages == 1).then(|| self.open_local(now).ok())?
    }

    pub(crate) fn host(&self) -> &Arc<Host> {
        &self.host
    }
}

/// Returns whether the writer must wait. It does not wait for a disk that has failed or is full, because its append fails at once.
pub(crate) fn lacks_room(dir: &LogDir, writer: Writer) -> bool {
    !dir.device().backlog().has_room(writer) && dir.is_responsive() && !dir.refuses_records()
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::time::Duration;

    use metadata::PartitionImage;
    use model::{BatchBuilder, BrokerId, TopicPartition};
    use storage::log::LogConfig;
    use storage::sim_fs::SimFs;
    use storage::validate::{ValidationRules, validate};
    use tokio::time::timeout;

    use super::*;
    use crate::testing::{NOW, TOPIC_ID, host, log_manager};

    const BULK_BYTES: usize = 900_000;

    /// Returns leaders with these values of `flush.messages`, on a disk that flushes only when the test says so.
    fn leaders<const N: usize>(flush_messages: [i64; N]) -> [Arc<Partition>; N] {
        let fs = SimFs::new();
        fs.set_flushes_manually(true);
        let host = host(log_manager(&fs), &LogConfig::default());
        let me = vec![BrokerId(1)];
        let image = Arc::new(PartitionImage {
            isr: me.clone(),
            replicas: me,
            leader: Some(BrokerId(1)),
            ..Default::default()
        });
        std::array::from_fn(|index| {
            let config = LogConfig { flush_messages: flush_messages[index], ..LogConfig::default() };
            let id = TopicPartition::new("orders", index as i32);
            Partition::new(id, TOPIC_ID, Arc::clone(&host), Arc::clone(&image), Arc::new(config.into()))
        })
    }

    fn write_past_the_bound(partition: &Partition) {
        let mut batch = BatchBuilder::new();
        batch.push(NOW.0, None, Some(&vec![0; BULK_BYTES]), &[]);
        let batch = validate(&batch.build(), &ValidationRules::of(&LogConfig::default(), true), NOW).unwrap();
        for _ in 0..10 {
            partition.append_as_leader(&batch, false, NOW).unwrap();
        }
    }

    async fn is_admitted(partition: &Arc<Partition>, bytes: usize) -> bool {
        let admitted = partition.host.wait_for_room(std::slice::from_ref(partition), bytes, NOW);
        timeout(Duration::from_secs(1), admitted).await.is_ok()
    }

    #[tokio::test(start_paused = true)]
    async fn bulk_writers_wait_for_a_flush_and_a_small_write_to_a_quiet_log_does_not() {
        let [busy, quiet, cached] = leaders([1, 1, i64::MAX]);
        let host = Arc::clone(&busy.host);
        write_past_the_bound(&busy);
        assert!(!host.admits_all());
        assert!(!is_admitted(&busy, 100).await && !is_admitted(&quiet, BULK_BYTES).await);
        assert!(is_admitted(&quiet, 100).await && is_admitted(&cached, BULK_BYTES).await);

        let mut waiting = pin!(host.wait_for_room(std::slice::from_ref(&busy), BULK_BYTES, NOW));
        assert!(timeout(Duration::from_secs(1), &mut waiting).await.is_err());
        let dir = &host.log_manager.dirs()[0];
        while let Some(mut round) = dir.flusher().begin_round() {
            round.sync();
            round.end();
        }
        assert_eq!(dir.device().backlog().bytes(), 0);
        assert!(!host.admits_all(), "a new writer must not overtake the waiting one");
        waiting.await;
        assert!(host.admits_all());
    }

    #[test]
    fn a_topic_with_kafkas_durability_adds_nothing_to_the_backlog() {
        let [cached] = leaders([i64::MAX]);
        write_past_the_bound(&cached);
        assert_eq!(cached.host.log_manager.dirs()[0].device().backlog().bytes(), 0);
    }
}
