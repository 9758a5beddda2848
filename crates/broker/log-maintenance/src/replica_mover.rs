//! Moves replicas between this broker's log directories. A few are copied at a time in the background,
//! limited by `replica.alter.log.dirs.io.max.bytes.per.second`. A move interrupted by a shutdown resumes at
//! the next start. One that fails is reported, and retried unless its copy is of no further use or fills the disk.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use config::keys;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use model::{ErrorCode, TopicPartition};
use network::file_work;
use node::{Node, clock};
use replication::{Partition, PartitionError};
use storage::StorageError;
use storage::fs::BackgroundWriter;
use storage::log_manager::{FutureLog, LogDir, LogManagerError};
use supervisor::Task;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::placements::Placements;
use crate::throttle::Throttle;

/// Bytes copied per round.
const CHUNK_BYTES: usize = 1 << 20;
/// A move has nearly caught up when a round copies less than this.
const SMALL_BYTES: u64 = 64 << 10;
/// Most bytes that are copied between flushes.
const UNFLUSHED_BYTES_MAX: u64 = 64 << 20;
/// Delay before a failed move continues. Other moves run meanwhile.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
const CANCELLED_REMEDY: &str = "The move is cancelled. Remove the cause, and start the move again.";

/// State shared by all of a broker's moves.
#[derive(Debug)]
pub(crate) struct ReplicaMover {
    node: Arc<Node>,
    /// Signals a new move.
    wake: Notify,
    placements: Arc<Placements>,
    throttle: Throttle,
}

impl ReplicaMover {
    pub(crate) fn new(node: &Arc<Node>, placements: Arc<Placements>) -> Self {
        Self { node: Arc::clone(node), wake: Notify::new(), placements, throttle: Throttle::default() }
    }

    /// Assigns the partition's replica to the directory `to`. An existing log is copied there in the
    /// background.
    ///
    /// # Errors
    /// `ReplicaNotAvailable` if this broker has no replica; a future one will be created in `to`.
    /// `KafkaStorageError` if either directory is offline. `InvalidTopic` if the topic name is too long for
    /// the copy's directory name.
    pub(crate) fn move_replica(&self, partition: &Partition, to: &Arc<LogDir>) -> Result<(), ErrorCode> {
        let id = partition.id();
        let is_new = self.node.log_manager.set_preferred_dir(id, to);
        match partition.open_local(clock::now()) {
            Ok(_) if is_new => return Ok(()),
            Ok(_) => {}
            Err(PartitionError::NotReplica(_)) => return Err(ErrorCode::ReplicaNotAvailable),
            Err(PartitionError::Deleted) => return Err(ErrorCode::UnknownTopicOrPartition),
            Err(_) => return Err(ErrorCode::KafkaStorageError),
        }
        self.node.failures.clear(&work_of(id));
        match self.node.log_manager.begin_move(id, to) {
            Ok(true) => {
                tracing::info!(partition = %id, log_dir = %to.path().display(), "moving a replica to another log directory");
                self.wake.notify_one();
                Ok(())
            }
            Ok(false) => Ok(()),
            Err(LogManagerError::Io { path, source })
                if source.kind() == std::io::ErrorKind::InvalidFilename =>
            {
                tracing::warn!(partition = %id, path = %path.display(), %source, "failed to start moving a replica");
                Err(ErrorCode::InvalidTopicException)
            }
            Err(error) => {
                tracing::warn!(partition = %id, %error, "failed to start moving a replica");
                Err(ErrorCode::KafkaStorageError)
            }
        }
    }

    /// Runs pending moves until the broker stops.
    pub(crate) async fn move_replicas(self: Arc<Self>) {
        let configured = self.node.config.get_optional_long(keys::NUM_REPLICA_ALTER_LOG_DIRS_THREADS);
        let threads = configured.and_then(|threads| usize::try_from(threads).ok());
        let threads = threads.unwrap_or(self.node.log_manager.dirs().len()).max(1);
        let (mut running, mut busy) = (FuturesUnordered::new(), HashSet::new());
        // When each move last ended. Those that have waited longest go first, so that failing ones cannot take every turn.
        let mut ended_at: HashMap<TopicPartition, Instant> = HashMap::new();
        loop {
            let mut moving: Vec<_> = self
                .node
                .log_manager
                .moving()
                .into_iter()
                .map(|id| (ended_at.get(&id).copied(), id))
                .collect();
            moving.sort_by_key(|(at, _)| *at);
            ended_at = moving.iter().filter_map(|(at, id)| Some((id.clone(), (*at)?))).collect();
            for (_, id) in
                moving.into_iter().filter(|(at, _)| at.is_none_or(|at| at.elapsed() >= RETRY_INTERVAL))
            {
                if busy.len() < threads && busy.insert(id.clone()) {
                    let this = Arc::clone(&self);
                    let work = move || {
                        this.move_one(&id);
                        id
                    };
                    running.push(file_work::begin(Task::isolated("replica-move"), work));
                }
            }
            tokio::select! {
                () = self.wake.notified() => {}
                Some(ended) = running.next() => {
                    // A move that panicked is not retried.
                    if let Ok(id) = ended {
                        busy.remove(&id);
                        ended_at.insert(id, Instant::now());
                    }
                }
                () = tokio::time::sleep(RETRY_INTERVAL), if !ended_at.is_empty() => {}
                () = self.node.shutdown.cancelled() => return,
            }
        }
    }

    fn move_one(&self, id: &TopicPartition) {
        // Loop, because a move may be cancelled in favour of a new one.
        while let Some(future) =
            self.node.log_manager.future(id).filter(|_| !self.node.shutdown.is_cancelled())
        {
            let error = match self.copy_and_finish(id, &future) {
                Ok(true) => {
                    self.node.failures.clear(&work_of(id));
                    tracing::info!(partition = %id, "moved a replica to another log directory");
                    self.node.log_manager.remove_deleted();
                    return;
                }
                Ok(false) => continue,
                // The switch to the copy has failed, which ends the move.
                Err(PartitionError::LogManager(error))
                    if error.is_transient() && !self.node.log_manager.is_moving(&future) =>
                {
                    tracing::warn!(partition = %id, %error, "failed to move a replica to another log directory");
                    self.node.failures.abandoned(&work_of(id), &error, CANCELLED_REMEDY);
                    continue;
                }
                Err(_) if !self.node.log_manager.is_moving(&future) => continue,
                Err(error) => error,
            };
            if is_worth_retrying(&error) {
                if self.node.failures.failed(&work_of(id), &error) {
                    tracing::warn!(partition = %id, %error, "failed to move a replica to another log directory; will retry");
                }
                return;
            }
            if matches!(error, PartitionError::Deleted | PartitionError::NotReplica(_)) {
                self.node.failures.clear(&work_of(id));
            } else {
                tracing::error!(partition = %id, %error, "failed to move a replica to another log directory");
                self.node.failures.abandoned(&work_of(id), &error, CANCELLED_REMEDY);
            }
            if matches!(error, PartitionError::Offline) {
                // Keep the partial copy: it may be all that is left of the log.
                self.node.log_manager.abandon_future(id);
            } else {
                self.node.log_manager.discard_future(id);
            }
        }
        self.node.log_manager.remove_deleted();
    }

    /// Returns false if the broker is stopping or the move was cancelled.
    fn copy_and_finish(&self, id: &TopicPartition, future: &Arc<FutureLog>) -> Result<bool, PartitionError> {
        let goes_on = || !self.node.shutdown.is_cancelled() && self.node.log_manager.is_moving(future);
        let mut writer = BackgroundWriter::new(future.dir().device().backlog());
        let mut withdrawal = None;
        let work = work_of(id);
        while goes_on() {
            let topic = self.node.replicas.topic(&id.topic);
            let partition = topic.and_then(|topic| topic.partition(id.partition));
            let partition = partition.ok_or(PartitionError::Deleted)?;
            let copied = partition.copy_some(CHUNK_BYTES, clock::now())?;
            if copied.bytes > 0 {
                self.node.failures.clear(&work);
            }
            let is_near = copied.is_complete || copied.bytes < SMALL_BYTES;
            let unflushed_max = if is_near { 0 } else { UNFLUSHED_BYTES_MAX };
            writer.pace(copied.bytes, unflushed_max, || future.flush()).map_err(PartitionError::Storage)?;
            self.wait_for_throttle(copied.bytes, future);
            if is_near && withdrawal.is_none() {
                withdrawal = self.placements.withdraw((partition.topic_id(), id.partition), goes_on);
            } else if is_near && partition.finish_move(CHUNK_BYTES, clock::now())? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Waits as the rate limit requires. Returns early if the limit changes or the move ends.
    fn wait_for_throttle(&self, bytes: u64, future: &Arc<FutureLog>) {
        let limit = self.move_bytes_per_second();
        let goes_on = || {
            let stands = self.move_bytes_per_second().to_bits() == limit.to_bits();
            stands && self.node.log_manager.is_moving(future) && !self.node.shutdown.is_cancelled()
        };
        self.throttle.set_limit(limit);
        self.throttle.pay(bytes, goes_on);
    }

    fn move_bytes_per_second(&self) -> f64 {
        self.node.live.broker_number(keys::REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND) as f64
    }
}

fn work_of(id: &TopicPartition) -> String {
    format!("move {id} to another log directory")
}

/// Returns whether a move may continue with the same copy: the disk may respond again, an undeleted topic's files may be found,
/// descriptors may be freed, and damage may be repaired. A copy that has filled its disk would keep other logs from being written.
fn is_worth_retrying(error: &PartitionError) -> bool {
    match error {
        PartitionError::Storage(StorageError::Damaged { .. } | StorageError::Corrupt { .. }) => true,
        PartitionError::Storage(error)
        | PartitionError::LogManager(LogManagerError::Log { source: error, .. })
            if error.is_full_disk() =>
        {
            false
        }
        error => error.is_transient(),
    }
}
