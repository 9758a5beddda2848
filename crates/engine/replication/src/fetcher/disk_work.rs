//! The fetcher's waits for the disk. They end when a disk hangs, so that the partitions in other log directories keep replicating.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use model::{LeaderEpoch, Millis, Offset};
use parking_lot::Mutex;
use storage::fs::CHECK_INTERVAL;
use storage::fs::serving::allow_blocking;
use storage::log_manager::LogManager;
use storage::wakeups::together;
use supervisor::Task;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::partition::{LeaderOffsets, Partition, PartitionError, Signal};

/// Work that is stuck in a partition. The partition must not be fetched until it has ended.
pub(super) type Stuck = JoinHandle<Result<(), PartitionError>>;

/// The end offset whose fsync the leader waits for, if any.
pub(super) type Appended = Result<Option<Offset>, PartitionError>;

/// The records of one partition in a response.
pub(super) struct Append {
    pub(super) partition: Arc<Partition>,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) records: Bytes,
    pub(super) offsets: LeaderOffsets,
}

impl Append {
    fn run(self, now: Millis) -> Appended {
        if self.partition.is_busy() {
            // The records are fetched again.
            return Err(PartitionError::Hung);
        }
        self.partition.append_as_follower(self.leader_epoch, self.records, self.offsets, now)
    }
}

/// Runs `work` on the blocking pool, for disk I/O that takes longer than a write.
pub(super) async fn run(
    logs: &LogManager,
    work: impl FnOnce() -> Result<(), PartitionError> + Send + 'static,
) -> Result<Result<(), PartitionError>, Stuck> {
    let mut job = Task::critical("replica-fetcher").spawn_blocking(allow_blocking(work));
    loop {
        match timeout(CHECK_INTERVAL, &mut job).await {
            Ok(done) => return Ok(done.unwrap_or(Err(PartitionError::Offline))),
            Err(_) if logs.has_hung_dir() => return Err(job),
            Err(_) => {}
        }
    }
}

/// Appends in order. If one append is stuck, there are results only for those before it, and no later one is made.
pub(super) async fn append(appends: Vec<Append>, now: Millis) -> (Vec<Appended>, Option<Stuck>) {
    let logs = appends.first().map(|first| first.partition.log_manager());
    let Some(logs) = logs.filter(|logs| logs.dirs().len() > 1).cloned() else {
        return (together(|| appends.into_iter().map(|append| append.run(now)).collect()), None);
    };
    let progress = Arc::new(Mutex::new((VecDeque::from(appends), Vec::new())));
    let shared = Arc::clone(&progress);
    let work = move || {
        let appends = std::iter::from_fn(|| shared.lock().0.pop_front());
        together(|| appends.map(|append| append.run(now)).for_each(|result| shared.lock().1.push(result)));
        Ok(())
    };
    let stuck = run(&logs, work).await.err();
    let (_, results) = std::mem::take(&mut *progress.lock());
    (results, stuck)
}

pub(super) async fn wait_until_durable(unflushed: impl IntoIterator<Item = (Arc<Partition>, Offset)>) {
    let signal = Arc::new(Signal::default());
    for (partition, end) in unflushed {
        // If the partition is gone or its disk hangs, its next use reports that.
        while let Ok(false) = partition.is_durable_or_register(end, &signal) {
            // A hung disk sends no signal, and nothing resumes a partition that was deleted while its disk hung.
            timeout(CHECK_INTERVAL, signal.notified()).await.unwrap_or_default();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::sync::mpsc::channel;

    use metadata::PartitionImage;
    use model::{BatchBuilder, BrokerId, TopicPartition};
    use storage::LogConfig;
    use storage::sim_fs::SimFs;
    use storage::validate::{ValidationRules, validate};

    use super::*;
    use crate::testing::{NOW, TOPIC_ID, host, log_manager};

    #[tokio::test(start_paused = true)]
    async fn a_wait_for_an_fsync_ends_if_the_partition_was_deleted_while_its_disk_hung() {
        let (fs, config, me) = (SimFs::new(), LogConfig::default(), BrokerId(1));
        fs.set_flushes_manually(true);
        let image =
            PartitionImage { isr: vec![me], replicas: vec![me], leader: Some(me), ..Default::default() };
        let mut batch = BatchBuilder::new();
        batch.push(NOW.0, None, Some(b"x"), &[]);
        let batch = validate(&batch.build(), &ValidationRules::of(&config, true), NOW).unwrap();
        let (id, host) = (TopicPartition::new("orders", 0), host(log_manager(&fs), &config));
        let partition = Partition::new(id, TOPIC_ID, host, Arc::new(image), Arc::new(config.into()));
        partition.append_as_leader(&batch, false, NOW).unwrap();
        let mut wait = pin!(wait_until_durable([(Arc::clone(&partition), Offset(1))]));
        assert!(timeout(CHECK_INTERVAL * 4, &mut wait).await.is_err());

        let (release, released) = channel::<()>();
        let released = parking_lot::Mutex::new(released);
        fs.observe(move |_| released.lock().recv().unwrap_or_default());
        let logs = partition.log_manager();
        std::thread::scope(|scope| {
            scope.spawn(|| logs.dirs()[0].probe());
            while !logs.has_hung_dir() {
                logs.check_devices();
            }
            partition.close_deleted();
            drop(release);
        });
        logs.check_devices();
        timeout(CHECK_INTERVAL * 4, wait).await.unwrap();
    }
}
