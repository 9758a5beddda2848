//! Copies the records of the mirror's partitions that this broker leads.

mod partition;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use client::copy::{CopyReader, Fetched, Key};
use metadata::MirrorStep;
use model::clamp;
use network::file_work;
use network::memory::{Account, Kind};
use node::clock;
use tokio::time::{Instant, sleep_until, timeout};

use crate::running::Running;
use crate::source::Source;
use partition::{Order, PartitionCopy};

/// Interval at which partitions start again after an error, and follow a log start offset that had to wait for a commit.
const MAINTENANCE_INTERVAL: Duration = Duration::from_millis(500);
const FETCH_BYTES_MAX: usize = 32 << 20;
/// How long the next fetch waits for a partition whose followers or disk are far behind. After that it continues without it.
const COMMIT_WAIT_MAX: Duration = Duration::from_millis(250);
/// A job that finishes no partition for this long is trapped by a disk. By then, other callers of that disk get errors instead of waiting.
const STUCK_AFTER: Duration = Duration::from_secs(12);

type Partitions = BTreeMap<Key, PartitionCopy>;

struct Copier {
    running: Arc<Running>,
    source: Arc<Source>,
    reader: CopyReader,
    partitions: Partitions,
    memory: Arc<Account>,
    maintenance_at: Instant,
}

pub(crate) async fn run(running: Arc<Running>) {
    let mut changes = running.host.metadata_changed.subscribe();
    let mut copier = Copier::new(running);
    copier.follow_metadata();
    loop {
        if copier.maintenance_at <= Instant::now() {
            copier.maintenance_at = Instant::now() + MAINTENANCE_INTERVAL;
            let all = copier.partitions.keys().map(|key| (key.clone(), ())).collect();
            copier.work(all, |copy, running, ()| copy.maintain(running)).await;
        }
        let bytes_max = copier.fetch_bytes_max();
        tokio::select! {
            biased;
            _ = changes.changed() => copier.follow_metadata(),
            fetched = copier.reader.next(bytes_max) => copier.take(fetched).await,
            () = sleep_until(copier.maintenance_at), if !copier.partitions.is_empty() => {}
        }
    }
}

impl Copier {
    fn new(running: Arc<Running>) -> Self {
        let source = Arc::clone(&running.definition().source);
        Self {
            reader: CopyReader::new(Arc::clone(&source.fetching), Some(source.cluster_id.clone())),
            memory: Account::new(running.node().connections.budget()),
            partitions: Partitions::new(),
            maintenance_at: Instant::now(),
            source,
            running,
        }
    }

    /// All mirrors together take at most half of the budget's share for remote reads.
    fn fetch_bytes_max(&self) -> usize {
        let mirrors = self.running.node().image().mirrors().count().max(1);
        let allowed =
            (self.memory.budget().reservation_bytes_max(Kind::RemoteReads) / mirrors).min(FETCH_BYTES_MAX);
        self.running
            .definition()
            .settings
            .bytes_per_second
            .map_or(allowed, |rate| rate.min(allowed as u64) as usize)
    }

    /// Adds and removes partitions. One whose leader epoch has changed starts again, because its log may have.
    fn follow_metadata(&mut self) {
        let definition = self.running.definition();
        if !Arc::ptr_eq(&definition.source, &self.source) {
            *self = Self::new(Arc::clone(&self.running));
        }
        let (image, mut before) = (self.running.node().image(), std::mem::take(&mut self.partitions));
        let led = self.running.led(&image);
        let ids: BTreeSet<_> = led.iter().map(|led| led.id()).collect();
        self.running.progress.lock().retain(|id, _| ids.contains(id));
        for led in led {
            let (topic_id, index) = led.id();
            let is_running = led.state.is_copying() && !led.state.is_paused && !definition.mirror.is_paused;
            let emptied_ms = match image.mirror_step(topic_id, index) {
                None if is_running => led.state.created_ms,
                Some(MirrorStep::Restarted { at_ms }) if is_running => Some(at_ms),
                step => {
                    self.running.with_progress(led.id(), |progress| {
                        progress.is_current = false;
                        if step.is_some() && is_running {
                            (progress.failure, progress.has_caught_up) = (None, false);
                        }
                    });
                    continue;
                }
            };
            let key: Key = (led.state.source_name.as_str().into(), index);
            let known = before.remove(&key).filter(|known| known.continues_as(&led));
            let copy = known.unwrap_or_else(|| {
                self.reader.remove(&key);
                self.running.with_progress(led.id(), |progress| progress.is_current = false);
                self.maintenance_at = Instant::now();
                PartitionCopy::new(led, emptied_ms)
            });
            self.partitions.insert(key, copy);
        }
        before.keys().for_each(|key| self.reader.remove(key));
    }

    async fn take(&mut self, fetched: Vec<Fetched>) {
        if fetched.is_empty() {
            return;
        }
        let bytes: usize = fetched.iter().map(size_of_batches).sum();
        let reserved = self.memory.reservation(Kind::RemoteReads).with_allocated(bytes);
        self.append(fetched).await;
        drop(reserved);
        if !self.running.losses.lock().is_empty() {
            self.running.checkpoint_wanted.notify_one();
        }
        self.running.copied_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        if let Some(rate) = self.running.definition().settings.bytes_per_second.filter(|_| bytes > 0) {
            let resumes_at = Instant::now() + Duration::from_secs_f64(bytes as f64 / rate as f64);
            // A low rate can ask for hours, during which it may be raised.
            while Instant::now() < resumes_at
                && self.running.definition().settings.bytes_per_second == Some(rate)
            {
                sleep_until(resumes_at.min(Instant::now() + MAINTENANCE_INTERVAL)).await;
            }
        }
    }

    /// Appends in portions that fit into the backlog of any disk. Smaller fetches would do that too, but would slow a distant source.
    async fn append(&mut self, fetched: Vec<Fetched>) {
        let mut rest = fetched.into_iter().peekable();
        while rest.peek().is_some() {
            let dirs = self.running.node().log_manager.dirs().iter();
            let bytes_max =
                dirs.map(|dir| dir.device().backlog().bound()).min().map_or(usize::MAX, clamp::size);
            let (mut portion, mut bytes) = (Vec::new(), 0);
            while let Some(next) = rest.next_if(|_| bytes < bytes_max) {
                bytes += size_of_batches(&next);
                portion.push(next);
            }
            self.wait_for_room(&portion, bytes).await;
            let portion = portion.into_iter().map(|it| (it.key.clone(), it)).collect();
            if !self.work(portion, PartitionCopy::take).await {
                return;
            }
        }
    }

    async fn wait_for_room(&self, fetched: &[Fetched], bytes: usize) {
        let host = self.running.node().replicas.host();
        if bytes > 0 && !host.admits_all() {
            let copies = fetched.iter().filter_map(|it| self.partitions.get(&it.key));
            let partitions: Vec<_> = copies.map(|copy| Arc::clone(copy.partition())).collect();
            host.wait_for_room(&partitions, bytes, clock::now()).await;
        }
    }

    /// Runs `step` for each input where it may block on the disk, and carries out the orders. If a disk traps that job, all partitions
    /// start again from their log ends without it, and the result is `false`.
    async fn work<T: Send + 'static>(
        &mut self,
        inputs: Vec<(Key, T)>,
        step: fn(&mut PartitionCopy, &Running, T) -> Order,
    ) -> bool {
        let (mut partitions, running) = (std::mem::take(&mut self.partitions), Arc::clone(&self.running));
        let watch = Arc::new(JobWatch::default());
        let watched = Arc::clone(&watch);
        let job = file_work::run(move || {
            let inputs = inputs.into_iter().take_while(|_| watched.may_continue());
            let orders = inputs.filter_map(|(key, input)| {
                partitions.get_mut(&key).map(|copy| step(copy, &running, input)).map(|order| (key, order))
            });
            (orders.collect::<Vec<_>>(), partitions)
        });
        let Some((orders, partitions)) = watch.finish(job).await else {
            tracing::warn!(mirror = %self.running.name, "a disk does not respond; continuing the mirror on the other disks");
            *self = Self::new(Arc::clone(&self.running));
            self.follow_metadata();
            return false;
        };
        self.partitions = partitions;
        let deadline = Instant::now() + COMMIT_WAIT_MAX;
        for (key, order) in orders {
            match order {
                Order::Continue => {}
                Order::Start(position) => self.reader.start(&key, position),
                Order::Remove => self.reader.remove(&key),
                Order::AwaitCommit(partition, end) => {
                    if partition.wait_until_committed(end, deadline).await.is_err() {
                        self.reader.hold(&key, Instant::now() + MAINTENANCE_INTERVAL);
                    }
                }
            }
        }
        true
    }
}

fn size_of_batches(fetched: &Fetched) -> usize {
    fetched.result.as_ref().map_or(0, |chunk| chunk.batches.len())
}

/// Follows the progress of a blocking job, which cannot be cancelled.
#[derive(Default)]
struct JobWatch {
    steps: AtomicUsize,
    is_abandoned: AtomicBool,
}

impl JobWatch {
    /// The job calls this before each step.
    fn may_continue(&self) -> bool {
        self.steps.fetch_add(1, Ordering::Relaxed);
        !self.is_abandoned.load(Ordering::Relaxed)
    }

    /// Waits for the job, or abandons it if it is stuck.
    async fn finish<T>(&self, job: impl Future<Output = T>) -> Option<T> {
        let (mut job, mut seen) = (std::pin::pin!(job), 1);
        loop {
            if let Ok(done) = timeout(STUCK_AFTER, &mut job).await {
                return Some(done);
            }
            let steps = self.steps.load(Ordering::Relaxed);
            if std::mem::replace(&mut seen, steps) == steps {
                self.is_abandoned.store(true, Ordering::Relaxed);
                return None;
            }
        }
    }
}
